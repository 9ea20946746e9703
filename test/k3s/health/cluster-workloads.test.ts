import { describe, expect, test } from 'vitest';
import { type ClusterWorkloads, clusterWorkloads } from '../../../src/k3s/health/facts/cluster-workloads.ts';
import { notRunningIn } from '../../../src/k3s/health/not-running.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { readyNodes } from '../../../src/k3s/pods/pod-verdict.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom, type Served } from '../../kubernetes/api-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { ago, type Desired, nowS, ownedBy, served } from './workload-objects.ts';

const empty: Served = Object.fromEntries(
  [
    ...['deployments', 'statefulsets', 'daemonsets', 'replicasets'].map(
      (plural) => `/apis/apps/v1/${plural}`,
    ),
    ...['deployments', 'daemonsets'].map((plural) => `/apis/apps/v1/namespaces/kube-system/${plural}`),
    ...['/api/v1/pods', '/api/v1/secrets', '/api/v1/replicationcontrollers'],
    ...['/apis/batch/v1/cronjobs', '/apis/batch/v1/jobs', '/apis/policy/v1/poddisruptionbudgets'],
  ].map((path) => [path, []]),
);

async function read(api: Parameters<typeof readFrom>[0], files = '', vars = {}) {
  const fact = clusterWorkloads(k3sNode((await nodesOf({ vars }))('s1')));
  return (await readFrom(api, fact, () => ({ stdout: files }))) as ClusterWorkloads;
}

const verdictsOn = async (api: Parameters<typeof readFrom>[0]) => notRunningIn(await read(api), readyNodes);

const pod = (name: string, status: object, metadata: object = {}) => ({
  metadata: { namespace: 'shop', name, creationTimestamp: ago(3600), ...metadata },
  spec: { nodeName: 'agent-1', restartPolicy: 'Always', containers: [{ env: [{ value: 'secret' }] }] },
  status,
});

test('an API that does not answer has not said that there is nothing', async () => {
  const failing = { ...empty, '/api/v1/pods': new ApiFailure('no TLS handshake in time') };
  expect(await read(failing)).toEqual({ unavailable: 'no TLS handshake in time' });
});

