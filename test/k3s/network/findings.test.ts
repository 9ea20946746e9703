import { expect, test } from 'vitest';
import { parseReached } from '../../../src/k3s/preflight/facts/reach.ts';
import { connectivityChecks } from '../../../src/k3s/preflight/network-findings.ts';
import { nodeAddressChecks } from '../../../src/k3s/preflight/node-address-findings.ts';
import { findingsOf, type TestHost } from '../preflight/checked-host.ts';
import { reportOf } from './machines.ts';

/** The findings of preflight at the decided addresses. */

const host = (name: string, ssh: string, cards: readonly string[], ways = '', vars = {}): TestHost => ({
  name,
  vars: { ansible_host: ssh, ...vars },
  answers: { report: reportOf({ cards }), reached: parseReached(ways) },
});

async function found(hosts: readonly TestHost[], vars = {}): Promise<readonly string[]> {
  const findings = await findingsOf([nodeAddressChecks, connectivityChecks], hosts, vars);
  return findings.map(({ severity, check, evidence, fix }) => `${severity} ${check}: ${evidence}. ${fix}`);
}

const silent = (address: string, ...ports: readonly number[]): string =>
  ports.map((port) => `tcp ${address} ${port} silent\n`).join('');

test('no advice opens etcd at a public address', async () => {
  const hosts = [
    host('s1', '203.0.113.1', ['203.0.113.1/24'], silent('203.0.113.2', 2379)),
    host('s2', '203.0.113.2', ['203.0.113.2/24']),
  ];
  expect(await found(hosts, { server_config_yaml: 'flannel-backend: wireguard-native' })).toEqual([
    expect.stringMatching(/^error tcp-port: 2379\/tcp of s2 .* Keep etcd closed to public networks/),
  ]);
});

test('a node behind NAT is hidden only if no port of its private address answers', async () => {
  const server = host('s1', '198.51.100.1', ['10.0.1.5/24']);
  const agent = (ways: string): TestHost => host('a1', '198.51.100.2', ['10.0.2.5/24'], ways);
  expect(await found([server, agent(silent('10.0.1.5', 6443, 10250))])).toEqual([
    expect.stringMatching(/^error nat: it cannot reach s1 at 10\.0\.1\.5.*flannel-external-ip: true/),
  ]);
  expect(await found([server, agent(`${silent('10.0.1.5', 10250)}tcp 10.0.1.5 6443 refused`)])).toEqual([
    expect.stringMatching(/^error tcp-port: 10250\/tcp of s1 \(10\.0\.1\.5\).*Open it/),
  ]);
});

test('a name hides its private address if the host answers only at the name', async () => {
  const ways = `${silent('10.0.1.5', 10250)}tcp s1.example.org 6443 refused`;
  expect(
    await found([
      host('s1', 's1.example.org', ['10.0.1.5/24']),
      host('a1', 'a1.example.org', ['10.0.2.5/24'], ways),
    ]),
  ).toEqual([expect.stringContaining('--node-external-ip=ITS_PUBLIC_ADDRESS to extra_server_args of s1')]);
});

test('a name that does not resolve is no closed port', async () => {
  const ways = `name s1.lan refused\n${silent('s1.lan', 6443)}`;
  expect(
    await found([host('s1', 's1.lan', ['10.0.0.1/24']), host('a1', 'a1.lan', ['10.0.0.2/24'], ways)]),
  ).toEqual([]);
});

test("the MTU is that of flannel's interface", async () => {
  const withMtu = (n: number, mtu: number): TestHost => ({
    ...host(`s${n}`, `10.0.0.${n}`, ['10.0.2.15/24', `10.0.0.${n}/24`]),
    facts: {
      mtus: new Map([
        ['eth0', 1500],
        ['eth1', mtu],
      ]),
    },
  });
  expect(await found([withMtu(1, 9000), withMtu(2, 1500)])).toEqual([
    expect.stringContaining('warning mtu: its MTU is 9000, but other nodes have 1500'),
  ]);
});
