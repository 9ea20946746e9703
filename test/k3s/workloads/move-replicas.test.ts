import { expect, it } from 'vitest';
import type { Delay } from '../../../src/engine/action.ts';
import { baselineOf } from '../../../src/k3s/workloads/baseline.ts';
import {
  awaitReplicas,
  type Move,
  moveReplicas,
  notMoved,
} from '../../../src/k3s/workloads/move-replicas.ts';
import {
  ago,
  app,
  budget,
  type Cells,
  crashing,
  node,
  released,
  restarted,
  starting,
  stateOf,
  surging,
  terminating,
  unschedulable,
} from './objects.ts';

const move = { node: 'a', workloadTimeoutS: 600, drainDeleteEmptyDir: false };

/** What each poll decides while the node `a` is drained. @param refusal the API's answer to every eviction @param output more of each script */
function decisions(
  polls: readonly Cells[][],
  more: Partial<Move> = {},
  refusal?: string,
  output = '',
  delay?: Delay,
): string[] {
  let state = notMoved;
  return polls.map((poll, index) => {
    const keys = refusal === undefined ? [] : [...state.asked, ...state.evictions.map(({ uid }) => uid)];
    const stdout = keys.map((key) => `refused ${key} ${refusal}\n`).join('');
    const answer = { stdout: `${stdout}${index > 0 ? output : ''}`, stderr: '', code: 0 };
    const decision = moveReplicas({ ...move, ...more }, state, {
      reading: stateOf(poll),
      elapsedS: 3 * index,
      answer,
      delay,
    });
    state = decision.state;
    if (decision.waitsFor === undefined) return (decision.failure ?? decision.warning)?.code ?? 'drain';
    if (decision.script?.text.includes('--subresource=status')) return 'withdraw';
    if (decision.script?.text.includes('resourceVersion')) return 'evict if unchanged';
    const releases = [...(decision.script?.text ?? '').matchAll(/patch pod '?([\w-]+)/g)];
    if (releases.length > 0) return `release ${releases.map(([, name]) => name)}`;
    return (
      state.evictions.map(({ name }) => name).join() ||
      (state.asked.length > 0 ? 'dry run' : decision.script ? 'save' : 'wait')
    );
  });
}

const twice = (more: Cells) =>
  app([
    { node: 'a', ...more },
    { node: 'a', ...more },
  ]);
const claim = (mode: string): Cells => ({
  kind: 'PersistentVolumeClaim',
  namespace: 'shop',
  name: 'data',
  accessModes: [mode],
});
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
    [[claim('ReadWriteOnce'), ...twice({ claims: 'data' })]],
    ['drain'],
  ],
  ['but not a ReadWriteMany volume', [[claim('ReadWriteMany'), ...twice({ claims: 'data' })]], ['web-1']],
  [
    'a replica that can move leaves before one that cannot',
    ['a', starting('b'), 'b'].map((pod) => app([pod, { node: 'a', nodeSelector: { host: 'a' } }])),
    ['web-0', 'wait', 'drain'],
  ],
  ['drain_delete_emptydir: false is respected', [twice({ emptyDirs: '{}' })], ['drain']],
])('%s', (_, polls, expected) => {
  expect(decisions(polls)).toEqual(expected);
});

const notMovedCode = 'REPLICA_NOT_MOVED';
const moving = (...others: (string | Cells)[]) =>
  surging([released('a'), ...others], { reported: others.length });
const withdrawn = surging([{ ...released('a'), ready: 'False' }, 'b']);
const tainted = { taints: [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }] };
const overQuota = [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }];

