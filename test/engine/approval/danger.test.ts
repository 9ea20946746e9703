import { describe, expect, test } from 'vitest';
import { raw, sh } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import { dangersOf, isAllDanger, possibleDangers } from '../../../src/engine/approval/detect-dangers.ts';
import { dangerSubject } from '../../../src/engine/danger.ts';

const script = (text: string): Action => ({ kind: 'run', what: 'work', script: raw(text) });

describe('the dangers of a change', () => {
  test('are told by actions that remove or reboot', () => {
    const actions = [
      { kind: 'remove', path: '/srv/data', recursive: true },
      { kind: 'reboot', because: 'a new kernel', deadlineMs: 1 },
    ] as const;
    expect(dangersOf({ actions })).toEqual([
      {
        kind: 'removes',
        subject: dangerSubject('tree', '/srv/data'),
        what: 'remove /srv/data and all below it',
      },
      { kind: 'interrupts', subject: dangerSubject('reboot'), what: 'reboot' },
    ]);
  });

  test.each([
    'rm -rf /srv/data',
    'cd /srv && /bin/rm data',
    'kubectl delete ns shop',
    'find /srv -delete',
    'docker volume rm data',
    'apt-get -y purge mariadb-server',
    'lvremove -f vg/data',
    "mysql -e 'DROP DATABASE shop'",
    'mkfs.ext4 /dev/sdb1',
  ])('are found in a script that no step has judged: %s', (text) => {
    expect(dangersOf({ actions: [script(text)] })).toEqual([{ kind: 'removes', what: 'work' }]);
  });

  test.each([
    'systemctl restart k3s',
    'echo removed',
    'cp /etc/rm.conf /tmp/drops',
    `trap 'rm -f "$t"' EXIT; t=$(mktemp)`,
    'said=$(mktemp)\ncat "$said"; rm -f "$said"',
  ])('are not what a script makes for itself: %s', (text) => {
    expect(dangersOf({ actions: [script(text)] })).toEqual([]);
  });

  test('are not hidden by a temporary file beside them', () => {
    expect(dangersOf({ actions: [script('t=$(mktemp); rm -rf /srv; rm -f "$t"')] })).toHaveLength(1);
  });

  test('are what the step says', () => {
    const action: Action = { kind: 'run', what: 'tidy up', script: sh`rm -f /run/fleet/x`, danger: 'none' };
    expect(dangersOf({ actions: [action] })).toEqual([]);
  });
});

describe('a change is all danger', () => {
  const subject = dangerSubject('service', 'k3s');
  const stop: Action = { kind: 'run', what: 'stop k3s', script: raw('true'), subject };

  test('if each action is one', () => {
    expect(isAllDanger({ actions: [script('rm /a'), { kind: 'remove', path: '/b' }] })).toBe(true);
    expect(isAllDanger({ actions: [script('rm /a'), script('touch /b')] })).toBe(false);
  });

  test('if its step names a danger with the subject of the action, in any words', () => {
    const danger = { kind: 'interrupts', what: 'shut k3s down', subject } as const;
    expect(isAllDanger({ actions: [stop], dangers: [danger] })).toBe(true);
    const other = { ...danger, what: 'stop k3s', subject: dangerSubject('service', 'etcd') };
    expect(isAllDanger({ actions: [stop], dangers: [other] })).toBe(false);
  });

  test('if a custom step names a danger in the words of the action', () => {
    const named = (what: string) =>
      isAllDanger({ actions: [script('true')], dangers: [{ kind: 'removes', what }] });
    expect([named('work'), named('other work')]).toEqual([true, false]);
  });
});

describe('a task that is decided later', () => {
  test.each([[{ path: '/srv', state: 'absent' }], ['rm -rf {{ old }}'], [{ prune: true }]])(
    'may remove: %j',
    (args) => {
      expect(possibleDangers('Clean', args)).toMatchObject([{ kind: 'removes', undecided: true }]);
    },
  );

  test.each([[{ path: '/srv', state: 'directory' }], ['uptime'], [{ prune: false }], [undefined]])(
    'removes nothing: %j',
    (args) => {
      expect(possibleDangers('Clean', args)).toEqual([]);
    },
  );
});
