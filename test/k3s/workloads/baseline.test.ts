import { describe, expect, it } from 'vitest';
import { baselineOf, shortfalls } from '../../../src/k3s/workloads/baseline.ts';
import { shortfallText } from '../../../src/k3s/workloads/unavailable.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import {
  ago,
  app,
  budget,
  type Cells,
  controller,
  crashing,
  longhornVolume,
  node,
  podsOf,
  pressure,
  readState,
  restarted,
  servedOf,
  starting,
  stateOf,
  terminating,
  unschedulable,
} from './objects.ts';

const awaited = (before: Cells[], after: Cells[]) =>
  shortfallText(shortfalls(baselineOf(stateOf(before)), stateOf(after)));

const web = app(['a', 'b']);
const daemons = { kind: 'DaemonSet' };
const cordoned = node('a', { unschedulable: true });
const down = node('a', { ready: 'Unknown' });

describe('the gate waits for', () => {
  it.each<[string, Cells[], Cells[], string]>([
    [
      'a pod that crashes',
      web,
      app([crashing('c'), 'b']),
      'Deployment shop/web has 1 of 2 replicas available (pod web-0 on c: it exits with code 3)',
    ],
    ['an eviction that the status does not show yet', web, app([terminating('a'), 'b']), 'it is terminating'],
    ['minReadySeconds', web, app(['c', 'b'], { reported: 1 }), '1 of 2'],
    ['a single replica', app(['a']), app([starting('b')]), '0 of 1'],
    [
      'a StatefulSet',
      app(['a'], { kind: 'StatefulSet' }),
      app([], { kind: 'StatefulSet', desired: 1 }),
      'has not created',
    ],
    [
      'a DaemonSet that no longer counts the node',
      app(['a', 'b'], daemons),
      app([starting('a'), 'b'], { ...daemons, desired: 1, reported: 1 }),
      '1 of 2',
    ],
    [
      'a pod that is Ready between two crashes',
      web,
      app([restarted('c', 1, 2), 'b']),
      'it exits (1 restart)',
    ],
    ['a pod on a node that has gone down', web, [down, ...web], 'the node a is not ready'],
    [
      'a quota',
      web,
      app(['b'], {
        desired: 2,
        conditions: [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }],
      }),
      'exceeded quota',
    ],
    [
      'the pods of an operator under a budget',
      [budget('db', 2), ...podsOf('db', 'Cluster', ['a', 'b'])],
      [budget('db', 2), ...podsOf('db', 'Cluster', ['b'])],
      'PodDisruptionBudget shop/db has 1 of 2',
    ],
    [
      'what a degraded workload still had',
      app(['a', 'b', crashing('c')]),
      app([crashing('a'), 'b', crashing('c')]),
      '1 of 2',
    ],
    [
      'the earlier replicas of a workload that was scaled up',
      web,
      app([starting('a'), 'b', starting('c')]),
      '1 of 2',
    ],
    [
      'a pod whose restarts were reboots',
      app([restarted('a', 5, 60, 'Unknown')]),
      app([starting('a')]),
      '0 of 1',
    ],
    [
      'a pod without room, although an unrelated node is cordoned',
      [cordoned, ...app(['b'])],
      [cordoned, ...app([unschedulable()])],
      '0 of 1',
    ],
    [
      'a pod that has left a cordoned node, and starts elsewhere',
      [cordoned, ...web],
      [cordoned, ...app([starting('c'), 'b'])],
      '1 of 2',
    ],
    [
      'a pod whose node fleet has cordoned',
      web,
      [{ ...cordoned, cordonedBy: 'fleet' }, ...app([unschedulable(), 'b'])],
      '1 of 2',
    ],
  ])('%s', (_, before, after, text) => {
    expect(awaited(before, after)).toContain(text);
  });

  it.each([
    ['attached healthy', 'attached degraded', 'Longhorn volume longhorn/v was healthy, and it is degraded'],
    ['attached healthy', 'detached faulted', 'Longhorn volume longhorn/v was healthy, and it is faulted'],
    ['attached healthy', 'detached unknown', ''],
    ['attached degraded', 'attached degraded', ''],
  ])('a Longhorn volume only if it was healthy and is in use: %j, then %j', async (before, after, text) => {
    const volume = (status: string) => {
      const [state, robustness] = status.split(' ');
      return readState([], longhornVolume([], undefined, { state, robustness }));
    };
    expect(shortfallText(shortfalls(baselineOf(await volume(before)), await volume(after)))).toBe(text);
  });
});

