import { createHash } from 'node:crypto';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StampedEvent } from '../../src/engine/event.ts';
import { channelOf, k3sArtifacts, testedReleases } from '../fleet/k3s-artifacts.ts';
import { type ReleaseServer, startReleaseServer } from '../fleet/release-server.ts';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, doorBefore, kubectl, on, remains, serviceStarts } from './lab.ts';
import { ObjectWriter } from './object-writer.ts';
import { ReadyzWatch } from './readyz-watch.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** Successful and failed upgrades of a cluster that is in use. */

const { first, patch, minor: second, secondMinor: third } = testedReleases;
/** Each drain would wait for these add-ons. */
const vars = { extra_server_args: '--disable=local-storage,metrics-server,servicelb,traefik' };

describe('three servers and two agents, in use', () => {
  let lab: UpgradeLab;
  let broken: ReleaseServer;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 3, agents: 2, vars }, [first, patch, second, third], {
      stable: first,
      latest: third,
      [channelOf(second)]: second,
      [channelOf(third)]: third,
    });
    const artifacts = await k3sArtifacts([second]);
    const folder = path.join(lab.nodes.directory, 'broken');
    await breakRelease(artifacts.directory, folder);
    broken = await startReleaseServer({
      artifacts: { ...artifacts, directory: folder },
      addresses: [lab.nodes.network.gateway],
    });
    await write({});
    await lab.cli.up();
  });

  afterAll(async () => {
    await broken?.stop();
    await lab?.stop();
  });

  const write = (more: Readonly<Record<string, unknown>>): Promise<void> =>
    lab.write({ k3s_start_timeout: 60, node_ready_timeout: 60, ...more });

  /** Writes a release with correct checksums whose program prints its version, but exits when k3s is started. */
  async function breakRelease(from: string, to: string): Promise<void> {
    const program = `#!/bin/sh
[ "$1" = --version ] && { echo 'k3s version ${second} (0badf00d)'; exit; }
[ "$1" = kubectl ] && { shift; KUBECONFIG=/etc/rancher/k3s/k3s.yaml exec /opt/k3s-stand-in/kubectl "$@"; }
echo 'level=fatal msg="this build cannot start"' >&2; exit 1
`;
    await mkdir(path.join(to, second), { recursive: true });
    await writeFile(path.join(to, second, 'k3s'), program);
    const sum = createHash('sha256').update(program).digest('hex');
    await writeFile(path.join(to, second, 'sha256sum-amd64.txt'), `${sum}  k3s\n`);
    await symlink(path.join(from, second, 'install.sh'), path.join(to, second, 'install.sh'));
  }

  const all = (version: string): Record<string, string> =>
    Object.fromEntries(lab.nodes.nodes.map(({ name }) => [name, version]));
  const failures = (ended: Ended) => ofKind(ended.events, 'host-failed');
  const isRestarting = (name: string) => (event: StampedEvent) =>
    event.kind === 'task-started' && event.host === name && event.step === 'k3s_service';
  const apply = async (manifest: string): Promise<void> => {
    const file = path.join(lab.nodes.directory, 'manifest.yaml');
    await writeFile(file, manifest);
    const { code, stderr } = await kubectl(lab.cli, 'apply', '-f', file);
    if (code !== 0) throw new Error(stderr);
  };

  test('skipped minor versions are refused, with the versions in between', async () => {
    const refused = await lab.cli.run(['upgrade', '--to', third, '--yes'], { expect: 1 });
    expect(refused.stderr + refused.stdout).toContain(
      `is upgraded one minor version at a time: ${channelOf(second)}, ${third}`,
    );
    expect(refused.stderr + refused.stdout).toMatch(/--upgrade-path auto/);
    expect(await lab.versions()).toEqual(all(first));
  });

  test('a server that does not start is rolled back, and no other is touched', async () => {
    const before = await Promise.all(
      lab.nodes.nodes.map(async (node) => (await serviceStarts(lab, node))['k3s.service']),
    );
    await write({
      k3s_version: second,
      artifact_url: `${broken.releasesUrl}/download`,
    });
    const up = await lab.cli.up({ expect: 1 });
    expect(failures(up).map(({ host }) => host)).toEqual(['server-1']);
    expect(failures(up)[0]?.error).toMatchObject({ code: 'ROLLED_BACK' });
    expect(failures(up)[0]?.error.message).toContain(`${first} runs as before`);
    expect(failures(up)[0]?.error.fix).toContain('Correct k3s_version, then run fleet up again');
    expect(failures(up)[0]?.error.message).toMatch(/rolled back: .*\/usr\/local\/bin\/k3s/);
    expect(failures(up)[0]?.error.message).toMatch(/this build cannot start/);
    expect(await lab.versions()).toEqual(all(first));
    expect(await lab.cordoned()).toEqual([]);
    const nodes = await clusterNodes(lab.cli);
    expect(nodes['server-1']).toMatchObject({ ready: true, voter: true });
    expect(await on(lab, 'server-1', 'k3s --version | head -n 1')).toContain(first);
    const after = await Promise.all(
      lab.nodes.nodes.map(async (node) => (await serviceStarts(lab, node))['k3s.service']),
    );
    expect(after.slice(1)).toEqual(before.slice(1));
    await write({});
    const tidied = await lab.cli.up();
    // Only the uploaded releases of the four nodes that were not upgraded are removed.
    expect(endedAs(tidied.events, 'changed').map((line) => line.split(': ')[1])).toEqual(
      Array(4).fill('Stage the k3s release'),
    );
    await lab.cli.plan({ expect: 0 });
  });

  test(
    'a disruption budget that blocks the drain: the pod and the budget are named, and the node takes pods again',
    variant,
    async () => {
      await apply(`apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeName: server-1
      containers: [{name: web, image: web}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: keep-web, namespace: default}
spec:
  minAvailable: 1
  selector: {matchLabels: {app: web}}
`);
      const isThere = 'k3s kubectl wait pod -l app=web --for=condition=Ready --timeout=5s';
      await on(lab, 'server-1', `timeout 120 sh -c 'until ${isThere} > /dev/null 2>&1; do sleep 0.2; done'`);
      await write({ k3s_version: second, drain_timeout: 5 });
      const up = await lab.cli.up({ expect: 1 });
      const [failed] = failures(up);
      expect(failed?.host).toBe('server-1');
      expect(failed?.error.message).toMatch(
        /PodDisruptionBudget default\/keep-web .* blocks the eviction of web-\S+ on server-1/,
      );
      expect(failed?.error.message).toMatch(/server-1 was uncordoned/);
      expect(await lab.cordoned()).toEqual([]);
      expect(await lab.versions()).toEqual(all(first));
      await kubectl(lab.cli, 'delete', 'poddisruptionbudget/keep-web', 'deployment/web');
    },
  );

  test(
    'killed between cordon and uncordon: the next up removes this cordon, but not one of the user',
    variant,
    async () => {
      await kubectl(lab.cli, 'cordon', 'agent-2');
      await write({ k3s_version: patch, drain: 'all' });
      const door = await doorBefore(lab, 'server-1', 'k3s');
      const running = lab.cli.start(['up', '--yes', '--output', 'json', '--limit', 'server-1']);
      await running.until(isRestarting('server-1'));
      running.kill('SIGKILL');
      await running.ended;
      // The API of server-1 is down, and the other servers may have to elect a leader first.
      await on(
        lab,
        'server-2',
        `timeout 60 sh -c 'until k3s kubectl get nodes > /dev/null 2>&1; do sleep 0.2; done'`,
      );
      expect(
        await on(lab, 'server-2', "k3s kubectl get node server-1 -o jsonpath='{.spec.unschedulable}'"),
      ).toBe('true');
      await door.open();
      await lab.cli.up({ args: ['--limit', 'server-1'] });
      expect(await lab.cordoned()).toEqual(['agent-2']);
      expect(await lab.versions()).toEqual({ ...all(first), 'server-1': patch });
      await kubectl(lab.cli, 'uncordon', 'agent-2');
    },
  );

  test('a full disk on one node: the node is named, and no node is changed', variant, async () => {
    const before = await Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node)));
    // Moves /usr/local to a small file system without room for another release.
    await on(
      lab,
      'agent-2',
      `rm -rf /usr/local/bin/.k3s-staged-by-fleet && mkdir /run/full && mount -t tmpfs -o size=$(( $(du -sk /usr/local | cut -f 1) + 2048 ))k tmpfs /run/full &&
       cp -a /usr/local/. /run/full && mount --bind /run/full /usr/local`,
    );
    await write({ k3s_version: patch });
    const up = await lab.cli.up({ expect: 1 });
    await on(lab, 'agent-2', 'umount -l /usr/local && umount -l /run/full && rmdir /run/full');
    const [failed, ...others] = failures(up);
    expect(others).toEqual([]);
    expect(failed).toMatchObject({ host: 'agent-2', error: { step: 'k3s_stage' } });
    expect(failed?.error.message).toMatch(
      /\/usr\/local has only .* free, and agent-2 needs .* for the k3s binary/,
    );
    expect(await lab.versions()).toEqual({ ...all(first), 'server-1': patch });
    expect(await lab.cordoned()).toEqual([]);
    expect(await Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node)))).toEqual(before);
    for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
  });

  test('sshd stops on a server, and an agent loses its power, each during its upgrade', async () => {
    await write({ k3s_version: patch, drain: 'all' });
    const door = await doorBefore(lab, 'server-2', 'k3s');
    await doorBefore(lab, 'agent-1', 'k3s-agent');
    const running = lab.cli.start(['up', '--yes', '--output', 'json']);
    await running.until(isRestarting('server-2'));
    await on(lab, 'server-2', 'systemctl stop ssh && pkill -KILL sshd');
    await running.until(
      ({ kind, ...event }) => kind === 'host-lost' && 'host' in event && event.host === 'server-2',
    );
    await on(lab, 'server-2', 'systemctl start ssh');
    await door.open();
    await running.until(isRestarting('agent-1'));
    await lab.nodes.kill(lab.nodes.node('agent-1'));
    const up = await running.ended;
    expect(up.code, up.stderr).toBe(1);
    expect(failures(up).map(({ host }) => host)).toEqual(['agent-1']);
    // All servers are upgraded. One of two agents may be unavailable, and agent-1 is, so agent-2 has to wait.
    const servers = Object.fromEntries(lab.nodes.servers.map(({ name }) => [name, patch]));
    expect(await lab.versions()).toMatchObject({ ...servers, 'agent-2': first });

    const refused = await lab.cli.up({ expect: 1, args: ['--timeout', '10'] });
    expect(ofKind(refused.events, 'run-failed')[0]?.error).toMatchObject({
      code: 'UNREACHABLE',
      host: 'agent-1',
      fix: expect.stringContaining('--tolerate-down'),
    });
    const tolerated = await lab.cli.up({ args: ['--tolerate-down', '--timeout', '10'] });
    expect(ofKind(tolerated.events, 'waves-planned')[0]?.leftOut).toEqual([
      { host: 'agent-1', because: 'it is unreachable' },
    ]);
    expect(await lab.versions()).toMatchObject({ ...servers, 'agent-2': patch });

    await lab.nodes.start(lab.nodes.node('agent-1'));
    await lab.cli.up();
    expect(await lab.versions()).toEqual(all(patch));
    expect(await lab.cordoned()).toEqual([]);
    for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
    await lab.cli.plan({ expect: 0 });
  });

  test('two minor versions in one command: the API stays available, and no object is lost', async () => {
    // The previous test has drains, and a second agent.
    await write({ drain: false });
    const limit = ['--limit', '!agent-2'];
    const before = await lab.versions();
    const watch = await ReadyzWatch.start(lab.nodes.servers, lab.cli.kubeconfig);
    const writer = new ObjectWriter(lab);
    let upgraded: Ended;
    try {
      upgraded = await lab.cli.run(
        ['upgrade', '--to', third, '--upgrade-path', 'auto', ...limit, '--yes', '--output', 'json'],
        { expect: 0 },
      );
    } finally {
      await writer.stop();
      await watch.stop();
    }
    expect(upgraded.stderr).toContain(`Now set k3s_version: ${third} in the inventory`);
    expect(await lab.versions()).toEqual({ ...all(third), 'agent-2': before['agent-2'] });
    expect(await lab.cordoned()).toEqual([]);
    const down = lab.nodes.servers.map(
      ({ name }) => `${name} ${watch.rounds.filter(({ ready }) => !ready.includes(name)).length} times`,
    );
    console.info(`${watch.rounds.length} rounds; away: ${down.join(', ')}; ${writer.written} objects`);
    // At least one server answered at any time, so the API stayed available behind a load balancer. An election may outlast one request.
    const silent = watch.rounds.map(({ ready }) => ready.length === 0);
    expect(silent.some((isSilent, index) => isSilent && silent[index + 1] === true)).toBe(false);
    expect(writer.refused).toEqual([]);
    const { stdout } = await kubectl(lab.cli, 'get', 'configmaps', '-o', 'name');
    expect(stdout.split('\n').filter((line) => line.includes('/written-')).length).toBe(writer.written);
    const changed = endedAs(upgraded.events, 'changed');
    // One snapshot for each release, however many servers. That of the rolled-back upgrade is not used again.
    const saved = changed.filter((line) => line.endsWith(': Save a snapshot before an upgrade'));
    expect(saved.length).toBe(2);
    const [saver = ''] = saved[1]?.split(': ') ?? [];
    const snapshots = await on(lab, saver, 'ls /var/lib/rancher/k3s/server/db/snapshots');
    expect(snapshots).toContain(`fleet-before-${third.replace('+', '-')}-`);
    await write({ k3s_version: third });
    const again = await lab.cli.up({ args: limit });
    expect(endedAs(again.events, 'changed')).toEqual([]);
    for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
  });
});
