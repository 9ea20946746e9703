import { expect, it } from 'vitest';
import type { Delay } from '../../../src/engine/action.ts';
import {
  awaitReplicas,
  type MoveState,
  moveReplicas,
  notMoved,
} from '../../../src/k3s/drain/move-replicas.ts';
import type { PodRequest } from '../../../src/k3s/drain/pod-requests.ts';
import type { Move } from '../../../src/k3s/drain/turns.ts';
import { baselineOf } from '../../../src/k3s/workloads/baseline.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import type { WriteResult } from '../../../src/kubernetes/api-write.ts';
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
} from '../workloads/objects.ts';

const move = { node: 'a', workloadTimeoutS: 600, drainDeleteEmptyDir: false };

const cordoned: MoveState = { ...notMoved, hasCordoned: true };
const readingOf = (objects: readonly Cells[]) => ({ ...stateOf(objects), serving: new Set<string>() });

type Refusals = Partial<Record<PodRequest['kind'], ApiFailure>>;
const evictionsGet = (status: number, message: string): Refusals => {
  const failure = new ApiFailure(message, { status });
  return { ask: failure, evict: failure };
};

/** What each poll decides while the node `a` is drained. They are 3 s apart. */
function decisions(
  polls: readonly Cells[][],
  more: Partial<Move> = {},
  refusals: Refusals = {},
  delay?: Delay,
): string[] {
  let state = cordoned;
  let results: WriteResult[] = [];
  return polls.map((poll, index) => {
    const decision = moveReplicas({ ...move, ...more }, state, {
      reading: readingOf(poll),
      elapsedS: 3 * index,
      results,
      delay,
    });
    state = decision.state;
    results = (decision.writes ?? []).flat().map((write) => {
      const request = state.ledger.sent.get(write);
      return { write, failure: request && refusals[request.kind] };
    });
    if (decision.waitsFor === undefined) return (decision.failure ?? decision.warning)?.code ?? 'drain';
    const requests = [...state.ledger.sent.values()];
    const names = requests.map(({ pod }) => pod.name).join();
    const [first] = requests;
    if (first === undefined) return results.length > 0 ? 'save' : 'wait';
    if (first.ifUnchanged) return 'evict if unchanged';
    if (first.kind === 'release') return `release ${names}`;
    return first.kind === 'evict' ? names : first.kind;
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
      moving('b'),
      withdrawn,
      withdrawn,
      surging([{ ...released('a'), ...terminating('a') }, 'b']),
    ],
    ['release web-0', 'wait', 'wait', 'wait', 'ask', 'withdraw', 'wait', 'evict if unchanged', 'drain'],
  ],
  [
    'leaves its Services again if its kubelet has put it back',
    [moving('b'), moving('b'), withdrawn, withdrawn, moving('b'), withdrawn, withdrawn],
    ['ask', 'withdraw', 'wait', 'evict if unchanged', 'withdraw', 'wait', 'evict if unchanged'],
  ],
  [
    'is evicted even if it stays in them',
    Array(12).fill(moving('b')),
    ['ask', ...Array(10).fill('withdraw'), 'evict if unchanged'],
  ],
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
  ['is taken over from a killed run', [moving('b')], ['ask']],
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
    [notMovedCode, 'ask'],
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

const denied = new ApiFailure('denied', { status: 403 });

it('gives up a release that the API keeps refusing', () => {
  expect(decisions(Array(4).fill(surging(['a'])), {}, { release: denied })).toEqual([
    ...Array(3).fill('release web-0'),
    notMovedCode,
  ]);
});

it.each([
  ['refuses its withdrawal for good', denied, ['evict if unchanged']],
  ['defers it', new ApiFailure('later', { status: 429 }), ['withdraw']],
  ['does not answer', new ApiFailure('timeout'), ['withdraw']],
])('a ready pod, while the API %s', (_, withdraw, rest) => {
  const decided = decisions(Array(20).fill(moving('b')), {}, { withdraw });
  expect([decided.slice(0, 4), [...new Set(decided.slice(4))]]).toEqual([
    ['ask', 'withdraw', 'withdraw', 'withdraw'],
    rest,
  ]);
});

it('a pod that changes all the time is evicted without that precondition in the end', () => {
  const evict = new ApiFailure('changed', { status: 409 });
  expect(decisions(Array(12).fill(withdrawn), {}, { evict })).toEqual([
    'wait',
    ...Array(10).fill('evict if unchanged'),
    'web-0',
  ]);
});

it('asks only by dry runs while the eviction of a released pod is deferred', () => {
  expect(decisions(Array(4).fill(moving('b')), {}, evictionsGet(429, 'later'))).toEqual(Array(4).fill('ask'));
});

it('asks again before it withdraws a pod whose eviction was deferred', () => {
  const polls = [moving('b'), moving('b'), withdrawn, withdrawn, moving('b')];
  expect(decisions(polls, {}, { evict: evictionsGet(429, 'later').evict }).slice(3)).toEqual([
    'evict if unchanged',
    'ask',
  ]);
});

it('releases a pod whose budget has none to spare', () => {
  const polls = Array(2).fill([budget('web', 1, 1), ...surging(['a'])]);
  expect(decisions(polls, {}, evictionsGet(429, 'Cannot evict pod'))).toEqual(['ask', 'release web-0']);
});

it('cordons the node a poll before the first release, and marks it with that', () => {
  const reading = readingOf(surging(['a']));
  const first = moveReplicas(move, notMoved, { reading, elapsedS: 0 });
  expect(first.writes).toMatchObject([{ body: { spec: { unschedulable: true } } }]);
  const results = first.writes?.flat().map((write) => ({ write, failure: undefined }));
  expect(moveReplicas(move, first.state, { reading, elapsedS: 0, results }).writes).toMatchObject([
    { body: { metadata: { annotations: { 'fleet.k3s/drained-for': 'unfinished-move' } } } },
    [{ body: { metadata: { annotations: { 'fleet.k3s/released-template-hash': '5d8f' } } } }],
  ]);
});

it('keeps the last replica if another has failed since the wave began, unless the workload is ignored', () => {
  const baseline = [...baselineOf(stateOf(app(['a', 'b'])))];
  const decided = (ignored: string[]) =>
    decisions([app(['a', crashing('b')])], { rollout: { baseline, ignored } });
  expect([decided([]), decided(['web'])]).toEqual([['wait'], ['drain']]);
});

it('waits while the workloads cannot be listed, also outside a rollout', () => {
  const { waitsFor, writes } = moveReplicas(move, notMoved, {
    reading: { unavailable: 'refused' },
    elapsedS: 0,
  });
  expect([waitsFor, writes]).toEqual(['the workloads cannot be listed: refused', undefined]);
});

it.each<[string, Cells[], Refusals | undefined, string[]]>([
  [
    'a dry run without an answer is repeated',
    [budget('web', 2, 1)],
    evictionsGet(503, 'away'),
    ['ask', 'ask'],
  ],
  ['replicas move if the API accepts a dry run', [budget('web', 2, 1)], undefined, ['ask', 'web-1']],
  [
    'a budget that may yet allow it is left to the drain',
    [budget('web', 2, 2)],
    evictionsGet(429, 'no'),
    ['ask', 'drain'],
  ],
  [
    'a lasting refusal stops the drain before any eviction',
    [budget('web', 2, 1)],
    evictionsGet(500, 'no'),
    ['ask', 'wait', 'ask', 'EVICTION_REFUSED'],
  ],
  [
    'and without a budget, at the first',
    [],
    evictionsGet(403, 'no'),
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
  const poll = (last: Pick<ReturnType<typeof moveReplicas>, 'state' | 'writes'>, failure?: ApiFailure) =>
    moveReplicas({ ...move, ...removal }, last.state, {
      reading: readingOf(twice({})),
      elapsedS: 0,
      results: last.writes?.flat().map((write) => ({ write, failure })),
    });
  const first = poll({ state: cordoned });
  const second = poll(first, new ApiFailure('request timed out'));
  expect(second).toMatchObject({
    writes: first.writes,
    progress: first.progress,
    waitsFor: 'their baseline cannot be saved: request timed out',
  });
  expect(poll(second).writes).toMatchObject([[{ path: '/api/v1/namespaces/shop/pods/web-1/eviction' }]]);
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
    expect(decisions(polls, { workloadTimeoutS: 5 }, {}, delay).at(-1)).toBe(last);
  },
);
