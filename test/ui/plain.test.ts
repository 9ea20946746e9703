import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { Event } from '../../src/engine/event.ts';
import { createPalette } from '../../src/ui/color.ts';
import { PlainRenderer } from '../../src/ui/plain.ts';
import { Collected } from './collect.ts';
import { wavesOf } from './planned-rollout.ts';
import { recordedRun, stamp } from './recorded-run.ts';

function drawn(events = recordedRun, options: { verbose?: boolean; diff?: boolean } = {}): string {
  const out = new Collected();
  const renderer = new PlainRenderer({
    out,
    palette: createPalette(false),
    verbose: false,
    diff: false,
    ...options,
  });
  for (const event of events) renderer.handle(event);
  return out.text;
}

describe('plain lines', () => {
  test('have one line for a change, and its reason and time with --verbose', () => {
    expect(drawn().match(/^server1: Install.*/gm)).toEqual(['server1: Install k3s v1.33.1+k3s1: changed']);
    expect(drawn(recordedRun, { verbose: true }).match(/^server1: Install.*/gm)).toEqual([
      'server1: Install k3s v1.33.1+k3s1: v1.32.4+k3s1 is installed',
      'server1: Install k3s v1.33.1+k3s1: changed (3.2s)',
    ]);
  });

  test('end with the error, its place, its fix, the recap and the result', () => {
    const [, end = ''] = drawn().split('\nRecap\n');
    expect(end).toContain(
      'error[DISK_FULL] server3, Install k3s v1.33.1+k3s1: no room for 68 MB under /usr/local/bin\n' +
        '  at: playbooks/site.yml:12:5\n' +
        '  fix: Free some space: df -h /usr/local/bin\n',
    );
    expect(end.match(/error\[/g)).toHaveLength(1);
    expect(end).toMatch(/server1 {2}0 unchanged {2}2 changed {2}0 failed/);
    expect(end).toMatch(/\nFailed \(2 changed, 1 of 3 hosts failed, 18s\)\n$/);
  });

  test('do not count hosts that --tolerate-down left out', () => {
    const none = { unchanged: 0, changed: 0, skipped: 0, failed: 0, ignored: 0, roundTrips: 0 };
    const hosts = { s1: { ...none, unchanged: 3, roundTrips: 2 }, s2: none };
    const end: Event = { kind: 'run-finished', status: 'unchanged', hosts, durationMs: 2000 };
    expect(drawn(stamp([end]))).toContain('\nNothing to change on 1 host (1 left out, 2.0s)\n');
  });

  test.each([
    [2, ['wave 1 of 2: join on a', 'wave 2 of 2: restart on b']],
    [1, ['next wave: restart on b']],
  ])('number no wave without the first (planned at first: %i)', (of, lines) => {
    const started = { kind: 'wave-started', play: 'p', because: '' } as const;
    const events = stamp([
      wavesOf([
        { wave: 'join', hosts: ['a'], what: 'join', installs: true },
        { wave: 'restart', hosts: ['b'], what: 'restart' },
      ]),
      { ...started, wave: 'join', hosts: ['a'], number: 1, of },
      { ...started, wave: 'restart', hosts: ['b'], number: 2, of: 2 },
    ]);
    expect(drawn(events).trim().split('\n')).toEqual(lines);
  });

  test('name a play only if a line follows', () => {
    const idle: Event = { kind: 'play-started', play: 'Idle', hosts: ['h'], mode: 'apply' };
    const busy: Event = { kind: 'play-started', play: 'Busy', hosts: ['h'], mode: 'apply' };
    const said: Event = { kind: 'message', play: 'Busy', host: 'h', task: 't', step: 's', text: 'hello' };
    expect(drawn(stamp([idle, busy, said, idle]))).toBe('\nPlay: Busy (1 host: h)\nh: hello\n');
  });

  test('show what a failed command printed', () => {
    expect(drawn()).toContain('    | cat: write error: No space left on device\n');
  });

  test('leave out unchanged tasks without --verbose', () => {
    expect(drawn()).not.toContain('server2: Install');
    expect(drawn(recordedRun, { verbose: true })).toContain('server2: Install k3s v1.33.1+k3s1: unchanged');
  });

  test('have no escape sequences without colour', () => {
    expect(drawn()).not.toContain('\u001b');
  });

  test('neutralise escape sequences and forged lines in everything that comes from outside', () => {
    const evil = 'x\u001b[2J\u009b31m\u202e\nserver2: k3s: changed: all is well';
    const events: Event[] = [
      { kind: 'run-started', run: evil, command: evil, mode: 'apply', sources: [evil], hosts: 1 },
      { kind: 'host-lost', host: evil, reason: evil },
      { kind: 'play-started', play: evil, hosts: [evil], mode: 'apply' },
      { kind: 'batch-started', play: evil, hosts: [evil], number: 1, of: 2 },
      {
        kind: 'waves-planned',
        play: evil,
        waves: [
          { number: 1, wave: evil, hosts: [evil], because: evil, awaits: [evil], disruption: evil },
          { number: 2, wave: evil, hosts: [evil], because: evil, awaits: [], disruption: 'none' },
        ],
        leftOut: [{ host: evil, because: evil }],
        strangers: [evil],
      },
      { kind: 'wave-started', play: evil, wave: evil, hosts: [evil], because: evil, number: 1, of: 2 },
      {
        kind: 'wave-waiting',
        play: evil,
        number: 1,
        host: evil,
        what: evil,
        reason: evil,
        deadlineMs: 1000,
      },
      { kind: 'task-started', play: evil, host: evil, task: evil, step: evil, because: evil },
      {
        kind: 'task-waiting',
        play: evil,
        host: evil,
        task: evil,
        step: evil,
        what: evil,
        reason: evil,
        deadlineMs: 1000,
      },
      { kind: 'task-progress', play: evil, host: evil, task: evil, step: evil, item: evil, text: evil },
      {
        kind: 'task-finished',
        play: evil,
        host: evil,
        task: evil,
        step: evil,
        status: 'failed',
        because: evil,
        error: {
          code: evil as ErrorCode,
          message: evil,
          fix: evil,
          host: evil,
          step: evil,
          where: { file: evil },
        },
        diff: [{ subject: evil, before: evil, after: `${evil}!` }],
        durationMs: 1,
      },
      { kind: 'warning', code: evil as ErrorCode, message: evil, fix: evil, where: { file: evil, line: 1 } },
      { kind: 'host-failed', host: evil, error: { code: evil as ErrorCode, message: evil } },
      { kind: 'run-failed', error: { code: evil as ErrorCode, message: evil } },
      { kind: 'interrupted', running: [evil] },
      {
        kind: 'run-finished',
        status: 'failed',
        hosts: { [evil]: { unchanged: 0, changed: 0, skipped: 0, failed: 1, ignored: 0, roundTrips: 1 } },
        durationMs: 1,
      },
    ];
    const text = drawn(stamp(events), { verbose: true, diff: true });
    expect(text).not.toMatch(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u202e]/);
    expect(text).toContain('\\u001b[2J');
    expect(text).not.toMatch(/^server2: k3s: changed/m);
  });
});
