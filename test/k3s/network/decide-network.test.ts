import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { viewOf } from '../../../src/engine/step.ts';
import { clientUrl } from '../../../src/k3s/network/api-address.ts';
import type { ClusterNetwork } from '../../../src/k3s/network/cluster-network.ts';
import { agentJoinUrl, mayJoinUnreachable, serverJoinUrl } from '../../../src/k3s/network/join-url.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { fleetOf, type Machine, networkOf } from './machines.ts';

type Vars = Readonly<Record<string, unknown>>;
/** Names that begin with `s` are servers. Without `cards` a host is unreachable. */
type Hosts = Readonly<Record<string, Partial<Machine> & { readonly ssh: string; readonly vars?: Vars }>>;

async function decide(hosts: Hosts, vars: Vars = {}) {
  const group = (letter: string) => ({
    hosts: Object.fromEntries(
      Object.entries(hosts)
        .filter(([name]) => name.startsWith(letter))
        .map(([name, { ssh, vars }]) => [name, { ansible_host: ssh, ...vars }]),
    ),
  });
  const hasServer = Object.keys(hosts).some((name) => name.startsWith('s'));
  const children = { ...(hasServer && { server: group('s') }), agent: group('a') };
  const fleet = await fleetOf(
    stringify({ k3s_cluster: { children, vars: { k3s_version: 'v1.33.4+k3s1', ...vars } } }),
  );
  const machines = Object.entries(hosts).map(([name, { cards, ...rest }]) => [
    name,
    cards && { cards, ...rest },
  ]);
  const view = (name: string) => viewOf(fleet.hosts.get(name) ?? expect.fail(name), fleet);
  return { network: networkOf(fleet, Object.fromEntries(machines)), view };
}

const configs = ({ nodes }: ClusterNetwork): readonly string[] =>
  [...nodes.values()].map(({ config }) => Object.values(config).join(' '));

const problems = (network: ClusterNetwork): readonly string[] =>
  network.problems.map(
    ({ isFatal, kind, host, fix }) => `${isFatal ? 'error' : 'warning'} ${kind} ${host}: ${fix}`,
  );

type More = Partial<Hosts[string]>;
/** A NAT interface with the default route, and a private network. */
const vm = (n: number, more: More = {}) => ({
  ssh: `192.168.56.${n}`,
  cards: ['10.0.2.15/24', `192.168.56.${n}/24`],
  ...more,
});
const forwarded = (n: number, more: More = {}) => vm(n, { ssh: '127.0.0.1', ...more });
/** A public interface with the default route, and a private network. */
const cloud = (n: number, more: More = {}) => ({
  ssh: `203.0.113.${n}`,
  cards: [`203.0.113.${n}/24`, `10.0.0.${n}/24`],
  ...more,
});
const vps = (n: number, more: More = {}) => cloud(n, { cards: [`203.0.113.${n}/24`], ...more });
const nat = (n: number, card: string, more: More = {}) => ({
  ssh: `198.51.100.${n}`,
  cards: [card],
  ...more,
});
/** Addresses with /32, and a route to the private network. */
const routed = (n: number, more: More = {}) =>
  cloud(n, {
    cards: [`203.0.113.${n}/32`, `10.0.0.${n}/32`],
    routes: ['10.0.0.0/16 via 10.0.0.254 dev eth1'],
    ...more,
  });
const ip = (node_ip: string, vars: Vars = {}): More => ({ vars: { node_ip, ...vars } });
const wireguard = 'flannel-backend: wireguard-native\n';
const ranPrivate = (n: number): More => ({ ran: `node-ip: 10.0.0.${n}\nflannel-iface: eth1\n` });

