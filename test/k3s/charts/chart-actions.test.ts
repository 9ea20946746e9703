import { describe, expect, test } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { chartActions, installWaits } from '../../../src/k3s/charts/chart-actions.ts';
import { desiredChart } from '../../../src/k3s/charts/desired-chart.ts';
import type { HelmChart } from '../../../src/k3s/charts/facts/helm-charts.ts';
import { troubledPods } from '../../../src/k3s/charts/facts/helm-workloads.ts';
import { allowPrivilegedPods } from '../../../src/k3s/charts/pod-security.ts';
import { protectRelease } from '../../../src/k3s/charts/release-data.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import type { ApiWrite, ApiWrites } from '../../../src/kubernetes/api-write.ts';
import { readFrom, type Served } from '../../kubernetes/api-with.ts';
import { clusterWith, object } from '../facts/cluster-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { chartObject, chartsPath, jobPod, revision, withHelm } from './helm-objects.ts';

const charts = [{ name: 'web', repository: 'https://charts.example.org', namespace: 'shop' }];
const host = (await nodesOf({ vars: { charts } }))('s1');
const [chart = expect.unreachable()] = settingsOf(host).charts;
const delay = { current: undefined, update: async () => {} };

/** One poll: `true` if the wait ends, else its writes. */
async function poll(wait: Wait, served: Served): Promise<true | readonly string[]> {
  const value = await readFrom(served, wait.fact);
  if (wait.holds(value) === true) return true;
  return ((wait.retry?.(value) ?? []) as ApiWrites)
    .flat()
    .map(
      ({ method, path, body }) =>
        `${method} ${decodeURIComponent(path)}${method === 'PATCH' ? ` ${JSON.stringify(body)}` : ''}`,
    );
}

const annotation = (key: string, value: string | null, path = `${chartsPath}/web`): string =>
  `PATCH ${path} ${JSON.stringify({ metadata: { annotations: { [key]: value } } })}`;
const unmanaged = 'helmcharts.helm.cattle.io/unmanaged';
const paused = [chartObject('web', {}, { [unmanaged]: 'fleet' })];
const deleteJob = 'DELETE /apis/batch/v1/namespaces/kube-system/jobs/helm-install-web';
const stop = [
  deleteJob,
  'DELETE /api/v1/namespaces/kube-system/pods?labelSelector=helmcharts.helm.cattle.io/chart=web',
];
const pods = [jobPod('web', 'Running')];

describe('the data of a release', () => {
  const claim = object('v1', 'PersistentVolumeClaim', {
    annotations: { 'meta.helm.sh/release-name': 'web' },
  });
  const served = { ...clusterWith([claim]), ...withHelm({ revisions: [revision(1, 'deployed')] }) };
  const write = { method: 'PATCH', path: '', body: {} } satisfies ApiWrite;

  test('is protected as it is found right before the upgrade', async () => {
    const wait = protectRelease(chart);
    expect(await poll(wait, served)).toEqual([
      annotation('helm.sh/resource-policy', 'keep', '/api/v1/namespaces/shop/persistentvolumeclaims/a'),
    ]);
    wait.written?.([{ write, failure: undefined }]);
    expect(await poll(wait, served)).toBe(true);
  });

  test('holds the upgrade up if it cannot be listed or protected', async () => {
    const wait = protectRelease(chart);
    for (const path of ['/api/v1/persistentvolumeclaims', '/api/v1/namespaces/shop/secrets'])
      expect(await poll(wait, { ...served, [path]: new ApiFailure('down') })).toEqual([]);
    wait.written?.([{ write, failure: new ApiFailure('denied', { status: 400 }) }]);
    expect(await poll(wait, served)).not.toBe(true);
    expect(wait.hopeless?.({}, {})).toBe('denied');
  });

  test('is not looked for before the first installation', async () => {
    expect(await poll(protectRelease(chart), withHelm({}))).toBe(true);
  });
});

describe('before a change', () => {
  function waitBefore(state: HelmChart['state'] | undefined): Wait {
    const desired = desiredChart(chart, { files: new Map(), airgap: undefined }, host);
    const there = state && ({ state, spec: {} } as HelmChart);
    return chartActions(desired, { spec: {}, newSecret: undefined }, there, false, delay)[1] as Wait;
  }

  test('the present job of a deployed chart is noted', async () => {
    const wait = waitBefore('deployed');
    expect(await poll(wait, withHelm({ job: 'job' }))).toEqual([annotation('fleet.k3s/chart', 'job')]);
    expect(await poll(wait, withHelm({ job: 'old' }))).toBe(true);
  });

  test('a failed chart is paused until its job and its pods are gone', async () => {
    const wait = waitBefore('failed');
    expect(await poll(wait, withHelm({ job: 'job', pods }))).toEqual([
      annotation(unmanaged, 'fleet'),
      ...stop,
    ]);
    expect(await poll(wait, withHelm({ charts: paused, pods }))).toEqual(stop);
    expect(await poll(wait, withHelm({ charts: paused }))).toBe(true);
  });

  test('a job without a chart is deleted, but not that of a chart which somebody has created meanwhile', async () => {
    expect(await poll(waitBefore(undefined), withHelm({ charts: [], job: 'job' }))).toEqual([deleteJob]);
    expect(await poll(waitBefore(undefined), withHelm({ job: 'job' }))).toBe(true);
  });
});

test('a retry deletes the failed revisions and resumes the chart only when the old pod is gone', async () => {
  const wait = installWaits(chart, delay)[0] as Wait;
  const revisions = [revision(1, 'failed')];
  expect(await poll(wait, withHelm({ revisions, job: 'job', pods }))).toEqual([
    annotation(unmanaged, 'fleet'),
    ...stop,
  ]);
  expect(await poll(wait, withHelm({ revisions, charts: paused, pods }))).toEqual(stop);
  expect(await poll(wait, withHelm({ revisions, charts: paused }))).toEqual([
    'DELETE /api/v1/namespaces/shop/secrets?labelSelector=owner=helm,name=web,status=failed',
    annotation(unmanaged, null),
  ]);
});

test('an existing namespace gets the level privileged only while it has none', async () => {
  const wait = allowPrivilegedPods('disks')[1] as Wait;
  const level = 'pod-security.kubernetes.io/enforce';
  const withLabels = (labels: object): Served => ({
    '/api/v1/namespaces/disks': { metadata: { labels, resourceVersion: '7' } },
  });
  expect(await poll(wait, withLabels({}))).toEqual([
    `PATCH /api/v1/namespaces/disks {"metadata":{"labels":{"${level}":"privileged"},"resourceVersion":"7"}}`,
  ]);
  expect(await poll(wait, withLabels({ [level]: 'baseline' }))).toBe(true);
});

test('the pods of a chart that do not start are named with their last event', async () => {
  const podOf = (name: string, status: object) => ({
    metadata: { namespace: 'shop', name },
    spec: { nodeName: 's1' },
    status,
  });
  const served = {
    '/api/v1/namespaces/shop/pods': [
      podOf('hook', { phase: 'Succeeded' }),
      podOf('web-0', { containerStatuses: [{ state: { waiting: { reason: 'PodInitializing' } } }] }),
    ],
    '/api/v1/namespaces/shop/events': [
      { involvedObject: { namespace: 'shop', name: 'web-0' }, type: 'Warning', message: 'no such secret' },
    ],
  };
  expect(await readFrom(served, troubledPods('shop'))).toBe('pod web-0: it has not started: no such secret');
});
