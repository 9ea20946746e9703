import { expect, it } from 'vitest';
import type { Disruption } from '../../../src/k3s/workloads/disruption.ts';
import { forecastOf, lossesOfRemoval } from '../../../src/k3s/workloads/forecast.ts';
import type { WorkloadState } from '../../../src/k3s/workloads/workload-state.ts';
import {
  app,
  budget,
  type Cells,
  crashing,
  node,
  podsOf,
  stateOf,
  surging,
  unschedulable,
} from './objects.ts';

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
const interruptions = (state: WorkloadState, disruptions: Disruption[]) =>
  forecastOf(state, disruptions, false).interrupted;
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

const strategy = (maxSurge: unknown) => ({
  strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge } },
});
const withBudget = (more: Cells) => [{ ...budget('web', 1, 1), ...more }, ...surging(['a'])];
const byHash = (hash = '5d8f') => ({ app: 'web', 'pod-template-hash': hash });
const selectedBy = (kind: string, more: Cells) => [{ kind, name: 'web', ...more }, ...surging(['a'])];
const peer = { podSelector: { matchLabels: byHash() } };
const withoutHash = { matchExpressions: [{ key: 'pod-template-hash', operator: 'DoesNotExist' }] };
const withVolume = (...accessModes: string[]) => [
  { kind: 'PersistentVolume', claim: 'shop data', accessModes: [...accessModes, 'ReadWriteMany'] },
  { kind: 'PersistentVolumeClaim', namespace: 'shop', name: 'data', accessModes },
  ...surging([{ node: 'a', claims: 'data' }]),
];

it.each<[string, Cells[], boolean, Partial<Disruption>?]>([
  ['the defaults', surging(['a']), true],
  ['maxSurge: 1', surging(['a'], strategy(1)), true],
  ['maxSurge: 0', surging(['a'], strategy(0)), false],
  ['maxSurge: 0%', surging(['a'], strategy('0%')), false],
  ['Recreate', surging(['a'], { strategy: { type: 'Recreate' } }), false],
  ['a StatefulSet', surging(['a'], { kind: 'StatefulSet' }), false],
  ['an old pod of a rollout', surging(['a'], { replicas: 1, updatedReplicas: 0 }), false],
  ['a change that is not observed yet', surging(['a'], { generation: 2, observedGeneration: 1 }), false],
  ['ReadWriteMany', withVolume('ReadWriteMany'), true],
  ['ReadOnlyMany', withVolume('ReadOnlyMany'), true],
  ['ReadWriteOnce, on a volume that allows more', withVolume('ReadWriteOnce'), false],
  ['one writer or many readers', withVolume('ReadWriteOnce', 'ReadOnlyMany'), false],
  ['a claim that is not listed', surging([{ node: 'a', claims: 'data' }]), false],
  ['ReadWriteOncePod', withVolume('ReadWriteOncePod'), false],
  ['a disk without a claim', surging([{ node: 'a', inlineDisks: '{"lun":0}' }]), false],
  ['no other node', [...tainted, ...surging(['a'])], false],
  ['a peer that fits nowhere', surging(['a', unschedulable()], { desired: 2 }), false],
  ['minAvailable: 1', withBudget({ minAvailable: 1 }), true],
  ['minAvailable: 2', withBudget({ minAvailable: 2, desiredHealthy: 2 }), false],
  ['minAvailable: 100%', withBudget({ minAvailable: '100%' }), false],
  ['maxUnavailable: 0', withBudget({ maxUnavailable: 0 }), false],
  ['maxUnavailable: 0%', withBudget({ maxUnavailable: '0%' }), false],
  ['a budget by hash', withBudget({ selector: { matchLabels: { 'pod-template-hash': '5d8f' } } }), false],
  ['a budget for pods without a hash', withBudget({ selector: withoutHash }), false],
  ['a Service by name', selectedBy('Service', { selector: { app: 'web' } }), true],
  ['a Service without a selector', selectedBy('Service', {}), true],
  ['a Service by hash', selectedBy('Service', { selector: byHash() }), false],
  ['a Service by another hash', selectedBy('Service', { selector: byHash('0ld') }), true],
  [
    'a Service by hash in another namespace',
    selectedBy('Service', { namespace: 'x', selector: byHash() }),
    true,
  ],
  ['a network policy for all pods', selectedBy('NetworkPolicy', { selector: {}, ingress: [{}] }), true],
  ['a network policy by hash', selectedBy('NetworkPolicy', { selector: peer.podSelector }), false],
  [
    'a client that a policy admits by hash',
    selectedBy('NetworkPolicy', { ingress: [{ from: [peer] }] }),
    false,
  ],
  [
    'such a policy of another namespace',
    selectedBy('NetworkPolicy', { namespace: 'x', egress: [{ to: [peer] }] }),
    true,
  ],
  [
    'one that reaches into this namespace',
    selectedBy('NetworkPolicy', { namespace: 'x', egress: [{ to: [{ ...peer, namespaceSelector: {} }] }] }),
    false,
  ],
  ['a reboot without a drain', surging(['a']), false, { drains: 'no', reboots: true }],
])('a plan tells moved from interrupted: %s', (_, objects, isMoved, disruption) => {
  const { moved, interrupted } = forecastOf(stateOf(objects), ofA(disruption), false);
  expect([moved.length, interrupted.length]).toEqual(isMoved ? [1, 0] : [0, 1]);
});

it('a plan warns if cluster DNS or the ingress controller is interrupted, and not if it is moved', () => {
  const labels = { 'app.kubernetes.io/name': 'traefik' };
  const warnings = (objects: Cells[]) => forecastOf(stateOf(objects), ofA(), false).warnings;
  expect(
    warnings([
      ...app([{ node: 'a', labels: { 'k8s-app': 'kube-dns' } }], { name: 'dns' }),
      ...app([{ node: 'a', labels }], { name: 'traefik' }),
      ...app(['a']),
    ]).map(({ message }) => message),
  ).toEqual([
    expect.stringMatching(/^cluster DNS.*shop\/dns/),
    expect.stringMatching(/^the ingress.*shop\/traefik/),
  ]);
  expect(warnings(surging([{ node: 'a', labels: { ...labels, 'pod-template-hash': '5d8f' } }]))).toEqual([]);
});

it('the upgrade of a server may interrupt an only CoreDNS and ServiceLB', () => {
  const namespace = 'kube-system';
  const named = (dnsPods: string[], upgradesServer: boolean) => {
    const state = stateOf([
      ...app(dnsPods, { namespace, name: 'coredns' }),
      ...app(['a', 'b'], { namespace, name: 'svclb-traefik-1', kind: 'DaemonSet' }),
    ]);
    return forecastOf(state, ofA({ drains: 'no' }), upgradesServer).mayBeInterrupted.map(
      ({ workload }) => workload,
    );
  };
  const serviceLb = 'DaemonSet kube-system/svclb-traefik-1';
  expect([named(['b'], true), named(['b', 'c'], true), named(['b'], false)]).toEqual([
    ['Deployment kube-system/coredns', serviceLb],
    [serviceLb],
    [],
  ]);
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
  ['a single replica that gets a replacement', surging(['a']), {}],
  [
    'the same without a drain',
    surging(['a']),
    { drains: false },
    'interrupt Deployment shop/web: there is only one replica',
  ],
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
