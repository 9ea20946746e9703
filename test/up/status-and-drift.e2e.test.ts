import { copyFile, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterDrift, DriftItem } from '../../src/gitops/drift/cluster-drift.ts';
import { history, loadCluster } from '../../src/index.ts';
import { doneOnce, variant } from '../fleet/variants.ts';
import { commitOn, gitIn } from '../gitops/since/repository.ts';
import { type Ended, FleetCli, ofKind } from './fleet-cli.ts';
import { clusterNodes, doorBefore, kubectl, type Lab, on, startLab, withOneLogin } from './lab.ts';

/**
 * `fleet status` says whether people can use what they wanted the cluster for. `fleet drift` reports what people and programs change on the
 * hosts, once.
 */

const token = 'token-4fb7c1d09a';
const password = 'registry-8e21b6c55d';

const named = (items: readonly DriftItem[]): string[] =>
  items.map(({ host, task }) => `${host}: ${task}`).sort();

let lab: Lab;

beforeAll(async () => {
  lab = await startLab({
    servers: 1,
    agents: 1,
    vars: {
      token,
      // The test gives addresses to load balancers itself.
      extra_server_args: '--disable=traefik,servicelb,metrics-server,local-storage',
      node_labels: ['site=home'],
      registries_config_yaml: `configs:\n  registry.example.com:\n    auth: {username: me, password: "${password}"}\n`,
    },
  });
  await lab.cli.up();
});

afterAll(() => lab?.stop());

describe('status', () => {
  /** Runs kubectl with an object in a file. */
  const give = async (words: readonly string[], object: object): Promise<void> => {
    const file = path.join(lab.nodes.directory, 'object.json');
    await writeFile(file, JSON.stringify(object));
    const { code, stderr } = await kubectl(lab.cli, ...words, '-f', file);
    expect(code, stderr).toBe(0);
  };

  const web = (nodeSelector: object): object => ({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'default' },
    spec: {
      replicas: 2,
      selector: { matchLabels: { app: 'web' } },
      template: {
        metadata: { labels: { app: 'web' } },
        spec: {
          nodeSelector,
          terminationGracePeriodSeconds: 0,
          // An image that k3s brings along.
          containers: [
            { name: 'web', image: 'rancher/mirrored-library-busybox:1.37.0', command: ['sleep', '1d'] },
          ],
        },
      },
    },
  });

  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web', namespace: 'default' },
    spec: { type: 'LoadBalancer', selector: { app: 'web' }, ports: [{ name: 'https', port: 443 }] },
  };

  test('a fresh cluster is well, and has little to tell', async () => {
    const { stdout } = await withOneLogin(lab, ['server-1', 'agent-1'], () =>
      lab.cli.run(['status', '--wait'], { expect: 0 }),
    );
    expect(stdout).toMatch(/\n\nAPI +https:\/\/\S+:6443 on server-1\n/);
    expect(stdout).not.toMatch(/^Pods/m);
  });

  test('with --quiet, the checks of a healthy cluster print nothing', async () => {
    for (const line of [
      'status --wait',
      'status --all',
      'certs',
      'check',
      'ping',
      'drift --report quiet.json',
    ]) {
      const { stdout, stderr } = await lab.cli.run([...line.split(' '), '--quiet'], { expect: 0 });
      expect(stdout + stderr, line).toBe('');
    }
  });

  test('it names what does not run and what has no address', async () => {
    await give(['apply'], web({ disk: 'ssd' }));
    await give(['apply'], service);
    await lab.cli.run(['status', '-e', 'workload_exempt=default/web'], { expect: 0 });
    const { stdout } = await lab.cli.run(['status'], { expect: 1 });
    expect(stdout).toMatch(/^Pods +default\/web: 0 of 2 run, it cannot be scheduled: /m);
    expect(stdout).toMatch(/^(Addresses)? +default\/web: no address yet$/m);
    const late = await lab.cli.run(['status', '--wait', '--timeout', '1s', '--output', 'json'], {
      expect: 1,
    });
    expect(JSON.parse(late.stdout)).toMatchObject({
      apiAnswers: true,
      missing: [
        expect.stringContaining('default/web: 0 of 2 run'),
        'the load balancer default/web has no address',
      ],
    });
    expect(late.stderr).toMatch(/error\[NOT_WELL\] .* after 1s/);
  });

  test('--wait says what is missing, and ends when it is there', async () => {
    const waiting = lab.cli.start(['status', '--wait', '--timeout', '5m']);
    await waiting.untilSaid(/waiting for up to .*default\/web/);
    await give(['apply'], web({}));
    const { stdout } = await kubectl(lab.cli, 'get', 'service', 'web', '-o', 'json');
    const status = { loadBalancer: { ingress: [{ ip: lab.nodes.node('agent-1').address }] } };
    await give(['replace', '--raw', '/api/v1/namespaces/default/services/web/status'], {
      ...(JSON.parse(stdout) as object),
      status,
    });
    const ended = await waiting.ended;
    expect(ended.code, ended.stderr).toBe(0);
    expect(ended.stdout).toContain(`default/web: https://${lab.nodes.node('agent-1').address}\n`);
  });

  test('a scheduled snapshot that failed is an error, until one succeeds', variant, async () => {
    const directory = '/var/lib/rancher/k3s/server/db/snapshots';
    const save = 'systemctl start fleet-k3s-snapshot.service';
    await on(
      lab,
      'server-1',
      `mkdir -p ${directory} && mount -t tmpfs -o size=4k none ${directory} && ! ${save}; journalctl --sync`,
    );
    const failure = /error\[SNAPSHOT_SCHEDULE_FAILED\].*failed at \d{4}-.*No space left on device/s;
    expect((await lab.cli.run(['status'], { expect: 1 })).stderr).toMatch(failure);
    expect((await lab.cli.run(['snapshot', 'schedule'], { expect: 1 })).stderr).toMatch(failure);
    // As after a reboot.
    await on(lab, 'server-1', 'systemctl reset-failed');
    const { stdout } = await lab.cli.run(['status', '--output', 'json'], { expect: 1 });
    expect(JSON.parse(stdout).errors).toMatchObject([{ code: 'SNAPSHOT_SCHEDULE_FAILED', host: 'server-1' }]);
    await on(lab, 'server-1', `umount ${directory} && ${save} && journalctl --sync`);
    await lab.cli.run(['snapshot', 'schedule'], { expect: 0 });
  });

  test('a node whose k3s is starting has no drift yet', variant, async () => {
    const door = await doorBefore(lab, 'agent-1', 'k3s-agent');
    await on(lab, 'agent-1', 'systemctl stop k3s-agent && systemctl start --no-block k3s-agent');
    const { stdout } = await lab.cli.run(['status'], { expect: 1 });
    await door.open();
    expect(stdout).toMatch(/^agent-1 .*not ready .*activating .*\?$/m);
    await lab.cli.run(['start'], { expect: 0 });
  });

  test('nodes without a network plugin are not ready', variant, async () => {
    await using bare = await startLab({
      servers: 1,
      vars: { server_config_yaml: 'flannel-backend: none\n' },
    });
    await bare.cli.up();
    expect(await clusterNodes(bare.cli)).toMatchObject({ 'server-1': { ready: false } });
    const { stdout } = await bare.cli.run(['status', '--output', 'json'], { expect: 1 });
    expect(JSON.parse(stdout).nodes).toMatchObject([
      { ready: false, reason: expect.stringContaining('no network plugin') },
    ]);
  });
});

