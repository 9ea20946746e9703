import { expect, test } from 'vitest';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { differencesFrom } from '../../../src/gitops/saved-plan/compare.ts';

function planWith(...dangers: string[]) {
  const undecided: StampedEvent = {
    kind: 'task-finished',
    at: '2026-01-01T00:00:00Z',
    sequence: 1,
    play: 'Nodes',
    host: 'a1',
    task: 'Remove k3s of the previous role',
    step: 'k3s_other_role',
    status: 'would-change',
    because: '',
    knownAfterApply: true,
    dangers: dangers.map((what) => ({ kind: 'removes', what })),
    durationMs: 0,
  };
  return { tokenDigest: '', events: [undecided] };
}

test('a saved plan is stale if a task that is known after apply has a new danger', () => {
  const saved = planWith('delete the volume one');
  expect(differencesFrom(saved, saved)).toEqual([]);
  expect(differencesFrom(saved, planWith())).toEqual([]);
  expect(differencesFrom(saved, planWith('delete the volume two'))).toEqual([
    'new: Delete the volume two on a1',
  ]);
});
