import { describe, expect, it } from 'vitest';
import { podTrouble } from '../../../src/k3s/facts/pod-trouble.ts';
import type { WorkloadObject } from '../../../src/k3s/health/facts/workload-objects.ts';
import { isListed, type NotRunning, notRunningIn } from '../../../src/k3s/health/not-running.ts';
import { podLines } from '../../../src/k3s/status/problems.ts';
import { ago, type Desired, nowS, podOfWeb, served } from './workload-objects.ts';

const notRunning = (objects: readonly WorkloadObject[], ...unready: string[]): readonly NotRunning[] =>
  notRunningIn({ nowS, objects }, new Set(unready));

const container = (state: object, more: object = {}): WorkloadObject['status'] => ({
  phase: 'Running',
  containerStatuses: [{ image: 'registry.lan/web:2', restartCount: 0, state, ...more }],
});
const pullFails = container({
  waiting: { reason: 'ImagePullBackOff', message: 'Back-off pulling image "registry.lan/web:2"' },
});
const isReady = { conditions: [{ type: 'Ready', status: 'True' }] };

describe('why a pod does not run', () => {
  const pulling = (message: string): WorkloadObject['status'] =>
    container({ waiting: { reason: 'ErrImagePull', message } });
  const ended = { terminated: { exitCode: 3, reason: 'Error' } };

  it.each<[string, WorkloadObject['status'], string, boolean]>([
    ['an image that cannot be pulled', pullFails, 'the image registry.lan/web:2 cannot be pulled', true],
    [
      'an image that does not exist',
      pulling(
        'failed to pull and unpack image "registry.lan/web:2": failed to resolve reference "registry.lan/web:2": registry.lan/web:2: not found',
      ),
      'the image registry.lan/web:2 cannot be pulled: not found',
      true,
    ],
    [
      'a registry out of reach',
      pulling(
        'failed to do request: Head "https://registry.lan/v2/web/manifests/2": dial tcp: lookup registry.lan: no such host',
      ),
      'the image registry.lan/web:2 cannot be pulled: dial tcp: lookup registry.lan: no such host',
      true,
    ],
    [
      'a program that fails',
      container({ waiting: { reason: 'CrashLoopBackOff' } }, { restartCount: 7, lastState: ended }),
      'it exits with code 3 (7 restarts)',
      true,
    ],
    [
      'too little memory',
      container(
        { waiting: { reason: 'CrashLoopBackOff' } },
        { restartCount: 1, lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } } },
      ),
      'it needs more memory than its limit (1 restart)',
      true,
    ],
    [
      'a Secret that is missing',
      container({ waiting: { reason: 'CreateContainerConfigError', message: 'secret "db" not found' } }),
      'it cannot start: secret "db" not found',
      true,
    ],
    [
      'no node for it',
      {
        phase: 'Pending',
        conditions: [
          {
            type: 'PodScheduled',
            status: 'False',
            reason: 'Unschedulable',
            message:
              '0/3 nodes are available: 3 Insufficient memory. preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod.',
          } as never,
        ],
      },
      'it cannot be scheduled: 0/3 nodes are available: 3 Insufficient memory',
      true,
    ],
    ['a start', container({ waiting: { reason: 'ContainerCreating' } }), 'it is starting', false],
    [
      'a failing readiness probe',
      container({ running: { startedAt: ago(300) } }),
      'it is running, but not ready',
      false,
    ],
  ])('%s', (_what, status, reason, isError) => {
    expect(podTrouble(podOfWeb({ status }), nowS)).toMatchObject({ reason, isError });
  });

  it('is unknown for a restarted pod only until it has proven itself', () => {
    const restarted = (startedAgoS: number): WorkloadObject =>
      podOfWeb({
        status: {
          ...container({ running: { startedAt: ago(startedAgoS) } }, { restartCount: 5, lastState: ended }),
          ...isReady,
        },
      });
    expect(podTrouble(restarted(2), nowS)).toMatchObject({ reason: 'it exits with code 3 (5 restarts)' });
    expect(podTrouble(restarted(60), nowS)).toBeUndefined();
  });
});

