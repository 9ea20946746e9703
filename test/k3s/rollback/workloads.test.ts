import { expect, test } from 'vitest';
import { awaitWorkloads, workloadsSinceRollback } from '../../../src/k3s/rollback/workloads.ts';
import { baselineOf } from '../../../src/k3s/workloads/baseline.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { ago, app, type Cells, crashing, servedOf, starting, stateOf } from '../workloads/objects.ts';

const runsFor = (seconds: number, node = 'a'): Cells => ({ node, starts: ago(seconds), containerIds: 'id' });

test.each<[what: string, pod: Cells, isInBaseline: boolean, elapsedS: number, outcome: RegExp]>([
  ['has started since', runsFor(30), true, 0, /^done/],
  ['is Ready only in the snapshot', runsFor(900), true, 0, /not started since the rollback/],
  ['has run on in an unmanaged node', runsFor(900, 'c'), true, 0, /^done/],
  ['is on a deleted Node', runsFor(900, 'gone'), false, 90, /deleted Node gone/],
  ['crashes, and was available', crashing('a'), true, 500, /0 of 1 replicas/],
  ['crashes at first', crashing('a'), false, 10, /0 of 1 replicas/],
  ['may always have crashed', crashing('a'), false, 90, /^RESTORED_WORKLOAD_DOWN/],
  ['is starting', starting('a'), false, 90, /0 of 1 replicas/],
  ['never gets ready', starting('a'), false, 300, /^RESTORED_WORKLOAD_DOWN/],
])('a restored pod that %s', async (_what, pod, isInBaseline, elapsedS, outcome) => {
  const reading = await readFrom(servedOf(app([pod])), workloadsSinceRollback([], ['a', 'b']), () => ({
    stdout: `${Date.parse(ago(100)) / 1000}\n`,
  }));
  const { waitsFor, warning } = awaitWorkloads(isInBaseline ? baselineOf(stateOf(app(['a']))) : [], 600, {
    reading,
    elapsedS,
  });
  expect(waitsFor ?? warning?.code ?? 'done').toMatch(outcome);
});

test('a restored pod is awaited while a node imports its images', () => {
  const delay = { reason: 'importing', isStalled: false };
  const poll = { reading: stateOf(app([starting('a')])), elapsedS: 300, delay };
  expect(awaitWorkloads([], 600, poll)).toEqual({ waitsFor: expect.stringContaining('0 of 1 replicas') });
});
