import { describe, expect, test } from 'vitest';
import { contentDigest } from '../../../../src/k3s/charts/desired-chart.ts';
import { type HelmChart, helmCharts } from '../../../../src/k3s/charts/facts/helm-charts.ts';
import { ApiFailure } from '../../../../src/kubernetes/api-failure.ts';
import { readFrom, type Served } from '../../../kubernetes/api-with.ts';
import { clusterWith, object } from '../../facts/cluster-with.ts';
import { chartObject, type HelmObjects, jobPod, revision, withHelm } from '../helm-objects.ts';

async function chartsIn(objects: HelmObjects, more: Served = {}): Promise<readonly HelmChart[]> {
  const found = await readFrom({ ...withHelm(objects), ...more }, helmCharts);
  return 'charts' in found ? found.charts : [];
}

test('the newest revision of a release says whether its chart is deployed', async () => {
  const revisions = [
    revision(10, 'deployed'),
    revision(9, 'failed'),
    revision(11, 'failed', {}, { namespace: 'other' }),
  ];
  expect(await chartsIn({ revisions })).toEqual([
    {
      name: 'web',
      namespace: 'kube-system',
      targetNamespace: 'shop',
      chart: 'web',
      version: '1.2.0',
      state: 'deployed',
      reason: '',
      owner: 'fleet',
      isAwaited: false,
      isOverdue: true,
      createdAt: '2026-01-01T00:00:00Z',
      hasSucceeded: true,
      spec: chartObject().spec,
    },
  ]);
});

test('a failed chart tells why, in the words of Helm, and nothing else of its release', async () => {
  const description = 'Upgrade "web" failed: no matches\nensure CRDs are installed first';
  const failed = revision(10, 'failed', { info: { description }, config: { password: 'hunter2' } });
  const [chart] = await chartsIn({ revisions: [revision(9, 'superseded'), failed] });
  expect(chart).toMatchObject({ state: 'failed', reason: description, hasSucceeded: true });
  expect(JSON.stringify(chart)).not.toContain('hunter2');
  const damaged = { ...failed, data: { release: 'hunter2' } };
  expect((await chartsIn({ revisions: [damaged] }))[0]?.reason).toBe('Helm gives no reason');
});

test('a chart without a release is being installed, or its pod says why it cannot be', async () => {
  expect(await chartsIn({ pods: [jobPod('web', 'Running')] })).toMatchObject([
    { state: 'installing', reason: '' },
  ]);
  const waiting = { reason: 'ImagePullBackOff', message: 'Back-off pulling image "helm:1"' };
  expect(await chartsIn({ pods: [jobPod('web', 'Pending', { state: { waiting } })] })).toMatchObject([
    { state: 'failed', reason: waiting.message },
  ]);
});

describe('a job whose attempt has failed', () => {
  const noCrds =
    'Error: INSTALLATION FAILED: execution error at (web/a.yaml:4:7): Required CRDs are missing.';
  const refused = 'Error: Get "https://charts.example.org": connection refused';
  const at = (second: number): string => `2026-01-01T00:00:${second}Z`;
  const lastState = { terminated: { exitCode: 1, startedAt: at(20), finishedAt: at(30) } };
  const failing = (
    restartCount: number,
    log: string,
    others: readonly object[] = [],
    state = {},
  ): HelmObjects => ({
    pods: [jobPod('web', 'Running', { restartCount, lastState, state }), ...others],
    log,
  });
  const crdJob = (phase: string, finishedAt?: string): readonly object[] => [
    jobPod('crds', phase, { state: { terminated: finishedAt && { exitCode: 0, finishedAt } } }),
  ];
  const failedRelease = {
    ...failing(0, ''),
    revisions: [revision(1, 'failed', { info: { description: 'failed calling webhook' } })],
  };

  test.each<[string, HelmObjects, HelmChart['state']]>([
    ['once', failing(0, noCrds), 'installing'],
    ['in an upgrade', { ...failing(0, noCrds), revisions: [revision(1, 'deployed')] }, 'installing'],
    ['while another job runs', failing(4, noCrds, crdJob('Running')), 'installing'],
    ['before another job ended', failing(4, noCrds, crdJob('Succeeded', at(25))), 'installing'],
    ['four times, after the other jobs', failing(3, noCrds, crdJob('Succeeded', at(15))), 'failed'],
    ['four times, and runs again', failing(4, noCrds, [], { running: { startedAt: at(50) } }), 'failed'],
    ['for minutes beside another job', failing(6, noCrds, crdJob('Running')), 'failed'],
    ['with a transient error', failing(4, refused), 'installing'],
    ['with a transient error for minutes', failing(6, refused), 'failed'],
    ['with a permanent error', failing(0, 'Error: no chart version found for web-9'), 'failed'],
    ['and left a failed release', failedRelease, 'installing'],
  ])('%s', async (_, objects, state) => {
    expect((await chartsIn(objects))[0]?.state).toBe(state);
  });

  test('has failed if its policy forbids a retry of the release', async () => {
    const charts = [chartObject('web', { failurePolicy: 'abort' })];
    expect((await chartsIn({ ...failedRelease, charts }))[0]?.state).toBe('failed');
  });

  test('names the cause of a retry, and no failure', async () => {
    expect((await chartsIn(failing(0, noCrds)))[0]?.reason).toBe(
      'Helm will retry: Required CRDs are missing.',
    );
  });

  test('has its last unexpected error in the log before its restart, without the traced commands', async () => {
    const previous =
      'Error: first\n+ helm install\nError: second\n\n   in  a.yaml\n+ exit --set key=1\nError: no repositories\n';
    const logs = { '/api/v1/namespaces/kube-system/pods/web-1/log?previous=true&tailLines=100': previous };
    const [chart] = await chartsIn(failing(6, '+ helm status\nError: release: not found\n'), logs);
    expect(chart?.reason).toBe('Error: second\nin a.yaml');
  });
});

