import { expect, test } from 'vitest';
import { dangerSubject } from '../../../src/engine/danger.ts';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { differencesFrom } from '../../../src/gitops/saved-plan/compare.ts';
import { writtenRecord } from '../../../src/k3s/facts/written-files.ts';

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

const task = (name: string, more: object) =>
  ({ ...planWith().events[0], task: name, knownAfterApply: undefined, ...more }) as StampedEvent;
const planOf = (...events: StampedEvent[]) => ({ tokenDigest: '', events });

test('a task that the saved plan left open may be decided now, but neither with a new danger nor with other variables', () => {
  const zone = task('Time zone', { digest: 'a' });
  const saved = {
    ...planOf(zone, task('Config', { knownAfterApply: true })),
    variableDigests: { swap: '1' },
  };
  const now = (...events: StampedEvent[]) => ({ ...saved, ...planOf(zone, ...events) });
  expect(differencesFrom(saved, now())).toEqual([]);
  expect(differencesFrom(saved, now(task('Config', { digest: 'b' })))).toEqual([]);
  const dangers = [{ kind: 'removes', what: 'delete the data' }];
  expect(differencesFrom(saved, now(task('Config', { digest: 'b', dangers })))).toEqual([
    'new: Delete the data on a1',
  ]);
  expect(differencesFrom(saved, { ...now(), variableDigests: { swap: '2' } })).toEqual([
    expect.stringMatching(/^changed variables.*: swap$/),
  ]);
});

test('a changed file is not blamed on the later tasks that record it too', () => {
  const writes = (name: string, digest: string, after: string) =>
    task(name, {
      digest,
      writes: [writtenRecord],
      diff: [{ subject: name, after }],
    });
  const saved = planOf(writes('Registries', 'a', 'docker.io'), writes('Config', 'b', 'x'));
  const blamed = (registry: string, registriesDigest: string, config: string) =>
    differencesFrom(
      saved,
      planOf(writes('Registries', registriesDigest, registry), writes('Config', 'd', config)),
    );
  const [registries, config] = ['Registries', 'Config'].map((name) => `changed since the plan: ${name} (a1)`);
  expect(blamed('quay.io', 'c', 'x')).toEqual([registries]);
  expect(blamed('quay.io', 'c', 'y')).toEqual([registries, config]);
  // A changed secret shows in no diff.
  expect(blamed('docker.io', 'a', 'x')).toEqual([config]);
});

const volume = (name: string, what: string) => ({
  kind: 'removes',
  subject: dangerSubject('volume', name),
  what,
});

test('a reworded danger keeps a plan valid, and another subject in the same words does not', () => {
  const removal = (digest: string, danger: object) =>
    planOf(task('Remove', { digest, identity: 'same', dangers: [danger] }));
  const saved = removal('a', volume('one', 'delete the volume'));
  expect(differencesFrom(saved, removal('b', volume('one', 'erase the disk')))).toEqual([]);
  expect(differencesFrom(saved, removal('a', volume('two', 'delete the volume')))).toEqual([
    'new: Delete the volume on a1',
  ]);
});

test('a new danger of a wave makes a plan stale', () => {
  const rollout = (...dangers: object[]) =>
    planOf(task('Config', { digest: 'a' }), {
      kind: 'waves-planned',
      waves: [{ wave: 'restart', hosts: ['s1'], dangers }],
      leftOut: [],
      strangers: [],
    } as unknown as StampedEvent);
  const apiDown = {
    kind: 'interrupts',
    subject: dangerSubject('api', 's1'),
    what: 'stop the API',
    cluster: true,
  };
  expect(differencesFrom(rollout(apiDown), rollout(apiDown))).toEqual([]);
  expect(differencesFrom(rollout(), rollout(apiDown))).toEqual(['new: Stop the API']);
});
