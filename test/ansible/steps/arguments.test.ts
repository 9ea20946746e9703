import { describe, expect, test } from 'vitest';
import { checkArguments, readArguments, readFreeForm } from '../../../src/ansible/steps/read-arguments.ts';
import { statStep } from '../../../src/ansible/steps/stat.ts';
import { FleetError, FleetErrors } from '../../../src/core/errors.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { AnyStep } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';

function step(name: string): AnyStep {
  const found = stepNamed(name);
  if (found === undefined) throw new Error(name);
  return found;
}

function faults(name: string, written: unknown): string[] {
  try {
    readArguments(step(name), written);
    return [];
  } catch (error) {
    if (error instanceof FleetErrors) return error.errors.map((one) => `${one.code} ${one.message}`);
    if (error instanceof FleetError) return [`${error.code} ${error.message}`];
    throw error;
  }
}

describe('values are read as Ansible reads them', () => {
  test.each<[string, unknown, unknown]>([
    ['file', { dest: '/a', mode: '644' }, { path: '/a', mode: '0644' }],
    ['file', { path: '/a', mode: 0o644 }, { path: '/a', mode: '0644' }],
    ['file', { path: '/a', mode: 644 }, { path: '/a', mode: '0644' }],
    ['file', { path: '/a', mode: 0o755 }, { path: '/a', mode: '0755' }],
    ['file', { path: '/a', mode: 755 }, { path: '/a', mode: '0755' }],
    ['file', { path: '/a', mode: 0o440 }, { path: '/a', mode: '0440' }],
    ['file', { path: '/a', mode: 440 }, { path: '/a', mode: '0440' }],
    ['file', { path: '/a', mode: 0o1777 }, { path: '/a', mode: '1777' }],
    ['file', { path: '/a', mode: 1777 }, { path: '/a', mode: '1777' }],
    ['file', { path: '/a', mode: 0o730 }, { path: '/a', mode: '0730' }],
    ['file', { path: '/a', mode: 0o2710 }, { path: '/a', mode: '2710' }],
    ['file', { path: '/a', mode: '0o600' }, { path: '/a', mode: '0600' }],
    ['file', { path: '/a', mode: 'u=rwX,g+r,o-w' }, { path: '/a', mode: 'u=rwX,g+r,o-w' }],
    [
      'file',
      { path: '/a', recurse: 'yes', follow: 0, force: 'Off' },
      { path: '/a', recurse: true, follow: false, force: false },
    ],
    ['file', { path: '/a', owner: null, group: '__omit_place_holder__12' }, { path: '/a' }],
    ['file', { path: '/a', owner: 1000 }, { path: '/a', owner: '1000' }],
    [
      'apt',
      { pkg: 'curl, nfs-common', update_cache: 'true', cache_valid_time: '3600' },
      { name: ['curl', 'nfs-common'], update_cache: true, cache_valid_time: 3600 },
    ],
    ['apt', { name: ['curl'] }, { name: ['curl'] }],
    ['sysctl', { key: 'vm.swappiness', val: 10 }, { name: 'vm.swappiness', value: '10' }],
    ['wait_for', 'port=6443 timeout=5', { port: 6443, timeout: 5 }],
    [
      'command',
      'make -j 2 FOO=bar chdir=/src creates="/usr/bin/x y"',
      { cmd: 'make -j 2 FOO=bar', chdir: '/src', creates: '/usr/bin/x y' },
    ],
    ['command', 'creates=/x uptime', { cmd: 'uptime', creates: '/x' }],
    ['shell', 'a=1; echo "$a" | cat', { cmd: 'a=1; echo "$a" | cat' }],
    ['copy', { dest: '/a', content: { b: [1] } }, { dest: '/a', content: '{"b": [1]}' }],
    ['copy', { dest: '/a', content: 7 }, { dest: '/a', content: '7' }],
    ['debug', 'msg="hello world"', { msg: 'hello world' }],
    ['ping', undefined, {}],
  ])('%s %j', (name, written, read) => {
    expect(readArguments(step(name), written)).toEqual(read);
  });

  test('a map with a secret in it becomes secret JSON with its value', () => {
    const content = { user: 'a', password: new Secret('hunter2hunter2') };
    const read = readArguments<{ content: unknown }>(step('copy'), { dest: '/a', content }).content;
    expect(read).toBeInstanceOf(Secret);
    expect((read as Secret).reveal()).toBe('{"user": "a", "password": "hunter2hunter2"}');
  });

  test('secrets stay secret where they can, and are text where they must', () => {
    const secret = new Secret('hunter2hunter2');
    expect(readArguments<{ content: unknown }>(step('copy'), { dest: '/a', content: secret }).content).toBe(
      secret,
    );
    expect(readArguments<{ line: unknown }>(step('lineinfile'), { path: '/a', line: secret }).line).toBe(
      'hunter2hunter2',
    );
  });
});

