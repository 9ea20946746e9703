import { writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, serviceStarts, startLab } from './lab.ts';
import { ReadyzWatch } from './readyz-watch.ts';

/** A cluster that grows from one server to five and shrinks back to one, by changes of the inventory. */

let lab: Lab;
let ca: string;

beforeAll(async () => {
  lab = await startLab({ servers: 4, agents: 2 });
});

afterAll(async () => {
  await lab?.stop();
});

interface Groups {
  k3s_cluster: { children: Record<string, { hosts: Record<string, unknown> }> };
}

/** Writes an inventory with these servers, in this order, and these agents. */
async function inventory(servers: readonly string[], agents: readonly string[]): Promise<void> {
  const written = parse(lab.nodes.inventoryText()) as Groups;
  const hosts = Object.assign({}, ...Object.values(written.k3s_cluster.children).map((group) => group.hosts));
  const group = (names: readonly string[]) => ({
    hosts: Object.fromEntries(names.map((name) => [name, hosts[name]])),
  });
  written.k3s_cluster.children = { server: group(servers), agent: group(agents) };
  await writeFile(lab.nodes.inventoryPath, stringify(written, { lineWidth: 0 }));
}

const wavesOf = (ended: Ended): string[] =>
  ofKind(ended.events, 'wave-started').map(({ wave, hosts }) => `${wave} ${hosts.join(' ')}`);

const announced = (ended: Ended): string[] =>
  ofKind(ended.events, 'waves-planned').flatMap(({ waves }) =>
    waves.map(({ wave, hosts }) => `${wave} ${hosts.join(' ')}`),
  );

/** Runs `up`, and expects the waves of the plan, no change of k3s on hosts in no wave, and nothing left to do. */
async function upAsPlanned(): Promise<Ended> {
  const plan = await lab.cli.plan({ expect: 2 });
  const inWaves = ofKind(plan.events, 'waves-planned').flatMap(({ waves }) =>
    waves.flatMap(({ hosts }) => hosts),
  );
  expect(
    endedAs(plan.events, 'would-change').filter(
      (task) => task.endsWith(': Start or restart k3s') && !inWaves.includes(task.split(':')[0] ?? ''),
    ),
  ).toEqual([]);
  const up = await lab.cli.up();
  expect(wavesOf(up)).toEqual(announced(plan));
  await lab.cli.plan({ expect: 0 });
  return up;
}

/** The names of the voting servers and of the other nodes. Expects all of them to be Ready. */
async function members(): Promise<{ voters: string[]; agents: string[] }> {
  const nodes = Object.entries(await clusterNodes(lab.cli));
  expect(nodes.filter(([, { ready, cordoned }]) => !ready || cordoned)).toEqual([]);
  return {
    voters: nodes.flatMap(([name, { voter }]) => (voter === true ? [name] : [])).sort(),
    agents: nodes.flatMap(([name, { voter }]) => (voter === undefined ? [name] : [])).sort(),
  };
}

const caOf = (node: string): Promise<string> =>
  on(lab, node, 'sha256sum < /var/lib/rancher/k3s/server/tls/server-ca.crt');

test('one server keeps its data in SQLite; both agents join at the same time', async () => {
  await inventory(['server-1'], ['agent-1', 'agent-2']);
  expect(wavesOf(await upAsPlanned())).toEqual(['bootstrap server-1', 'join agent-1 agent-2']);
  await on(lab, 'server-1', 'test -e /var/lib/rancher/k3s/server/db/state.db');
  expect(await members()).toEqual({ voters: [], agents: ['agent-1', 'agent-2', 'server-1'] });
  ca = await caOf('server-1');
});

test('two more servers: the data is migrated to etcd, then they join one after the other; agents are not restarted', async () => {
  const before = await serviceStarts(lab, lab.nodes.node('agent-1'));
  await inventory(['server-1', 'server-2', 'server-3'], ['agent-1', 'agent-2']);
  expect(wavesOf(await upAsPlanned())).toEqual(['migrate server-1', 'join server-2', 'join server-3']);
  expect(await members()).toEqual({
    voters: ['server-1', 'server-2', 'server-3'],
    agents: ['agent-1', 'agent-2'],
  });
  expect(await serviceStarts(lab, lab.nodes.node('agent-1'))).toEqual(before);
});

