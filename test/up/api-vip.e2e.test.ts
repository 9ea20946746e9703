import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { vipConfigPath } from '../../src/k3s/facts/keepalived.ts';
import type { FakeNode } from '../fleet/nodes.ts';
import { variant } from '../fleet/variants.ts';
import { apiAccess, askApi } from './api-client.ts';
import { endedAs } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';

/** One address for the API of three servers, on a network on which it really moves. */

let lab: Lab;
let virtual: string;

beforeAll(async () => {
  lab = await startLab({ servers: 3, agents: 1, keepalived: true, vars: { flannel_iface: 'eth0' } });
  virtual = lab.nodes.node('server-1').address.replace(/\d+$/, '250');
});

afterAll(async () => {
  await lab?.stop();
});

/** The servers that have an address now. */
async function holders(address = virtual, among = lab.nodes.servers): Promise<readonly FakeNode[]> {
  const answers = await Promise.all(among.map((node) => on(lab, node, `ip -o addr show to ${address}`)));
  return among.filter((_, index) => answers[index] !== '');
}

async function holder(among = lab.nodes.servers): Promise<FakeNode> {
  const [only, ...others] = await holders(virtual, among);
  if (only === undefined || others.length > 0)
    throw new Error(`${others.length + (only ? 1 : 0)} servers have it`);
  return only;
}

/** Waits until the API answers at the address in the kubeconfig. */
async function untilAnswered(address = virtual): Promise<void> {
  const access = await apiAccess(lab.cli.kubeconfig);
  expect(new URL(access.server).hostname).toBe(address);
  await until(async () => (await askApi(access, '/api/v1/nodes', { withinMs: 2000 })).status === 200);
}

