import { mkdir, readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { snapshotDifferences } from '../fleet/filesystem-snapshot.ts';
import { channelOf, testedReleases } from '../fleet/k3s-artifacts.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, on, remains, serviceStarts } from './lab.ts';
import { windowIn } from './maintenance-window.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Releases are downloaded and checked against their published checksums; a change of k3s_version is an upgrade. */

const { first: old, patch: next } = testedReleases;

describe('one server and an agent, root logged in, releases from a server', () => {
  let lab: UpgradeLab;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 1 }, [old, next], {
      stable: old,
      latest: next,
      [channelOf(old)]: next,
    });
  });

  afterAll(async () => {
    await lab?.stop();
  });

  /** How often a file of a release was sent. */
  const sent = (name: string): number =>
    lab.releases.requests.filter(
      (request) => request.path.startsWith('/objects/') && request.path.endsWith(name),
    ).length;

  test('the first up fetches the release once, for both nodes, whatever the maintenance window', async () => {
    await lab.write({ maintenance_window: windowIn(12) });
    await lab.cli.up();
    expect(await lab.versions()).toEqual({ 'server-1': old, 'agent-1': old });
    expect(sent(`/${old}/k3s`)).toBe(1);
    expect(lab.releases.requests.filter(({ path: asked }) => asked === '/install.sh').length).toBe(1);
    // This machine downloads, not the nodes.
    const from = new Set(lab.releases.requests.map((request) => request.from));
    expect(lab.nodes.nodes.some(({ address }) => from.has(address))).toBe(false);
    await lab.cli.plan({ expect: 0 });
  });

  describe('the published sums are not those of the files', () => {
    test.each([
      ['fetched by this machine', 'control', 'DOWNLOAD_DAMAGED'],
      ['fetched by the nodes', 'node', 'COMMAND_FAILED'],
    ])('%s: refused, and nothing is changed', async (_who, source, code) => {
      const look = async () =>
        Promise.all(
          lab.nodes.nodes.map(async (node) => ({
            services: await serviceStarts(lab, node),
            files: await lab.nodes.snapshotFilesystem(node, ['/etc', '/usr/local', '/root', '/home']),
          })),
        );
      const before = await look();
      lab.releases.inject({ match: /sha256sum/, fault: { kind: 'wrong-sums' } });
      await lab.write({ k3s_version: next, binary_source: source });
      const up = await lab.cli.up({ expect: 1 });
      lab.releases.heal();
      const failed = ofKind(up.events, 'host-failed');
      expect(failed.map(({ host, error }) => [host, error.code]).sort()).toEqual([
        ['agent-1', code],
        ['server-1', code],
      ]);
      for (const { error } of failed) expect(error.message).toMatch(/sha256/);
      expect(endedAs(up.events, 'changed')).toEqual([]);
      const after = await look();
      for (const [index, { services, files }] of before.entries()) {
        expect(after[index]?.services).toEqual(services);
        // The history records the failed run.
        const moved = snapshotDifferences(files, after[index]?.files ?? new Map()).filter(
          (line) => !/^~ \/usr\/local\/lib\/fleet(\/k3s-history\.json)? \(/.test(line),
        );
        // A temporary file next to the binary was created and removed.
        expect(
          moved.filter((line) => !/^[~+] \/usr\/local\/bin(\/\.k3s-staged-by-fleet)? \(/.test(line)),
        ).toEqual([]);
      }
      expect(await lab.versions()).toEqual({ 'server-1': old, 'agent-1': old });
      const cache = path.join(lab.cli.home, '.cache', 'fleet', 'sha256');
      expect((await readdir(cache)).length).toBe(1);
    });
  });

  describe('a channel', () => {
    test('is looked up once in a run, and the plan says what it stands for', async () => {
      await lab.write({ k3s_version: 'latest' });
      const asked = lab.releases.requests.filter(({ path: what }) => what.includes('/channels')).length;
      const plan = await lab.cli.run(['plan', '--diff'], { expect: 2 });
      expect(plan.stdout).toContain(`${old} is installed, the desired version is ${next}`);
      expect(lab.releases.requests.filter(({ path: what }) => what.includes('/channels')).length).toBe(
        asked + 1,
      );
    });

    test('that stands for what runs changes nothing', async () => {
      await lab.write({ k3s_version: 'stable' });
      await lab.cli.plan({ expect: 0 });
    });
  });

  describe('a maintenance window', () => {
    const started = async () =>
      Promise.all(
        lab.nodes.nodes.map(async (node) =>
          Object.entries(await serviceStarts(lab, node)).filter(([name]) => name.startsWith('k3s')),
        ),
      );

    test('outside it nothing is restarted, and the plan says when', async () => {
      const before = await started();
      await lab.write({ k3s_version: next, maintenance_window: windowIn(12) });
      const plan = await lab.cli.plan({ expect: 2 });
      const told = ofKind(plan.events, 'warning');
      expect(told.find(({ code }) => code === 'OUTSIDE_WINDOW')?.fix).toMatch(
        /The next window opens .* UTC \(in 1[12] h/,
      );
      expect(ofKind(plan.events, 'waves-planned')[0]?.waves.map(({ hosts }) => hosts.join())).toEqual([
        'server-1',
        'agent-1',
      ]);
      const up = await lab.cli.up({ expect: 1 });
      expect(ofKind(up.events, 'run-failed')[0]?.error).toMatchObject({ code: 'OUTSIDE_WINDOW' });
      expect(await lab.versions()).toEqual({ 'server-1': old, 'agent-1': old });
      expect(await started()).toEqual(before);
      // The release was uploaded already, so that the next window can begin with it.
      expect(await on(lab, 'server-1', 'ls /usr/local/bin/.k3s-staged-by-fleet | wc -l')).toBe('1');
    });

    test('a custom step that declares nothing waits for it, and restarts one node after the other', async () => {
      await mkdir(path.join(lab.cli.folder, 'steps'));
      await writeFile(
        path.join(lab.cli.folder, 'steps', 'bounce.mjs'),
        `export const steps = ({ defineStep, args, change, sh }) => [defineStep({
        name: 'k3s_bounce', summary: 'Restarts k3s.', args: args({}), examples: ['- k3s_bounce:'], look: () => ({}),
        plan: () => change('it is asked for', [
          { kind: 'run', what: 'restart k3s', script: sh\`systemctl try-restart 'k3s.servic[e]' 'k3s-agent.servic[e]'\` },
        ], { imperative: true }),
      })];`,
      );
      await writeFile(
        path.join(lab.cli.folder, 'bounce.yml'),
        '- {hosts: all, gather_facts: false, strategy: rolling, tasks: [{k3s_bounce: }]}\n',
      );
      const play = ['play', 'bounce.yml', '--output', 'json'];
      const before = await started();
      const held = await lab.cli.run(play, { expect: 1 });
      expect(ofKind(held.events, 'run-failed')[0]?.error).toMatchObject({ code: 'OUTSIDE_WINDOW' });
      expect(await started()).toEqual(before);
      const { events } = await lab.cli.run([...play, '--now'], { expect: 0 });
      expect(ofKind(events, 'waves-planned')[0]?.waves).toMatchObject([
        { hosts: ['server-1'], what: 'run tasks that may restart k3s' },
        { hosts: ['agent-1'] },
      ]);
      expect(ofKind(events, 'wave-started').map(({ hosts }) => hosts)).toEqual([['server-1'], ['agent-1']]);
      for (const [index, starts] of (await started()).entries()) expect(starts).not.toEqual(before[index]);
    });
  });

  test('no space for the snapshot: the server goes on as it was, and so does the agent', async () => {
    const before = await Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node)));
    const copies = '/var/lib/rancher/k3s/server/db/snapshots';
    await on(lab, 'server-1', `mkdir ${copies} && mount -t tmpfs -o size=4k tmpfs ${copies}`);
    await lab.write({ k3s_version: next });
    const up = await lab.cli.up({ expect: 1 });
    await on(lab, 'server-1', `umount ${copies} && rmdir ${copies}`);
    const failed = ofKind(up.events, 'host-failed');
    expect(failed.map(({ host, error }) => [host, error.step])).toEqual([['server-1', 'k3s_saved_before']]);
    expect(failed[0]?.error.message).toMatch(
      /snapshots is full, with 4.1 kB free, and server-1 needs .* for the snapshot/,
    );
    expect(await lab.versions()).toEqual({ 'server-1': old, 'agent-1': old });
    expect(await lab.cordoned()).toEqual([]);
    expect(await Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node)))).toEqual(before);
    for (const node of lab.nodes.nodes) {
      expect(await remains(lab, node), node.name).toEqual([]);
      await on(lab, node, 'rm -rf /usr/local/bin/.k3s-staged-by-fleet');
    }
  });

  describe('k3s_version is edited', () => {
    let up: Ended;
    let before: Map<string, Readonly<Record<string, string>>>;

    beforeAll(async () => {
      before = new Map();
      for (const node of lab.nodes.nodes) before.set(node.name, await serviceStarts(lab, node));
      await lab.write({ k3s_version: next });
      up = await lab.cli.up({ env: { FLEET_PRESSURE_WATCH: '20' } });
    });

    test('no node is watched for pressure, but each starts its test pod', () => {
      const waits = ofKind(up.events, 'task-waiting').map(({ host, reason }) => `${host}: ${reason}`);
      expect(waits.filter((wait) => /pressure|test pod/.test(wait))).toEqual([
        'server-1: its test pod is starting',
        'agent-1: its test pod is starting',
      ]);
    });

    test('the server first, then the agent, each with its new binary and one restart', async () => {
      const changed = endedAs(up.events, 'changed');
      // Both nodes have the release before the first of them is changed.
      expect(changed.slice(0, 2).sort()).toEqual([
        'agent-1: Stage the k3s release',
        'server-1: Stage the k3s release',
      ]);
      expect(changed.slice(2)).toEqual([
        'server-1: Save a snapshot before an upgrade',
        'server-1: k3s binary',
        'server-1: Start or restart k3s',
        'server-1: Keep the working state for a rollback',
        'agent-1: k3s binary',
        'agent-1: Start or restart k3s',
        'agent-1: Keep the working state for a rollback',
      ]);
      for (const { name } of lab.nodes.nodes) {
        const now = await serviceStarts(lab, lab.nodes.node(name));
        const restarted = Object.keys(now).filter((unit) => now[unit] !== before.get(name)?.[unit]);
        expect(restarted, name).toEqual([name === 'server-1' ? 'k3s.service' : 'k3s-agent.service']);
      }
    });

    test('both nodes run it, and are Ready', async () => {
      const nodes = await clusterNodes(lab.cli);
      expect(nodes).toMatchObject({
        'server-1': { ready: true, cordoned: false, version: next },
        'agent-1': { ready: true, cordoned: false, version: next },
      });
      expect(sent(`/${next}/k3s`)).toBeGreaterThan(0);
      for (const node of lab.nodes.nodes) {
        expect(await on(lab, node, 'k3s --version | head -n 1'), node.name).toContain(next);
      }
    });

    test('a second up has nothing to do', async () => {
      const again = await lab.cli.up();
      expect(endedAs(again.events, 'changed')).toEqual([]);
    });
  });
});