describe('a new cluster', () => {
  test.each<[string, Hosts, Vars, readonly string[], string]>([
    [
      'one LAN',
      { s1: { ssh: '10.0.0.1', cards: ['10.0.0.1/24'] }, a1: { ssh: '10.0.0.2', cards: ['10.0.0.2/24'] } },
      {},
      ['', ''],
      '10.0.0.1',
    ],
    [
      'names',
      { s1: { ssh: 's1.lan', cards: ['10.0.0.1/24'] }, a1: { ssh: 'a1.lan', cards: ['10.0.0.2/24'] } },
      {},
      ['', ''],
      's1.lan',
    ],
    [
      'SSH on a second interface',
      { s1: vm(1), a1: vm(2) },
      {},
      ['192.168.56.1 eth1', '192.168.56.2 eth1'],
      '192.168.56.1',
    ],
    [
      'node_ip on a second interface',
      { s1: vm(1, ip('192.168.56.1')), a1: vm(2, ip('192.168.56.2')) },
      {},
      ['192.168.56.1 eth1', '192.168.56.2 eth1'],
      '192.168.56.1',
    ],
    [
      'node-ip as an argument, in the config of the inventory, and in that of the host',
      {
        s1: vm(1, { vars: { extra_server_args: '--node-ip 192.168.56.1' } }),
        a1: vm(2, { vars: { agent_config_yaml: 'node-ip: 192.168.56.2' } }),
        a2: vm(3, { config: 'node-ip: 192.168.56.3' }),
      },
      {},
      ['eth1', 'eth1', 'eth1'],
      '192.168.56.1',
    ],
    [
      "node_ip on the default route's interface",
      { s1: cloud(1, ip('203.0.113.1')), a1: cloud(2, ip('203.0.113.2')) },
      {},
      ['203.0.113.1', '203.0.113.2'],
      '203.0.113.1',
    ],
    [
      'another interface for flannel',
      { s1: cloud(1, ip('10.0.0.1')), a1: cloud(2, ip('10.0.0.2')) },
      { flannel_iface: 'eth0' },
      ['10.0.0.1 eth0', '10.0.0.2 eth0'],
      '10.0.0.1',
    ],
    [
      'another network plugin',
      { s1: cloud(1, ip('10.0.0.1')), a1: cloud(2, ip('10.0.0.2')) },
      { server_config_yaml: 'flannel-backend: none' },
      ['10.0.0.1', '10.0.0.2'],
      '10.0.0.1',
    ],
    [
      'a VPN of k3s',
      { s1: cloud(1), a1: cloud(2) },
      { extra_server_args: '--vpn-auth=name=tailscale', extra_agent_args: '--vpn-auth=name=tailscale' },
      ['', ''],
      '203.0.113.1',
    ],
    [
      'public SSH, node_ip for the server alone',
      { s1: cloud(1, ip('10.0.0.1')), a1: cloud(2) },
      {},
      ['10.0.0.1 eth1', '10.0.0.2 eth1'],
      '10.0.0.1',
    ],
    [
      'public SSH, flannel_iface',
      { s1: cloud(1), a1: cloud(2) },
      { flannel_iface: 'eth1' },
      ['eth1', '10.0.0.2 eth1'],
      '10.0.0.1',
    ],
    [
      'public SSH, a private api_endpoint',
      { s1: cloud(1), a1: cloud(2) },
      { api_endpoint: '10.0.0.1' },
      ['10.0.0.1 eth1', '10.0.0.2 eth1'],
      '10.0.0.1',
    ],
    [
      'public SSH, a routed private network',
      { s1: routed(1), a1: routed(2) },
      { flannel_iface: 'eth1' },
      ['eth1', '10.0.0.2 eth1'],
      '10.0.0.1',
    ],
    [
      'an external address, and a private one to advertise',
      {
        s1: cloud(
          1,
          ip('10.0.0.1', {
            extra_server_args: '--node-external-ip=203.0.113.1 --advertise-address=10.0.0.1',
          }),
        ),
        a1: cloud(2),
      },
      {},
      ['10.0.0.1 eth1', '10.0.0.2 eth1'],
      '10.0.0.1',
    ],
    [
      'public addresses with WireGuard',
      { s1: vps(1), a1: vps(2) },
      { server_config_yaml: wireguard },
      ['', ''],
      '203.0.113.1',
    ],
    [
      'public addresses with VXLAN by choice',
      { s1: vps(1), a1: vps(2) },
      { server_config_yaml: 'flannel-backend: vxlan' },
      ['', ''],
      '203.0.113.1',
    ],
    ['a single public node', { s1: cloud(1) }, {}, [''], '203.0.113.1'],
    [
      'the shared address space',
      {
        s1: { ssh: '100.64.0.1', cards: ['100.64.0.1/10'] },
        a1: { ssh: '100.64.0.2', cards: ['100.64.0.2/10'] },
      },
      {},
      ['', ''],
      '100.64.0.1',
    ],
    [
      'NAT before two subnets of a cloud',
      { s1: nat(1, '10.0.1.5/24'), a1: nat(2, '10.0.2.5/24') },
      {},
      ['', ''],
      '10.0.1.5',
    ],
    [
      'NAT in two places with one private address',
      {
        s1: nat(1, '192.168.1.5/24', { vars: { extra_server_args: '--node-external-ip=198.51.100.1' } }),
        a1: nat(2, '192.168.1.5/24', { vars: { extra_agent_args: '--node-external-ip=198.51.100.2' } }),
      },
      { server_config_yaml: `${wireguard}flannel-external-ip: true` },
      ['', ''],
      '198.51.100.1',
    ],
    [
      'forwarded ports and api_endpoint',
      { s1: forwarded(1), s2: forwarded(2), a1: forwarded(3) },
      { api_endpoint: '192.168.56.1' },
      ['192.168.56.1 eth1', '192.168.56.2 eth1', '192.168.56.3 eth1'],
      '192.168.56.1',
    ],
    [
      'forwarded ports and node_ip',
      { s1: forwarded(1, ip('192.168.56.1')), a1: forwarded(2, ip('192.168.56.2')) },
      {},
      ['192.168.56.1 eth1', '192.168.56.2 eth1'],
      '192.168.56.1',
    ],
    [
      'forwarded ports to one interface',
      { s1: { ssh: 'localhost', cards: ['10.0.0.1/24'] }, a1: { ssh: 'localhost', cards: ['10.0.0.2/24'] } },
      {},
      ['', ''],
      '10.0.0.1',
    ],
    [
      'a single node at a forwarded port',
      { s1: forwarded(1) },
      { api_endpoint: '127.0.0.1' },
      [''],
      '10.0.2.15',
    ],
    [
      'IPv6 on a second interface',
      {
        s1: { ssh: '10.0.0.1', cards: ['10.0.0.1/24', 'fd01::1/64'], ...ip('fd01::1') },
        a1: { ssh: '10.0.0.2', cards: ['10.0.0.2/24', 'fd01::2/64'], ...ip('fd01:0::2') },
      },
      {},
      ['fd01::1 eth1', 'fd01:0::2 eth1'],
      'fd01::1',
    ],
  ])('works with %s', async (_name, hosts, vars, desired, join) => {
    const { network } = await decide(hosts, vars);
    expect([configs(network), network.servers[0]?.join, problems(network)]).toEqual([desired, join, []]);
  });

  test('of agents takes the interface that reaches api_endpoint', async () => {
    const { network } = await decide(
      { a1: forwarded(2), a2: forwarded(3) },
      { api_endpoint: '192.168.56.1', token: 'secret-token' },
    );
    expect([configs(network), problems(network)]).toEqual([['192.168.56.2 eth1', '192.168.56.3 eth1'], []]);
  });

  const privateLines =
    'private network 10.0.0.0/24. To use it, set node_ip: 10.0.0.1 for s1; node_ip: 10.0.0.2 for a1';

  test.each<[string, Hosts, Vars, string, string]>([
    ['public SSH beside a private network', { s1: cloud(1), a1: cloud(2) }, {}, 'public s1', privateLines],
    [
      'public SSH beside a routed one',
      { s1: routed(1), a1: routed(2) },
      {},
      'public s1',
      '10.0.0.0/16. To use it, set node_ip: 10.0.0.1',
    ],
    [
      'a private node_ip behind a public address of one interface',
      {
        s1: vps(1, { cards: ['203.0.113.1/24 10.0.0.1/24'], ...ip('10.0.0.1') }),
        a1: vps(2, { cards: ['203.0.113.2/24 10.0.0.2/24'], ...ip('10.0.0.2') }),
      },
      {},
      'public s1',
      'Encrypt it',
    ],
    [
      'public addresses alone',
      { s1: vps(1), a1: vps(2) },
      {},
      'public s1',
      'add flannel-backend: wireguard-native to server_config_yaml',
    ],
    [
      'public addresses and an unreachable agent',
      { s1: vps(1), a1: { ssh: '203.0.113.2' }, a2: { ssh: '203.0.113.3' } },
      {},
      'public s1',
      'wireguard-native',
    ],
    [
      'a first agent for a public server',
      { s1: vps(1, { ran: '' }), a1: vps(2) },
      {},
      'public a1',
      'wireguard-native',
    ],
    [
      'a public server and an agent behind NAT',
      { s1: vps(1), a1: nat(2, '192.168.1.5/24') },
      {},
      'nat a1',
      'flannel-external-ip: true to server_config_yaml; --node-external-ip=203.0.113.1 to extra_server_args of s1; --node-external-ip=198.51.100.2',
    ],
    [
      'two places with one private address',
      { s1: nat(1, '192.168.1.5/24'), a1: nat(2, '192.168.1.5/24') },
      {},
      'duplicate s1',
      '--node-external-ip=198.51.100.2 to extra_agent_args of a1',
    ],
    [
      'forwarded ports alone',
      { s1: forwarded(1), a1: forwarded(2) },
      {},
      'duplicate s1',
      'node_ip: 192.168.56.1 for s1; node_ip: 192.168.56.2 for a1',
    ],
    [
      'one node_ip for all',
      { s1: vm(1), a1: vm(2) },
      { node_ip: '10.0.2.15' },
      'duplicate s1',
      'node_ip: 192.168.56.2 for a1',
    ],
    [
      'an agent that has the address of its server',
      { s1: vm(1, { ran: '' }), a1: vm(2, ip('192.168.56.2')) },
      {},
      'duplicate a1',
      'node_ip: 192.168.56.1 and flannel_iface: eth1 for s1',
    ],
    [
      'a loopback api_endpoint',
      { s1: vm(1), a1: vm(2) },
      { api_endpoint: 'localhost' },
      'loopback a1',
      'Set api_endpoint: 192.168.56.1',
    ],
  ])('is refused with %s', async (_name, hosts, vars, problem, lines) => {
    const { network } = await decide(hosts, vars);
    expect(problems(network)).toEqual([expect.stringMatching(`^error ${problem}: `)]);
    expect(problems(network)[0]).toContain(lines);
  });
});

