import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Iptables } from '../../../src/ansible/facts/iptables.ts';
import type { NodeAddress, NodeRoutes } from '../../../src/k3s/network/facts/node-routes.ts';
import { k3sMembershipStep } from '../../../src/k3s/node/membership.ts';
import { type AnyPlan, decided, nodesOf, writtenBy } from '../rules/inventory-of.ts';
import { plainInstallation } from '../rules/seen-of.ts';
import { reportOf } from './machines.ts';

/** The address, iptables and swap settings in fleet's own part of the configuration. */

const path = '/etc/rancher/k3s/config.yaml.d/90-fleet.yaml';
const folder = { type: 'directory', mode: '0755', owner: 'root', group: 'root' };
const isFile = { type: 'file', mode: '0600', owner: 'root', group: 'root' };
const eth0 = { interface: 'eth0', address: '203.0.113.7' };
const eth1 = { interface: 'eth1', address: '10.0.1.1' };
/** Routes to the other node of the cluster, whichever that is. */
const toOthers = (...ways: readonly NodeAddress[]) =>
  ['10.0.0.1', '10.0.1.1'].flatMap((to) => ways.map((way) => ({ ...way, to })));
const usual: NodeRoutes = {
  candidates: [eth0],
  usual: eth0,
  asUsual: [],
  defaultInterface: { 4: 'eth0' },
  networks: [],
  toOthers: toOthers(eth0),
};
const apart: NodeRoutes = {
  candidates: [eth0, eth1],
  usual: eth0,
  asUsual: [],
  defaultInterface: { 4: 'eth0' },
  networks: [],
  toOthers: toOthers(eth1),
};
const unclear: NodeRoutes = {
  candidates: [eth0, eth1],
  usual: eth0,
  asUsual: [],
  defaultInterface: { 4: 'eth0' },
  networks: [],
  toOthers: toOthers(eth0, eth1),
};

async function told(
  routes: NodeRoutes,
  vars: Record<string, unknown> = {},
  more: { state?: string; onDisk?: string; kept?: string; iptables?: Iptables; host?: string } = {},
): Promise<AnyPlan> {
  const { onDisk, state = 'absent' } = more;
  const file = onDisk === undefined ? undefined : isFile;
  return decided(
    k3sMembershipStep,
    {
      file: { self: file, followed: file },
      content: onDisk === undefined ? { sha256: undefined } : { sha256: 'x', text: onDisk },
      parent: { self: folder, followed: folder },
      me: { user: 'root', group: 'root', uid: 0, home: '/root' },
      inUse: { state, enabled: true, invocation: '', newerThanStart: [] },
      selinux: { inUse: 'disabled', onDisk: undefined, policy: '' },
      servers: new Map(),
      ports: new Map(),
      iptables: more.iptables,
      report: { ...reportOf({ cards: [], ran: onDisk }), routes },
      there: { ...plainInstallation, args: undefined },
      keptConfig: more.kept,
    },
    (await nodesOf({ servers: ['s1'], agents: ['a1'], vars }))(more.host ?? 'a1'),
  );
}

const configOf = (plan: AnyPlan) => parse(writtenBy(plan, path).text);

test('no setting if k3s finds the right address by itself', async () => {
  expect(await told(usual)).toMatchObject({ verdict: 'unchanged' });
});

test.each([
  { flannel_iface: 'eth0' },
  { server_config_yaml: 'flannel-iface: eth0' },
  { extra_server_args: '--flannel-iface eth0' },
])(
  'a server with a virtual IP and %j gets node-ip, without which k3s refuses two addresses',
  async (vars) => {
    const plan = await told(usual, { api_vip: '203.0.113.9', ...vars }, { host: 's1' });
    expect(configOf(plan)).toMatchObject({ 'node-ip': eth0.address });
  },
);

test('the address that reaches the other nodes, with its interface', async () => {
  expect(configOf(await told(apart))).toEqual({ 'node-ip': '10.0.1.1', 'flannel-iface': 'eth1' });
});

const dual = { cluster_cidr: '10.42.0.0/16,fd42::/56', service_cidr: '10.43.0.0/16,fd43::/112' };

test('also the IPv6 address, if the cluster has IPv6 networks', async () => {
  const six0 = { interface: 'eth0', address: 'fd00::7' };
  const six1 = { interface: 'eth1', address: 'fd01::1' };
  const both = { 'node-ip': '10.0.1.1,fd01::1', 'flannel-iface': 'eth1' };
  expect(configOf(await told({ ...apart, ipv6: [six0, six1] }, dual))).toEqual(both);
  expect(configOf(await told({ ...apart, ipv6: [six1] }))).toMatchObject({ 'node-ip': '10.0.1.1' });
  expect(await told({ ...apart, ipv6: [six0] }, dual)).toMatchObject({
    verdict: 'refuse',
    because: expect.stringContaining(
      'eth1, which reaches the other nodes from 10.0.1.1, has no IPv6 address',
    ),
  });
  // A first start with only the IPv4 address failed.
  const failed = { state: 'activating', onDisk: 'node-ip: 10.0.1.1\nflannel-iface: eth1\n' };
  expect(configOf(await told({ ...apart, ipv6: [six1] }, dual, failed))).toEqual(both);
});

