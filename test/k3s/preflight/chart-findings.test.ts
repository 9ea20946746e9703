import { expect, test } from 'vitest';
import { parseAddresses } from '../../../src/ansible/facts/host-network.ts';
import { chartCheck } from '../../../src/k3s/preflight/chart-findings.ts';
import { findingsOf, type TestHost } from './checked-host.ts';

/** The addresses of MetalLB, compared with what the hosts have. */

async function found(
  entry: Readonly<Record<string, unknown>>,
  more: Partial<TestHost> = {},
): Promise<readonly string[]> {
  const lines = [
    'eth0 inet 192.168.1.11/24 scope global',
    // kube-vip gives such addresses to hosts.
    'eth0 inet 192.168.1.81/32 scope global',
    'cni0 inet 10.42.0.1/24 scope global',
  ];
  const facts = {
    addresses: parseAddresses(lines.map((line, index) => `${index + 2}: ${line}`)),
    defaultIpv4: { interface: 'eth0', gateway: '192.168.1.1', address: '192.168.1.11' },
  };
  const host = { name: 's1', facts, vars: { charts: [{ name: 'metallb', ...entry }] }, ...more };
  return (await findingsOf(chartCheck, [host])).map(({ severity, evidence }) => `${severity}: ${evidence}`);
}

const chart = 'the chart metallb has';
const bgp = { mode: 'bgp', asn: 64513, peers: [{ address: '10.0.0.254', asn: 64512 }] };

test.each<[string, Readonly<Record<string, unknown>>, readonly string[]]>([
  ['free addresses in the network of the host', { addresses: '192.168.1.80-99' }, []],
  [
    'the whole network',
    { addresses: '192.168.1.0/24' },
    [
      `error: ${chart} 192.168.1.0-192.168.1.255, and would give 192.168.1.11, which the host has, to a Service`,
    ],
  ],
  [
    'the gateway',
    { addresses: '192.168.1.1-9' },
    [`error: ${chart} 192.168.1.1-192.168.1.9, and would give 192.168.1.1, its gateway, to a Service`],
  ],
  [
    'another network',
    { addresses: '192.168.2.80-99' },
    [
      `warning: ${chart} 192.168.2.80-192.168.2.99, which is outside the subnets of the nodes: other machines cannot reach these addresses`,
    ],
  ],
  ['another network, which routers learn', { addresses: '192.168.2.80-99', ...bgp }, []],
])('%s', async (_name, entry, desired) => {
  expect(await found(entry)).toEqual(desired);
});

test('a Rancher that refuses the release to which a channel leads', async () => {
  const vars = { charts: [{ name: 'rancher', hostname: 'r.home.org', version: '2.14.4' }] };
  const release = 'v1.36.3+k3s1';
  expect(await found({ addresses: '192.168.1.80' }, { vars, release })).toEqual([
    'error: the chart rancher 2.14.4 refuses Kubernetes 1.36 and newer, and k3s would be v1.36.3+k3s1',
  ]);
});

test('a kernel without iSCSI', async () => {
  expect(await found({ addresses: '192.168.1.80' }, { answers: { iscsi: 'missing' } })).toEqual([
    expect.stringMatching(/^error: the kernel has no iscsi_tcp/),
  ]);
});
