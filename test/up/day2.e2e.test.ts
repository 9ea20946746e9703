import { appendFile, chmod, readFile, stat, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { nodeNamePath } from '../../src/k3s/rules/paths.ts';
import { type FilesystemSnapshot, snapshotDifferences } from '../fleet/filesystem-snapshot.ts';
import { defaultK3sVersion } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import {
  clusterNodes,
  doorBefore,
  type Lab,
  officeKubeconfig,
  on,
  remains,
  startLab,
  writeKubeconfig,
} from './lab.ts';
import { ReadyzWatch } from './readyz-watch.ts';

/** Day-2 operations on one cluster: status, labels, restarts, cold starts, repair, and the removal of nodes until none is left. */

let lab: Lab;
const fresh = new Map<string, FilesystemSnapshot>();

beforeAll(async () => {
  lab = await startLab({
    servers: 3,
    agents: 2,
    vars: { cluster_context: 'lab', node_labels: ['site=home'] },
    hostVars: { 'agent-1': { node_labels: ['disk=ssd'], node_taints: ['dedicated=db:NoSchedule'] } },
  });
  for (const node of lab.nodes.nodes) fresh.set(node.name, await lab.nodes.snapshotFilesystem(node));
  await writeKubeconfig(lab.cli, officeKubeconfig);
  await lab.cli.up();
});

afterAll(async () => {
  await lab?.stop();
});

/** Writes a copy of the inventory without some of its hosts. */
async function inventoryWithout(...names: readonly string[]): Promise<string> {
  const inventory = parse(await readFile(lab.nodes.inventoryPath, 'utf8')) as {
    k3s_cluster: { children: Record<string, { hosts: Record<string, unknown> }> };
  };
  for (const { hosts } of Object.values(inventory.k3s_cluster.children)) {
    for (const name of names) delete hosts[name];
  }
  const path = `${lab.nodes.inventoryPath}.edited.yml`;
  await writeFile(path, stringify(inventory));
  return path;
}

interface Marks {
  readonly metadata: { labels: Record<string, string>; annotations?: Record<string, string> };
  readonly spec: { taints?: { key: string; value?: string; effect: string }[] };
}

async function marksOf(name: string): Promise<{ labels: Record<string, string>; taints: string[] }> {
  const told = JSON.parse(await on(lab, 'server-2', `${kube} get node ${name} -o json`)) as Marks;
  return {
    labels: told.metadata.labels,
    taints: (told.spec.taints ?? []).map(({ key, value, effect }) => `${key}=${value ?? ''}:${effect}`),
  };
}

/** Without this option kubectl writes a cache to root's home. */
const kube = 'k3s kubectl --cache-dir=/run/k3s/test';

/** The names of the nodes, from the kubectl of a server. */
async function nodesBy(server: string): Promise<string[]> {
  return (await on(lab, server, `${kube} get nodes -o name | sed s,node/,, | sort`)).split('\n');
}

async function states(): Promise<Record<string, string>> {
  const units = lab.nodes.nodes.map(async ({ name }) => {
    const unit = name.startsWith('server') ? 'k3s' : 'k3s-agent';
    const state = await on(lab, name, `systemctl is-active ${unit} || true`);
    // Agents of k3s v1.34 and later may notify systemd minutes after they have started.
    return [name, unit === 'k3s-agent' && state === 'activating' ? 'active' : state] as const;
  });
  return Object.fromEntries(await Promise.all(units));
}

const warnings = (ended: Ended): string[] => ofKind(ended.events, 'warning').map(({ code }) => code);

/** Expects that a node is as before the first `up`, except for modification times. */
async function expectNoTrace(name: string): Promise<void> {
  const node = lab.nodes.node(name);
  const left = snapshotDifferences(fresh.get(name) ?? new Map(), await lab.nodes.snapshotFilesystem(node));
  expect(
    left.filter((line) => !/^~ \S+ \(mtime [^,]+\)$/.test(line)),
    name,
  ).toEqual([]);
  expect(await remains(lab, node), name).toEqual([]);
  expect(await on(lab, name, 'pgrep -l "k3s|containerd" || true'), name).toBe('');
}

test('all are Ready, and each server has a vote in etcd', async () => {
  const server = {
    ready: true,
    roles: expect.arrayContaining(['control-plane', 'etcd']),
    voter: true,
    version: defaultK3sVersion,
    cordoned: false,
  };
  const agent = { ready: true, roles: [], voter: undefined, version: defaultK3sVersion, cordoned: false };
  expect(await clusterNodes(lab.cli, 'lab')).toEqual({
    'server-1': server,
    'server-2': server,
    'server-3': server,
    'agent-1': agent,
    'agent-2': agent,
  });
});

test('it is one cluster: every server has the same CA', async () => {
  const sums = await Promise.all(
    lab.nodes.servers.map((node) =>
      on(lab, node, 'sha256sum < /var/lib/rancher/k3s/server/tls/server-ca.crt'),
    ),
  );
  expect(new Set(sums).size).toBe(1);
});

test('status says the same, and that nothing drifted', async () => {
  const status = await lab.cli.run(['status', '--output', 'json'], { expect: 0 });
  const { nodes, strangers } = JSON.parse(status.stdout) as {
    nodes: Record<string, unknown>[];
    strangers: string[];
  };
  expect(strangers).toEqual([]);
  expect(nodes.map(({ host, role, voter, drift }) => ({ host, role, voter, drift }))).toEqual([
    ...lab.nodes.servers.map(({ name }) => ({ host: name, role: 'server', voter: true, drift: 0 })),
    ...lab.nodes.agents.map(({ name }) => ({ host: name, role: 'agent', voter: undefined, drift: 0 })),
  ]);
});

test(
  'two runs that begin with different servers and change different nodes see each other',
  variant,
  async () => {
    const door = await doorBefore(lab, 'agent-1', 'k3s-agent');
    const first = lab.cli.start(['restart', '--yes', '--limit', 'agent-1', '--output', 'json']);
    await first.until(({ kind }) => kind === 'task-waiting');
    const inventory = `${lab.nodes.inventoryPath}.elsewhere.yml`;
    const { address } = lab.nodes.node('server-1');
    // Nothing listens on port 1.
    const unreached = `ansible_host: 127.0.0.1\n          ansible_port: 1`;
    await writeFile(inventory, lab.nodes.inventoryText().replace(`ansible_host: ${address}`, unreached));
    // agent-1 may be NotReady by now, which must not be the reason for the refusal.
    const restart = ['restart', '--yes', '--limit', 'agent-2', '-e', 'max_unavailable=2'];
    const second = await lab.cli.run([...restart, '--output', 'json'], {
      inventory,
      expect: 1,
    });
    await door.open();
    expect(endedAs(second.events, 'changed')).toEqual([]);
    const failed = ofKind(second.events, 'host-failed').find(({ host }) => host === 'agent-2');
    expect(failed?.error).toMatchObject({
      code: 'LOCKED',
      message: expect.stringMatching(`holds the lock on server-2: .*process ${first.pid}\\b`),
    });
    const done = await first.ended;
    expect(done.code, done.stderr).toBe(0);
    const left = lab.nodes.servers.map((node) =>
      on(lab, node, 'ls -A /run/fleet | grep -vx last-owner || true'),
    );
    expect(await Promise.all(left)).toEqual(['', '', '']);
  },
);

test('a kubeconfig that others can read becomes private with the admin key, and fleet says so', async () => {
  await writeKubeconfig(lab.cli, officeKubeconfig);
  await chmod(lab.cli.kubeconfig, 0o644);
  const { stdout, stderr } = await lab.cli.run(['kubeconfig'], { expect: 0 });
  expect((stdout + stderr).match(/KUBECONFIG_EXPOSED/g)).toHaveLength(1);
  const files = [lab.cli.kubeconfig, `${lab.cli.kubeconfig}.bak`];
  const modes = () => Promise.all(files.map(async (file) => (await stat(file)).mode & 0o777));
  expect(await modes()).toEqual([0o600, 0o600]);
  // As an earlier version has left them.
  for (const file of files) await chmod(file, 0o644);
  await lab.cli.run(['kubeconfig'], { expect: 0 });
  expect(await modes()).toEqual([0o600, 0o600]);
});

test('labels and taints: those of groups and of hosts add up, and only what fleet set is taken off', async () => {
  const agent = await marksOf('agent-1');
  expect(agent.labels).toMatchObject({ site: 'home', disk: 'ssd', 'kubernetes.io/os': 'linux' });
  expect(agent.taints).toEqual(['dedicated=db:NoSchedule']);
  expect((await marksOf('agent-2')).labels).toMatchObject({ site: 'home' });

  await on(
    lab,
    'server-1',
    `${kube} label node agent-1 mine=yes && ${kube} label node agent-2 site=x --overwrite`,
  );
  await lab.nodes.writeInventory({ node_labels: ['node-role.kubernetes.io/worker=true', 'disk=hdd'] });
  const plan = await lab.cli.run(['plan', '--diff'], { expect: 2 });
  expect(plan.stdout).toContain('node-role.kubernetes.io/worker=true');
  const up = await lab.cli.up();
  expect(new Set(endedAs(up.events, 'changed').map((name) => name.split(': ')[1]))).toEqual(
    new Set(['Labels and taints']),
  );
  const { labels } = await marksOf('agent-1');
  expect(labels).toMatchObject({ 'node-role.kubernetes.io/worker': 'true', disk: 'ssd', mine: 'yes' });
  expect(labels).not.toHaveProperty('site');
  expect((await marksOf('agent-2')).labels).toMatchObject({ disk: 'hdd' });
});

test('restart: k3s restarts on every node, one server at a time, without a loss of the quorum', async () => {
  const pids = (): Promise<string[]> =>
    Promise.all(
      lab.nodes.nodes.map(({ name }) =>
        on(lab, name, `systemctl show -p MainPID --value k3s k3s-agent | sort -u`),
      ),
    );
  const before = await pids();
  const kubeconfig = `${lab.cli.kubeconfig}.lab`;
  const printed = await lab.cli.run(['kubeconfig', '--print'], { expect: 0 });
  await writeFile(kubeconfig, printed.stdout);
  const watch = await ReadyzWatch.start(lab.nodes.servers, kubeconfig);
  try {
    await lab.cli.run(['restart', '--yes'], { expect: 0 });
  } finally {
    await watch.stop();
  }
  for (const [index, pid] of (await pids()).entries()) expect(pid).not.toBe(before[index]);
  expect(watch.mostAway).toBeLessThanOrEqual(1);
});

test('stop and start: all servers start together; a stop that would lose the quorum is refused', async () => {
  await lab.cli.run(['stop', '--yes'], { expect: 0 });
  expect(new Set(Object.values(await states()))).toEqual(new Set(['inactive']));
  await lab.cli.run(['start'], { expect: 0 });
  expect(new Set(Object.values(await states()))).toEqual(new Set(['active']));
  expect(Object.values(await clusterNodes(lab.cli, 'lab')).every(({ ready }) => ready)).toBe(true);
  const refused = await lab.cli.run(['stop', '--yes', '--limit', 'server-1:server-2'], { expect: 1 });
  expect(refused.stderr).toMatch(/stopping server-1, server-2 would leave 1 of 3 etcd members/);
  expect(new Set(Object.values(await states()))).toEqual(new Set(['active']));
  // The API reports a stopped node as Ready for a while; fleet must ask the host.
  await on(lab, 'server-2', 'systemctl stop k3s');
  const second = await lab.cli.run(['stop', '--yes', '--limit', 'server-1'], { expect: 1 });
  expect(second.stderr).toMatch(/stopping server-1 would leave 1 of 3 etcd members/);
  const status = await lab.cli.run(['status'], { expect: 1 });
  expect(status.stdout).toMatch(/^server-2 +server +not ready/m);
  await on(lab, 'server-2', 'systemctl start k3s');
});

test(
  'cold start: up starts all three servers together, because none of them becomes ready alone',
  variant,
  async () => {
    for (const { name } of lab.nodes.servers)
      await on(lab, name, 'systemctl kill -s KILL k3s; systemctl stop k3s');
    const up = await lab.cli.up();
    expect(ofKind(up.events, 'wave-started')[0]).toMatchObject({
      wave: 'start',
      hosts: ['server-1', 'server-2', 'server-3'],
    });
    expect(new Set(Object.values(await states()))).toEqual(new Set(['active']));
    await lab.cli.plan({ expect: 0 });
  },
);

test('repair: removes what a killed run left, and nothing else', async () => {
  await on(
    lab,
    'agent-1',
    `mkdir -p /run/fleet/lock /run/fleet/jobs/1 && echo 'somebody, run 1' > /run/fleet/lock/owner && echo 1 > /run/fleet/lock/beat
     echo 99999999 > /run/fleet/jobs/1/pid; echo 0 > /run/fleet/jobs/1/code
     touch /etc/.fleet-0123456789ab~ /usr/local/bin/.fleet-k3s-0123456789abcdef.part`,
  );
  await on(
    lab,
    'server-1',
    `${kube} annotate node agent-1 fleet.k3s/cordoned-by=fleet && ${kube} cordon agent-1 && ${kube} cordon agent-2`,
  );
  const repair = await lab.cli.run(['repair', '--yes', '--output', 'json'], { expect: 0 });
  expect(endedAs(repair.events, 'changed').sort()).toEqual([
    'agent-1: Clean up after interrupted runs',
    'agent-1: Uncordon the node',
  ]);
  expect(await remains(lab, lab.nodes.node('agent-1'))).toEqual([]);
  const nodes = await clusterNodes(lab.cli, 'lab');
  expect([nodes['agent-1']?.cordoned, nodes['agent-2']?.cordoned]).toEqual([false, true]);
  await on(lab, 'server-1', `${kube} uncordon agent-2`);
  const again = await lab.cli.run(['repair', '--yes', '--output', 'json'], { expect: 0 });
  expect(endedAs(again.events, 'changed')).toEqual([]);
});

test('an agent that reports the Node of another machine is not removed', async () => {
  const certificate = '/var/lib/rancher/k3s/agent/client-kubelet.crt';
  await on(
    lab,
    'agent-1',
    `mv ${certificate} ${certificate}.aside && mkdir -p $(dirname ${nodeNamePath}) && echo 'node-name: agent-2' > ${nodeNamePath}`,
  );
  const { inventoryPath } = lab.nodes;
  const aliased = parse(await readFile(await inventoryWithout('agent-2'), 'utf8'));
  aliased.k3s_cluster.children.agent.hosts.edge = {
    ansible_ssh_extra_args: `-o HostName=${lab.nodes.node('agent-2').address}`,
  };
  await writeFile(`${inventoryPath}.aliased.yml`, stringify(aliased));
  for (const [inventory, owner] of [
    [inventoryPath, 'agent-2'],
    [`${inventoryPath}.aliased.yml`, 'edge'],
    [await inventoryWithout('agent-2'), 'a machine with other addresses'],
  ]) {
    const { stderr } = await lab.cli.run(['remove', 'agent-1', '--yes'], { inventory, expect: 1 });
    expect(stderr).toContain(`agent-1 reports the node name agent-2, but that Node belongs to ${owner}`);
  }
  expect(await nodesBy('server-1')).toContain('agent-2');
  await on(lab, 'agent-1', `mv ${certificate}.aside ${certificate} && rm ${nodeNamePath}`);
});

test('a node without a host in the inventory is named by plan, and removed only by up --prune', async () => {
  const inventory = await inventoryWithout('agent-2');
  const plan = await lab.cli.run(['plan', '--output', 'json'], { inventory });
  expect(ofKind(plan.events, 'warning')).toMatchObject([
    { code: 'NODE_NOT_IN_INVENTORY', message: expect.stringMatching(/: agent-2$/) },
  ]);
  // Only the flag removes nodes.
  await appendFile(inventory, 'all: {vars: {prune_nodes: true}}\n');
  const up = await lab.cli.up({ inventory });
  expect(up.stderr + up.stdout).toContain('INPUT_IGNORED');
  expect(await nodesBy('server-1')).toContain('agent-2');
  await inventoryWithout('agent-2');
  const pruned = await lab.cli.up({ inventory, args: ['--prune'] });
  expect(warnings(pruned)).toEqual(['CREDENTIALS_LEFT']);
  expect(await nodesBy('server-1')).toEqual(['agent-1', 'server-1', 'server-2', 'server-3']);
});

test('a dead server is removed with its etcd member, once its node is not Ready', async () => {
  const inventory = await inventoryWithout('agent-2');
  const args = ['remove', 'server-3', '--yes', '--timeout', '10'];
  await lab.nodes.kill(lab.nodes.node('server-3'));
  const tooSoon = await lab.cli.run(args, { inventory });
  // Without its leader etcd may need some seconds.
  if (tooSoon.code !== 0)
    expect(tooSoon.stderr).toMatch(
      /cannot be reached .* its node server-3 is Ready|none of the remaining servers answers/s,
    );
  await expect
    .poll(async () => (await clusterNodes(lab.cli, 'lab'))['server-3']?.ready ?? false, {
      timeout: 300_000,
      interval: 500,
    })
    .toBe(false);
  const removed = await lab.cli.run(args, { inventory, expect: 0 });
  expect(removed.stderr).toMatch(/server-3 does not answer/);
  expect(removed.stderr).toMatch(/take server-3 out of the inventory/);
  expect(await nodesBy('server-1')).toEqual(['agent-1', 'server-1', 'server-2']);
});

test('an agent is removed from the cluster, and k3s from its host', async () => {
  const inventory = await inventoryWithout('server-3', 'agent-2');
  await lab.cli.run(['remove', 'agent-1', '--yes'], { inventory, expect: 0 });
  expect(await nodesBy('server-1')).toEqual(['server-1', 'server-2']);
  expect(await on(lab, 'server-1', `${kube} -n kube-system get secrets -o name`)).not.toContain('agent-1');
  await expectNoTrace('agent-1');
});

test('the first of two servers is removed, and the other continues alone', async () => {
  const inventory = await inventoryWithout('server-3', 'agent-2', 'agent-1');
  await lab.cli.run(['remove', 'server-1', '--yes'], { inventory, expect: 0 });
  expect(await nodesBy('server-2')).toEqual(['server-2']);
  expect(await on(lab, 'server-2', `${kube} get --raw /readyz`)).toBe('ok');
  await expectNoTrace('server-1');
  const last = await inventoryWithout('server-3', 'agent-2', 'agent-1', 'server-1');
  const refused = await lab.cli.run(['remove', 'server-2', '--yes'], { inventory: last, expect: 1 });
  expect(refused.stderr).toMatch(/without server-2 the cluster has no server.*fleet reset/s);
  await lab.cli.up({ inventory: last });
  expect(Object.keys(await clusterNodes(lab.cli, 'lab'))).toEqual(['server-2']);
});

test('reset: nothing of the cluster is left on the host, nor in the kubeconfig here', async () => {
  const inventory = await inventoryWithout('server-3', 'agent-2', 'agent-1', 'server-1');
  await on(lab, 'server-2', 'mkdir -p /var/log/pods/somebodys');
  const reset = await lab.cli.run(['reset', '--yes', '--confirm', 'lab', '--output', 'json'], {
    inventory,
    expect: 0,
  });
  expect(ofKind(reset.events, 'warning')).toMatchObject([
    { code: 'LEFT_BEHIND', message: expect.stringContaining('/var/log/pods') },
  ]);
  await expectNoTrace('server-2');
  expect(parse(await readFile(lab.cli.kubeconfig, 'utf8'))).toEqual(parse(officeKubeconfig));
  const again = await lab.cli.run(['reset', '--yes', '--confirm', 'lab', '--output', 'json'], {
    inventory,
    expect: 0,
  });
  expect(endedAs(again.events, 'changed')).toEqual([]);
});
