import { expect, it } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { createPalette } from '../../src/ui/color.ts';
import { recapView } from '../../src/ui/recap.ts';
import type { StampedEventOf } from '../../src/ui/renderer.ts';

type Finished = StampedEventOf<'run-finished'>;

const palette = createPalette(false);
const counts = { unchanged: 9, changed: 2, skipped: 0, failed: 0, ignored: 0, roundTrips: 5 };
const finished = (status: Finished['status'], failed = 0): Finished => ({
  kind: 'run-finished',
  at: '',
  sequence: 1,
  status,
  durationMs: 2000,
  hosts: { s1: counts, a1: { ...counts, failed }, a2: counts },
});

it('a first installation ends with a line for each host and the result', () => {
  const created = { kind: 'creates', what: 'begin a new cluster', host: 's1' } as const;
  expect(recapView(finished('changed'), [], palette, [created]).split('\n')).toEqual([
    'Recap  s1  9 unchanged  2 changed',
    '       a1  9 unchanged  2 changed',
    '       a2  9 unchanged  2 changed',
    'Done on 3 hosts (6 changed, 2.0s)',
  ]);
});

it('a host that Ctrl-C stopped has not failed', () => {
  const text = recapView(
    finished('interrupted', 1),
    [{ code: 'INTERRUPTED' as ErrorCode, message: 'interrupted', host: 'a1' }],
    palette,
  );
  expect(text).toMatch(/a1 .* 1 interrupted\n/);
  expect(text).not.toMatch(/failed|error/);
});

it('a rollback is one error, without the task that reports it and the refusal that follows from it', () => {
  const error = { code: 'ROLLED_BACK' as ErrorCode, message: 'k3s failed to start', host: 'a1' };
  const refusal = {
    code: 'TOO_MANY_UNAVAILABLE' as ErrorCode,
    message: 'work on a1 failed in this run',
    host: 'a1',
  };
  const all = [{ ...error, step: 'Report the failure' }, { ...error, step: 'k3s_service' }, refusal];
  const text = recapView(finished('failed', 1), all, palette);
  expect(text.match(/^error.*/gm)).toEqual(['error[ROLLED_BACK] a1: k3s failed to start']);
  expect(text).toContain('The rollout stopped there');
  expect(recapView(finished('failed'), [refusal], palette)).toContain('error[TOO_MANY_UNAVAILABLE]');
});

it('errors that differ only in the name of their host are one error', () => {
  const errors = ['a1', 'a2'].map((host) => ({
    code: 'REFUSED' as ErrorCode,
    message: `cannot serve ${host}: no file`,
    host,
  }));
  expect(recapView(finished('failed', 1), errors, palette).match(/^error.*/gm)).toEqual([
    'error[REFUSED] a1, a2: cannot serve a1, a2: no file',
  ]);
});