/** The server that has the address once no other one takes it: two may begin at the same moment, and one of them gives way. */
async function settledHolder(among = lab.nodes.servers, not?: FakeNode): Promise<FakeNode> {
  let last: FakeNode | undefined;
  let inARow = 0;
  await until(async () => {
    const now = await holder(among).catch(() => undefined);
    inARow = now !== undefined && now === last ? inARow + 1 : 0;
    last = now;
    // Two seconds: the servers agree within one.
    return now !== not && inARow >= 4;
  });
  return last ?? holder(among);
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  const end = Date.now() + 120_000;
  while (!(await holds().catch(() => false))) {
    if (Date.now() > end) throw new Error(`not within two minutes: ${String(holds)}`);
    // Each command that Docker runs on a node takes 50 ms of processor time.
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

const starts = (): Promise<readonly number[]> =>
  Promise.all(
    lab.nodes.nodes.map((node) =>
      lab.nodes.activeEnter(node, node.role === 'server' ? 'k3s.service' : 'k3s-agent.service'),
    ),
  );

test('a running cluster gets the address, and its agents are left alone', variant, async () => {
  await lab.cli.up();
  const before = await starts();
  await lab.nodes.writeInventory({ api_vip: virtual });
  await lab.cli.up();
  expect((await starts()).at(-1)).toBe(before.at(-1));
  await untilAnswered();
  await settledHolder();
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
});

test(
  'the plan names what an agent loses that becomes a server and still needs keepalived',
  variant,
  async () => {
    const inventory = parse(lab.nodes.inventoryText({ api_vip: virtual }));
    const { server, agent } = inventory.k3s_cluster.children;
    Object.assign(server.hosts, agent.hosts);
    agent.hosts = {};
    const file = path.join(lab.nodes.directory, 'promoted.yml');
    await writeFile(file, stringify(inventory));
    const { stdout } = await lab.cli.run(['plan'], { inventory: file, expect: 2 });
    expect(stdout).toContain('known after apply');
    expect(stdout).toMatch(/^! Remove k3s.* agent-1/m);
  },
);

test('it leaves a server whose k3s was killed, and does not return', async () => {
  await lab.nodes.writeInventory({ api_vip: virtual });
  await lab.cli.up();
  const before = await settledHolder();
  await on(lab, before, 'systemctl kill --kill-who=main --signal=KILL k3s.service');
  const after = await settledHolder(lab.nodes.servers, before);
  await untilAnswered();
  await on(
    lab,
    before,
    'timeout 120 sh -c "until systemctl is-active fleet-api-vip.service; do sleep 0.5; done"',
  );
  expect(await holder()).toBe(after);
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
});

test('it leaves a dead server, and stays on the last one without a quorum', variant, async () => {
  const first = await settledHolder();
  const rest = lab.nodes.servers.filter((node) => node !== first);
  await lab.nodes.kill(first);
  const second = await settledHolder(rest);
  await untilAnswered();
  const last = rest.filter((node) => node !== second);
  await lab.nodes.kill(second);
  await until(async () => (await holders(virtual, last)).length === 1);
  // Without a quorum k3s ends sooner or later.
  await on(lab, last[0] ?? first, 'systemctl stop k3s.service');
  await until(async () => (await holders(virtual, last)).length === 1);
  await Promise.all([first, second].map((node) => lab.nodes.start(node)));
  await on(lab, last[0] ?? first, 'systemctl start --no-block k3s.service');
  await untilAnswered();
  // Two servers are enough for an answer, and the next test compares the starts of all three.
  for (const node of lab.nodes.servers)
    await until(async () => (await on(lab, node, 'systemctl is-active k3s.service')) === 'active');
});

test(
  'flannel cannot prefer it to a leased address, and k3s with flannel_iface starts beside it',
  variant,
  async () => {
    const owner = await settledHolder();
    const rest = lab.nodes.servers.filter((node) => node !== owner);
    await on(
      lab,
      owner,
      `ip address change ${owner.address}/${lab.nodes.network.subnet.split('/')[1]} dev eth0 valid_lft 3600 preferred_lft 3600`,
    );
    // As after a power failure: the server has the virtual IP before its k3s starts.
    for (const node of rest)
      await on(lab, node, 'systemctl stop fleet-api-vip.service; systemctl stop fleet-api-vip-spare.service');
    await on(lab, owner, 'systemctl stop k3s.service');
    await settledHolder([owner]);
    // flannel skips deprecated addresses.
    expect(await on(lab, owner, 'ip -o -4 address show dev eth0 -deprecated')).not.toContain(virtual);
    await on(lab, owner, 'timeout 60 systemctl start k3s.service');
    for (const node of rest) await on(lab, node, 'systemctl start fleet-api-vip.service');
    await settledHolder();
  },
);

test('a server that has lost it does not get it back from a late notify script', variant, async () => {
  const owner = await settledHolder();
  const other = lab.nodes.servers.find((node) => node !== owner) ?? owner;
  await on(lab, other, `eval "$(sed -n 's/^ *notify_master "\\(.*\\)"$/\\1/p' ${vipConfigPath})"`);
  expect(await holders()).toEqual([owner]);
});

test('an address that cannot be shared is found before anything is changed', variant, async () => {
  const before = await starts();
  for (const [address, evidence] of [
    [lab.nodes.network.gateway, 'is taken by another machine'],
    [lab.nodes.node('agent-1').address, 'is already the address of agent-1'],
    ['10.43.0.200', 'is in the service network'],
  ] as const) {
    await lab.nodes.writeInventory({ api_vip: address });
    const checked = await lab.cli.run(['check', '--output', 'json']);
    expect(checked.stdout).toContain(`${address} ${evidence}`);
    expect(checked.stdout).not.toContain('has several addresses');
    const refused = await lab.cli.up({ expect: 1 });
    expect(endedAs(refused.events, 'changed')).toEqual([]);
  }
  expect(await starts()).toEqual(before);
});

test('another address takes its place, and nothing is left without one', variant, async () => {
  const next = virtual.replace(/\d+$/, '251');
  await lab.nodes.writeInventory({ api_vip: next });
  await lab.cli.up();
  await untilAnswered(next);
  expect(await holders()).toEqual([]);
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
  await lab.nodes.writeInventory();
  await lab.cli.up();
  expect(await holders(next)).toEqual([]);
  expect(await leftOn('server-1')).toBe('');
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
});

test('a reset removes it from the servers, also if keepalived was killed', variant, async () => {
  await lab.nodes.writeInventory({ api_vip: virtual });
  await lab.cli.up();
  // What a keepalived leaves that was killed.
  await on(
    lab,
    'server-1',
    'systemctl stop fleet-api-vip.service; systemctl stop fleet-api-vip-spare.service',
  );
  await on(lab, 'server-1', `ip addr replace ${virtual}/32 dev eth0; touch /run/fleet-api-vip.pid`);
  await lab.cli.run(['reset', '--yes', '--confirm', 'k3s-ansible'], { expect: 0 });
  expect(await holders()).toEqual([]);
  for (const { name } of lab.nodes.servers) expect(await leftOn(name)).toBe('');
});

/** Files and processes of fleet's keepalived on a node. */
function leftOn(name: string): Promise<string> {
  return on(lab, name, 'find /etc /run -name "*fleet-api-vip*" 2> /dev/null; pgrep -x keepalived; true');
}