describe('a running cluster', () => {
  const oldNamed = (n: number) => vm(n, { ...ip(`192.168.56.${n}`), ran: `node-ip: 192.168.56.${n}\n` });
  const oldPrivate = (n: number) => cloud(n, { ...ip(`10.0.0.${n}`), ran: `node-ip: 10.0.0.${n}\n` });

  test.each<[string, Hosts, Vars, readonly string[], readonly string[]]>([
    [
      'keeps flannel on the default route, and names the other interface',
      { s1: oldNamed(1), a1: oldNamed(2) },
      {},
      ['192.168.56.1', '192.168.56.2'],
      [
        'warning outdated s1: To change it, set flannel_iface: eth1 for s1',
        'warning outdated a1: To change it, set flannel_iface: eth1 for a1',
      ],
    ],
    [
      'takes that line',
      { s1: oldNamed(1), a1: oldNamed(2) },
      { flannel_iface: 'eth1' },
      ['192.168.56.1 eth1', '192.168.56.2 eth1'],
      [],
    ],
    [
      'keeps the interface that fleet has chosen',
      { s1: cloud(1, { ...ip('10.0.0.1'), ...ranPrivate(1) }), a1: cloud(2, ranPrivate(2)) },
      {},
      ['10.0.0.1 eth1', '10.0.0.2 eth1'],
      [],
    ],
    [
      'moves flannel with a new node_ip',
      { s1: cloud(1, { ...ip('10.0.0.1'), ran: '' }) },
      {},
      ['10.0.0.1 eth1'],
      [],
    ],
    [
      'keeps public addresses',
      { s1: vps(1, { ran: '' }), a1: vps(2, { ran: '' }) },
      {},
      ['', ''],
      ['warning public s1: Encrypt it'],
    ],
    [
      'gives them to a new node',
      { s1: cloud(1, { ran: '' }), a1: cloud(2, { ran: '' }), a2: cloud(3) },
      {},
      ['', '', ''],
      ['warning public a2: All nodes share'],
    ],
    [
      'gives its private network to a new node',
      { s1: cloud(1, ranPrivate(1)), a1: cloud(2) },
      {},
      ['10.0.0.1 eth1', '10.0.0.2 eth1'],
      [],
    ],
    [
      "gives flannel's network to a new node",
      { s1: oldPrivate(1), a1: cloud(2, ip('10.0.0.2')), a2: { ssh: '203.0.113.3' } },
      {},
      ['10.0.0.1', '10.0.0.2', ''],
      [
        'warning public a1: All nodes share the private network 10.0.0.0/24. To use it, set node_ip: 10.0.0.1 and flannel_iface: eth1 for s1',
      ],
    ],
    [
      'keeps one address on two nodes',
      { s1: forwarded(1, { ran: '' }), a1: forwarded(2, { ran: '' }) },
      { api_endpoint: '192.168.56.1' },
      ['', ''],
      ['warning duplicate s1: All nodes share the private network 192.168.56.0/24'],
    ],
    [
      'is not told to move etcd',
      { s1: cloud(1, { ran: '' }), s2: cloud(2, { ran: '' }) },
      {},
      ['', ''],
      ['set node_ip: 203.0.113.1 (etcd keeps it), flannel_iface: eth1 and --advertise-address=10.0.0.1'],
    ],
    [
      'keeps an address that overrides the config on the host',
      { s1: vm(1, { ran: 'node-ip: 192.168.56.1\nflannel-iface: eth1', config: 'node-ip: 10.0.2.15' }) },
      {},
      ['192.168.56.1 eth1'],
      [],
    ],
  ])('%s', async (_name, hosts, vars, desired, found) => {
    const { network } = await decide(hosts, vars);
    expect(configs(network)).toEqual(desired);
    expect(problems(network)).toEqual(found.map((text) => expect.stringContaining(text)));
  });
});

