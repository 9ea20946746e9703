import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { Event, StampedEvent } from '../../src/engine/event.ts';
import { countPlan } from '../../src/engine/events/plan-counts.ts';
import { createPalette } from '../../src/ui/color.ts';
import { planText } from '../../src/ui/plan-summary-text.ts';
import { recordedPlan, stamp } from './recorded-run.ts';

const palette = createPalette(false);

function inFull(events: readonly StampedEvent[]): string {
  return planText(events, { diff: true }, palette);
}

describe('a plan', () => {
  test('shows hosts with equal changes together, with reason, difference and actions', () => {
    expect(inFull(recordedPlan)).toContain(`  ~ k3s config  server1, server2
      the file differs
      /etc/rancher/k3s/config.yaml
          a: 1
        - b: 2
        + b: 22
          c: 3
      does: write /etc/rancher/k3s/config.yaml; restart k3s`);
  });

  test('marks new values, and those that are known after an earlier change', () => {
    expect(inFull(recordedPlan)).toContain(
      '  + k3s config  server3\n      it joins with the token of server1 (known after apply)\n',
    );
  });

  test('shows what is refused, once, with the fix', () => {
    const text = inFull(recordedPlan);
    expect(text.match(/PLAN_REFUSED/g)).toHaveLength(1);
    expect(text).toContain('  ! k3s config  server4');
    expect(text).toContain('fix: Set k3s_version to v1.34.0+k3s1 or newer.');
  });

  test('ends with the number of changes', () => {
    expect(countPlan(recordedPlan)).toEqual({
      awaited: [],
      toChange: 2,
      hostsToChange: 3,
      undecided: 1,
      unchanged: 1,
      failed: 1,
    });
    expect(inFull(recordedPlan)).toMatch(
      /\nPlan: 3 to change on 3 hosts \(1 known after apply\), 1 unchanged, 1 failed\.$/,
    );
  });

  test('without changes is one sentence', () => {
    const nothing: Event = {
      kind: 'task-finished',
      play: 'p',
      host: 'h',
      task: 't',
      step: 's',
      status: 'unchanged',
      because: 'it is so',
      durationMs: 0,
    };
    expect(inFull(stamp([nothing, nothing]))).toBe('Nothing to change. 2 checked.');
  });

  test('is not empty while a server must become ready', () => {
    const waves = [
      { number: 1, wave: 'start', hosts: ['s1'], because: 'not healthy', awaits: [], disruption: 'none' },
    ];
    const planned = { kind: 'waves-planned' as const, play: 'p', waves, leftOut: [], strangers: [] };
    expect(inFull(stamp([planned]))).toMatch(/Plan: only wait for s1 to become ready. See fleet status.$/);
  });

  test('begins with the waves: their hosts, reasons, disruptions and conditions', () => {
    const waves: Event = {
      kind: 'waves-planned',
      play: 'Servers and agents',
      waves: [
        {
          number: 1,
          wave: 'restart',
          hosts: ['server1'],
          because: 'what it runs with changes',
          awaits: ['server1 Ready', '/readyz ok on server1, server2'],
          disruption: 'the API of server1 is away for some seconds; server2 serves',
        },
        {
          number: 2,
          wave: 'live',
          hosts: ['a', 'b'],
          because: 'no restart',
          awaits: [],
          disruption: 'none',
          harmless: true,
        },
      ],
      leftOut: [{ host: 'c', because: 'it does not answer' }],
      strangers: ['old'],
    };
    expect(inFull(stamp([waves]))).toContain(`Order of work (Servers and agents)
  1.  restart  server1
      what it runs with changes
      notice: the API of server1 is away for some seconds; server2 serves
      then waits for: server1 Ready; /readyz ok on server1, server2
  2.  live     a, b
      no restart
  left out: c: it does not answer
  not in the inventory: old; not part of these waves
`);
  });

  test('names a host that could not be read', () => {
    const lost: Event = {
      kind: 'host-failed',
      host: 'agent7',
      error: { code: 'HOST_UNREACHABLE' as ErrorCode, message: 'no answer from 10.0.0.7:22', host: 'agent7' },
    };
    const text = inFull(stamp([lost]));
    expect(text).toContain('error[HOST_UNREACHABLE] agent7: no answer from 10.0.0.7:22');
    expect(text).toContain('there is no plan, and nothing was changed.');
  });

  test('shows a failure once if its rescue fails in the same way, and counts its host', () => {
    const error = { code: 'REFUSED' as ErrorCode, message: 'no install script' };
    const failed = (task: string): Event => ({
      kind: 'task-finished',
      play: 'p',
      host: 'h',
      task,
      step: 's',
      status: 'failed',
      because: error.message,
      error,
      durationMs: 0,
    });
    const lost: Event = { kind: 'host-failed', host: 'h', error };
    const events = stamp([
      failed('install'),
      failed('what has failed'),
      lost,
      { kind: 'run-failed', error: { code: 'X' as ErrorCode, message: 'so no more', host: 'h' } },
    ]);
    expect(inFull(events).match(/error\[.*\]/g)).toEqual(['error[REFUSED]', 'error[X]']);
    expect(countPlan(events).failed).toBe(1);
  });
});
