import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { allServices } from '../../../src/ansible/facts/all-services.ts';
import { withMount } from '../../../src/ansible/steps/mount.ts';
import { checkArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { isSecretName } from '../../../src/core/secrets/secret-places.ts';
import { raw } from '../../../src/core/shell.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { answer, outcomeOf, planFor, scriptsOf, step } from './answered.ts';
import { hostView, runIn, settle } from './here.ts';

describe('service_facts', () => {
  test.each([
    [
      'SysV scripts',
      'sysv  [ + ]  ufw\nsysv  [ - ]  cron\nsysv  [ ? ]  hwclock.sh\n',
      { ufw: { state: 'running', source: 'sysv' }, cron: { state: 'stopped', source: 'sysv' } },
    ],
    [
      'chkconfig',
      'chkconfig network running 0:off\t1:off\t2:on\t3:on\t4:on\t5:on\t6:off\n',
      { network: { state: 'running', status: 'enabled', source: 'sysv' } },
    ],
    [
      'OpenRC',
      'runlevels     sshd | boot default\nrunlevels   crond |   \nopenrc sshd   [  started  ]\nopenrc crond [  stopped  ]\nopenrc * Caching ...\n',
      {
        sshd: { state: 'started', runlevels: ['boot', 'default'], source: 'openrc' },
        crond: { state: 'stopped', runlevels: null, source: 'openrc' },
      },
    ],
    [
      'systemd',
      `unit a.service loaded failed failed A\nunit b.service loaded active running A masked ball
file a.service enabled enabled\nfile b.service disabled\nfile c.service alias -\nfile d@.service static -
file e.service disabled\nlink c.service\nactive active\n`,
      {
        'a.service': { state: 'stopped', status: 'failed', source: 'systemd' },
        'b.service': { state: 'running', status: 'disabled', source: 'systemd' },
        'c.service': { state: 'active', status: 'alias', source: 'systemd' },
        'e.service': { state: 'inactive', status: 'disabled', source: 'systemd' },
        'd@.service': { state: 'unknown', status: 'static', source: 'systemd' },
      },
    ],
  ])('%s', (_what, stdout, services) => {
    const named = Object.entries(services).map(([name, fields]) => [name, { name, ...fields }]);
    expect(allServices.parse(answer(stdout))).toEqual(Object.fromEntries(named));
  });

  test('is skipped on a host without services', () => {
    expect(planFor('service_facts', {}, answer(''))).toMatchObject({ result: { skipped: true } });
  });
});

describe('getent', () => {
  test.each([
    ['passwd', 'ann:x:1:2::/home/ann:/bin/sh\n', { ann: ['x', '1', '2', '', '/home/ann', '/bin/sh'] }],
    ['hosts', '::1   a b\n10.0.0.1 c\n10.0.0.1 d\n', { '::1': ['a', 'b'], '10.0.0.1': [['c'], ['d']] }],
    ['shadow', 'ann:!$y$j9T$salt$hash:1\nbin:*:1\n', { ann: [expect.any(Secret), '1'], bin: ['*', '1'] }],
  ])('%s', (database, stdout, entries) => {
    expect(planFor('getent', { database }, answer(stdout))).toMatchObject({
      result: { ansible_facts: { [`getent_${database}`]: entries } },
    });
  });

  test.each([
    [{ key: 'x' }, 2, 'refuse: the database ethers has no entry x'],
    [{ key: 'x', fail_key: false }, 2, 'unchanged: the database ethers has no entry x'],
    [{}, 3, 'refuse: the database ethers cannot be listed'],
    [{}, 127, 'refuse: getent is not installed'],
  ])('%j with exit code %i', (args, code, outcome) => {
    expect(outcomeOf(planFor('getent', { database: 'ethers', ...args }, answer('', code)))).toBe(outcome);
  });

  test('the list of users is not a secret', () => {
    expect(['getent_passwd', 'db_passwd'].map(isSecretName)).toEqual([false, true]);
  });
});

describe('iptables', () => {
  const [found, missing] = [answer('-P INPUT ACCEPT\n'), answer('', 1)];
  const denied = answer('', 3, 'Permission denied (you must be root)');

  test.each<[object, Answer, string]>([
    [{ jump: 'DROP' }, found, 'unchanged: the rule is in INPUT'],
    [{ jump: 'DROP', state: 'absent' }, found, 'iptables -D INPUT -j DROP'],
    [{ jump: 'DROP', state: 'absent' }, denied, 'refuse: iptables cannot read the rules: Permission denied'],
    [{ jump: 'DROP' }, answer('', 127), 'refuse: iptables is not installed'],
    [{ jump: 'ACCEPT', source: '' }, missing, 'refuse: source is empty'],
    [
      { log_prefix: 'a b', log_level: 4 },
      missing,
      "iptables -A INPUT -j LOG --log-prefix 'a b' --log-level 4",
    ],
    [{ log_level: 4, jump: 'DROP' }, missing, 'refuse: log_prefix and log_level are for jump: LOG'],
    [
      { icmp_type: 128, ip_version: 'ipv6', table: 'raw' },
      missing,
      'ip6tables -t raw -A INPUT --icmpv6-type 128',
    ],
    [{ match_set: 'bad', match_set_flags: 'src' }, missing, 'iptables -A INPUT -m set --match-set bad src'],
    [{ match_set: 'bad' }, missing, 'refuse: match_set needs match_set_flags'],
    [{ uid_owner: '!0', action: 'insert' }, missing, "iptables -I INPUT 1 -m owner '!' --uid-owner 0"],
    [{ policy: 'DROP' }, found, 'iptables -P INPUT DROP'],
    [{ policy: 'DROP' }, answer(''), 'refuse: INPUT is not a built-in chain'],
    [{ policy: 'DROP', flush: true }, found, 'refuse: flush and policy exclude each other'],
    [{ chain: null, flush: true }, found, 'iptables -F'],
    [{ chain: null, jump: 'DROP' }, found, 'refuse: chain is missing'],
    [{ chain: 'X', wait: 5, chain_management: true }, missing, 'iptables -N X'],
    [{ chain: 'X' }, missing, 'unchanged: the chain X is missing'],
  ])('%j', (args, given, outcome) => {
    expect(outcomeOf(planFor('iptables', { chain: 'INPUT', ...args }, given))).toContain(outcome);
  });

  test.each<[object, Answer, string[]]>([
    [{ jump: 'DROP' }, missing, []],
    [{ policy: 'DROP' }, found, ['interrupts']],
    [{ flush: true }, found, ['removes']],
  ])('the dangers of %j', (args, given, kinds) => {
    const plan = planFor('iptables', { chain: 'INPUT', ...args }, given);
    expect(plan.verdict === 'change' && dangersOf(plan).map(({ kind }) => kind)).toEqual(kinds);
  });
});

describe('service and systemd', () => {
  const loaded = 'LoadState=loaded\nActiveState=active\nEnablement=disabled\n';

  test.each<[object, string, string]>([
    [
      { daemon_reload: true, state: 'restarted' },
      `systemd\n${loaded}`,
      'reload the unit files; look up x; restart x',
    ],
    [{ daemon_reload: true, state: 'restarted' }, `openrc\n${loaded}`, 'refuse: daemon_reload needs systemd'],
    [
      { scope: 'global', state: 'started' },
      `systemd\n${loaded}`,
      'refuse: scope: global cannot make a unit started',
    ],
    [
      { scope: 'user', enabled: true },
      'systemd\nLoadState=\nError=no bus\n',
      'of the user cannot be reached: no bus',
    ],
  ])('%j', (args, stdout, outcome) => {
    expect(outcomeOf(planFor('service', { name: 'x', ...args }, answer(stdout)))).toContain(outcome);
  });

  test.each([
    ['Enablement=indirect\n', 'enable x'],
    ['Enablement=indirect\nLink=/etc/systemd/system/sockets.target.wants/x.socket\n', 'unchanged'],
    ['Enablement=alias\nLink=/etc/systemd/system/x.service\n', 'unchanged'],
  ])('enabled: true with %j', (enablement, outcome) => {
    const given = answer(`systemd\nLoadState=loaded\n${enablement}`);
    expect(outcomeOf(planFor('service', { name: 'x', enabled: true }, given))).toContain(outcome);
  });

  test('the result for a missing service has the words that playbooks search for', () => {
    expect(
      planFor('service', { name: 'x', state: 'stopped' }, answer('systemd\nLoadState=not-found\n')),
    ).toMatchObject({
      details: { msg: expect.stringContaining('Could not find the requested service x') },
    });
  });

  test('every command of a task gets its scope', () => {
    const args = { name: 'x', state: 'restarted', enabled: true, daemon_reload: true, scope: 'user' };
    const scripts = scriptsOf(planFor('systemd', args, answer(`systemd\n${loaded}`)));
    expect(new Set(scripts.match(/systemctl \S+/g))).toEqual(new Set(['systemctl --user']));
  });

  test('a state without a name is refused before connecting, a reload is not', () => {
    expect(checkArguments(step('service'), { state: 'started' })).toHaveLength(1);
    expect(checkArguments(step('service'), { daemon_reload: true })).toEqual([]);
  });
});

describe('seport', () => {
  const listed = answer(
    'all ssh_port_t   tcp   2222, 22\nall http_port_t  tcp   80, 8000-8010\nlocal ssh_port_t   tcp   2222\n',
  );
  const planOf = (args: object, inUse = 'enforcing', given = listed) =>
    planFor('seport', { proto: 'tcp', setype: 'ssh_port_t', ...args }, given, { selinux: { inUse } });

  test.each<[object, string[]]>([
    [{ ports: '22,2222-2222' }, []],
    [
      { ports: [23, 80, 8001, 23] },
      ['-a -t ssh_port_t -p tcp 23', '-m -t ssh_port_t -p tcp 80', '-a -t ssh_port_t -p tcp 8001'],
    ],
    [{ ports: 22, proto: 'udp', reload: false }, ['-a -t ssh_port_t -p udp -N 22']],
    [{ ports: [22, 2222, 80], state: 'absent', local: true }, ['-d -p tcp 2222']],
  ])('%j', (args, commands) => {
    const plan = planOf(args);
    expect(plan.verdict).not.toBe('refuse');
    expect(scriptsOf(plan).match(/(?<=semanage port ).*/g) ?? []).toEqual(commands);
  });

  test.each([
    [planOf({ ports: [2222, 22], state: 'absent' }), 'the policy itself gives 22/tcp the type ssh_port_t'],
    [planOf({ ports: '9-1' }), '9-1 is not a port or a range of ports'],
    [planOf({ ports: 23 }, 'disabled'), 'SELinux is disabled'],
    [planOf({ ports: 23 }, 'enforcing', answer('', 127)), 'semanage is not installed'],
  ])('refusal %#', (plan, because) => {
    expect(outcomeOf(plan)).toBe(`refuse: ${because}`);
  });
});

describe('filesystem', () => {
  const holding = (fields: string): Answer => answer(`DEVNAME=/dev/vdb\n${fields}\n`);
  const make = 'make a filesystem of type ext4 on /dev/vdb';

  test.each<[string, object, Answer, string]>([
    ['an empty disk', {}, answer('', 2), make],
    ['an empty partition', {}, holding('PART_ENTRY_TYPE=0x83'), make],
    ['the same type', {}, holding('TYPE=ext4'), 'unchanged'],
    ['a volume of LVM', { fstype: 'lvm' }, holding('TYPE=LVM2_member'), 'unchanged'],
    [
      'another type',
      {},
      holding('TYPE=crypto_LUKS'),
      'refuse: /dev/vdb has a filesystem of type crypto_LUKS',
    ],
    ['another type with force', { force: true }, holding('TYPE=xfs'), make],
    ['partitions', {}, holding('PTTYPE=gpt'), 'refuse: /dev/vdb has a partition table'],
    ['an unreadable device', {}, answer('', 2, 'Permission denied'), 'refuse: cannot find out'],
    ['two signatures', {}, answer('', 8, 'ambivalent result'), 'refuse: cannot find out'],
    ["BusyBox's blkid", {}, answer(''), 'refuse: cannot find out'],
    ['absent, and no device', { state: 'absent' }, answer('missing\n'), 'unchanged'],
  ])('%s', (_what, args, given, outcome) => {
    expect(outcomeOf(planFor('filesystem', { dev: '/dev/vdb', fstype: 'ext4', ...args }, given))).toContain(
      outcome,
    );
  });

  test('a filesystem that appears after the query is left alone', () => {
    const script = scriptsOf(planFor('filesystem', { dev: '/nonexistent', fstype: 'swap' }, answer('', 2)));
    expect(runIn('dash', raw(`blkid() { echo xfs; }\n${script}`)).code).toBe(75);
  });
});

describe('pam_limits', () => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-limits-'));
  const dest = join(folder, 'limits.conf');
  afterAll(() => rmSync(folder, { recursive: true }));

  test.each<[string, object, string]>([
    ['* soft nofile 1 # old\r\n', { value: 2 }, '*\tsoft\tnofile\t2\t# old\r\n'],
    ['#* soft nofile 1', { value: 2, comment: 'a\nb' }, '#* soft nofile 1\n*\tsoft\tnofile\t2\t#a b\n'],
    ['* soft nofile unlimited', { value: 2, use_max: true }, '* soft nofile unlimited'],
    [
      '* soft nofile 9\n* soft nofile 1\n',
      { value: 2, use_min: true },
      '*\tsoft\tnofile\t2\n* soft nofile 1\n',
    ],
  ])('%j with %j', async (before, args, after) => {
    writeFileSync(dest, before);
    const limit = { dest, domain: '*', limit_type: 'soft', limit_item: 'nofile', ...args };
    expect((await settle(step('pam_limits'), limit)).second.verdict).toBe('unchanged');
    expect(readFileSync(dest, 'utf8')).toBe(after);
  });
});

