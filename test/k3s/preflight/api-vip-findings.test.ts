import { expect, test } from 'vitest';
import type { HostFacts } from '../../../src/ansible/facts/host.ts';
import { apiVipFindings } from '../../../src/k3s/preflight/api-vip-findings.ts';
import type { PreflightHost } from '../../../src/k3s/preflight/finding.ts';

/** A server at 10.0.0.N, with as much as the check looks at. */
function server(n: number, vip: string, more: Partial<PreflightHost> = {}): PreflightHost {
  const address = `10.0.0.${n}`;
  return {
    ...{ host: `s${n}`, role: 'server', apiVip: vip.split(','), address, serverCount: 2 },
    facts: {
      addresses: [{ interface: 'eth0', family: 'ipv4', address, prefixLength: 24, scope: 'global' }],
      macs: new Map([['eth0', `02:00:00:00:00:0${n}`]]),
      packageManager: 'apt',
    } as Partial<HostFacts> as HostFacts,
    networks: { pods: undefined, services: undefined, writtenIn: {} } as never,
    vip: {
      service: {
        ...{ init: 'systemd', program: '/usr/sbin/keepalived', config: '', serving: '', spare: '' },
        ...{ enabled: false, running: false, isStale: false },
      },
      network: {
        addresses: [
          { interface: 'eth0', address, prefix: 24 },
          { interface: 'eth0', address: `fd00::${n}`, prefix: 64 },
        ],
        kubeVip: [],
      },
      answering: new Map(),
    },
    ...more,
  } as Partial<PreflightHost> as PreflightHost;
}

const found = (...hosts: readonly PreflightHost[]): readonly string[] =>
  apiVipFindings(hosts).map(({ severity, host, evidence }) => `${severity} ${host} ${evidence}`);
const both = (vip: string): readonly string[] => found(server(1, vip), server(2, vip));

test('a free address in the network of all servers is right', () => {
  expect(both('10.0.0.10')).toEqual([]);
  expect(both('10.0.0.10,fd00::a')).toEqual([]);
});

test('finds addresses that servers cannot share', () => {
  expect(both('one')).toEqual(['error s1 api_vip is "one", which is not an address']);
  expect(both('10.0.0.10/24')).toEqual(['error s1 api_vip is "10.0.0.10/24", which is not an address']);
  expect(both('10.0.0.10,10.0.0.11')).toEqual([
    'error s1 api_vip has two IPv4 addresses, but only one is allowed',
  ]);
  expect(both('10.0.0.2')).toEqual(['error s1 api_vip: 10.0.0.2 is already the address of s2']);
  expect(both('10.43.0.1')).toEqual(['error s1 api_vip: 10.43.0.1 is in the service network (10.43.0.0/16)']);
  expect(both('10.0.0.255')[0]).toContain('10.0.0.255 is the broadcast address of the network 10.0.0.0/24');
  expect(both('10.0.0.0')[0]).toContain('10.0.0.0 is the address of the network 10.0.0.0/24');
  expect(both('10.0.1.10')).toEqual(
    [1, 2].map(
      (n) => `error s${n} api_vip: 10.0.1.10 is in none of its networks (10.0.0.${n}/24, fd00::${n}/64)`,
    ),
  );
});

test('finds another machine at the address, but no server of the cluster', () => {
  const answered = (n: number, who: string): PreflightHost => {
    const one = server(n, '10.0.0.10');
    return { ...one, vip: one.vip && { ...one.vip, answering: new Map([['10.0.0.10', who]]) } };
  };
  expect(found(answered(1, '02:00:00:00:00:99'), answered(2, '02:00:00:00:00:99'))).toEqual([
    'error s1 api_vip: 10.0.0.10 is taken by another machine (02:00:00:00:00:99)',
  ]);
  expect(found(answered(1, '02:00:00:00:00:02'), answered(2, 'own'))).toEqual([]);
  // The entry of a server that has just lost it.
  expect(found(answered(1, '02:00:00:00:00:02'), server(2, '10.0.0.10'))).toEqual([]);
});

test('finds servers that cannot have it', () => {
  const without = (more: Partial<PreflightHost>): PreflightHost => {
    const one = server(1, '10.0.0.10', more);
    return { ...one, vip: one.vip && { ...one.vip, service: { ...one.vip.service, program: '' } } };
  };
  expect(found(server(1, '10.0.0.10', { bindAddress: '10.0.0.1' }))[0]).toContain('(bind-address)');
  expect(found(server(1, '10.0.0.10', { bindAddress: '0.0.0.0' }))).toEqual([]);
  expect(found(without({}))).toEqual([]);
  expect(found(without({ isOffline: true }))[0]).toMatch(/^warning .*keepalived/);
  expect(found(without({ isReadOnly: true }))[0]).toMatch(/^error .*keepalived/);
});