describe('the URL to join', () => {
  const hosts = { s1: cloud(1, ip('10.0.0.1')), s2: cloud(2, ip('10.0.0.2')), a1: cloud(3) };
  const url = (address: string): string => `https://${address}:6443`;

  test.each<Vars>([{}, { api_endpoint: '203.0.113.1' }])(
    'is private with %j, unless an agent has another',
    async (vars) => {
      const { network, view } = await decide(hosts, vars);
      const agent = (current?: string): string =>
        agentJoinUrl(k3sNode(view('a1')), view('a1'), network, current, 's1');
      expect([agent(), agent(url('203.0.113.1')), agent(url('10.9.9.9'))]).toEqual(
        ['10.0.0.1', '203.0.113.1', '10.0.0.1'].map(url),
      );
      expect(clientUrl(k3sNode(view('s1')))).toBe(url('203.0.113.1'));
    },
  );

  test('is not kept if it is a forwarded port', async () => {
    const { network, view } = await decide({ s1: forwarded(1, ip('192.168.56.1')), a1: forwarded(2) });
    expect(agentJoinUrl(k3sNode(view('a1')), view('a1'), network, url('127.0.0.1'), 's1')).toBe(
      url('192.168.56.1'),
    );
  });

  test('is that of another server for the wiped server at api_endpoint', async () => {
    const { network, view } = await decide(hosts, { api_endpoint: '10.0.0.1' });
    expect(serverJoinUrl(k3sNode(view('s1')), view('s1'), network, 's2')).toBe(url('10.0.0.2'));
  });

  test('may be that of an unreachable server whose address only its host knows', async () => {
    const down = { s1: { ssh: '203.0.113.1' } };
    expect(mayJoinUnreachable((await decide({ ...down, s2: cloud(2, ranPrivate(2)) })).network)).toBe(true);
    expect(mayJoinUnreachable((await decide({ ...down, s2: vps(2, { ran: '' }) })).network)).toBe(false);
  });
});
