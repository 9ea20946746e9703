import { expect, it } from 'vitest';
import { type Drains, removalObstacles } from '../../../src/k3s/drain/blocked-removal.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { removalBlocked } from '../../../src/k3s/workloads/error-codes.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { type Nodes, nodesOf } from '../rules/inventory-of.ts';
import { app, budget, type Cells, podsOf, servedOf, starting, surging } from '../workloads/objects.ts';

interface Case extends Partial<Drains> {
  readonly vars?: Nodes['vars'];
  /** The API's answer to each eviction; `null` if it accepts them. */
  readonly answer?: string | null;
}

/** For the removal of the node a. */
async function obstacles(objects: Cells[], { vars, answer = 'Cannot evict pod', ...drains }: Case = {}) {
  const view = k3sNode((await nodesOf({ agents: ['a1'], vars }))('a1'));
  const refusals = (answer === null ? [] : objects).map(({ name }) => [
    `/api/v1/namespaces/shop/pods/${name}/eviction`,
    new ApiFailure(answer ?? '', { status: 429 }),
  ]);
  const fact = removalObstacles(view, { leaving: ['a'], drained: ['a'], ...drains });
  return readFrom({ ...servedOf(objects), ...Object.fromEntries(refusals) }, fact);
}

const one = budget('web', 1, 1);
const standby = (pod: Cells): Cells => ({ ...pod, labels: { role: 'replica' } });
const operated = (...pods: (string | Cells)[]) => podsOf('web', 'Cluster', pods);
const stateful = (pods: (string | Cells)[], more = {}) => app(pods, { kind: 'StatefulSet', ...more });
const withVolume = { node: 'a', claims: 'data' };
const moves = [
  {
    from: { host: 'a', node: 'a' },
    to: { host: 'b', node: 'b' },
    volumes: [{ name: 'pv', claim: 'shop/data', path: '/data' }],
  },
];

it('names the budget, the pod and the way past it', async () => {
  const { message, fix } = removalBlocked({
    obstacles: await obstacles([one, ...operated(withVolume)], { moves }),
  });
  expect(message).toBe(
    'the PodDisruptionBudget shop/web blocks the drain of a: it covers 1 pod and requires 1 healthy, so it never allows the eviction of web-0',
  );
  expect(fix).toContain('-e drain=false');
});

it.each<[string, Cells[], Case?]>([
  ['a StatefulSet with one pod', [one, ...stateful(['a'])]],
  ['that pod while it is not ready', [one, ...stateful([starting('a')])]],
  ['that pod beside one that has ended', [budget('web', 2, 1), ...stateful(['a'])]],
  ['replicas that are all required', [budget('web', 2, 2), ...app(['a', 'b'])]],
  ['those of an operator', [budget('web', 2, 2), ...operated('a', 'b')]],
  ['a standby on the same node', [one, ...operated('a', standby({ node: 'a' }))]],
  ['a standby that is not ready', [one, ...operated('a', standby(starting('b')))]],
  ['a Deployment with a volume', [one, ...surging([withVolume])], { moves }],
  ['maxUnavailable: 0', [{ ...one, maxUnavailable: 0 }, ...surging(['a'])]],
  ['workload_surge: false', [one, ...surging(['a'])], { vars: { workload_surge: false } }],
  ['workload_gate: false', [one, ...surging(['a'])], { vars: { workload_gate: false } }],
  ['an exempt Deployment', [one, ...surging(['a'])], { vars: { workload_exempt: ['shop/*'] } }],
  ['a drain by kubectl alone', [one, ...surging(['a'])], { withoutSurge: ['a'] }],
  ['a surge to nodes that leave too', [one, ...surging(['a'])], { leaving: ['a', 'b', 'c'] }],
  [
    'two pods of one volume',
    [budget('web', 2, 1), ...app([withVolume, withVolume])],
    { moves, answer: null },
  ],
])('refuses %s', async (_, objects, more) => {
  expect(await obstacles(objects, more)).toMatchObject([{ budgets: ['shop/web'], nodes: ['a'] }]);
});

it.each<[string, Cells[], Case?]>([
  ['a switchover', [one, ...operated('a', standby({ node: 'b' }))]],
  [
    'an exempt one',
    [one, ...operated('a', standby({ node: 'b' }))],
    { vars: { workload_exempt: ['shop/*'] } },
  ],
  ['one in a StatefulSet', [one, ...stateful(['a', standby({ node: 'b' })])]],
  ['a surge', [one, ...surging(['a'])]],
  ['a replica that starts', [budget('web', 2, 1), ...stateful(['a', starting('b')])]],
  ['a replica that is yet to be created', [one, ...stateful(['a'], { desired: 2 })]],
  ['a webhook that migrates the pod', [one, ...operated('a')], { answer: 'evacuation triggered' }],
  ['an eviction that the API accepts', [one, ...stateful([starting('a')])], { answer: null }],
  ['a pod on another node', [one, ...stateful(['b'])]],
])('does not refuse %s', async (_, objects, more) => {
  expect(await obstacles(objects, more)).toEqual([]);
});