describe('mount for swap', () => {
  const [first, second] = ['/dev/a none swap sw 0 0\n', '/dev/b none swap sw 0 0\n'];

  test('the source tells the entries apart', () => {
    expect(withMount(first, 'none', second.trim(), '/dev/b')).toBe(first + second);
    expect(withMount(first + second, 'none', undefined, '/dev/b')).toBe(first);
    expect(withMount(first + second, 'none', undefined)).toBe('');
  });

  test('swap is not mounted', () => {
    const args = { path: 'none', src: '/swapfile', fstype: 'swap', state: 'mounted' };
    expect(step('mount').plan({}, args, hostView())).toMatchObject({ because: 'swap cannot be mounted' });
  });
});

test.each([
  ['last-ipv4', -1, 'insert 1 allow'],
  ['first-ipv6', 0, 'insert 3 allow'],
  ['last-ipv6', 1, 'allow'],
])('ufw inserts at %s %i', (insert_relative_to, insert, start) => {
  const args = { rule: 'allow', port: 1, insert, insert_relative_to };
  const plan = planFor('ufw', args, answer(''), { ufw: { installed: true }, rule: { exists: false } });
  const ufw = `ufw() { case $1 in status) printf '[ 1] a\\n[ 2] b\\n[ 3] a (v6)\\n' ;; *) echo "$*" ;; esac; }`;
  expect(runIn('dash', raw(`${ufw}\n${scriptsOf(plan)}`)).stdout).toBe(`${start} from any to any port 1\n`);
});
