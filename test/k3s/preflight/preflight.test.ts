import { describe, expect, test } from 'vitest';
import { type HostFacts, parseHostFacts } from '../../../src/ansible/facts/host.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import { hostProxy, otherKubernetes, parseListeners } from '../../../src/k3s/facts/preflight.ts';
import { allChecks } from '../../../src/k3s/preflight/all-checks.ts';
import {
  type FreshReach,
  type PathFound,
  parseReached,
  type Reach,
} from '../../../src/k3s/preflight/facts/reach.ts';
import type { SourceReached } from '../../../src/k3s/preflight/facts/sources.ts';
import { withFreeKiB } from '../disk/space-fixtures.ts';
import { type Answers, factsOf, findingsOf, type TestHost } from './checked-host.ts';

/** The findings for single faults. */

const answer = `===os
ID=debian
===uname
x86_64
6.1.0
#1
n
===init
systemd
===pkg
apt-get
===mem
MemTotal: 4000000 kB
===cgroup
2
cpuset cpu memory pids
===zone
UTC
1700000000
`;
const eth0 = { interface: 'eth0', gateway: '10.0.0.254', address: '10.0.0.1' };
const well: HostFacts = {
  ...parseHostFacts({ stdout: answer, stderr: '', code: 0 }),
  nameServers: ['10.0.0.254'],
  defaultIpv4: eth0,
  addresses: factsOf('n').addresses,
  mtus: new Map([['eth0', 1500]]),
};
const running = { state: 'active' } as InUse;
const stopped = { state: 'inactive' } as InUse;
const absent = { state: 'absent' } as InUse;
const managedUfw = { vars: { manage_firewall: true }, ufw: { active: true, added: [] } };

function host(
  name: string,
  { vars, ...answers }: Answers & Pick<TestHost, 'vars'> = {},
  facts: Partial<HostFacts> = {},
): TestHost {
  return {
    name,
    vars,
    facts: {
      ...well,
      hostname: name,
      machineId: `id-${name}`,
      productUuid: `uuid-${name}`,
      macs: new Map([['eth0', `52:54:00:00:00:${name}`]]),
      ...facts,
    },
    answers: {
      service: stopped,
      space: withFreeKiB(50 * 1024 * 1024),
      listeners: [{ protocol: 'tcp', port: 22, program: 'sshd' }],
      others: { found: [], follows: undefined },
      time: { active: ['chronyd'], installed: ['chronyd'], guest: false },
      iptables: { version: '1.8.9', flavour: 'nf_tables' },
      proxy: { isSet: false, spared: [] },
      isReadOnly: false,
      ...answers,
    },
  };
}

const away = (name: string): TestHost => ({ name, isUnreachable: true });
const preflight = (hosts: readonly TestHost[]) => findingsOf(allChecks, hosts);
const card = (mac: string) => new Map([['eth0', mac]]);
const reached = (
  ways: Readonly<Record<string, Reach>>,
  paths: Readonly<Record<string, PathFound>> = {},
): FreshReach => ({
  isNew: true,
  ways: new Map(Object.entries(ways)),
  paths: new Map(Object.entries(paths)),
});

const found = async (...hosts: readonly TestHost[]) =>
  (await preflight(hosts)).map((one) => `${one.severity} ${one.host} ${one.check}: ${one.evidence}`);

