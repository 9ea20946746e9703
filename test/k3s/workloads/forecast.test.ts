import { expect, it } from 'vitest';
import type { Disruption } from '../../../src/k3s/workloads/disruption.ts';
import { interruptions, lossesOfRemoval } from '../../../src/k3s/workloads/forecast.ts';
import { app, budget, type Cells, crashing, node, podsOf, stateOf } from './objects.ts';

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
const postgres = (...standbys: string[]) => [
  budget('primary', 1, 1),
  ...podsOf('pg', 'Cluster', [{ node: 'a', labels: { app: 'primary' } }, ...standbys]),
];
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
  ['a primary that its operator can move', postgres('b', 'c'), {}],
  ['a DaemonSet during a drain', app(['a'], { kind: 'DaemonSet' }), {}],
])('a plan knows whether a workload is interrupted: %s', (_, objects, disruption, because) => {
  expect(interruptions(stateOf(objects), ofA(disruption))).toEqual(
    because === undefined ? [] : [{ workload: 'Deployment shop/web', because }],
  );
});

it('a primary is the only replica only if it has no standby', () => {
  const because = (objects: Cells[]) =>
    interruptions(stateOf(objects), ofA({ drains: 'no', reboots: true }))[0]?.because;
  expect([because(postgres()), because(postgres('b'))]).toEqual([
    'there is only one replica',
    expect.stringContaining('an operator decides'),
  ]);
});

const homeless = 'leave pods of Deployment shop/web without a node';

it.each<[string, Cells[], object, string?]>([
  ['replicas that can move', twice({}), {}],
  ['a single replica', app(['a']), {}, 'interrupt Deployment shop/web: there is only one replica'],
  [
    'replicas without a drain',
    twice({}),
    { drains: false },
    'interrupt Deployment shop/web: its replicas are not moved one at a time',
  ],
  [
    'a single replica on a node that is down',
    [node('a', { ready: 'Unknown' }), ...app(['a'])],
    { drains: false },
  ],
  ['one of two replicas without a drain', app(['a', 'b']), { drains: false }],
  ['one replica that is pinned', app([{ node: 'a', nodeSelector: { host: 'a' } }, 'b']), {}, homeless],
  [
    'replicas whose other node leaves too',
    twice({ affinity: onlyOn('host', 'In', 'a', 'b') }),
    { leaving: ['a', 'b'] },
    homeless,
  ],
  ['replicas on two nodes that leave in turn', app(['a', 'b']), { leaving: ['a', 'b'] }],
  ['a DaemonSet', app([{ node: 'a', nodeSelector: { host: 'a' } }], { kind: 'DaemonSet' }), {}],
])('the plan of a removal names its losses: %s', (_, objects, removal, what) => {
  const losses = lossesOfRemoval(stateOf(objects), 'a', { leaving: ['a'], drains: true, ...removal });
  expect(losses.map((one) => one.what)).toEqual(what === undefined ? [] : [what]);
});