test('both addresses, because k3s finds an IPv6 address only on a default route', async () => {
  const both = { 'node-ip': '203.0.113.7,fd00::7' };
  const routes = { ...usual, ipv6: [{ interface: 'eth0', address: 'fd00::7' }] };
  expect(configOf(await told(routes, dual))).toEqual(both);
  expect(await told(routes, dual, { state: 'active' })).toMatchObject({ verdict: 'unchanged' });
  expect(configOf(await told(routes, dual, { state: 'activating' }))).toEqual(both);
  expect(await told(routes)).toMatchObject({ verdict: 'unchanged' });
});

test('two possible addresses are refused', async () => {
  expect(await told(unclear)).toMatchObject({
    verdict: 'refuse',
    because:
      'the host reaches the other nodes from several addresses: 203.0.113.7 (eth0) and 10.0.1.1 (eth1). fleet cannot choose a node IP',
  });
});

test('settings of the user take precedence', async () => {
  expect(configOf(await told(unclear, { node_ip: '10.0.1.1', flannel_iface: 'eth1' }))).toEqual({
    'node-ip': '10.0.1.1',
    'flannel-iface': 'eth1',
  });
  expect((await told(unclear, { extra_agent_args: '--node-ip=10.0.1.1' })).verdict).toBe('unchanged');
  expect((await told(unclear, { agent_config_yaml: 'node-ip: 10.0.1.1\n' })).verdict).toBe('unchanged');
});

test('an existing node keeps its address', async () => {
  expect((await told(apart, {}, { state: 'active' })).verdict).toBe('unchanged');
  const kept = await told(
    unclear,
    {},
    { state: 'active', onDisk: 'node-ip: 10.0.1.1\nflannel-iface: eth1\nselinux: true\n' },
  );
  expect(configOf(kept)).toEqual({ 'node-ip': '10.0.1.1', 'flannel-iface': 'eth1' });
});

describe('an address or interface that the inventory does not name', () => {
  const onDisk = 'node-ip: 10.0.1.1\nflannel-iface: eth1\n';
  const both = { 'node-ip': '10.0.1.1', 'flannel-iface': 'eth1' };
  const bond = { interface: 'bond0', address: eth1.address };
  const moved = { interface: 'eth1', address: '10.0.1.2' };

  test.each<[string, NodeRoutes, Parameters<typeof told>[2], object]>([
    [
      'a wrong interface leaves',
      { ...usual, all: [eth0] },
      { state: 'activating', onDisk: 'flannel-iface: ens18\n' },
      {},
    ],
    [
      'a wrong address leaves a running node',
      { ...usual, all: [eth0] },
      { state: 'active', onDisk: 'node-ip: 198.51.100.9\n' },
      {},
    ],
    [
      'one that k3s never ran with leaves, although the host has it',
      { ...usual, all: [eth0, eth1] },
      { state: 'failed', onDisk },
      {},
    ],
    [
      'a stopped node keeps what it has run with',
      { ...usual, all: [eth0, eth1] },
      { state: 'inactive', onDisk, kept: onDisk },
      both,
    ],
    [
      'after an interrupted change the node returns to what it has run with',
      { ...usual, all: [eth0, eth1] },
      { state: 'activating', onDisk: 'flannel-iface: eth0\n', kept: onDisk },
      both,
    ],
    [
      'a new address from DHCP replaces the old one',
      { ...apart, toOthers: toOthers(moved), all: [eth0, moved] },
      { state: 'activating', onDisk, kept: onDisk },
      { ...both, 'node-ip': moved.address },
    ],
    [
      'the interface follows the address',
      { ...apart, all: [eth0, bond] },
      { state: 'activating', onDisk, kept: onDisk },
      { ...both, 'flannel-iface': 'bond0' },
    ],
  ])('%s', async (_name, routes, more, expected) => {
    const plan = await told(routes, {}, more);
    expect(configOf(plan)).toEqual(expected);
    expect(configOf(await told(routes, {}, { ...more, onDisk: writtenBy(plan, path).text }))).toEqual(
      expected,
    );
  });
});

test('k3s does not use an iptables that repeats rules', async () => {
  const iptables = { version: '1.8.2', flavour: 'nf_tables' } as const;
  expect(configOf(await told(usual, {}, { iptables }))).toEqual({ 'prefer-bundled-bin': true });
  expect((await told(usual, { extra_agent_args: '--prefer-bundled-bin' }, { iptables })).verdict).toBe(
    'unchanged',
  );
});

test('pods may swap, and the kubelet arguments of the user stay', async () => {
  const file = 'config=/etc/rancher/k3s/fleet-kubelet.yaml';
  expect(configOf(await told(usual, { swap: 'limited' }))).toEqual({ 'kubelet-arg': [file] });
  expect(configOf(await told(usual, { swap: 'limited', agent_config_yaml: 'kubelet-arg: [v=2]\n' }))).toEqual(
    {
      'kubelet-arg+': [file],
    },
  );
});
