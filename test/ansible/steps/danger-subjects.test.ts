import { expect, test } from 'vitest';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { hostView } from './here.ts';

/** The type and the values of each danger. */
function subjectsOf(
  name: string,
  written: object,
  observed: object,
): readonly (readonly string[] | undefined)[] {
  const step = stepNamed(name);
  const plan = step?.plan(observed, readArguments(step, written), hostView());
  if (plan?.verdict !== 'change') throw new Error(`${name} plans no change`);
  return dangersOf(plan).map(({ subject }) => subject && [subject.type, ...subject.values]);
}

const me = { user: 'root', group: 'root', uid: 0, gid: 0, home: '/root' };
const stat = { type: 'file', mode: '0644', owner: 'root', group: 'root' };
const file = { self: stat, followed: stat };
const packages = {
  manager: 'apt',
  installed: new Map([
    ['curl', '8'],
    ['jq', '1'],
  ]),
  upgrades: new Map(),
  listsAgeS: 60,
};
const service = { manager: 'systemd', exists: true, active: 'active', enablement: 'enabled' };

test.each<[string, object, object, string[][]]>([
  ['command', { cmd: 'rm /srv/a' }, {}, [['command', 'rm /srv/a']]],
  ['shell', { cmd: 'rm /srv/a' }, {}, [['command', 'rm /srv/a']]],
  [
    'shell',
    { cmd: 'cd /srv\n  rm a\nreboot' },
    {},
    [
      ['command', 'rm a'],
      ['command', 'reboot'],
    ],
  ],
  ['shell', { cmd: 'rm /srv/a\nsync' }, {}, [['shell-script', 'rm /srv/a']]],
  ['package', { name: 'curl,jq', state: 'absent' }, { packages }, [['package-removal', 'curl', 'jq']]],
  ['service', { name: 'nginx', state: 'stopped' }, { service }, [['service-command', 'stop', 'nginx']]],
  ['group', { name: 'ops', state: 'absent' }, { group: { name: 'ops', gid: 7 } }, [['group-removal', 'ops']]],
  ['iptables', { flush: true, table: 'nat' }, {}, [['iptables-command', 'iptables', '-t', 'nat', '-F']]],
  [
    'filesystem',
    { dev: '/dev/sdb', fstype: 'ext4' },
    { content: { kind: 'empty' } },
    [['new-filesystem', '/dev/sdb', 'ext4']],
  ],
  [
    'file',
    { path: '/a', src: '/b', state: 'link', force: true },
    { file, source: file, me },
    [['symlink', '/a', '/b']],
  ],
  [
    'file',
    { path: '/srv/remove-me', mode: '0600' },
    { file, me },
    [['file-attributes', '/srv/remove-me', 'mode', '0644', '0600']],
  ],
])('%s with %j', (name, written, observed, subjects) => {
  expect(subjectsOf(name, written, observed)).toEqual(subjects);
});

test.each(['command', 'shell', 'raw'])('the subject of %s reveals no secret', (name) => {
  const cmd = new Secret('mysql -phunter2 -e "drop database shop"');
  expect(subjectsOf(name, { cmd }, {})).toEqual([['command', String(cmd)]]);
});
