import { describe, expect, test } from 'vitest';
import type { MoveRecord } from '../../../src/k3s/facts/cluster-record.ts';
import { activities, admission, conditionsOf } from '../../../src/k3s/history/operation-table.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { withRestoreStarted } from '../../../src/k3s/planner/desired-records.ts';
import { awaitedAmong } from '../../../src/k3s/volumes/claim-pods.ts';
import { type Directories, endOfMove, type MoveState } from '../../../src/k3s/volumes/end-of-move.ts';
import { awaitPods } from '../../../src/k3s/volumes/pod-waits.ts';
import { newCopyPath, oldCopyPath } from '../../../src/k3s/volumes/rules/move.ts';
import { makeDisk } from '../facts/server-disks.ts';
import { identitiesOf, restoreOnS1 } from '../rules/identities-of.ts';
import { move, moved, pods, recordText } from './objects.ts';

const paths: Record<string, string> = { own: moved.path, old: oldCopyPath(moved), new: newCopyPath(moved) };
const directories = (words: string): Directories =>
  words === 'lost' || words === 'unreachable' ? words : words.split(' ').flatMap((word) => paths[word] ?? []);
const withdrawn = { pods: [pods.pending], isUnbound: true, isUnwritten: true };

function ending(
  phase: MoveRecord['phase'],
  from: string,
  to: string,
  more: Partial<MoveState> = {},
  awaited = move.awaited,
): string {
  const state = {
    from: directories(from),
    to: directories(to),
    pods: [],
    isUnbound: false,
    isUnwritten: false,
    ...more,
  };
  const found = endOfMove({ ...move, phase, awaited }, state);
  if (found.next === 'keep') return found.mayWithdraw ? 'withdraw' : 'keep';
  return Object.values(found).join(' ');
}

describe('an open move', () => {
  test.each<[MoveRecord['phase'], string, string, Partial<MoveState>, string]>([
    ['copying', 'own', '', {}, 'undo'],
    ['copying', 'own', 'new', {}, 'undo'],
    ['copying', 'own', 'unreachable', {}, 'undo'],
    ['copying', 'own', 'own new', {}, 'abandon from'],
    ['copying', 'unreachable', 'new', {}, `wait ${move.from.host}`],
    ['copying', 'lost', 'new', {}, 'abandon from'],
    ['copied', 'own', 'new', { isUnbound: true }, 'undo'],
    ['copied', 'old', 'new', { isUnbound: true }, 'undo'],
    ['copied', '', 'new', {}, 'abandon from'],
    ['copied', 'lost', 'new', {}, 'abandon from'],
    ['copied', 'own', 'own', { pods: [pods.ready] }, 'abandon from'],
    ['copied', 'old', 'unreachable', {}, `wait ${move.to.host}`],
    ['copied', 'old', 'lost', {}, 'abandon to'],
    ['copied', 'old', '', {}, 'abandon to'],
    ['copied', 'lost', 'own', {}, 'abandon to'],
    ['copied', 'old', 'own', { pods: [pods.ready] }, 'finish'],
    ['copied', 'old', 'own', { pods: [{ ...pods.ready, node: move.from.node }] }, 'withdraw'],
    ['copied', 'old', 'own', { pods: [pods.justReady] }, 'keep'],
    ['copied', 'old', 'own', { pods: [pods.crashing] }, 'keep'],
    ['copied', 'old', 'own', { pods: [pods.pulling] }, 'withdraw'],
    ['copied', 'old', 'own', {}, 'withdraw'],
    ['copied', 'old', 'own', withdrawn, 'undo'],
    ['copied', 'old', 'own', { ...withdrawn, isUnwritten: false }, 'withdraw'],
    ['copied', 'old', 'own', { ...withdrawn, isUnbound: false }, 'withdraw'],
    ['copied', 'old', 'own', { ...withdrawn, pods: [pods.creating] }, 'withdraw'],
    ['copied', 'old own', 'own', withdrawn, 'keep'],
    ['started', 'old', 'own', withdrawn, 'keep'],
    ['started', 'old', 'own', { pods: [pods.ready] }, 'finish'],
    ['started', '', 'own', {}, 'finish'],
    ['started', 'own', '', {}, 'undo'],
    ['started', 'old', '', {}, 'abandon to'],
    ['done', 'old', 'own', withdrawn, 'finish'],
    ['done', 'old', '', {}, 'abandon to'],
    ['done', 'unreachable', 'own', {}, `wait ${move.from.host}`],
  ])('%s, with "%s" on the old node and "%s" on the new (%#)', (phase, from, to, more, expected) => {
    expect(ending(phase, from, to, more)).toBe(expected);
  });

  test('of a claim without a pod is finished at once', () => {
    expect(ending('copied', 'old', 'own', {}, [])).toBe('finish');
  });

  test('never deletes a copy unless the other is there', () => {
    const sides = ['lost', 'unreachable', '', 'own', 'old', 'new', 'own old', 'own new'];
    for (const phase of ['copying', 'copied', 'started', 'done'] as const)
      for (const [from = '', to = ''] of sides.flatMap((one) => sides.map((other) => [one, other])))
        for (const more of [withdrawn, { pods: [pods.ready] }]) {
          const next = ending(phase, from, to, more);
          if (next === 'finish') expect(to, `${phase} ${from}`).toContain('own');
          if (next === 'undo')
            expect(from, `${phase} ${to}`).toMatch(phase === 'copied' ? /own|old/ : /^own( new)?$/);
        }
  });
});