describe('preflight', () => {
  const rows: [string, readonly TestHost[], readonly string[]][] = [
    ['all is well', [host('s1'), host('a1')], []],
    [
      'the same host name',
      [host('s1'), host('s2', {}, { hostname: 's1' })],
      [
        'error s1 node-name: node-name s1 is also used by s2',
        'error s2 node-name: node-name s1 is also used by s1',
      ],
    ],
    [
      'clones',
      [host('s1', {}, { productUuid: 'u' }), host('s2', {}, { machineId: 'id-s1', productUuid: 'u' })],
      [
        'warning s1 machine-id: machine-id id-s1 is also used by s2',
        'warning s2 machine-id: machine-id id-s1 is also used by s1',
        'warning s1 product-uuid: product-uuid u is also used by s2',
        'warning s2 product-uuid: product-uuid u is also used by s1',
      ],
    ],
    [
      'containers on one machine',
      [
        host('s1', {}, { productUuid: 'u', container: 'docker' }),
        host('s2', {}, { productUuid: 'u', container: 'docker' }),
      ],
      [],
    ],
    [
      'a clock',
      [host('s1'), host('s2', {}, { clockS: well.clockS + 2 }), host('s3', {}, { clockS: well.clockS - 30 })],
      ['warning s3 clock: its clock is about 30 s behind the others'],
    ],
    [
      'a Pi without memory cgroups',
      [host('a1', {}, { cgroupMemory: false, piModel: 'Raspberry Pi 4' })],
      ['error a1 cgroup-memory: the kernel has no cgroup controller memory (Raspberry Pi 4)'],
    ],
    [
      'too small',
      [
        host('s1', { space: withFreeKiB(1024 * 1024) }, { memoryTotalKiB: 1_000_000 }),
        host('a1', { space: withFreeKiB(5 * 1024 * 1024) }, { memoryTotalKiB: 1_000_000 }),
        host('a2', { space: undefined }, { memoryTotalKiB: 300_000 }),
      ],
      [
        'warning s1 memory: it has 1.0 GiB of memory',
        "warning s1 disk: 1.0 GiB are free for k3s' data",
        "warning a1 disk: 5.0 GiB are free for k3s' data",
        'error a2 memory: it has 0.3 GiB of memory',
      ],
    ],
    [
      'a port that is taken',
      [
        host('s1', {
          listeners: [
            { protocol: 'tcp', port: 6443, program: 'nginx' },
            { protocol: 'tcp', port: 2380, program: '' },
            { protocol: 'tcp', port: 8472, program: 'x' },
            { protocol: 'udp', port: 8472, program: 'openvpn' },
          ],
        }),
        away('s2'),
      ],
      [
        'error s1 port: nginx listens on 6443/tcp, which k3s needs (API)',
        'error s1 port: a program listens on 2380/tcp, which k3s needs (etcd)',
        'error s1 port: openvpn listens on 8472/udp, which k3s needs (flannel vxlan)',
      ],
    ],
    [
      'ports of k3s itself',
      [host('s1', { service: running, listeners: [{ protocol: 'tcp', port: 6443, program: 'k3s-server' }] })],
      [],
    ],
    [
      'an API that is not reached',
      [host('s1', { service: running }), host('a1', { apiPort: 'closed' })],
      ['error a1 api-endpoint: it cannot reach https://10.0.0.1:6443, though a server runs'],
    ],
    ['an API that is not there yet', [host('s1'), host('a1', { apiPort: 'closed' })], []],
    ['a reboot', [host('s1', {}, { rebootPending: true })], ['warning s1 reboot: a reboot is pending']],
    [
      'an API whose own server is the one that is down',
      [host('s1'), host('s2', { service: running }), host('a1', { apiPort: 'closed' })],
      [],
    ],
    [
      'the same network card twice',
      [host('s1', {}, { macs: card('aa') }), host('a1', {}, { macs: card('aa') })],
      ['warning s1 mac: mac aa is also used by a1', 'warning a1 mac: mac aa is also used by s1'],
    ],
    [
      "somebody else's Kubernetes",
      [host('a1', { others: { found: ['kubeadm', 'rke2'], follows: undefined } })],
      [
        'error a1 other-kubernetes: another Kubernetes distribution is installed: kubeadm',
        'error a1 other-kubernetes: another Kubernetes distribution is installed: rke2',
      ],
    ],
    [
      'an agent of another cluster',
      [host('a1', { others: { found: [], follows: 'https://k3s.old.example:6443' } })],
      [
        'warning a1 other-cluster: its k3s agent connects to https://k3s.old.example:6443, which is not an address of this cluster',
      ],
    ],
    ['an agent of this one', [host('a1', { others: { found: [], follows: 'https://10.0.0.1:6443' } })], []],
    [
      'a proxy for everything',
      [
        host('s1', {
          vars: { extra_service_envs: ['HTTPS_PROXY=http://proxy:3128', 'NO_PROXY=10.42.0.0/16,.corp'] },
        }),
        away('s2'),
      ],
      ['warning s1 proxy: its k3s goes through a proxy, and NO_PROXY lacks 10.0.0.1, 10.0.0.2'],
    ],
    [
      'a proxy that is kept out of the cluster',
      [
        host('s1', {
          vars: { extra_service_envs: ['https_proxy=http://proxy:3128', 'no_proxy=10.0.0.0/8'] },
        }),
      ],
      [],
    ],
    [
      'no default route',
      [host('a1', { service: absent }, { defaultIpv4: undefined })],
      ['warning a1 default-route: it has no default route, which k3s needs to find its own address'],
    ],
    [
      'no name server',
      [host('a1', {}, { nameServers: [] })],
      ['warning a1 dns: /etc/resolv.conf lists no DNS server'],
    ],
    [
      'nobody minds the clock',
      [host('a1', { time: { active: [], installed: ['chronyd'], guest: false } })],
      ['warning a1 time-sync: no time service runs'],
    ],
    [
      'a container, whose host minds it',
      [host('a1', { time: { active: [], installed: [], guest: true } })],
      [],
    ],
    [
      'a name that does not resolve',
      [
        host('a1', {
          vars: { api_endpoint: 'k3s.example.org' },
          reached: reached({ 'name k3s.example.org': 'refused', 'name s1': 'open' }),
        }),
      ],
      ['error a1 name: it cannot resolve k3s.example.org'],
    ],
    [
      'a name server that is away, one that is none, and one that nobody could ask',
      [
        host('a1', {
          reached: reached({
            'dns 10.0.0.53': 'silent',
            'dns 10.0.0.2': 'refused',
            'dns fd00::1': 'unknown',
          }),
        }),
      ],
      [
        'warning a1 name-server: its DNS server 10.0.0.53 does not answer',
        'warning a1 name-server: its DNS server 10.0.0.2 rejects queries',
      ],
    ],
    [
      'a path that loses large packets',
      [
        host('s1'),
        host('a1', {
          reached: reached({}, { '10.0.0.1': { size: 1500, end: 'lost', by: 'ping' } }),
        }),
        host('a2', {
          reached: reached({}, { '10.0.0.1': { size: 1500, end: 1400, by: 'datagram' } }),
        }),
        host('a3', {
          reached: reached({}, { '10.0.0.1': { size: 1500, end: 'open', by: 'ping' } }),
        }),
      ],
      [
        'error a1 path-mtu: packets of 1500 bytes, which its interface sends, are lost on the way to s1 (10.0.0.1), small ones arrive (tried by ping)',
        'warning a2 path-mtu: the path MTU to s1 (10.0.0.1) is 1400, but its interface has MTU 1500',
      ],
    ],
    [
      'jumbo frames that get lost at the other card are told once',
      [
        host('s1'),
        host(
          'a1',
          { reached: reached({}, { '10.0.0.1': { size: 9000, end: 'lost', by: 'ping' } }) },
          { mtus: new Map([['eth0', 9000]]) },
        ),
      ],
      ['warning a1 mtu: its MTU is 9000, but other nodes have 1500'],
    ],
    [
      'a proxy that the host has for everybody',
      [
        host('s1', { service: absent, proxy: { isSet: true, spared: ['10.0.0.0/8'] } }),
        host('a1', {
          vars: { ansible_host: '10.0.0.2' },
          service: absent,
          proxy: { isSet: true, spared: ['10.42.0.0/16'] },
        }),
        host('a2', { vars: { ansible_host: 'a2.lan' }, proxy: { isSet: true, spared: [] } }),
        host('a3', {
          service: absent,
          proxy: { isSet: true, spared: [] },
          vars: { ansible_host: 'a3.lan', extra_service_envs: ['NO_PROXY=10.0.0.0/8'] },
        }),
      ],
      [
        'warning a1 proxy: its k3s goes through a proxy that is set system-wide, and NO_PROXY lacks 10.0.0.1, fd00::1',
      ],
    ],
    [
      'systems that k3s is not made for',
      [
        host('s1', {}, { architecture: 'armv6l' }),
        host('a1', {}, { init: 'other' }),
        host('a2', { service: absent }, { os: { ...well.os, id: 'solus', name: 'Solus', version: '4.5' } }),
        host('a3', {}, { os: { ...well.os, id: 'solus' } }),
      ],
      [
        'error s1 architecture: its processor architecture is armv6l, which k3s does not support',
        'error a1 init: it runs neither systemd nor OpenRC',
        'warning a2 system: Solus 4.5 is not in a known OS family: fleet uses the tools that it detected (apt, systemd)',
      ],
    ],
    [
      'a system that takes packages into its next boot only',
      [host('a1', { service: absent, isReadOnly: true }), host('a2', { isReadOnly: true })],
      [
        'warning a1 read-only-system: its /usr is read-only: new packages need a reboot, and fleet installs only k3s-selinux, from airgap_dir',
      ],
    ],
    [
      'an iptables that repeats its rules, and k3s kept from it or not',
      [
        host('s1', { service: absent, iptables: { version: '1.8.4', flavour: 'nf_tables' } }),
        host('a1', { iptables: { version: '1.8.4', flavour: 'nf_tables' } }),
        host('a2', {
          iptables: { version: '1.8.4', flavour: 'nf_tables' },
          vars: { agent_config_yaml: 'prefer-bundled-bin: false' },
        }),
        host('a3', {
          service: absent,
          iptables: { version: '1.8.4', flavour: 'nf_tables' },
          vars: { agent_config_yaml: 'prefer-bundled-bin: true' },
        }),
        host('a4', { service: absent, iptables: { version: '1.8.5', flavour: 'nf_tables' } }),
      ],
      [
        'warning s1 iptables: its iptables 1.8.4 (nf_tables) adds the same rules again and again, until the node becomes unusable',
        'warning a2 iptables: its iptables 1.8.4 (nf_tables) adds the same rules again and again, until the node becomes unusable',
      ],
    ],
    [
      'jumbo frames on one side',
      [host('s1', {}, { mtus: new Map([['eth0', 9000]]) }), host('a1')],
      ['warning s1 mtu: its MTU is 9000, but other nodes have 1500'],
    ],
    [
      'a tunnel for a network',
      [host('a1', {}, { mtus: new Map([['eth0', 1280]]) })],
      ['warning a1 mtu: its MTU is 1280: pods would be left with less than 1280'],
    ],
    [
      'closed ports between servers',
      [
        host('s1', { reached: reached({}) }),
        host('s2', {
          reached: reached({
            'tcp 10.0.0.1 2379': 'silent',
            'tcp 10.0.0.1 6443': 'refused',
            'udp 10.0.0.1 8472': 'silent',
          }),
        }),
      ],
      [
        'error s2 tcp-port: 2379/tcp of s1 (10.0.0.1) (etcd) does not answer',
        'warning s2 udp-port: 8472/udp of s1 (10.0.0.1) (flannel vxlan) does not answer',
      ],
    ],
    [
      'whoever is away: that is told of the host itself, not of those that look for it',
      [away('s1'), host('s2', { reached: reached({ 'tcp 10.0.0.1 6443': 'silent' }) })],
      [],
    ],
    [
      'a firewall that says no',
      [host('s1'), host('a1', { reached: reached({ 'tcp 10.0.0.1 6443': 'forbidden' }) })],
      ['error a1 tcp-port: 6443/tcp of s1 (10.0.0.1) (API) is refused by a firewall'],
    ],
    [
      'a firewall that fleet opens later',
      [host('s1', managedUfw), host('a1', { reached: reached({ 'tcp 10.0.0.1 6443': 'silent' }) })],
      [],
    ],
    [
      'vxlan that is in use',
      [
        host('s1', { service: running, reached: { isNew: false } }),
        host('a1', { reached: reached({ 'udp 10.0.0.1 8472': 'silent' }) }),
      ],
      [],
    ],
    [
      'vxlan of somebody else, who is found there',
      [
        host('s1', { reached: reached({}), listeners: [{ protocol: 'udp', port: 8472, program: 'x' }] }),
        host('a1', { reached: reached({ 'udp 10.0.0.1 8472': 'silent' }) }),
      ],
      ['error s1 port: x listens on 8472/udp, which k3s needs (flannel vxlan)'],
    ],
    [
      'no way out',
      [
        host('a1', {
          vars: { binary_source: 'node', artifact_url: 'https://mirror.example.org/k3s' },
          reached: reached({ 'tcp mirror.example.org 443': 'silent' }),
        }),
      ],
      [
        'error a1 outside: 443/tcp of mirror.example.org (artifact_url, with binary_source: node) does not answer',
      ],
    ],
    [
      'what runs is no reason to stop',
      [
        host('s1', { service: running, space: withFreeKiB(1024 * 1024) }, { clockS: well.clockS + 60 }),
        host('s2'),
      ],
      [
        'warning s1 clock: its clock is about 60 s ahead of the others',
        "warning s1 disk: 1.0 GiB are free for k3s' data",
      ],
    ],
  ];
  test.each(rows)('%s', async (_name, hosts, desired) => expect(await found(...hosts)).toEqual(desired));

  test('every finding says what to do and where it is explained', async () => {
    for (const [, hosts] of rows)
      for (const { fix, docs, check } of await preflight(hosts)) {
        expect(fix).toMatch(new RegExp(`^[A-Zk].+\\. More: fleet explain ${check}\\.$`));
        expect(docs).toBe(`docs/reference/preflight.md#${check}`);
      }
  });
});

