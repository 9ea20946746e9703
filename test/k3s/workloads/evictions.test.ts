import { expect, it } from 'vitest';
import { budgetBlocksDrain } from '../../../src/k3s/workloads/error-codes.ts';
import { dryRunFact, evictionObstacles, podGroups, refusalIn } from '../../../src/k3s/workloads/evictions.ts';
import { ApiFailure, refusalOf } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom } from '../../kubernetes/api-with.ts';
import {
  app,
  budget,
  type Cells,
  crashing,
  crashLooping,
  podsOf,
  starting,
  stateOf,
  terminating,
} from './objects.ts';

const violation = { message: 'Cannot evict pod', isRetried: true };
const pinned = { node: 'a', nodeSelector: { host: 'a' } };

it('one dry run stands for the ready pods of a budget, and one for the others', async () => {
  const pods = app([
    'a',
    'a',
    'b',
    crashing('a'),
    crashing('b'),
    'c',
    terminating('a'),
    { ...starting('a'), phase: 'Pending' },
  ]);
  const groups = podGroups(stateOf([budget('web', 8), ...pods, ...app(['a'], { name: 'free' })]), ['a', 'b']);
  expect(groups.map(({ pods }) => pods.length)).toEqual([3, 2]);
  const failure = new ApiFailure('Cannot evict pod', { status: 429 });
  const api = apiWith({ '/api/v1/namespaces/shop/pods/web-0/eviction': failure });
  expect(await Promise.all(groups.map((group) => readFrom(api, dryRunFact(group))))).toEqual([
    violation,
    undefined,
  ]);
});

const later = { message: 'later', isRetried: true };

it.each([
  [429, {}, later],
  [422, { reason: 'Invalid' }, { ...later, isRetried: false }],
  [429, { reason: 'Conflict' }, later],
  [403, { reason: 'Forbidden', details: { causes: [{ reason: 'NamespaceTerminating' }] } }, later],
  [400, { message: 'try 429' }, { message: 'try 429', isRetried: false }],
  [500, { message: 'more than one ' }, { message: 'more than one', isRetried: false }],
  [404, {}, undefined],
  [409, {}, undefined],
  [503, {}, undefined],
])('the answer %i %j', (code, status, refusal) => {
  expect(refusalIn(refusalOf(code, JSON.stringify({ message: 'later', ...status })))).toEqual(refusal);
});

it('an API that is away refuses nothing', () => {
  expect(refusalIn(new ApiFailure('connection refused'))).toBeUndefined();
});

it.each<[string, Cells[], (typeof violation | undefined)[], RegExp, boolean]>([
  [
    'no spare replica',
    [budget('web', 1, 1), ...app(['a'])],
    [violation],
    /healthy pods: 1, required: 1.*"Cannot evict pod" Add a replica/,
    false,
  ],
  [
    'a crash loop',
    [budget('web', 1), ...app([crashLooping('a')])],
    [violation],
    /web-0 is not ready.*repair or delete.*unhealthyPodEvictionPolicy/,
    true,
  ],
  [
    'a crash loop on another node',
    [budget('web', 2), ...app(['a', crashLooping('b')])],
    [violation],
    /web-1 is not ready/,
    true,
  ],
  [
    'a crash loop that the drain evicts',
    [budget('web', 2), ...app(['a', crashLooping('a')])],
    [violation, undefined],
    /web-1 is not ready/,
    false,
  ],
  [
    'a pod that starts',
    [budget('web', 2), ...app(['a', starting('b')])],
    [violation],
    /web-1 is not ready/,
    false,
  ],
  [
    'an operator',
    [budget('pg', 1, 1), ...podsOf('pg', 'Cluster', ['a'])],
    [violation],
    /delays the drain of a: an operator decides/,
    false,
  ],
  [
    'a webhook',
    [budget('web', 1), ...app(['a'])],
    [{ message: 'denied', isRetried: false }],
    /^the API blocks.*"denied"/,
    true,
  ],
  [
    'a webhook that answers before a budget',
    [budget('web', 1), ...app([crashLooping('a')])],
    [later],
    /^the API delays.*"later" The drain tries again/,
    false,
  ],
  [
    'pods that cannot leave',
    [budget('web', 3, 2), ...app([pinned, pinned, 'b'])],
    [undefined],
    /web-0 and web-1 can run on no other node/,
    true,
  ],
])('%s', (_, objects, refusals, text, isPermanent) => {
  const state = stateOf(objects);
  const found = evictionObstacles(state, podGroups(state, ['a']), refusals);
  const texts = found.map((one) => budgetBlocksDrain(one)).map(({ message, fix }) => `${message} ${fix}`);
  expect([texts, found[0]?.isPermanent]).toEqual([[expect.stringMatching(text)], isPermanent]);
});

it('nothing is named if the API accepts, and the budget covers the pods that cannot leave', () => {
  const state = stateOf([budget('web', 3, 1), ...app([pinned, pinned, 'b'])]);
  expect(evictionObstacles(state, podGroups(state, ['a']), [undefined])).toEqual([]);
});
