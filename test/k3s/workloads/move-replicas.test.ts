import { expect, it } from 'vitest';
import { baselineOf } from '../../../src/k3s/workloads/baseline.ts';
import { ReplicaMove } from '../../../src/k3s/workloads/move-replicas.ts';
import {
  ago,
  app,
  budget,
  type Cells,
  crashing,
  restarted,
  starting,
  stateOf,
  terminating,
  unschedulable,
} from './objects.ts';

const settings = { workloadTimeoutS: 600, drainDeleteEmptyDir: false };

/** What each poll decides while the node `a` is drained. */
function decisions(polls: readonly Cells[][], move = new ReplicaMove('a', settings, undefined)): string[] {
  return polls.map((poll) =>
    move.advance(stateOf(poll)) === true ? 'drain' : move.evictions.map(({ name }) => name).join() || 'wait',
  );
}

const twice = (more: Cells) =>
  app([
    { node: 'a', ...more },
    { node: 'a', ...more },
  ]);
const volume = (more: Cells): Cells => ({ kind: 'PersistentVolume', name: 'v', claim: 'shop data', ...more });
const nowhere = { nodeSelector: { disk: 'gone' } };

it.each<[string, Cells[][], string[]]>([
  [
    'replicas leave one at a time',
    [
      app(['a', 'a', 'a']),
      app(['a', 'a', terminating('a')]),
      app(['a', 'a', starting('b')]),
      app(['a', 'a', 'b']),
      app(['a', starting('c'), 'b']),
      app(['a', 'c', 'b']),
    ],
    ['web-2', 'wait', 'wait', 'web-1', 'wait', 'drain'],
  ],
  ['workloads move side by side', [[...twice({}), ...app(['a', 'a'], { name: 'db' })]], ['web-1,db-1']],
  ['one replica here needs no wait', [app(['a', 'b'])], ['drain']],
  ['nor does a single replica', [app(['a'])], ['drain']],
  [
    'the last replica stays while its successor crashes',
    [twice({}), app(['a', crashing('b')])],
    ['web-1', 'wait'],
  ],
  [
    'or is starting on a node that was repaired',
    [app(['a', { ...restarted('b', 1, 10, 'Unknown'), ready: 'False' }])],
    ['wait'],
  ],
  [
    'or is starting on the same node',
    [starting('a', 20), 'a', crashing('b'), 'b'].map((pod) => app(['a', pod])),
    ['wait', 'web-1', 'wait', 'drain'],
  ],
  ['or has only just started', [app(['a', { node: 'b', starts: ago(1) }])], ['wait']],
  ['or is starting since before the run', [app(['a', starting('b', 10)])], ['wait']],
  [
    'but not for one that was broken before',
    [app(['a', crashing('b')]), app(['a', starting('b', 500)])],
    ['drain', 'drain'],
  ],
  [
    'without room elsewhere the node must come back first',
    [twice({}), app(['a', unschedulable(1)]), app(['a', unschedulable(15)])],
    ['web-1', 'wait', 'drain'],
  ],
  [
    'unless a pod is preempted for it',
    [twice({}), app(['a', { ...unschedulable(), nominatedNode: 'b' }])],
    ['web-1', 'wait'],
  ],
  [
    'or it could not return there either',
    [twice(nowhere), app(['a', { ...unschedulable(), ...nowhere }])],
    ['web-1', 'wait'],
  ],
  [
    'a replacement on the same node is not evicted for ever',
    [
      twice({}),
      app([
        { node: 'a', uid: 'x' },
        { node: 'a', uid: 'y' },
      ]),
    ],
    ['web-1', 'drain'],
  ],
  ['pinned replicas leave together', [twice({ nodeSelector: { host: 'a' } })], ['drain']],
  [
    'so do those that share a ReadWriteOnce volume',
    [[volume({ accessModes: ['ReadWriteOnce'] }), ...twice({ claims: 'data' })]],
    ['drain'],
  ],
  [
    'but not a ReadWriteMany volume',
    [[volume({ accessModes: ['ReadWriteMany'] }), ...twice({ claims: 'data' })]],
    ['web-1'],
  ],
  [
    'a replica that can move leaves before one that cannot',
    ['a', starting('b'), 'b'].map((pod) => app([pod, { node: 'a', nodeSelector: { host: 'a' } }])),
    ['web-0', 'wait', 'drain'],
  ],
  ['drain_delete_emptydir: false is respected', [twice({ emptyDirs: '{}' })], ['drain']],
  ['a budget that allows nothing is left to the drain', [[budget('web', 2, 2), ...twice({})]], ['drain']],
])('%s', (_, polls, expected) => {
  expect(decisions(polls)).toEqual(expected);
});

it('keeps the last replica if another has failed since the wave began, unless the workload is ignored', () => {
  const baseline = [...baselineOf(stateOf(app(['a', 'b'])))];
  const decided = (ignored: string[]) =>
    decisions([app(['a', crashing('b')])], new ReplicaMove('a', settings, { baseline, ignored }));
  expect([decided([]), decided(['web'])]).toEqual([['wait'], ['drain']]);
});

it('lets a failed request pass only if the workloads could never be listed', () => {
  const move = new ReplicaMove('a', settings, undefined);
  expect(move.advance({ unavailable: 'refused' })).toBe(true);
  move.advance(stateOf(twice({})));
  expect([move.advance({ unavailable: 'refused' }), move.evictions]).toEqual([
    'the workloads cannot be listed: refused',
    [],
  ]);
});