describe('drift, every night', () => {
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

  test('there is none after up, on a machine without a kubeconfig too', async () => {
    const drift = await withOneLogin(lab, ['server-1', 'agent-1'], () => look(0));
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
    // One batch of queries, and the relay to the API.
    expect(ofKind(events, 'run-finished')[0]?.hosts['server-1']?.roundTrips).toBe(2);
    expect((await run(0, 'history')).stdout).toMatch(new RegExp(`^2 .* succeeded +up +v1.* ${commit}`, 'm'));
    expect((await history(await loadCluster(inventory))).entries).toMatchObject([
      { serial: 1, git: undefined },
      { serial: 2, git: { committedAt: new Date('2026-01-02'), modified: false } },
      { serial: 3, git: { committedAt: new Date('2026-01-01') } },
    ]);
  });

  const changeByHand = doneOnce(async () => {
    await on(lab, 'agent-1', `sed -i 's/${password}/guessed/' /etc/rancher/k3s/registries.yaml`);
    expect((await kubectl(lab.cli, 'label', '--overwrite', 'node', 'agent-1', 'site=office')).code).toBe(0);
    return look(2);
  });

  test('changes by hand are new once, and known from then on', async () => {
    const first = await changeByHand();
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

  test('a restart of k3s and of a machine is no drift', variant, async () => {
    await changeByHand();
    await on(lab, 'server-1', 'systemctl restart k3s');
    await lab.nodes.restart(lab.nodes.node('server-1'));
    await expect
      .poll(async () => (await kubectl(lab.cli, 'get', 'nodes')).code, { timeout: 120_000 })
      .toBe(0);
    const drift = await look(5);
    expect(drift).toMatchObject({ new: [], gone: [] });
  });

  test('a host that is off keeps its drift, which is not new when it is back', variant, async () => {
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
  });

  test('what is put right is gone once', variant, async () => {
    await lab.cli.up();
    const drift = await look(6);
    expect(named(drift.gone)).toContain('agent-1: Private registries');
    expect(drift).toMatchObject({ new: [], known: [] });
    await look(0);
  });

  test('a node that the inventory does not have is drift of the cluster', variant, async () => {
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