it.each<[string, Cells[][], string[], Partial<Move>?]>([
  [
    'leaves after its replacement has run for a moment',
    [
      surging(['a']),
      moving(),
      moving(starting('b')),
      moving({ node: 'b', starts: ago(1) }),
      moving('b'),
      withdrawn,
      withdrawn,
      surging([{ ...released('a'), ...terminating('a') }, 'b']),
    ],
    ['release web-0', 'wait', 'wait', 'wait', 'withdraw', 'wait', 'evict if unchanged', 'drain'],
  ],
  [
    'leaves its Services again if its kubelet has put it back',
    [moving('b'), withdrawn, withdrawn, moving('b'), withdrawn, withdrawn],
    ['withdraw', 'wait', 'evict if unchanged', 'withdraw', 'wait', 'web-0'],
  ],
  ['is evicted even if it stays in them', Array(3).fill(moving('b')), ['withdraw', 'withdraw', 'web-0']],
  ['moves with all others', [[...surging(['a']), ...surging(['a'], { name: 'db' })]], ['release web-0,db-0']],
  [
    'may be one of several that are broken',
    [surging(['a', crashing('b')], { desired: 2 })],
    ['release web-0'],
  ],
  [
    'leaves time to evict the pods that have a peer, once',
    Array(2).fill([
      ...moving(starting('b')),
      ...app(['a', 'b'], { name: 'pair' }),
      ...app(['a'], { name: 'db' }),
      ...app(['a', starting('b')], { name: 'young' }),
    ]),
    ['pair-0', 'wait'],
  ],
  ['is not one with a ready peer', [surging(['a', 'b'], { desired: 2 })], ['drain']],
  ['waits for minReadySeconds', [surging([released('a'), 'b'], { reported: 0 })], ['wait']],
  [
    'does not trust a node that is drained too',
    [[node('b', { unschedulable: true, cordonedBy: 'fleet' }), ...moving('b')]],
    ['wait'],
  ],
  [
    'does not count on a pod that another drain has released',
    [surging([released('b'), 'a'])],
    ['release web-1'],
  ],
  ['is taken over from a killed run', [moving('b')], ['withdraw']],
  [
    'keeps serving when a rollout begins meanwhile',
    [surging(['a']), surging([released('a'), starting('b')], { replicas: 1, updatedReplicas: 0 })],
    ['release web-0', 'wait'],
  ],
  [
    'waits for the new pod of a rollout, without a release',
    [starting('b'), 'b'].map((pod) => surging(['a', pod], { replicas: 2, updatedReplicas: 1 })),
    ['wait', 'drain'],
  ],
  [
    'waits until the other node has lost its taint',
    [[node('b', tainted), node('c', tainted), ...surging(['a'])], surging(['a'])],
    ['wait', 'release web-0'],
  ],
  ['is given up if the scheduler refuses', [moving(unschedulable(0))], [notMovedCode]],
  ['or a quota', [surging([released('a')], { conditions: overQuota })], [notMovedCode]],
  ['or the new pod tolerates the cordon', [moving(starting('a'))], [notMovedCode]],
  [
    'or at the deadline',
    Array(3).fill(moving(starting('b'))),
    ['wait', 'wait', notMovedCode],
    { workloadTimeoutS: 5 },
  ],
  [
    'also if the new pod starts again and again',
    Array(3).fill(moving({ node: 'b', starts: ago(1) })),
    ['wait', 'wait', notMovedCode],
    { workloadTimeoutS: 5 },
  ],
  ['and is not released again', [moving(unschedulable(0)), surging(['a'])], [notMovedCode, notMovedCode]],
  [
    'but is moved if the replacement comes after all',
    [moving(unschedulable(0)), moving('b')],
    [notMovedCode, 'withdraw'],
  ],
  ['needs none if it is scaled to zero', [surging([released('a')], { desired: 0 })], ['drain']],
  ['stays with drain_delete_emptydir: false', [surging([{ node: 'a', emptyDirs: '{}' }])], ['drain']],
  [
    'is evicted if its loss is accepted',
    [surging(['a'])],
    ['drain'],
    { rollout: { baseline: [], ignored: ['web'] } },
  ],
  ['or all other nodes leave too', [surging(['a'])], ['drain'], { leaving: ['a', 'b', 'c'] }],
])('the last replica of a Deployment %s', (_, polls, expected, more) => {
  expect(decisions(polls, more)).toEqual(expected);
});

it('gives up a release that the API has refused twice', () => {
  expect(decisions(Array(3).fill(surging(['a'])), {}, undefined, 'unreleased web-0 denied\n')).toEqual([
    'release web-0',
    'release web-0',
    notMovedCode,
  ]);
});

it('asks only by dry runs while the eviction of a released pod is deferred', () => {
  const refusal = 'Error from server (TooManyRequests): later';
  expect(decisions(Array(4).fill(moving('b')), {}, refusal)).toEqual(Array(4).fill('withdraw'));
});

it('releases a pod whose budget has none to spare', () => {
  const polls = Array(2).fill([budget('web', 1, 1), ...surging(['a'])]);
  const refusal = 'Error from server (TooManyRequests): Cannot evict pod';
  expect(decisions(polls, {}, refusal)).toEqual(['dry run', 'release web-0']);
});

