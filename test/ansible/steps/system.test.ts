import { describe, expect, test } from 'vitest';
import { allServices } from '../../../src/ansible/facts/all-services.ts';
import { parseService } from '../../../src/ansible/facts/service.ts';
import { checkArguments, readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { Secret } from '../../../src/core/secret.ts';
import { isSecretName } from '../../../src/core/secret-places.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import type { AnyPlan, AnyStep } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { hostView } from './here.ts';

const step = (name: string): AnyStep => stepNamed(name) as AnyStep;

const answer = (stdout: string, code = 0, stderr = ''): Answer => ({ stdout, code, stderr });

/** The plan of a step whose queries all get the same answer. */
function planFor(name: string, written: unknown, given: Answer): AnyPlan {
  const args = readArguments(step(name), written);
  const queries = Object.entries(step(name).look(args, hostView()));
  const observed = queries.map(([key, query]) => [key, query.of === 'host' && query.fact.parse(given)]);
  return step(name).plan(Object.fromEntries(observed), args, hostView());
}

/** The actions of a change, or else the verdict with its reason. */
function outcomeOf(plan: AnyPlan): string {
  if (plan.verdict !== 'change') return `${plan.verdict}: ${plan.because}`;
  return plan.actions.map((action) => (action.kind === 'run' ? action.what : action.kind)).join('; ');
}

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
unlisted c.service\nactive active\n`,
      {
        'a.service': { state: 'stopped', status: 'failed', source: 'systemd' },
        'b.service': { state: 'running', status: 'disabled', source: 'systemd' },
        'c.service': { state: 'active', status: 'alias', source: 'systemd' },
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

  test('every command of a task gets its scope', () => {
    const args = { name: 'x', state: 'restarted', enabled: true, daemon_reload: true, scope: 'user' };
    const plan = step('systemd').plan(
      { service: parseService(answer(`systemd\n${loaded}`)) },
      args,
      hostView(),
    );
    const scripts = plan.verdict === 'change' ? plan.actions.map((one) => 'script' in one && one.script) : [];
    expect(new Set(scripts.join('\n').match(/systemctl \S+/g))).toEqual(new Set(['systemctl --user']));
  });

  test('a state without a name is refused before connecting, a reload is not', () => {
    expect(checkArguments(step('service'), { state: 'started' })).toHaveLength(1);
    expect(checkArguments(step('service'), { daemon_reload: true })).toEqual([]);
  });
});
