import { describe, expect, test } from 'vitest';
import { type ClusterWorkloads, clusterWorkloads } from '../../../src/k3s/health/facts/cluster-workloads.ts';
import { notRunningIn } from '../../../src/k3s/health/not-running.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom, type Served } from '../../kubernetes/api-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { ago, nowS, served } from './workload-objects.ts';

const empty: Served = Object.fromEntries(
  [
    ...['deployments', 'statefulsets', 'daemonsets'].map((plural) => `/apis/apps/v1/${plural}`),
    ...['deployments', 'daemonsets'].map((plural) => `/apis/apps/v1/namespaces/kube-system/${plural}`),
    ...['/api/v1/pods', '/api/v1/secrets', '/apis/batch/v1/cronjobs'],
  ].map((path) => [path, []]),
);

async function read(api: Parameters<typeof readFrom>[0], files = '', vars = {}) {
  const fact = clusterWorkloads(k3sNode((await nodesOf({ vars }))('s1')));
  return (await readFrom(api, fact, () => ({ stdout: files }))) as ClusterWorkloads;
}

const objectsIn = async (api: Parameters<typeof readFrom>[0]) => (await read(api)).objects;

const pod = (name: string, status: object, metadata: object = {}) => ({
  metadata: { namespace: 'shop', name, creationTimestamp: ago(3600), ...metadata },
  spec: { nodeName: 'agent-1', restartPolicy: 'Always', containers: [{ env: [{ value: 'secret' }] }] },
  status,
});

test('an API that does not answer has not said that there is nothing', async () => {
  const failing = { ...empty, '/api/v1/pods': new ApiFailure('no TLS handshake in time') };
  expect(await read(failing)).toEqual({ unavailable: 'no TLS handshake in time' });
});

test('healthy pods and the rest of a spec are left out', async () => {
  const healthy = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  const objects = await objectsIn({
    ...empty,
    '/api/v1/pods': [
      pod('unready', { phase: 'Running' }),
      pod('healthy', healthy),
      pod('restarted', { ...healthy, containerStatuses: [{ restartCount: 1 }] }),
      pod('released', healthy, { annotations: { 'fleet.k3s/released-template-hash': '5d8f' } }),
    ],
  });
  expect(objects.map(({ metadata }) => metadata.name)).toEqual(['unready', 'restarted', 'released']);
  expect(objects[0]).toEqual(served('Pod', 'unready', { status: { phase: 'Running' }, isReleased: false }));
  expect(objects[2]?.isReleased).toBe(true);
});

test.each([
  [5, undefined],
  [60, 'no volume'],
])('the event of a pod that is being created for %i s is %s', async (ageS, expected) => {
  const status = { containerStatuses: [{ state: { waiting: { reason: 'ContainerCreating' } } }] };
  const event = {
    involvedObject: { namespace: 'shop', name: 'web' },
    lastTimestamp: ago(1),
    type: 'Warning',
    message: 'no volume',
  };
  const pods = [pod('web', status, { creationTimestamp: ago(ageS) })];
  const [web] = await objectsIn(apiWith({ ...empty, '/api/v1/pods': pods, '/api/v1/events': [event] }, nowS));
  expect(web?.lastEvent).toBe(expected);
});

describe('a CronJob', () => {
  const job = (ageS: number, type?: string) => ({
    metadata: {
      name: `backup-${ageS}`,
      creationTimestamp: ago(ageS),
      ownerReferences: [{ kind: 'CronJob', uid: 'c' }],
    },
    status: {
      conditions: type && [{ type, status: 'True', message: 'Job has reached the specified backoff limit' }],
    },
  });
  const unsuccessful = { lastScheduleTime: ago(60), lastSuccessfulTime: ago(100) };
  const failed = 'its latest run, the Job backup-60, has failed: Job has reached the specified backoff limit';

  test.each<[string, object, object, object[], string[]]>([
    ['that has never run', {}, {}, [], []],
    ['whose latest run has failed', {}, unsuccessful, [job(120, 'Complete'), job(60, 'Failed')], [failed]],
    ['that runs again after a failure', {}, { active: [{}] }, [job(60, 'Failed'), job(1)], [failed]],
    ['that has succeeded since', {}, {}, [job(120, 'Failed'), job(60, 'Complete')], []],
    ['that was run by hand since', {}, unsuccessful, [job(60, 'Failed'), job(5, 'Complete')], []],
    ['that keeps no successful Jobs', {}, { lastSuccessfulTime: ago(5) }, [job(60, 'Failed')], []],
    ['that is suspended', { suspend: true }, unsuccessful, [job(60, 'Failed')], []],
    [
      'whose failed Job is deleted',
      {},
      unsuccessful,
      [],
      ['its latest run did not succeed, and the Job has been deleted'],
    ],
    [
      'whose Jobs are deleted at once',
      { jobTemplate: { spec: { ttlSecondsAfterFinished: 0 } } },
      unsuccessful,
      [],
      [],
    ],
  ])('%s', async (_name, spec, status, jobs, reasons) => {
    const cronJobs = [{ metadata: { namespace: 'shop', name: 'backup', uid: 'c' }, spec, status }];
    const workloads = await read({
      ...empty,
      '/apis/batch/v1/cronjobs': cronJobs,
      '/apis/batch/v1/jobs': jobs,
    });
    expect(notRunningIn(workloads, new Set())).toEqual(
      reasons.map((reason) => ({
        kind: 'CronJob',
        namespace: 'shop',
        name: 'backup',
        reason,
        isStarting: false,
      })),
    );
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
