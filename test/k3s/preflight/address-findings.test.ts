import { expect, test } from 'vitest';
import { parseAddresses } from '../../../src/ansible/facts/host-network.ts';
import { networksCheck } from '../../../src/k3s/preflight/address-findings.ts';
import { parseRoutesInto } from '../../../src/k3s/preflight/facts/routes-into.ts';
import { findingsOf, type TestHost } from './checked-host.ts';

interface Observed {
  /** `k3s server` runs, is installed, or is not there. */
  readonly service?: 'active' | 'inactive' | 'absent';
  readonly args?: string;
  /** Lines of `ip -o addr` without their number. */
  readonly addresses?: readonly string[];
  readonly gateway?: string;
  readonly nameServers?: readonly string[];
  readonly routes?: string;
  readonly nodeIps?: readonly string[];
}

/** A host as far as these checks look at it: eth0 with the default route, and more. */
function host(name: string, address: string, observed: Observed = {}): TestHost {
  const { service = 'absent', args = '', gateway = '192.168.1.1', nameServers = ['192.168.1.1'] } = observed;
  const lines = [`eth0 inet ${address}/24 scope global`, ...(observed.addresses ?? [])];
  const facts = {
    addresses: parseAddresses(lines.map((line, index) => `${index + 2}: ${line}`)),
    defaultIpv4: { interface: 'eth0', gateway, address },
    defaultIpv6: undefined,
    nameServers: [...nameServers],
  };
  const vars = { extra_server_args: args, node_ip: observed.nodeIps?.join(',') };
  return {
    name,
    vars,
    facts,
    answers: { service: { state: service }, routes: parseRoutesInto(observed.routes ?? '') },
  };
}

const flannel = `10.42.0.0/24 dev cni0 proto kernel scope link src 10.42.0.1
10.42.1.0/24 via 10.42.1.0 dev flannel.1 onlink
10.42.2.0/24 via 192.168.1.12 dev eth0
`;

test.each<[string, readonly TestHost[], readonly string[]]>([
  ['other networks', [host('s1', '192.168.1.11'), host('a1', '192.168.1.12')], []],
  [
    'a home network in the default of pods',
    [host('s1', '10.42.0.5'), host('a1', '192.168.1.12')],
    ["error s1 cluster-cidr is 10.42.0.0/16 by default, which contains the host's address 10.42.0.5"],
  ],
  [
    'the same, and the cluster runs',
    [host('s1', '10.42.0.5', { service: 'active' }), host('a1', '10.42.0.6')],
    [
      "warning s1 cluster-cidr is 10.42.0.0/16 by default, which contains the host's address 10.42.0.5",
      "warning a1 cluster-cidr is 10.42.0.0/16 by default, which contains the host's address 10.42.0.6",
    ],
  ],
  [
    'a part of the pods network that no node gets soon',
    [host('s1', '10.42.200.5')],
    ["warning s1 cluster-cidr is 10.42.0.0/16 by default, which contains the host's address 10.42.200.5"],
  ],
  [
    'containers of Docker where the first node has its pods',
    [host('s1', '192.168.1.11', { routes: '10.42.0.0/24 dev br-0123456789ab scope link\n' })],
    [
      'error s1 cluster-cidr is 10.42.0.0/16 by default, which overlaps the route to 10.42.0.0/24 (br-0123456789ab): pods cannot reach that network',
    ],
  ],
  ['another address for k3s', [host('s1', '10.42.0.5', { nodeIps: ['192.168.7.5'] })], []],
  [
    'a home network in that of services',
    [host('s1', '10.43.0.5')],
    ["warning s1 service-cidr is 10.43.0.0/16 by default, which contains the host's address 10.43.0.5"],
  ],
  [
    'a name server among pods',
    [host('s1', '192.168.1.11', { nameServers: ['10.42.9.1'] })],
    [
      'warning s1 cluster-cidr is 10.42.0.0/16 by default, which contains the DNS server 10.42.9.1: pods cannot reach it',
    ],
  ],
  [
    'a VPN to a part of the pods network',
    [host('s1', '192.168.1.11', { routes: '10.42.8.0/24 via 10.8.0.1 dev tun0 proto static metric 50\n' })],
    [
      'warning s1 cluster-cidr is 10.42.0.0/16 by default, which overlaps the route to 10.42.8.0/24 (tun0): pods cannot reach that network',
    ],
  ],
  [
    'containers of Docker in it',
    [
      host('s1', '192.168.1.11', {
        args: '--cluster-cidr=172.16.0.0/12',
        routes: '172.17.0.0/16 dev docker0 proto kernel scope link src 172.17.0.1 linkdown\n',
      }),
    ],
    [
      'warning s1 cluster-cidr is 172.16.0.0/12, which overlaps the route to 172.17.0.0/16 (docker0): pods cannot reach that network',
    ],
  ],
  [
    'flannel of a running cluster',
    [
      host('s1', '192.168.1.11', { service: 'active', routes: flannel }),
      host('a1', '192.168.1.12', { service: 'inactive', routes: flannel }),
    ],
    [],
  ],
  [
    'what an uninstalled k3s left, and static routes through other nodes',
    [host('s1', '192.168.1.11', { routes: flannel }), host('a1', '192.168.1.12')],
    [],
  ],
  [
    'IPv6 for pods on a host without',
    [
      host('s1', '192.168.1.11', {
        args: '--cluster-cidr=10.42.0.0/16,fd00:42::/56 --service-cidr=10.43.0.0/16,fd00:43::/112',
        addresses: ['eth0 inet6 fd00:1::11/64 scope global', 'cni0 inet6 fd00:42::1/64 scope global'],
      }),
      host('a1', '192.168.1.12'),
    ],
    ['error a1 cluster-cidr has an IPv6 network, but the host has no IPv6 address for k3s'],
  ],
  [
    'too few parts for all nodes',
    [
      host('s1', '192.168.1.11', { args: '--cluster-cidr=10.42.0.0/24' }),
      { name: 'a1', isUnreachable: true },
    ],
    ['error s1 cluster-cidr is 10.42.0.0/24, with room for 1 of 2 nodes: each needs a /24'],
  ],
])('%s', async (_what, hosts, expected) => {
  const found = await findingsOf(networksCheck, hosts);
  expect(found.map(({ severity, host: name, evidence }) => `${severity} ${name} ${evidence}`)).toEqual(
    expected,
  );
  for (const { severity, fix } of found)
    expect(fix).toMatch(
      severity === 'error'
        ? /^(?:Set|Write) "|^Give the host/
        : /^(?:Set|Write) "|An existing cluster cannot change its networks/,
    );
});

test('the network in the advice is free on all hosts', async () => {
  const vpn = { routes: '10.44.0.0/16 dev wg0 scope link\n' };
  const [found] = await findingsOf(networksCheck, [host('s1', '10.42.0.5'), host('a1', '10.142.0.6', vpn)]);
  expect(found?.fix).toContain('"cluster_cidr: 172.28.0.0/16"');
});
