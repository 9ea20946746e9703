import { expect, test } from 'vitest';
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
  const pod = 'pod kube-system\tweb\tPending\t0\tImagePullBackOff\tBack-off pulling image "helm:1"';
  expect(chartsIn(chartLine({}), pod)[0]).toMatchObject({
    state: 'failed',
    reason: 'Back-off pulling image "helm:1"',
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
