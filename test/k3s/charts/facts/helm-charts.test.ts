import { describe, expect, test } from 'vitest';
import { type HelmChart, parseHelmCharts } from '../../../../src/k3s/charts/facts/helm-charts.ts';

function chartLine(fields: {
  readonly name?: string;
  readonly target?: string;
  readonly chart?: string;
  readonly version?: string;
  readonly mark?: string;
  readonly addon?: string;
  readonly spec?: object;
}): string {
  const {
    name = 'web',
    target = 'shop',
    chart = 'web',
    version = '1.2.0',
    mark = 'yes',
    addon = '',
  } = fields;
  const spec = JSON.stringify(fields.spec ?? { chart });
  const made = '2026-01-01T00:00:00Z';
  return `chart ${['kube-system', name, target, chart, version, made, '', mark, '', '', addon, 'False', '', spec].join('\t')}`;
}

function chartsIn(...lines: readonly string[]): readonly HelmChart[] {
  const releaseInfo = parseHelmCharts({ code: 0, stdout: lines.join('\n'), stderr: '' });
  return 'charts' in releaseInfo ? releaseInfo.charts : [];
}

test('the newest revision of a release says whether its chart is deployed', () => {
  expect(
    chartsIn(chartLine({}), 'release shop web 10 deployed used', 'release other web 11 failed '),
  ).toEqual([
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
      createdAt: '2026-01-01T00:00:00Z',
      hasSucceeded: true,
      spec: { chart: 'web' },
    },
  ]);
});

test('a failed chart tells why, in the words of Helm', () => {
  const failed = [
    chartLine({}),
    'release shop web 10 failed used',
    String.raw`of shop web because Upgrade \"web\" failed: no matches\nensure CRDs are installed first`,
  ];
  expect(chartsIn(...failed)[0]).toMatchObject({
    state: 'failed',
    reason: 'Upgrade "web" failed: no matches\nensure CRDs are installed first',
    hasSucceeded: true,
  });
});

test('a chart without a release is being installed, or its pod says why it cannot be', () => {
  expect(chartsIn(chartLine({}), 'pod kube-system\tweb\tRunning\t0\t\t')[0]).toMatchObject({
    state: 'installing',
    reason: '',
  });
  const pod = 'pod kube-system\tweb\tPending\t0\t\t\t\t\tImagePullBackOff\tBack-off pulling image "helm:1"';
  expect(chartsIn(chartLine({}), pod)[0]).toMatchObject({
    state: 'failed',
    reason: 'Back-off pulling image "helm:1"',
  });
});

describe('a job whose attempt has failed', () => {
  const noCrds =
    'Error: INSTALLATION FAILED: execution error at (web/a.yaml:4:7): Required CRDs are missing.';
  const refused = 'Error: Get "https://charts.example.org": connection refused';
  const at = (second: number): string => `2026-01-01T00:00:${second}Z`;
  const failing = (restarts: number, error: string, runningSince = ''): readonly string[] => [
    `pod kube-system\tweb\tRunning\t${restarts}\t1\t${at(20)}\t${at(30)}\t${runningSince}\t\t\tweb-1`,
    `log kube-system web-1 ${error}`,
  ];
  const crdJob = (phase: string, finishedAt = ''): string =>
    `pod kube-system\tcrds\t${phase}\t0\t\t\t${finishedAt}\t\t\t\tcrds-1`;
  const failedRelease = ['release shop web 1 failed ', 'of shop web because failed calling webhook'];

  test.each<[string, readonly string[], HelmChart['state']]>([
    ['once', failing(0, noCrds), 'installing'],
    ['in an upgrade', [...failing(0, noCrds), 'release shop web 1 deployed used'], 'installing'],
    ['while another job runs', [...failing(4, noCrds), crdJob('Running')], 'installing'],
    ['before another job ended', [...failing(4, noCrds), crdJob('Succeeded', at(25))], 'installing'],
    ['four times, after the other jobs', [...failing(3, noCrds), crdJob('Succeeded', at(15))], 'failed'],
    ['four times, and runs again', failing(4, noCrds, at(50)), 'failed'],
    ['for minutes beside another job', [...failing(6, noCrds), crdJob('Running')], 'failed'],
    ['with a transient error', failing(4, refused), 'installing'],
    ['with a transient error for minutes', failing(6, refused), 'failed'],
    ['with a permanent error', failing(0, 'Error: no chart version found for web-9'), 'failed'],
    ['and left a failed release', [...failing(0, ''), ...failedRelease], 'installing'],
  ])('%s', (_, lines, state) => {
    expect(chartsIn(chartLine({}), ...lines)[0]?.state).toBe(state);
  });

  test('has failed if its policy forbids a retry of the release', () => {
    const chart = chartLine({ spec: { failurePolicy: 'abort' } });
    expect(chartsIn(chart, ...failing(0, ''), ...failedRelease)[0]?.state).toBe('failed');
  });

  test('names the cause of a retry, and no failure', () => {
    expect(chartsIn(chartLine({}), ...failing(0, noCrds))[0]?.reason).toBe(
      'Helm will retry: Required CRDs are missing.',
    );
  });
});

test('the version is in the object, in the name of the archive or in the release', () => {
  const archive = 'https://%{KUBERNETES_API}%/static/charts/traefik-crd-39.0.5+up39.0.5.tgz';
  const traefik = {
    name: 'traefik-crd',
    target: '',
    chart: archive,
    version: '',
    mark: '',
    addon: 'traefik',
  };
  expect(chartsIn(chartLine(traefik))[0]).toMatchObject({
    version: '39.0.5+up39.0.5',
    owner: 'k3s',
    targetNamespace: 'kube-system',
  });
  const newest = [
    chartLine({ version: '' }),
    'release shop web 1 deployed used',
    'of shop web version 2.0.1',
  ];
  expect(chartsIn(...newest)[0]?.version).toBe('2.0.1');
});

test('the content of a chart is known by its sum', () => {
  const charts = chartsIn(
    chartLine({ name: 'a', spec: { chartContent: '' } }),
    'content 11aa  -',
    chartLine({ name: 'b' }),
    chartLine({ name: 'c', spec: { chartContent: '' } }),
    'content 22bb  -',
  );
  expect(charts.map(({ spec }) => spec.chartContent)).toEqual(['11aa', undefined, '22bb']);
});

test('an API that does not answer is no cluster without charts', () => {
  expect(parseHelmCharts({ code: 1, stdout: '', stderr: 'connection refused\n' })).toEqual({
    unavailable: 'connection refused',
  });
  expect(parseHelmCharts({ code: 0, stdout: '', stderr: '' })).toMatchObject({ charts: [] });
});
