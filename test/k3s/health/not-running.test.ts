import { describe, expect, it } from 'vitest';
import { atPresent, isListed, notRunningIn } from '../../../src/k3s/health/not-running.ts';
import { podLines } from '../../../src/k3s/status/problems.ts';
import {
  ago,
  type Desired,
  event,
  ownedBy,
  podOfWeb,
  type Served,
  served,
  workloadsOf,
} from './workload-objects.ts';

const notRunning = (objects: readonly Served[], unready?: string) =>
  notRunningIn(workloadsOf(objects), { get: (name) => ({ isReady: name !== unready }) });
const states = (objects: readonly Served[]) =>
  notRunning(objects).map(({ isStarting, reason }) => `${isStarting ? 'starting' : 'failed'}: ${reason}`);

const container = (state: object, more: object = {}) => ({
  phase: 'Running',
  containerStatuses: [{ image: 'registry.lan/web:2', restartCount: 0, state, ...more }],
});
const pullFails = container({ waiting: { reason: 'ImagePullBackOff' } });
const creating = container({ waiting: { reason: 'ContainerCreating' } });
const isReady = { conditions: [{ type: 'Ready', status: 'True' }] };
const ending = (inS: number) => ({ deletionTimestamp: ago(-inS), deletionGracePeriodSeconds: 30 });
const starts = 'starting: it is starting';

/** With this many pods that are ready. */
const web = (ready: number, { spec, status, ...more }: Desired = {}): Served[] => [
  served('Deployment', 'web', {
    spec: { replicas: 2, ...spec },
    status: { replicas: 2, updatedReplicas: 2, readyReplicas: ready, ...status },
    ...more,
  }),
  ...Array.from({ length: ready }, (_, at) => podOfWeb({ status: isReady }, `web-5d8f7c-bcdf${at + 4}`)),
];