test.each<[string, object, boolean]>([
  ['is ready', pods.ready, true],
  ['is starting', { ...pods.unready, ageS: 500 }, true],
  ['has no node', { ...pods.pending, ageS: 500 }, true],
  ['has just got an error', pods.pulling, true],
  ['has had an error for long', { ...pods.pulling, ageS: 500 }, false],
  ['crashes again and again', pods.crashing, false],
  ['belongs to a Job', { ...pods.ready, workload: 'Job default/import' }, false],
])('the workload of a pod that %s before the move is awaited: %#', (_, pod, isAwaited) => {
  expect(awaitedAmong([pod as never]).length > 0).toBe(isAwaited);
});

test.each<[keyof typeof pods, number, boolean]>([
  ['ready', 0, false],
  ['justReady', 0, true],
  ['pending', 44, true],
  ['pending', 45, false],
  ['pulling', 45, false],
  ['creating', 500, true],
  ['crashing', 500, true],
])('the wait for a pod that is %s goes on after %i s: %s', (name, elapsedS, waits) => {
  expect(
    awaitPods(move.awaited, move.to.node, 0, { reading: [pods[name]], elapsedS }).waitsFor !== undefined,
  ).toBe(waits);
});

describe('the record of a move', () => {
  const binding = { format: 1, volumes: [moved.to] };
  const allowed = (operation: object) =>
    activities.filter(
      (one) => admission(one, identifyCluster(identitiesOf(['s1'], operation))).refusal === undefined,
    );

  test('opens in format 1', async () => {
    const { record } = await makeDisk({
      record: () => undefined,
      files: { 'fleet-cluster.json': recordText },
    }).report();
    expect(record?.operation).toEqual({ move });
    expect(move).toMatchObject({ format: 1, phase: 'copied', awaited: ['StatefulSet default/db'] });
  });

  test.each([{ move }, { binding }])('refuses every command that may uncordon a node: %#', (operation) => {
    expect(activities.filter((one) => !allowed(operation).includes(one))).toEqual([
      'up',
      'restart',
      'rotate token',
      'rotate ca',
      'rotate encryption-keys',
    ]);
  });

  test('refuses nothing while it only waits for a workload', () => {
    expect(allowed({ move: { ...move, phase: 'started' } })).toEqual(activities);
  });

  test('outlasts a restore, and does not keep up from finishing that', () => {
    const restored = withRestoreStarted(identifyCluster(identitiesOf(['s1'], { move })), restoreOnS1);
    expect(restored.shared.operation.move).toEqual(move);
    expect(conditionsOf(restored).map(({ name }) => name)).toEqual(['restore started']);
  });
});