describe('the gate does not wait for', () => {
  const manager = 'instance-manager-1f';
  it.each<[string, Cells[], Cells[]]>([
    ['a Job, also under a budget', [budget('job', 1), ...podsOf('job', 'Job', ['a'])], [budget('job', 1)]],
    [
      'a pod without a controller',
      [budget('bare', 1), ...podsOf('bare', undefined, ['a'])],
      [budget('bare', 1)],
    ],
    ['what was broken before', app([crashing('a'), 'b']), app([crashing('c'), 'b'])],
    ['a crash loop that happened to be ready', app([restarted('a', 4, 25)]), app([crashing('b')])],
    ['a workload that was deleted', web, []],
    ['one that is being deleted', web, app([terminating('a'), 'b'], { deletedAtS: ago(1) })],
    ['one that was made', [], app([crashing('a')])],
    ['one that was made again under its name', web, app([crashing('a')], { uid: 'new' })],
    ['one that was scaled down, as by an autoscaler', web, app(['b'])],
    ['one that was scaled up', web, app(['a', 'b', unschedulable()])],
    [
      'one that is rolled out, nor for its budget',
      [budget('web', 2), ...web],
      [budget('web', 2), ...app([crashing('a'), 'b'], { revision: 2 })],
    ],
    ['a pod on a node that was down already', [down, ...web], [down, ...app([unschedulable(), 'b'])]],
    [
      'a pod that is tied to a node which a person has cordoned',
      [cordoned, ...web],
      [cordoned, ...app([unschedulable(), 'b'])],
    ],
    [
      'a DaemonSet on a node which a person has cordoned and switched off',
      app(['a', 'b'], daemons),
      [{ ...down, unschedulable: true }, ...app(['a', 'b'], daemons)],
    ],
    [
      'a DaemonSet on a node that has got a taint',
      app(['a', 'b'], daemons),
      app(['a', 'b'], { ...daemons, desired: 1, reported: 1 }),
    ],
    [
      'Longhorn’s instance managers',
      [budget(manager, 1), ...podsOf(manager, 'InstanceManager', ['a'])],
      [budget(manager, 1)],
    ],
    ['a pod that is back after a reboot', web, app([restarted('a', 1, 1, 'Unknown'), 'b'])],
  ])('%s', (_, before, after) => {
    expect(awaited(before, after)).toBe('');
  });

  it('an exempt workload', async () => {
    const { workloads } = await readState([...web, ...app(['a'], { name: 'exempt-1' })]);
    expect(workloads.map(({ name }) => name)).toEqual(['shop/web']);
  });
});

it('the next baseline takes up new replicas, and forgets no missing one', () => {
  const next = (now: Cells[]) =>
    baselineOf(stateOf(now), baselineOf(stateOf(web))).map(({ available }) => available);
  expect([next(app(['a', 'b', 'c'])), next(app([crashing('a'), 'b'])), next(app(['a']))]).toEqual([
    [3],
    [2],
    [1],
  ]);
});

it.each(Object.keys({ ...servedOf([]), ...longhornVolume(['a']) }))(
  'a failed request is not a cluster without workloads: %s',
  async (path) => {
    const failure = new ApiFailure('refused', { status: 503 });
    expect(await readState([], { ...longhornVolume(['a']), [path]: failure })).toEqual({
      unavailable: 'refused',
    });
  },
);

it('the pods of an Argo Rollout do not belong to the Deployment of the same name', () => {
  const rollout = (pods: (string | Cells)[]) => [
    { kind: 'Deployment', name: 'web', desired: 0 },
    {
      kind: 'ReplicaSet',
      name: 'web-5d8f',
      desired: 2,
      reported: 2,
      owners: [controller('Rollout', 'web', 'argo')],
    },
    ...podsOf('web', 'ReplicaSet', pods),
  ];
  expect(awaited(rollout(['a', 'b']), rollout([crashing('a'), 'b']))).toMatch(
    /^Rollout shop\/web has 1 of 2/,
  );
});

it('an eviction by the kubelet is named, with the pressure of its node', () => {
  const evicted = {
    node: 'a',
    phase: 'Failed',
    failureReason: 'Evicted',
    failureMessage: 'The node was low on memory',
  };
  expect(awaited(web, [node('a', { conditions: [pressure('Memory')] }), ...app([evicted, 'b'])])).toContain(
    '(pod shop/web-0 on a: Evicted: The node was low on memory; a has MemoryPressure)',
  );
});

it('a Longhorn replica on a node that a user has cordoned is excused, but no other, also after the next wave', async () => {
  const volume = (...stopped: string[]) =>
    readState([node('a', { unschedulable: true })], longhornVolume(stopped));
  const baseline = baselineOf(await volume('a'), baselineOf(await volume()));
  const states = await Promise.all([volume('a'), volume('b'), volume('a', 'b')]);
  expect(states.map((state) => shortfalls(baseline, state).length)).toEqual([0, 1, 1]);
});