describe('what fleet up mends', () => {
  const rowsOf = async (...hosts: readonly TestHost[]) =>
    (await preflight(hosts)).map(({ host: name, check, severity, isMended, fix }) => ({
      what: `${severity} ${name} ${check}${isMended === true ? ', mended' : ''}`,
      fix,
    }));
  const line = 'console=tty1 cgroup_disable=memory';
  const boot = {
    memory: false,
    file: '/boot/firmware/cmdline.txt',
    line,
    ubootScript: undefined,
    startedWith: line,
  };
  const pi = { cgroupMemory: false, piModel: 'Raspberry Pi 4' };
  const noService = { active: [], installed: [], guest: false };
  const late = { clockS: well.clockS - 3600 };

  test.each<[string, readonly TestHost[], readonly [string, string][]]>([
    [
      'equal names that hostname ends',
      [
        host('s1', { vars: { hostname: 's1' }, service: absent }, { hostname: 'pi' }),
        host('a1', { vars: { hostname: 'a1' }, service: absent }, { hostname: 'pi' }),
      ],
      [
        ['warning s1 node-name, mended', 'fleet up will fix this: it changes the host name to s1 (hostname)'],
        ['warning a1 node-name, mended', 'fleet up will fix this: it changes the host name to a1 (hostname)'],
      ],
    ],
    [
      'only one is renamed',
      [
        host('s1', { service: running }, { hostname: 'pi' }),
        host('a1', { vars: { hostname: 'a1' }, service: absent }, { hostname: 'pi' }),
      ],
      [['warning a1 node-name, mended', 'a1 (hostname)']],
    ],
    [
      'hostname gives one name to both',
      [
        host('s1', { vars: { hostname: 'pi' }, service: absent }),
        host('a1', { vars: { hostname: 'pi' }, service: absent }),
      ],
      [
        ['error s1 node-name', 'The inventory sets hostname: use a different value for each host'],
        ['error a1 node-name', 'The inventory sets hostname: use a different value for each host'],
      ],
    ],
    [
      'equal names without the setting',
      [
        host('s1', { service: absent }, { hostname: 'pi' }),
        host('a1', { service: absent }, { hostname: 'pi' }),
      ],
      [
        ['error s1 node-name', 'Set hostname: "{{ inventory_hostname }}" in the inventory'],
        ['error a1 node-name', 'Set hostname: "{{ inventory_hostname }}" in the inventory'],
      ],
    ],
    [
      'a Pi that may be rebooted',
      [host('a1', { boot, vars: { allow_reboot: true } }, pi)],
      [
        [
          'warning a1 cgroup-memory, mended',
          'it enables the controller in /boot/firmware/cmdline.txt and reboots the host (allow_reboot)',
        ],
      ],
    ],
    [
      'a Pi that may not',
      [host('a1', { boot }, pi)],
      [['error a1 cgroup-memory', 'Set allow_reboot: true, or change the line']],
    ],
    [
      'a machine whose boot loader fleet does not know',
      [
        host(
          'a1',
          { boot: { ...boot, file: undefined, line: '' }, vars: { allow_reboot: true } },
          { cgroupMemory: false },
        ),
      ],
      [['error a1 cgroup-memory', 'in the settings of the boot loader']],
    ],
    [
      'a kernel that was started with the flags in vain',
      [
        host(
          'a1',
          {
            boot: { ...boot, startedWith: 'quiet cgroup_enable=memory' },
            vars: { allow_reboot: true },
          },
          pi,
        ),
      ],
      [['error a1 cgroup-memory', 'that did not help']],
    ],
    [
      'a clock that time_sync sets',
      [host('s1'), host('a1', { time: noService, vars: { time_sync: true } }, late), host('a2')],
      [
        ['warning a1 clock, mended', 'it lets a time service set the clock'],
        ['warning a1 time-sync, mended', 'it installs one (time_sync)'],
      ],
    ],
    [
      'a wrong clock without the setting',
      [host('s1'), host('a1', {}, late), host('a2')],
      [['error a1 clock', 'Set time_sync: true']],
    ],
    [
      'the clock of a container, which fleet cannot set',
      [
        host('s1'),
        host('a1', { time: { ...noService, guest: true }, vars: { time_sync: true } }, late),
        host('a2'),
      ],
      [['error a1 clock', 'run a time service there']],
    ],
    [
      'of two clocks the one that this machine doubts',
      [
        host('s1', { clock: { fromS: -0.2, toS: 1 } }),
        host('a1', { clock: { fromS: -3601, toS: -3599 } }, late),
      ],
      [['error a1 clock', 'Set time_sync: true']],
    ],
    [
      'a host that took long to answer, with a right clock',
      [
        host('s1', { clock: { fromS: -0.2, toS: 1 } }),
        host('a1', { clock: { fromS: -37, toS: 2 } }, { clockS: well.clockS + 37 }),
      ],
      [],
    ],
    [
      'an API behind a firewall that fleet opens',
      [host('s1', { service: running, ...managedUfw }), host('a1', { apiPort: 'closed' })],
      [['warning a1 api-endpoint, mended', 'it opens the port in the firewall of s1']],
    ],
  ])('%s', async (_name, hosts, desired) => {
    const observed = await rowsOf(...hosts);
    expect(observed.map(({ what }) => what)).toEqual(desired.map(([what]) => what));
    for (const [index, [, fix]] of desired.entries()) expect(observed[index]?.fix).toContain(fix);
  });
});