describe('a workload', () => {
  it('after a power cut is named, and not blamed on the pod', () => {
    const cut = { terminated: { exitCode: 255, reason: 'Unknown', finishedAt: ago(5) } };
    const down = podOfWeb({ status: container(cut) });
    expect(
      podLines(notRunning([...web(1, { status: { readyReplicas: 2 } }), down]).filter(isListed)),
    ).toEqual(['shop/web: 1 of 2 run, it has not started again since its node went down']);
  });

  it('has the reason of an eviction', () => {
    const status = { phase: 'Failed', reason: 'Evicted', message: 'The node was low on memory' };
    expect(states([...web(1), podOfWeb({ status, ageS: 5 })])).toEqual([
      'failed: the pod web-5d8f7c-x2k4q has ended: Evicted: The node was low on memory',
    ]);
  });

  it('is told once, by its worst pod', () => {
    expect(
      notRunning([...web(0), podOfWeb({ status: creating, ageS: 5 }), podOfWeb({ status: pullFails })]),
    ).toEqual([
      {
        ...{ kind: 'Deployment', namespace: 'shop', name: 'web', ready: 0, wanted: 2 },
        ...{ reason: 'the image registry.lan/web:2 cannot be pulled', isStarting: false },
      },
    ]);
  });

  const rolling = { replicas: 3, updatedReplicas: 1 };
  const condition = (type: string, status: string, more: object) => ({
    conditions: [{ type, status, ...more }],
  });
  const quota = 'pods "web-" is forbidden: exceeded quota: small';
  const overQuota = 'its pods cannot be created: exceeded quota: small';
  const noRoom = {
    phase: 'Pending',
    conditions: [{ type: 'PodScheduled', status: 'False', message: 'no memory' }],
  };
  const db = (more: Desired) => served('StatefulSet', 'db', more);
  const dbPod = (more: Desired, name = 'db-0') =>
    served('Pod', name, { ...more, metadata: { ...ownedBy('StatefulSet', 'db'), ...more.metadata } });
  const three = [0, 1, 2].map((at) => dbPod({ status: isReady }, `db-${at}`));
  const partly = { replicas: 3, updatedReplicas: 1, readyReplicas: 3 };
  const refused = (kind: string, name: string, forS: number) =>
    event({ kind, name, uid: name }, 'FailedCreate', [forS, 1], { message: `Error creating: ${quota}` });

  it.each<[string, readonly Served[], ...string[]]>([
    [
      'is complete, whatever its old pods say',
      [...web(2), podOfWeb({ status: { phase: 'Failed' } }), podOfWeb({ metadata: ending(-9000) })],
    ],
    ['is at 0', web(0, { spec: { replicas: 0 }, status: { replicas: 0, updatedReplicas: 0 } })],
    ['is being deleted', web(0, { metadata: ending(0) })],
    [
      'is updated by hand',
      [db({ spec: { replicas: 3, updateStrategy: { type: 'OnDelete' } }, status: partly }), ...three],
    ],
    [
      'is not updated',
      [db({ spec: { replicas: 3 }, status: partly }), ...three],
      'failed: its rollout makes no progress',
    ],
    [
      'waits for minReadySeconds',
      [db({ spec: { replicas: 3, minReadySeconds: 3000 }, status: partly }), ...three],
      starts,
    ],
    ['has a new pod', [...web(1), podOfWeb({ status: creating, ageS: 599 })], starts],
    [
      'has a pod that does not start',
      [...web(1), podOfWeb({ status: creating, ageS: 600 })],
      'failed: it is starting',
    ],
    [
      'loses a pod',
      [...web(1), podOfWeb({ metadata: ending(10) })],
      'starting: the pod web-5d8f7c-x2k4q is still terminating',
    ],
    [
      'needs the room of an old pod',
      [
        ...web(1),
        podOfWeb({ spec: { nodeName: '' }, status: noRoom, ageS: 20 }),
        podOfWeb({ metadata: ending(10) }),
      ],
      'starting: it cannot be scheduled: no memory',
    ],
    [
      'has a new revision that cannot start',
      [...web(2, { status: rolling }), podOfWeb({ status: pullFails })],
      'failed: the image registry.lan/web:2 cannot be pulled',
    ],
    [
      'has a slow revision within its deadline',
      [
        ...web(2, { spec: { progressDeadlineSeconds: 3600 }, status: rolling }),
        podOfWeb({ status: creating, ageS: 3000 }),
      ],
      starts,
    ],
    [
      'is past its deadline',
      [
        ...web(2, {
          status: {
            ...rolling,
            ...condition('Progressing', 'False', { reason: 'ProgressDeadlineExceeded', message: 'late' }),
          },
        }),
        podOfWeb({ status: creating, ageS: 5 }),
      ],
      'failed: its rollout has failed: late',
    ],
    ['has just been edited', web(2, { metadata: { generation: 2 }, unchangedS: 1 }), starts],
    [
      'was edited long ago',
      web(2, { metadata: { generation: 2 } }),
      'failed: its controller has not acted on its last change',
    ],
    [
      'has pods only in its status',
      web(0, { status: { readyReplicas: 2 } }),
      'failed: its controller has not created the missing pods',
    ],
    [
      'is refused',
      web(0, { status: condition('ReplicaFailure', 'True', { message: quota }) }),
      `failed: ${overQuota}`,
    ],
    [
      'is a refused ReplicaSet',
      [served('ReplicaSet', 'web', { status: condition('ReplicaFailure', 'True', { message: quota }) })],
      `failed: ${overQuota}`,
    ],
    ['has just been refused', [db({ ageS: 59 }), refused('StatefulSet', 'db', 59)], `starting: ${overQuota}`],
    ['keeps being refused', [db({ ageS: 60 }), refused('StatefulSet', 'db', 60)], `failed: ${overQuota}`],
    [
      'rolls out within a quota',
      [
        ...web(1, { status: condition('ReplicaFailure', 'True', { message: quota }) }),
        podOfWeb({ status: creating, ageS: 5 }),
      ],
      starts,
    ],
    [
      'was refused before its last pod',
      [
        db({ spec: { replicas: 2 } }),
        dbPod({ status: creating, ageS: 1 }),
        refused('StatefulSet', 'db', 600),
      ],
      starts,
    ],
  ])('that %s', (_what, objects, ...expected) => {
    expect(states(objects)).toEqual(expected);
  });

  it('names the node if that is the reason', () => {
    const status = { desiredNumberScheduled: 1, updatedNumberScheduled: 1, numberReady: 1 };
    const pod = served('Pod', 'agent-x', { metadata: ownedBy('DaemonSet', 'agent'), status: isReady });
    expect(notRunning([served('DaemonSet', 'agent', { status }), pod], 'agent-1')).toMatchObject([
      { name: 'agent', ready: 0, wanted: 1, node: 'agent-1', reason: 'the node agent-1 is not ready' },
    ]);
  });

  describe('whose pod is new', () => {
    const of = (uid: string, fieldPath?: string) => ({ name: 'db-0', uid, fieldPath });
    const normal = { type: 'Normal' };
    const stopped = (uid: string, agoS: number, path = 'spec.containers{db}') =>
      event(of(uid, path), 'Killing', [agoS], normal);
    const lived = (fromS: number, toS: number) => [
      event(of(`${fromS}`), 'Scheduled', [fromS], normal),
      stopped(`${fromS}`, toS),
    ];
    const replaced = (...events: Served[]) => [
      db({ ageS: 90_000 }),
      dbPod({ status: creating, ageS: 5 }),
      ...events,
    ];
    const lasts = 'failed: it is starting, and it has lacked a pod for over 12 minutes';

    it.each<[string, readonly Served[], string]>([
      ['has worked', replaced(stopped('old', 9)), starts],
      [
        'has failed its probe while it ended',
        replaced(stopped('old', 9), event(of('old'), 'Unhealthy', [8, 6])),
        starts,
      ],
      [
        'has failed its probe days ago too',
        replaced(stopped('old', 9), event(of('old'), 'Unhealthy', [80_000, 6], { count: 4 })),
        starts,
      ],
      ['was new itself', replaced(...lived(300, 9), stopped('old', 305)), starts],
      [
        'has failed its probe for an hour',
        replaced(stopped('old', 9), event(of('old'), 'Unhealthy', [3600, 200])),
        lasts,
      ],
      ['has hung in an init container', replaced(stopped('old', 9, 'spec.initContainers{wait}')), lasts],
      ['was the third of a row', replaced(...lived(250, 9), ...lived(500, 255), ...lived(750, 505)), lasts],
    ])('and the pod before it %s', (_what, objects, expected) => {
      expect(states(objects)).toEqual([expected]);
    });

    it('has failed if Kubernetes has called it unavailable for long, but is awaited all the same', () => {
      const status = condition('Available', 'False', { lastTransitionTime: ago(720) });
      const objects = [...web(0, { status }), podOfWeb({ status: creating, ageS: 5 })];
      expect(states(objects)).toEqual([lasts]);
      expect(atPresent(notRunning(objects))).toMatchObject([{ isStarting: true }]);
    });
  });

  it('that has crashed often and runs again has failed, but is not awaited', () => {
    const crashed = container(
      { running: { startedAt: ago(25) } },
      { restartCount: 9, lastState: { terminated: { exitCode: 1 } } },
    );
    const objects = [
      ...web(1, { status: { readyReplicas: 2 } }),
      podOfWeb({ status: { ...crashed, ...isReady } }),
    ];
    expect(podLines(notRunning(objects))).toEqual([
      'shop/web: 2 of 2 run, it exits with code 1 (9 restarts), and has not run for 10 minutes since',
    ]);
    expect(atPresent(notRunning(objects))).toEqual([]);
  });
});