test('the version is in the object, in the name of the archive or in the release', async () => {
  const chart = 'https://%{KUBERNETES_API}%/static/charts/traefik-crd-39.0.5+up39.0.5.tgz';
  const traefik = chartObject(
    'traefik-crd',
    { chart, targetNamespace: undefined, version: undefined },
    { 'objectset.rio.cattle.io/owner-name': 'traefik' },
  );
  expect(await chartsIn({ charts: [traefik] })).toMatchObject([
    { version: '39.0.5+up39.0.5', owner: 'k3s', targetNamespace: 'kube-system' },
  ]);
  const revisions = [revision(1, 'deployed', { chart: { metadata: { version: '2.0.1' } } })];
  const charts = [chartObject('web', { version: undefined })];
  expect((await chartsIn({ charts, revisions }))[0]?.version).toBe('2.0.1');
});

describe('a chart whose job has succeeded, and that has no release', () => {
  const ended = (finishedAt: string) => [
    jobPod('web', 'Succeeded', { state: { terminated: { exitCode: 0, finishedAt } } }),
  ];
  const listed = clusterWith([]);

  test('has failed', async () => {
    expect(await chartsIn({ pods: ended('2026-01-01T00:00:00Z') }, listed)).toMatchObject([
      { state: 'failed', reason: 'Helm has no release of it' },
    ]);
  });

  test('is left to a tool that has taken over its objects', async () => {
    const taken = object('v1', 'ConfigMap', {
      annotations: { 'meta.helm.sh/release-name': 'web', 'argocd.argoproj.io/tracking-id': 'a' },
    });
    expect(await chartsIn({ pods: ended('2026-01-01T00:00:00Z') }, clusterWith([taken]))).toMatchObject([
      { state: 'deployed' },
    ]);
  });

  test.each([
    ['stores it in a ConfigMap', chartObject('web', { driver: 'configmap' })],
    [
      'is not managed by k3s any more',
      chartObject('web', {}, { 'helmcharts.helm.cattle.io/unmanaged': 'true' }),
    ],
  ])('has not failed if it %s', async (_name, chart) => {
    expect(await chartsIn({ charts: [chart], pods: ended('2026-01-01T00:00:00Z') }, listed)).toMatchObject([
      { state: 'deployed' },
    ]);
  });

  test('is still being installed if the job has only just ended', async () => {
    expect(await chartsIn({ pods: ended('2027-01-15T07:59:59Z') }, listed)).toMatchObject([
      { state: 'installing' },
    ]);
  });
});

test('the content of a chart is known by its sum', async () => {
  const charts = await chartsIn({ charts: [chartObject('b'), chartObject('a', { chartContent: 'H4sI' })] });
  expect(charts.map(({ spec }) => spec.chartContent)).toEqual([contentDigest('H4sI'), undefined]);
});

test.each(['/apis/helm.cattle.io/v1/helmcharts', '/api/v1/secrets'])(
  'an API that does not list %s is no cluster without charts',
  async (path) => {
    const served = { ...withHelm({}), [path]: new ApiFailure('connection refused') };
    expect(await readFrom(served, helmCharts)).toEqual({ unavailable: 'connection refused' });
  },
);

test('a cluster without the Helm controller has no charts', async () => {
  const served = { ...withHelm({}), '/apis/helm.cattle.io/v1/helmcharts': undefined };
  expect(await readFrom(served, helmCharts)).toMatchObject({ charts: [] });
});