describe('all errors are reported at once', () => {
  test.each<[string, unknown, string[]]>([
    ['file', { pth: '/a' }, ['UNKNOWN_ARGUMENT file: has no argument pth']],
    [
      'hosts_entry',
      { address: '::1', names: 'a', path: '', state: 'there' },
      [
        'INVALID_ARGUMENT hosts_entry: path is empty',
        'INVALID_ARGUMENT hosts_entry: state is "there", but must be one of present, absent',
      ],
    ],
    [
      'file',
      { path: '/a', mode: 999 },
      ['INVALID_ARGUMENT file: mode is "999 (unclear without quotes)", which is not valid'],
    ],
    [
      'file',
      { path: '/a', recurse: 'perhaps' },
      ['INVALID_ARGUMENT file: recurse is "perhaps", but must be boolean'],
    ],
    ['file', { path: '/a', dest: '/b' }, ['INVALID_ARGUMENT file: path is given twice']],
    ['file', [1], ['INVALID_ARGUMENT file: takes a map of arguments, not [1]']],
    ['file', 'path=/a stat=directory', ['UNKNOWN_ARGUMENT file: has no argument stat']],
    ['wait_for', { port: 70000 }, ['INVALID_ARGUMENT wait_for: port is 70000: must be <= 65535']],
  ])('%s %j', (name, written, messages) => {
    const found = faults(name, written);
    for (const message of messages)
      expect(
        found.some((one) => one.startsWith(message)),
        `${message} in ${found.join('; ')}`,
      ).toBe(true);
  });

  test('a misspelt argument gets a suggestion', () => {
    const [problem] = checkArguments(step('copy'), { dest: '/a', src: 'x', onwer: 'root' });
    expect(problem).toMatchObject({
      code: 'UNKNOWN_ARGUMENT',
      fix: 'Write owner instead of onwer.',
      argument: 'onwer',
      blame: 'usage',
    });
    expect(problem?.toFault()).not.toHaveProperty('argument');
  });

  test('an error contains no secret', () => {
    expect(faults('wait_for', { port: new Secret('hunter2hunter2') }).join()).not.toContain('hunter2');
  });
});

describe('before templates are filled in', () => {
  test('only values without templates are checked', () => {
    expect(checkArguments(step('wait_for'), { port: '{{ api_port }}', timeout: 5 })).toEqual([]);
    expect(checkArguments(step('file'), { path: '{{ x }}', mode: '{{ m }}', state: '{{ s }}' })).toEqual([]);
    expect(checkArguments(step('file'), '{{ args }}')).toEqual([]);
    expect(
      checkArguments(step('file'), { path: '{{ x }}', stat: 'directory' }).map((one) => one.code),
    ).toEqual(['UNKNOWN_ARGUMENT']);
  });
});

test('free-form text is split as Ansible splits it', () => {
  expect(readFreeForm(step('service'), `name=k3s state='restarted' x={{ a b }} lost`)).toEqual({
    pairs: { name: 'k3s', state: 'restarted', x: '{{ a b }}' },
    rest: 'lost',
  });
});

test('a name in a folded scalar loses its line break', () => {
  expect(readArguments(statStep, '/etc/motd\n')).toEqual({ path: '/etc/motd' });
});