test('the machine that runs fleet cannot reach a download address', async () => {
  const url = 'https://mirror.example.org/k3s';
  const sources: readonly SourceReached[] = [
    { url, proxy: undefined, failure: 'getaddrinfo ENOTFOUND mirror.example.org' },
    { url, proxy: '10.0.0.9:3128', failure: 'no answer within 2 s' },
    { url: 'https://get.example.org', proxy: undefined, failure: undefined },
  ];
  const fresh = host('a1', { reached: reached({}), sources });
  const installed = host('s1', { reached: { isNew: false }, sources });
  const machine = 'the machine that runs fleet, which downloads k3s for the nodes, cannot reach';
  expect(
    (await preflight([installed, fresh])).map(
      ({ host: name, check, evidence }) => `${name} ${check}: ${evidence}`,
    ),
  ).toEqual([
    `a1 outside: ${machine} ${url}: getaddrinfo ENOTFOUND mirror.example.org`,
    `a1 outside: ${machine} the proxy 10.0.0.9:3128 on the way to ${url}: no answer within 2 s`,
  ]);
  // No node needs it.
  expect(await preflight([installed])).toEqual([]);
});

test('who listens', () => {
  const tcp = `  sl  local_address rem_address   st tx_queue
   0: 00000000:192B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1
   1: 0100007F:0016 00000000:0000 0A 00000000:00000000
   2: 0100007F:9C40 0100007F:192B 01 00000000:00000000
   0: 00000000000000000000000000000000:0016 00000000000000000000000000000000:0000 0A 00000000:00000000
`;
  const udp = `  sl  local_address rem_address   st tx_queue
 2060: 00000000:CA6C 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 1 2 0 0
 2061: 0100007F:A000 0100007F:0035 01 00000000:00000000 00:00000000 00000000     0        0 1 2 0 0
`;
  const told = `tcp   LISTEN 0 511 0.0.0.0:6443 0.0.0.0:* users:(("nginx",pid=1,fd=3),("nginx",pid=2,fd=3))
tcp   LISTEN 0 128 *:22 *:*
udp   UNCONN 0 0 0.0.0.0:51820 0.0.0.0:* users:(("boringtun",pid=7,fd=4))
`;
  expect(parseListeners(`${tcp}=\n${udp}=\n${told}`)).toEqual([
    { protocol: 'tcp', port: 22, program: '' },
    { protocol: 'tcp', port: 6443, program: 'nginx' },
    { protocol: 'udp', port: 51820, program: 'boringtun' },
  ]);
  expect(parseListeners('')).toEqual([]);
});