describe('what does not run', () => {
  const web = (status: WorkloadObject['status']): WorkloadObject =>
    served('Deployment', 'web', { spec: { replicas: 2 }, status });
  const complete = { replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2 };

  it('after a power cut is named, and not blamed on the pod', () => {
    const cut = { terminated: { exitCode: 255, reason: 'Unknown', finishedAt: ago(5) } };
    const down = podOfWeb({ status: container(cut) });
    const back = podOfWeb({
      status: {
        ...container({ running: { startedAt: ago(2) } }, { restartCount: 1, lastState: cut }),
        ...isReady,
      },
    });
    expect(podLines(notRunning([web(complete), down, back]).filter(isListed))).toEqual([
      expect.stringMatching(/web: 1 of 2 run, it has not started again since its node went down$/),
    ]);
    expect(notRunning([web(complete), back, back])).toEqual([]);
  });

  it('has the reason of an eviction', () => {
    const evicted = podOfWeb({
      status: { phase: 'Failed', reason: 'Evicted', message: 'The node was low on memory' },
      changedAtS: nowS - 5,
    });
    expect(notRunning([web({ replicas: 1, readyReplicas: 1 }), evicted])[0]?.reason).toContain(
      'Evicted: The node was low on memory',
    );
  });

  it('is told by workload, once', () => {
    const objects = [
      web({ ...complete, readyReplicas: 0, availableReplicas: 0 }),
      podOfWeb({ status: pullFails }),
      podOfWeb({ status: container({ waiting: { reason: 'ContainerCreating' } }), madeAtS: nowS - 5 }),
    ];
    expect(notRunning(objects)).toEqual([
      {
        kind: 'Deployment',
        namespace: 'shop',
        name: 'web',
        ready: 0,
        wanted: 2,
        reason: 'the image registry.lan/web:2 cannot be pulled',
        isStarting: false,
      },
    ]);
  });

  it('includes a new revision that cannot start beside the last one, which still serves', () => {
    const objects = [web({ ...complete, replicas: 3, updatedReplicas: 1 }), podOfWeb({ status: pullFails })];
    expect(notRunning(objects)).toMatchObject([{ name: 'web', ready: 2, wanted: 2, isStarting: false }]);
  });

  it('is nothing where all is complete, whatever its old pods say', () => {
    const evicted = podOfWeb({ status: { phase: 'Failed', reason: 'Evicted' } });
    const ending = podOfWeb({ status: container({ terminated: { exitCode: 137 } }), endsAtS: nowS + 20 });
    expect(notRunning([web(complete), evicted, ending])).toEqual([]);
  });

  it('is only starting where a pod was just replaced', () => {
    const lacks = web({ ...complete, readyReplicas: 1, availableReplicas: 1 });
    const pod = (madeAtS: number): WorkloadObject =>
      podOfWeb({ status: container({ waiting: { reason: 'ContainerCreating' } }), madeAtS });
    expect(notRunning([lacks, pod(nowS - 5)])).toMatchObject([{ isStarting: true }]);
    expect(notRunning([lacks, pod(nowS - 590)])).toMatchObject([{ isStarting: true }]);
    expect(notRunning([lacks, pod(nowS - 600)])).toMatchObject([{ isStarting: false }]);
    const ending = podOfWeb({ endsAtS: nowS + 10 });
    expect(notRunning([lacks, ending])).toMatchObject([{ isStarting: true }]);
  });

  const unscheduled = (message: string): Desired => ({
    nodeName: '',
    status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', message }] },
  });
  const unready = (startedS: number, unreadyS: number): Desired => ({
    status: {
      ...container({ running: { startedAt: ago(startedS) } }),
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: ago(unreadyS) } as never],
    },
  });
  const creating = (lastEvent: string): Desired => ({
    lastEvent,
    status: container({ waiting: { reason: 'ContainerCreating' } }),
  });
  const exited = (restartCount: number): Desired => ({
    status: container({ terminated: { exitCode: 1 } }, { restartCount }),
  });

  it.each<[string, number, Desired, boolean]>([
    ['fits no node', 1, unscheduled('0/1 nodes are available: 1 Insufficient memory'), false],
    ['meets the taints of a new node', 30, unscheduled('1 node(s) had untolerated taint(s)'), true],
    ['meets taints that stay', 60, unscheduled('1 node(s) had untolerated taint(s)'), false],
    ['has exited once', 10, exited(0), true],
    ['has exited twice', 10, exited(1), false],
    ['has not been ready yet', 500, unready(490, 500), true],
    ['was never ready in ten minutes', 610, unready(600, 610), false],
    ['was ready, and fails its probe', 300, unready(290, 2), false],
    ['pulls a large image', 500, creating('Pulling image "web"'), true],
    ['has just missed its volume', 20, creating('MountVolume.SetUp failed'), true],
    ['keeps missing its volume', 60, creating('MountVolume.SetUp failed'), false],
  ])('with a pod that %s, after %i s', (_what, ageS, pod, isStarting) => {
    const lacks = web({ ...complete, readyReplicas: 1, availableReplicas: 1 });
    expect(notRunning([lacks, podOfWeb({ ...pod, madeAtS: nowS - ageS })])).toMatchObject([{ isStarting }]);
  });

  it('is only rolling out while an old pod has the room of a new one, or the controller has not acted yet', () => {
    const lacks = web({ ...complete, readyReplicas: 1, availableReplicas: 1 });
    const waiting = podOfWeb({ ...unscheduled('1 Insufficient memory'), madeAtS: nowS - 20 });
    expect(notRunning([lacks, waiting, podOfWeb({ endsAtS: nowS + 10 })])).toMatchObject([
      { isStarting: true },
    ]);
    const scaled = served('Deployment', 'web', {
      metadata: { generation: 2 },
      spec: { replicas: 3 },
      status: { ...complete, observedGeneration: 1 },
    });
    expect(notRunning([scaled])).toMatchObject([{ isStarting: true }]);
  });

  it('includes workloads whose pods cannot even be made', () => {
    const quota = 'pods "web-5d8f-" is forbidden: exceeded quota: small';
    const refused = web({
      ...{ replicas: 0, updatedReplicas: 0 },
      conditions: [{ type: 'ReplicaFailure', status: 'True', message: quota }],
    });
    expect(notRunning([refused])).toMatchObject([
      { reason: `its pods cannot be created: ${quota}`, isStarting: false },
    ]);
    const silent = served('StatefulSet', 'db', { status: { replicas: 0 } });
    expect(notRunning([silent])).toMatchObject([
      { reason: 'its controller has not created the missing pods', isStarting: false },
    ]);
  });

  it('names the node if that is the reason', () => {
    const agents = served('DaemonSet', 'agent', {
      status: {
        desiredNumberScheduled: 2,
        updatedNumberScheduled: 2,
        currentNumberScheduled: 2,
        numberReady: 1,
      },
    });
    const pod = served('Pod', 'agent-x', {
      metadata: { ownerReferences: [{ kind: 'DaemonSet', name: 'agent', controller: true }] },
      status: container({ running: {} }),
      nodeName: 'agent-2',
    });
    expect(notRunning([agents, pod], 'agent-2')).toMatchObject([
      { name: 'agent', ready: 1, wanted: 2, node: 'agent-2', reason: 'the node agent-2 is not ready' },
    ]);
  });

  it('does not wait for pods that only their owner updates', () => {
    const status = { replicas: 3, updatedReplicas: 1, readyReplicas: 3 };
    const byHand = served('StatefulSet', 'db', {
      spec: { replicas: 3, updateStrategy: { type: 'OnDelete' } },
      status,
    });
    expect(notRunning([byHand])).toEqual([]);
    expect(notRunning([served('StatefulSet', 'db', { spec: { replicas: 3 }, status })])).toHaveLength(1);
  });

  const job = { ownerReferences: [{ kind: 'Job', name: 'backup-29312345', controller: true }] };
  it.each<[string, Desired, readonly string[]]>([
    ['a Job that has failed', { metadata: job, status: { phase: 'Failed' }, restartPolicy: 'Never' }, []],
    ['a Job without its image', { metadata: job, status: pullFails, restartPolicy: 'Never' }, ['backup']],
    ['an evicted pod that should run on', { status: { phase: 'Failed', reason: 'Evicted' } }, ['pod-1']],
  ])('is judged by whether a pod may end: %s', (_what, pod, names) => {
    expect(notRunning([served('Pod', 'pod-1', pod)]).map(({ name }) => name)).toEqual(names);
  });

  it('is no failure for a Job that retries, or whose CronJob is suspended', () => {
    expect(notRunning([served('Pod', 'pod-1', { metadata: job, ...exited(2) })])).toMatchObject([
      { isStarting: true },
    ]);
    const objects = [served('Pod', 'pod-1', { metadata: job, status: pullFails })];
    const cronJobs = [{ namespace: 'shop', name: 'backup', isSuspended: true, failure: undefined }];
    expect(notRunning(objects)).toMatchObject([{ isStarting: false }]);
    expect(notRunningIn({ nowS, objects, cronJobs }, new Set())).toEqual([]);
  });

  it('leaves the pods in which k3s runs Helm to the charts', () => {
    const labels = { 'helmcharts.helm.cattle.io/chart': 'traefik' };
    expect(
      notRunning([served('Pod', 'helm-install-traefik-1', { metadata: { labels }, status: pullFails })]),
    ).toEqual([]);
  });
});