test('the secrets in a spec are left out, and no event is read while all runs', async () => {
  const healthy = pod('web', { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
  const api = apiWith({ ...empty, '/api/v1/pods': [healthy] }, nowS);
  const workloads = await read(api);
  expect(workloads.pods).toHaveLength(1);
  expect(JSON.stringify(workloads)).not.toContain('secret');
  expect(api.asked.join()).not.toContain('events');
});

test('events explain a pod that is being created, and a Job without a pod', async () => {
  const status = { containerStatuses: [{ state: { waiting: { reason: 'ContainerCreating' } } }] };
  const warning = { firstTimestamp: ago(70), lastTimestamp: ago(1), count: 5, type: 'Warning' };
  const verdicts = await verdictsOn({
    ...empty,
    '/api/v1/pods': [pod('web', status)],
    '/apis/batch/v1/jobs': [served('Job', 'seed', { ageS: 70 })],
    '/api/v1/events?fieldSelector=involvedObject.kind=Pod': [
      { ...warning, involvedObject: { kind: 'Pod', namespace: 'shop', name: 'web' }, message: 'no volume' },
    ],
    '/api/v1/events?fieldSelector=reason=FailedCreate': [
      {
        ...warning,
        involvedObject: { kind: 'Job', uid: 'seed' },
        reason: 'FailedCreate',
        message: 'no account',
      },
    ],
  });
  expect(verdicts.map(({ reason }) => reason)).toEqual([
    'its pods cannot be created: no account',
    'it has not started: no volume',
  ]);
});

test('the pods of a ReplicaSet without a template hash count for its Deployment', async () => {
  const status = { replicas: 1, updatedReplicas: 1, readyReplicas: 1 };
  const ready = { conditions: [{ type: 'Ready', status: 'True' }] };
  const verdicts = await verdictsOn({
    ...empty,
    '/apis/apps/v1/deployments': [served('Deployment', 'web', { status })],
    '/apis/apps/v1/replicasets': [
      served('ReplicaSet', 'front', { metadata: ownedBy('Deployment', 'web'), status }),
    ],
    '/api/v1/pods': [pod('front-x', ready, ownedBy('ReplicaSet', 'front'))],
  });
  expect(verdicts).toEqual([]);
});

const scaled = (observedGeneration: number) =>
  served('Deployment', 'web', {
    metadata: { generation: 2 },
    spec: { replicas: 0 },
    status: { observedGeneration },
  });
const longJob = (status: object) => served('Job', 'dump', { status });

test.concurrent.each([
  ['a workload that has just been scaled', '/apis/apps/v1/deployments', [scaled(1), scaled(2)]],
  [
    'a long Job whose pod has just ended',
    '/apis/batch/v1/jobs',
    [longJob({ active: 1 }), longJob({ conditions: [{ type: 'Complete', status: 'True' }] })],
  ],
])('%s is read again', async (_what, path, readings) => {
  const api = Object.defineProperty({ ...empty }, path, { get: () => [readings.shift()] });
  expect(await verdictsOn(api)).toEqual([]);
});

describe('a budget that is not met', () => {
  const labels = { app: 'db' };
  const withBudget = (more: Served, budget: Desired = {}): Served => ({
    ...empty,
    '/apis/example.org/v1': {
      resources: [{ name: 'clusters', kind: 'Cluster', namespaced: true, verbs: [] }],
    },
    '/apis/policy/v1/poddisruptionbudgets': [
      served('PodDisruptionBudget', 'db-primary', {
        ...{ metadata: ownedBy('Cluster', 'db'), spec: { selector: { matchLabels: labels } } },
        ...{ status: { currentHealthy: 0, desiredHealthy: 1 }, ...budget },
      }),
    ],
    ...more,
  });
  const owner = (more: Desired) => ({
    '/apis/example.org/v1/namespaces/shop/clusters/db': served('Cluster', 'db', more),
  });
  const ofOperator = (ageS: number, own: object = labels) => ({
    '/api/v1/pods': [served('Pod', 'db-1', { ageS, metadata: { ...ownedBy('Cluster', 'db'), labels: own } })],
  });
  const job = served('Job', 'db-restore', { metadata: ownedBy('Cluster', 'db'), ageS: 90 });
  const atZero = served('StatefulSet', 'db', { spec: { replicas: 0, template: { metadata: { labels } } } });
  const [failed, starting] = ['failed', 'starting'].map((state) => `PodDisruptionBudget ${state}`) as [
    string,
    string,
  ];

  test.each<[string, Served, ...string[]]>([
    ['has failed if the pod of its operator is gone', withBudget(owner({ spec: { instances: 1 } })), failed],
    ['also without an owner', withBudget({}, { metadata: {} }), failed],
    [
      'also if its owner cannot be read',
      withBudget({ '/apis/example.org/v1': new ApiFailure('down') }),
      failed,
    ],
    ['but only after a minute', withBudget({}, { unchangedS: 59 }), starting],
    [
      'and not while a Job prepares the database',
      withBudget({ '/apis/batch/v1/jobs': [job] }),
      starting,
      'Job starting',
    ],
    ['or a pod starts that it will cover', withBudget(ofOperator(90, {})), starting, 'Cluster starting'],
    ['leaves a pod that exists to its own verdict', withBudget(ofOperator(900)), 'Cluster failed'],
    [
      'does not count for a hibernated database',
      withBudget(owner({ metadata: { annotations: { 'cnpg.io/hibernation': 'on' } } })),
    ],
    ['or one without instances', withBudget(owner({ spec: { instances: 0 } }))],
    ['or a workload at 0', withBudget({ '/apis/apps/v1/statefulsets': [atZero] })],
  ])('%s', async (_what, objects, ...expected) => {
    const states = (await verdictsOn(objects)).map(
      ({ kind, isStarting }) => `${kind} ${isStarting ? 'starting' : 'failed'}`,
    );
    expect(states.sort()).toEqual(expected.sort());
  });
});

describe('an add-on without a Deployment', () => {
  const applied = {
    '/apis/k3s.cattle.io/v1/namespaces/kube-system/addons/coredns': { spec: { checksum: 'a' } },
  };
  const chart = {
    '/apis/helm.cattle.io/v1/helmcharts': [
      { metadata: { namespace: 'kube-system', name: 'traefik', creationTimestamp: ago(5) } },
    ],
  };
  const release = {
    '/api/v1/secrets': [
      {
        metadata: { namespace: 'kube-system', labels: { name: 'traefik', version: '1', status: 'deployed' } },
      },
    ],
  };
  const renamed = {
    '/apis/apps/v1/namespaces/kube-system/daemonsets': [
      { metadata: { name: 'ingress', annotations: { 'meta.helm.sh/release-name': 'traefik' } } },
    ],
  };

  test.each<[string, Served, object[]]>([
    ['coredns.yaml', {}, [{ name: 'coredns', reason: 'it is not installed yet', hasFailed: false }]],
    [
      'coredns.yaml\nold coredns.yaml',
      {},
      [{ reason: expect.stringContaining('has not installed'), hasFailed: true }],
    ],
    ['coredns.yaml', applied, [{ reason: expect.stringContaining('was deleted'), hasFailed: true }]],
    ['traefik.yaml', chart, [{ reason: 'Helm is installing its chart', hasFailed: false }]],
    ['traefik.yaml', { ...chart, ...release }, [{ name: 'traefik', hasFailed: true }]],
    ['traefik.yaml', { ...chart, ...release, ...renamed }, []],
  ])('of %s is judged by its installation (%#)', async (file, objects, absent) => {
    expect((await read({ ...empty, ...objects }, file)).absentAddons).toMatchObject(absent);
  });

  test('does not count if it is disabled, although k3s has not deleted its file yet', async () => {
    const vars = { server_config_yaml: 'disable: [local-storage]\ndisable-helm-controller: true' };
    expect((await read(empty, 'local-storage.yaml\ntraefik.yaml', vars)).absentAddons).toEqual([]);
  });
});