it('keeps the last replica if another has failed since the wave began, unless the workload is ignored', () => {
  const baseline = [...baselineOf(stateOf(app(['a', 'b'])))];
  const decided = (ignored: string[]) =>
    decisions([app(['a', crashing('b')])], { rollout: { baseline, ignored } });
  expect([decided([]), decided(['web'])]).toEqual([['wait'], ['drain']]);
});

it('lets a failed request pass only if the workloads could never be listed', () => {
  const failed = { reading: { unavailable: 'refused' }, elapsedS: 0 };
  expect(moveReplicas(move, notMoved, failed).waitsFor).toBeUndefined();
  const { state } = moveReplicas(move, notMoved, { reading: stateOf(twice({})), elapsedS: 0 });
  const { waitsFor, script } = moveReplicas(move, state, failed);
  expect([waitsFor, script]).toEqual(['the workloads cannot be listed: refused', undefined]);
});

it.each<[string, Cells[], string | undefined, string[]]>([
  ['replicas move if the API accepts a dry run', [budget('web', 2, 1)], undefined, ['dry run', 'web-1']],
  [
    'a budget that may yet allow it is left to the drain',
    [budget('web', 2, 2)],
    'Error from server (TooManyRequests): no',
    ['dry run', 'drain'],
  ],
  [
    'a lasting refusal stops the drain before any eviction',
    [budget('web', 2, 1)],
    'Error from server: no',
    ['dry run', 'wait', 'dry run', 'EVICTION_REFUSED'],
  ],
  [
    'and without a budget, at the first',
    [],
    'Error from server (Forbidden): no',
    ['web-1', 'web-1', 'web-1', 'EVICTION_REFUSED'],
  ],
])('%s', (_, budgets, refusal, expected) => {
  expect(
    decisions(
      expected.map(() => [...budgets, ...twice({})]),
      {},
      refusal,
    ),
  ).toEqual(expected);
});

const removal = { keepsBaseline: true, leaving: ['a'] };
/** In format 1. */
const begun = node('a', {
  drainBaseline: '{"format":1,"baseline":[{"uid":"web","revision":"1","available":2,"nodes":[]}]}',
});

it.each<[string, Cells[], string[]]>([
  ['saves the baseline before the first eviction', twice({}), ['save', 'web-1']],
  [
    'does not wait for what its plan has named',
    [...app(['a'], { name: 'db' }), ...twice({ nodeSelector: { host: 'a' } })],
    ['drain'],
  ],
  ['keeps the last replica when it is repeated', [begun, ...app(['a', crashing('b')])], ['save', 'wait']],
])('a removal %s', (_, objects, expected) => {
  expect(
    decisions(
      expected.map(() => objects),
      removal,
    ),
  ).toEqual(expected);
});

it('a removal evicts nothing until its baseline is saved, and keeps its deadline', () => {
  const poll = (state: typeof notMoved, code: number) =>
    moveReplicas({ ...move, ...removal }, state, {
      reading: stateOf(twice({})),
      elapsedS: 0,
      answer: { stdout: '', stderr: 'request timed out\n', code },
    });
  const first = poll(notMoved, 0);
  const second = poll(first.state, 1);
  expect(second).toEqual({ ...first, waitsFor: 'their baseline cannot be saved: request timed out' });
  expect(poll(second.state, 0).state.evictions.map(({ name }) => name)).toEqual(['web-1']);
});

it.each<[string, (string | Cells)[], boolean, string?]>([
  ['back', ['b', 'c'], true],
  ['starting', ['b', starting('c')], false],
  ['crashing', ['b', crashing('c')], false],
  ['only just unschedulable', ['b', unschedulable(1)], false],
  ['without a node, while another starts', [starting('b', 20), unschedulable(15)], false],
  ['without a node', ['b', unschedulable(15)], true, 'REPLICA_UNSCHEDULABLE'],
])('after the drain of a removal, a replica is %s', (_, pods, isDone, code) => {
  const { waitsFor, warning } = awaitReplicas({ ...move, ...removal }, stateOf([begun, ...app(pods)]));
  expect([waitsFor === undefined, warning?.code]).toEqual([isDone, code]);
});

it.each([
  [false, 'wait'],
  [true, notMovedCode],
])(
  'a surge outlasts its deadline only for an import that makes progress (stalled: %s)',
  (isStalled, last) => {
    const polls = Array(3).fill(moving(starting('b')));
    const delay = { reason: 'importing', isStalled };
    expect(decisions(polls, { workloadTimeoutS: 5 }, undefined, '', delay).at(-1)).toBe(last);
  },
);
