import { expect, it } from 'vitest';
import type { Disruption } from '../../../src/k3s/workloads/disruption.ts';
import { blockingBudgets, interruptions } from '../../../src/k3s/workloads/forecast.ts';
import { app, budget, type Cells, crashing, node, stateOf } from './objects.ts';

const ofA = (more: Partial<Disruption> = {}): Disruption[] => [
  { host: 'host-a', node: 'a', drains: 'yes', reboots: false, changesRole: false, ...more },
];
const onlyOn = (key: string, operator: string, ...values: string[]) => [
  { [key === 'host' ? 'matchExpressions' : 'matchFields']: [{ key, operator, values }] },
];
const twice = (more: Cells) =>
  app([
    { node: 'a', ...more },
    { node: 'a', ...more },
  ]);
const tainted = ['b', 'c'].map((name) => node(name, { taints: [{ key: 'gpu', effect: 'NoSchedule' }] }));
const tied = 'all replicas are tied to a';

it.each<[string, Cells[], Partial<Disruption>, string?]>([
  ['a single replica', app(['a']), {}, 'there is only one replica'],
  ['the only available replica', app(['a', crashing('b')]), {}, 'only one replica is available'],
  ['a single replica elsewhere', app(['b']), {}],
  ['a single replica during a restart of k3s', app(['a']), { drains: 'no' }],
  ['replicas that can move', twice({}), {}],
  [
    'replicas during a reboot without a drain',
    twice({}),
    { drains: 'no', reboots: true },
    'all replicas are on a, which is not drained',
  ],
  ['a node affinity', twice({ affinity: onlyOn('host', 'NotIn', 'b', 'c') }), {}, tied],
  ['a node affinity by name', twice({ affinity: onlyOn('metadata.name', 'In', 'a') }), {}, tied],
  ['a node affinity with an alternative', twice({ affinity: onlyOn('host', 'In', 'a', 'c') }), {}],
  [
    'a local volume',
    [
      {
        kind: 'PersistentVolume',
        claim: 'shop data',
        accessModes: ['ReadWriteMany'],
        volumeAffinity: onlyOn('host', 'In', 'a'),
      },
      ...twice({ claims: 'data' }),
    ],
    {},
    tied,
  ],
  ['taints', [...tainted, ...twice({})], {}, tied],
  ['tolerated taints', [...tainted, ...twice({ tolerations: [{ key: 'gpu', operator: 'Exists' }] })], {}],
  ['a DaemonSet during a drain', app(['a'], { kind: 'DaemonSet' }), {}],
])('a plan knows whether a workload is interrupted: %s', (_, objects, disruption, because) => {
  expect(interruptions(stateOf(objects), ofA(disruption))).toEqual(
    because === undefined ? [] : [{ workload: 'Deployment shop/web', because }],
  );
});

it('a plan names a budget that allows no disruption, if one of its pods is evicted', () => {
  const warned = (pods: string[], more?: Partial<Disruption>) =>
    blockingBudgets(stateOf([budget('web', pods.length, 1), ...app(pods)]), ofA(more)).map(
      ({ message }) => message,
    );
  expect(warned(['a'])).toEqual([
    'the PodDisruptionBudget shop/web allows no disruption (healthy pods: 1, required: 1), which blocks the drain of host-a',
  ]);
  expect([warned(['a', 'b']), warned(['b']), warned(['a'], { drains: 'no' })]).toEqual([[], [], []]);
});
