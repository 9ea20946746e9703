import { describe, expect, it } from 'vitest';
import { podTrouble } from '../../../../src/k3s/facts/pod-trouble.ts';
import type { ServedObject } from '../../../../src/k3s/status/facts/cluster-services.ts';
import { type NotRunning, podsNotRunning } from '../../../../src/k3s/status/facts/pods.ts';
import { podLines, shownPods } from '../../../../src/k3s/status/problems.ts';
import { ago, type Desired, nowS, podOfWeb, served } from '../../facts/served-objects.ts';

const notRunning = (objects: readonly ServedObject[], ...unready: string[]): readonly NotRunning[] =>
  podsNotRunning({ nowS, objects }, new Set(unready));

const container = (state: object, more: object = {}): ServedObject['status'] => ({
  phase: 'Running',
  containerStatuses: [{ image: 'registry.lan/web:2', restartCount: 0, state, ...more }],
});
const pullFails = container({
  waiting: { reason: 'ImagePullBackOff', message: 'Back-off pulling image "registry.lan/web:2"' },
});
const isReady = { conditions: [{ type: 'Ready', status: 'True' }] };

describe('why a pod does not run', () => {
  const pulling = (message: string): ServedObject['status'] =>
    container({ waiting: { reason: 'ErrImagePull', message } });
  const ended = { terminated: { exitCode: 3, reason: 'Error' } };

  it.each<[string, ServedObject['status'], string, boolean]>([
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
    const restarted = (startedAgoS: number): ServedObject =>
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
  const web = (status: ServedObject['status']): ServedObject =>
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
    expect(podLines(shownPods(notRunning([web(complete), down, back])))).toEqual([
      expect.stringMatching(/web: 1 of 2 run, it has not started again since its node went down$/),
    ]);
    expect(notRunning([web(complete), back, back])).toEqual([]);
  });

  it('has the reason of an eviction', () => {
    const evicted = podOfWeb({
      status: { phase: 'Failed', reason: 'Evicted', message: 'The node was low on memory' },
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
    const pod = (madeAtS: number): ServedObject =>
      podOfWeb({ status: container({ waiting: { reason: 'ContainerCreating' } }), madeAtS });
    expect(notRunning([lacks, pod(nowS - 5)])).toMatchObject([{ isStarting: true }]);
    expect(notRunning([lacks, pod(nowS - 300)])).toMatchObject([{ isStarting: false }]);
    const ending = podOfWeb({ endsAtS: nowS + 10 });
    expect(notRunning([lacks, ending])).toMatchObject([{ isStarting: true }]);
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

  it('leaves the pods in which k3s runs Helm to the charts', () => {
    const labels = { 'helmcharts.helm.cattle.io/chart': 'traefik' };
    expect(
      notRunning([served('Pod', 'helm-install-traefik-1', { metadata: { labels }, status: pullFails })]),
    ).toEqual([]);
  });
});