test('a fourth server joins, and an agent becomes the fifth, without a loss of the quorum', async () => {
  await inventory(['server-1', 'server-2', 'server-3', 'server-4', 'agent-1'], ['agent-2']);
  const watch = await ReadyzWatch.start(lab.nodes.servers.slice(0, 3), lab.cli.kubeconfig);
  try {
    expect(wavesOf(await upAsPlanned())).toEqual(['join server-4', 'convert agent-1']);
  } finally {
    await watch.stop();
  }
  expect(watch.mostAway).toBeLessThanOrEqual(1);
  expect(await members()).toEqual({
    voters: ['agent-1', 'server-1', 'server-2', 'server-3', 'server-4'],
    agents: ['agent-2'],
  });
});

test('back to three servers: one is removed, one becomes an agent again; the cluster stays the same', async () => {
  await lab.cli.run(['remove', 'server-4', '--yes'], { expect: 0 });
  await inventory(['server-1', 'server-2', 'server-3'], ['agent-1', 'agent-2']);
  expect(wavesOf(await upAsPlanned())).toEqual(['convert agent-1']);
  expect(await members()).toEqual({
    voters: ['server-1', 'server-2', 'server-3'],
    agents: ['agent-1', 'agent-2'],
  });
  for (const server of ['server-1', 'server-2', 'server-3']) expect(await caOf(server), server).toBe(ca);
});

test('a wiped first server joins the others again, and does not form a second cluster', async () => {
  const first = 'server-1';
  // It starts again before it is repaired, without the settings that made it join.
  await on(
    lab,
    first,
    'systemctl kill -s KILL k3s; systemctl stop k3s; rm -rf /var/lib/rancher /etc/rancher; systemctl start k3s',
  );
  const status = await lab.cli.run(['status'], { expect: 1 });
  expect(status.stdout).toMatch(/^server-2 +server +ready .* voter /m);
  expect(status.stderr).toContain('server-1 is not ready: it belongs to a separate cluster.');
  const refused = await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
  expect(endedAs(refused.events, 'changed')).toEqual([]);
  for (const { stdout, stderr } of [status, refused])
    expect(stdout + stderr).toContain('Take the other servers out of the inventory.');
  await on(
    lab,
    first,
    `systemctl kill -s KILL k3s; systemctl disable --now k3s 2> /dev/null
       rm -rf /var/lib/rancher /etc/rancher /etc/systemd/system/k3s* /usr/local/bin/*; systemctl daemon-reload`,
  );
  const plan = await lab.cli.run(['plan', '--diff'], { expect: 2 });
  expect(plan.stdout).not.toContain('cluster-init');
  await lab.cli.up();
  for (const server of ['server-1', 'server-2', 'server-3']) expect(await caOf(server), server).toBe(ca);
  const nodes = await clusterNodes(lab.cli);
  expect(Object.keys(nodes).sort()).toEqual(['agent-1', 'agent-2', 'server-1', 'server-2', 'server-3']);
  for (const [name, { ready, voter }] of Object.entries(nodes)) {
    expect({ ready, voter }, name).toEqual({
      ready: true,
      voter: name.startsWith('server') ? true : undefined,
    });
  }
  await lab.cli.plan({ expect: 0 });
});

test(
  'from three servers to one: one is removed by command, one by the inventory; the last keeps the data and the agents',
  variant,
  async () => {
    await inventory(['server-1', 'server-2', 'server-3'], ['agent-1', 'agent-2']);
    await lab.cli.up();
    ca = await caOf('server-1');
    await lab.cli.run(['remove', 'server-3', '--yes'], { expect: 0 });
    await inventory(['server-1'], ['agent-1', 'agent-2']);
    const pruned = await lab.cli.up({ args: ['--prune'] });
    expect(wavesOf(pruned)).toEqual([]);
    expect(await members()).toEqual({ voters: ['server-1'], agents: ['agent-1', 'agent-2'] });
    await lab.cli.plan({ expect: 0 });
    expect(await caOf('server-1')).toBe(ca);
  },
);
