import { expect, test } from 'vitest';
import { apiVipCheck } from '../../../src/k3s/preflight/api-vip-findings.ts';
import { type Answers, findingsOf, type TestHost } from './checked-host.ts';

const vipService = {
  ...{ init: 'systemd', program: '/usr/sbin/keepalived', config: '', serving: '', spare: '' },
  ...{ enabled: false, running: false, isStale: false },
};

/** A server at 10.0.0.N, with as much as the check looks at. */
function server(n: number, vip: string, answers: Answers = {}, vars = {}): TestHost {
  const address = `10.0.0.${n}`;
  const addresses = [
    { interface: 'eth0', address, prefix: 24 },
    { interface: 'eth0', address: `fd00::${n}`, prefix: 64 },
  ];
  return {
    name: `s${n}`,
    vars: { api_vip: vip, ...vars },
    facts: {
      addresses: [{ interface: 'eth0', family: 'ipv4', address, prefixLength: 24, scope: 'global' }],
      macs: new Map([['eth0', `02:00:00:00:00:0${n}`]]),
      packageManager: 'apt',
    },
    answers: { vipService, vipNetwork: { addresses, kubeVip: [] }, vipAnswering: new Map(), ...answers },
  };
}

const found = async (...hosts: readonly TestHost[]) =>
  (await findingsOf(apiVipCheck, hosts)).map(
    ({ severity, host, evidence }) => `${severity} ${host} ${evidence}`,
  );
const both = (vip: string) => found(server(1, vip), server(2, vip));

test('a free address in the network of all servers is right', async () => {
  expect(await both('10.0.0.10')).toEqual([]);
  expect(await both('10.0.0.10,fd00::a')).toEqual([]);
});

test('finds addresses that servers cannot share', async () => {
  expect(await both('one')).toEqual(['error s1 api_vip is "one", which is not an address']);
  expect(await both('10.0.0.10/24')).toEqual(['error s1 api_vip is "10.0.0.10/24", which is not an address']);
  expect(await both('10.0.0.10,10.0.0.11')).toEqual([
    'error s1 api_vip has two IPv4 addresses, but only one is allowed',
  ]);
  expect(await both('10.0.0.2')).toEqual(['error s1 api_vip: 10.0.0.2 is already the address of s2']);
  expect(await both('10.43.0.1')).toEqual([
    'error s1 api_vip: 10.43.0.1 is in the service network (10.43.0.0/16)',
  ]);
  expect((await both('10.0.0.255'))[0]).toContain(
    '10.0.0.255 is the broadcast address of the network 10.0.0.0/24',
  );
  expect((await both('10.0.0.0'))[0]).toContain('10.0.0.0 is the address of the network 10.0.0.0/24');
  expect(await both('10.0.1.10')).toEqual(
    [1, 2].map(
      (n) => `error s${n} api_vip: 10.0.1.10 is in none of its networks (10.0.0.${n}/24, fd00::${n}/64)`,
    ),
  );
});

test('finds another machine at the address, but no server of the cluster', async () => {
  const answered = (n: number, who: string) =>
    server(n, '10.0.0.10', { vipAnswering: new Map([['10.0.0.10', who]]) });
  expect(await found(answered(1, '02:00:00:00:00:99'), answered(2, '02:00:00:00:00:99'))).toEqual([
    'error s1 api_vip: 10.0.0.10 is taken by another machine (02:00:00:00:00:99)',
  ]);
  expect(await found(answered(1, '02:00:00:00:00:02'), answered(2, 'own'))).toEqual([]);
  // The entry of a server that has just lost it.
  expect(await found(answered(1, '02:00:00:00:00:02'), server(2, '10.0.0.10'))).toEqual([]);
});

test('finds servers that cannot have it', async () => {
  const without = (answers: Answers, vars = {}) =>
    server(1, '10.0.0.10', { vipService: { ...vipService, program: '' }, ...answers }, vars);
  expect(
    (await found(server(1, '10.0.0.10', {}, { server_config_yaml: 'bind-address: 10.0.0.1' })))[0],
  ).toContain('(bind-address)');
  expect(await found(server(1, '10.0.0.10', {}, { server_config_yaml: 'bind-address: 0.0.0.0' }))).toEqual(
    [],
  );
  expect(await found(without({}))).toEqual([]);
  expect((await found(without({}, { airgap_dir: '/srv/k3s' })))[0]).toMatch(/^warning .*keepalived/);
  expect((await found(without({ isReadOnly: true })))[0]).toMatch(/^error .*keepalived/);
});