test.each([
  ['', { isSet: false, spared: [] }],
  ['set \nset \nspared 10.0.0.0/8, .corp,\n', { isSet: true, spared: ['10.0.0.0/8', '.corp'] }],
])('the proxy of a host: %j', (stdout, desired) => {
  expect(hostProxy.parse({ stdout, stderr: '', code: 0 })).toEqual(desired);
});

test('what a host without k3s could reach', () => {
  expect(parseReached('name s1 open\ninstalled\n')).toMatchObject({
    isNew: false,
    ways: new Map([['name s1', 'open']]),
  });
  expect(
    parseReached(
      'tcp 10.0.0.1 6443 refused\nname k3s.example.org open\nudp fd00::1 8472 silent\ndns 10.0.0.53 open\npath 10.0.0.1 1500 lost ping\npath fd00::1 9000 1500 datagram\n',
    ),
  ).toEqual({
    isNew: true,
    ways: new Map([
      ['tcp 10.0.0.1 6443', 'refused'],
      ['name k3s.example.org', 'open'],
      ['udp fd00::1 8472', 'silent'],
      ['dns 10.0.0.53', 'open'],
    ]),
    paths: new Map([
      ['10.0.0.1', { size: 1500, end: 'lost', by: 'ping' }],
      ['fd00::1', { size: 9000, end: 1500, by: 'datagram' }],
    ]),
  });
});

test('other Kubernetes distributions', () => {
  const read = (stdout: string) => otherKubernetes.parse({ stdout, stderr: '', code: 0 });
  expect(read('')).toEqual({ found: [], unused: [], follows: undefined });
  expect(read("found k0s\nunused rke2\nfollows 'https://10.0.0.9:6443'\n")).toEqual({
    found: ['k0s'],
    unused: ['rke2'],
    follows: 'https://10.0.0.9:6443',
  });
});
