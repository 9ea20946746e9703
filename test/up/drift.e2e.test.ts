import { copyFile, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterDrift, DriftItem } from '../../src/gitops/drift/cluster-drift.ts';
import { history, loadCluster } from '../../src/index.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { commitOn, gitIn } from '../gitops/since/repository.ts';
import { type Ended, FleetCli, ofKind } from './fleet-cli.ts';
import { kubectl, type Lab, on, startLab } from './lab.ts';

/** `fleet drift` reports what people and programs change on the hosts, once. */

const token = 'token-4fb7c1d09a';
const password = 'registry-8e21b6c55d';

const named = (items: readonly DriftItem[]): string[] =>
  items.map(({ host, task }) => `${host}: ${task}`).sort();

describe('a server and an agent that are looked at every night', () => {
  let lab: Lab;
  let nights = 0;
  /** What the pipeline keeps between its runs. */
  let report: string;

  /** A machine that has nothing but the report and the inventory. */
  const machine = async (): Promise<FleetCli> => FleetCli.make(lab.nodes.directory, lab.nodes.inventoryPath);

  /** @param code the expected exit code, if it is certain */
  const look = async (code?: number): Promise<ClusterDrift> => {
    const cli = await machine();
    const file = path.join(cli.folder, 'drift.json');
    if (nights > 0) await copyFile(report, file);
    const ended = await cli.run(
      ['drift', '--report', file, '--output', 'json'],
      code === undefined ? {} : { expect: code },
    );
    nights += 1;
    report = file;
    return JSON.parse(ended.stdout) as ClusterDrift;
  };

  beforeAll(async () => {
    lab = await startLab({
      servers: 1,
      agents: 1,
      vars: {
        token,
        node_labels: ['site=home'],
        registries_config_yaml: `configs:\n  registry.example.com:\n    auth: {username: me, password: "${password}"}\n`,
      },
    });
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('have no drift after up, on a machine without a kubeconfig too', async () => {
    const drift = await look(0);
    expect(drift).toMatchObject({ new: [], known: [], gone: [], errors: [] });
  });

  test('a checkout that is behind is named, and goes back only if that is meant', async () => {
    const cli = await machine();
    const inventory = path.join(cli.folder, 'lab.yml');
    const run = (code: number, line: string): Promise<Ended> =>
      cli.run(line.split(' '), { inventory, expect: code });
    const record = (): Promise<string> => on(lab, 'server-1', 'cat /usr/local/lib/fleet/k3s-history.json');
    gitIn(cli.folder, 'init');
    commitOn(1, cli.folder, { 'lab.yml': lab.nodes.inventoryText() });
    commitOn(2, cli.folder, { 'lab.yml': lab.nodes.inventoryText({ node_labels: ['site=office'] }) });
    const commit = gitIn(cli.folder, 'rev-parse', '--short=12', 'HEAD').trim();
    await run(0, 'up --yes -e db_password=typed-3c9e1');
    const recorded = await record();
    expect(recorded).not.toContain('typed-3c9e1');

    gitIn(cli.folder, 'reset', '--hard', 'HEAD~');
    const behind = new RegExp(`behind commit ${commit}, which \\S+ applied at`);
    const danger = `! Go back to an inventory older than commit ${commit}`;
    expect((await run(2, 'plan --out old.plan')).stdout).toContain(danger);
    const status = await run(0, 'status');
    expect(status.stdout).toMatch(new RegExp(`Last change: #2, fleet up by .* ${commit}, succeeded`));
    expect(status.stderr).toMatch(behind);
    expect((await run(2, 'drift')).stderr).toMatch(behind);
    expect((await run(1, 'up --all --yes')).stderr).toMatch(behind);
    gitIn(cli.folder, 'switch', '--detach');
    expect((await run(1, 'up old.plan --refuse-older-commit')).stderr).toMatch(behind);
    expect(await record()).toBe(recorded);

    const back = await run(0, 'up --yes');
    expect(back.stdout + back.stderr).toContain(danger);
    const { events } = await run(0, 'up --yes --output json');
    expect(ofKind(events, 'warning').map(({ code }) => code)).not.toContain('CHECKOUT_BEHIND');
    expect(ofKind(events, 'run-finished')[0]?.hosts['server-1']?.roundTrips).toBe(1);
    expect((await run(0, 'history')).stdout).toMatch(new RegExp(`^2 .* succeeded +up +v1.* ${commit}`, 'm'));
    expect((await history(await loadCluster(inventory))).entries).toMatchObject([
      { serial: 1, git: undefined },
      { serial: 2, git: { committedAt: new Date('2026-01-02'), modified: false } },
      { serial: 3, git: { committedAt: new Date('2026-01-01') } },
    ]);
  });

  test('changes by hand are new once, and known from then on', async () => {
    await on(lab, 'agent-1', `sed -i 's/${password}/guessed/' /etc/rancher/k3s/registries.yaml`);
    expect((await kubectl(lab.cli, 'label', '--overwrite', 'node', 'agent-1', 'site=office')).code).toBe(0);
    const first = await look(2);
    expect(named(first.new)).toEqual([
      'agent-1: Labels and taints',
      'agent-1: Private registries',
      'agent-1: Start or restart k3s',
    ]);
    expect(first.inventoryChanged).toBe(false);
    const second = await look(5);
    expect(named(second.known)).toEqual(named(first.new));
    expect(second).toMatchObject({ new: [], gone: [] });
  });

  test.runIf(runsVariants)('a restart of k3s and of a machine is no drift', async () => {
    await on(lab, 'server-1', 'systemctl restart k3s');
    await lab.nodes.restart(lab.nodes.node('server-1'));
    await expect
      .poll(async () => (await kubectl(lab.cli, 'get', 'nodes')).code, { timeout: 120_000 })
      .toBe(0);
    const drift = await look(5);
    expect(drift).toMatchObject({ new: [], gone: [] });
  });

  test.runIf(runsVariants)(
    'a host that is off keeps its drift, which is not new when it is back',
    async () => {
      const agent = lab.nodes.node('agent-1');
      await lab.nodes.kill(agent);
      const drift = await look(1);
      expect(drift.errors).toMatchObject([{ host: 'agent-1' }]);
      expect(named(drift.unseen)).toContain('agent-1: Private registries');
      expect(drift).toMatchObject({ gone: [] });
      await lab.nodes.start(agent);
      const back = await look();
      expect(named(back.known)).toEqual(
        expect.arrayContaining(['agent-1: Labels and taints', 'agent-1: Private registries']),
      );
      expect(back.new).toEqual([]);
    },
  );

  test.runIf(runsVariants)('what is put right is gone once', async () => {
    await lab.cli.up();
    const drift = await look(6);
    expect(named(drift.gone)).toContain('agent-1: Private registries');
    expect(drift).toMatchObject({ new: [], known: [] });
    await look(0);
  });

  test.runIf(runsVariants)('a node that the inventory does not have is drift of the cluster', async () => {
    const text = lab.nodes.inventoryText().replace(/\n {4}agent:\n(?: {6}.*\n)+/, '\n');
    expect(text).not.toContain('agent-1');
    const inventory = path.join(lab.nodes.directory, 'without-agent.yml');
    await writeFile(inventory, text);
    const ended = await lab.cli.run(['drift', '--report', report, '--output', 'line'], {
      inventory,
      expect: 2,
    });
    expect(ended.stdout).toMatch(/^without-agent: 1 new \(.*agent-1\)\n$/);
  });

  test('the report holds no secret', async () => {
    const text = await readFile(report, 'utf8');
    expect(text).toContain('"format": 1');
    for (const secret of [token, password]) expect(text).not.toContain(secret);
  });
});