it.each<[string, Desired, readonly string[]]>([
  ['that may end, and has failed', { spec: { restartPolicy: 'Never' }, status: { phase: 'Failed' } }, []],
  ['that should run on, and was evicted', { status: { phase: 'Failed', reason: 'Evicted' } }, ['Pod one']],
  ['of an operator', { metadata: ownedBy('Cluster', 'db'), status: pullFails }, ['Cluster db']],
  ['that is static', { metadata: ownedBy('Node', 'agent-1'), status: pullFails }, ['Pod one']],
  [
    'in which k3s runs Helm',
    { metadata: { labels: { 'helmcharts.helm.cattle.io/chart': 'a' } }, status: pullFails },
    [],
  ],
])('a pod %s', (_what, pod, names) => {
  expect(notRunning([served('Pod', 'one', pod)]).map(({ kind, name }) => `${kind} ${name}`)).toEqual(names);
});

describe('Jobs', () => {
  const forbidden = 'pods "backup-" is forbidden: violates PodSecurity "restricted:latest"';
  const job = (ageS: number, status: object = {}, more: Desired = {}) =>
    served('Job', `backup-${ageS}`, { ageS, status: { startTime: ago(ageS), ...status }, ...more });
  const run = (ageS: number, status?: object) =>
    job(ageS, status, { metadata: ownedBy('CronJob', 'backup') });
  const podOf = (ageS: number, status: object) =>
    served('Pod', 'backup-x', {
      metadata: ownedBy('Job', `backup-${ageS}`),
      spec: { restartPolicy: 'OnFailure' },
      status,
    });
  const refused = (ageS: number, lastS = 1) =>
    event({ kind: 'Job', name: `backup-${ageS}`, uid: `backup-${ageS}` }, 'FailedCreate', [ageS, lastS], {
      message: `Error creating: ${forbidden}`,
    });
  const ended = (type: string) => ({ conditions: [{ type, status: 'True', message: 'over the limit' }] });
  const [complete, hasFailed] = [ended('Complete'), ended('Failed')];
  const works = container({ running: { startedAt: ago(3000) } });
  const retries = (restartCount: number) =>
    container({ terminated: { exitCode: 1, finishedAt: ago(5) } }, { restartCount });
  const isRefused = 'failed: its pods cannot be created: violates PodSecurity "restricted:latest"';
  const ofChart = { metadata: { labels: { 'helmcharts.helm.cattle.io/chart': 'a' } } };

  it.each<[string, readonly Served[], ...string[]]>([
    ['is complete', [job(9000, complete)]],
    ['has run for a day', [job(86_400, { active: 1, failed: 9 }), podOf(86_400, works)]],
    ['is suspended', [job(9000, {}, { spec: { suspend: true } })]],
    [
      'has failed',
      [job(9000, hasFailed)],
      'failed: the Job has failed, and counts until it is deleted: over the limit',
    ],
    [
      'has failed before the next of its operator',
      [hasFailed, complete].map((status, at) => job(900 - at, status, { metadata: ownedBy('Plan', 'a') })),
    ],
    [
      'lacks its image',
      [job(20, { active: 1 }), podOf(20, pullFails)],
      'failed: the image registry.lan/web:2 cannot be pulled',
    ],
    [
      'retries',
      [job(9000, { active: 1 }), podOf(9000, retries(6))],
      'starting: it exits with code 1 (6 restarts)',
    ],
    [
      'retries for ever',
      [job(3600, { active: 1 }), podOf(3600, retries(7))],
      'failed: it has failed 7 times in over an hour',
    ],
    ['backs off', [job(900, { failed: 6 }, { unchangedS: 320 })], 'starting: it waits for its next pod'],
    ['gets no pod', [job(660)], 'failed: its controller has not created a pod'],
    ['has just been refused', [job(59), refused(59)], isRefused.replace('failed', 'starting')],
    ['has been refused for a minute', [job(60), refused(60, 25)], isRefused],
    ['is refused its retry', [job(900, { failed: 1 }, { unchangedS: 70 }), refused(900)], isRefused],
    ['of a chart has failed', [job(900, hasFailed, ofChart)]],
    [
      'is a hook of Helm, and has failed',
      [job(900, hasFailed, { metadata: { annotations: { 'helm.sh/hook': 'test' } } })],
    ],
    ['of a chart is refused', [job(60, {}, ofChart), refused(60)], isRefused],
  ])('a Job that %s', (_what, objects, ...expected) => {
    expect(states(objects)).toEqual(expected);
  });

  const cron = (status: object, spec: object = {}) =>
    served('CronJob', 'backup', { ageS: 30 * 86_400, spec: { schedule: '*/5 * * * *', ...spec }, status });
  const times = (scheduledS: number, succeededS: number) => ({
    lastScheduleTime: ago(scheduledS),
    lastSuccessfulTime: ago(succeededS),
  });
  const active = (scheduledS: number, succeededS: number) => ({
    ...times(scheduledS, succeededS),
    active: [{}],
  });
  const lastFailed = 'failed: its latest run, the Job backup-60, has failed: over the limit';
  const [forbid, replace] = ['Forbid', 'Replace'].map((concurrencyPolicy) => ({ concurrencyPolicy }));
  const noJobs = event({ kind: 'CronJob', uid: 'backup' }, 'FailedCreate', [900, 90], {
    message: 'Error creating job: exceeded quota',
  });

  it.each<[string, readonly Served[], ...string[]]>([
    ['has not been due yet', [cron({}, { schedule: '@monthly' })]],
    ['is never due', [cron({}, { schedule: '0 0 31 2 *' })]],
    ['has failed last', [cron(times(60, 100)), run(120, complete), run(60, hasFailed)], lastFailed],
    ['runs again after a failure', [cron(active(1, 100)), run(60, hasFailed), run(1)], lastFailed],
    ['has succeeded since', [cron(times(60, 50)), run(120, hasFailed), run(60, complete)]],
    ['was run by hand since', [cron(times(60, 100)), run(60, hasFailed), run(5, complete)]],
    ['keeps no successful Jobs', [cron(times(9, 5)), run(60, hasFailed)]],
    [
      'is suspended',
      [cron(times(9000, 9900), { suspend: true }), run(60, hasFailed), run(900), refused(900)],
    ],
    [
      'has lost its failed Job',
      [cron(times(60, 100))],
      'failed: its latest run did not succeed, and the Job has been deleted',
    ],
    [
      'deletes its Jobs at once',
      [cron(times(60, 100), { jobTemplate: { spec: { ttlSecondsAfterFinished: 0 } } })],
    ],
    [
      'waits for a long Job',
      [cron(active(9000, 9200), forbid), run(9000, { active: 1 }), podOf(9000, works)],
    ],
    ['waits for a refused Job', [cron(active(9000, 9200), forbid), run(9000), refused(9000, 200)], isRefused],
    [
      'replaces refused Jobs',
      [cron(active(5, 200), replace), run(5), refused(5), refused(65, 30)],
      isRefused,
    ],
    [
      'replaces Jobs that hang',
      [cron(active(5, 990), replace), run(5, { active: 1 }), podOf(5, works)],
      'failed: its Jobs are replaced before they end',
    ],
    ['has missed one run', [cron(times(1199, 1190))]],
    ['is not scheduled', [cron(times(1200, 1190))], 'failed: it has missed two runs in a row'],
    [
      'may create no Job',
      [cron(times(1200, 1190)), noJobs],
      'failed: its Jobs cannot be created: exceeded quota',
    ],
  ])('a CronJob that %s', (_what, objects, ...expected) => {
    expect(states(objects)).toEqual(expected);
    for (const one of notRunning(objects)) expect(one).toMatchObject({ kind: 'CronJob', name: 'backup' });
  });
});
