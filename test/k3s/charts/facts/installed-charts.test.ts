import { expect, test } from 'vitest';
import { secretDigest } from '../../../../src/k3s/charts/desired-chart.ts';
import { installedCharts } from '../../../../src/k3s/charts/facts/installed-charts.ts';
import { holdingsText } from '../../../../src/k3s/charts/holding.ts';
import { ApiFailure } from '../../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom, type Served } from '../../../kubernetes/api-with.ts';
import { clusterWith, object, type TestObject } from '../../facts/cluster-with.ts';
import { chartObject, chartsPath, type HelmObjects, revision, withHelm } from '../helm-objects.ts';

const clusterOf = (helm: HelmObjects, ...objects: readonly TestObject[]): Served => ({
  ...clusterWith(objects),
  ...withHelm(helm),
});
const deployed = { revisions: [revision(1, 'deployed')] };
const ofWeb = { annotations: { 'meta.helm.sh/release-name': 'web' } };

async function holdingsIn(served: Served): Promise<readonly string[]> {
  const { holdings } = await readFrom(served, installedCharts([], false));
  return [...holdings].map(([chart, held]) => `${chart}: ${holdingsText(held)}`);
}

test('a cluster without charts of fleet costs one request', async () => {
  const api = apiWith(withHelm({ charts: [chartObject('traefik', {}, {})] }));
  expect(await readFrom(api, installedCharts([], false))).toMatchObject({ found: { charts: [] } });
  expect(api.asked).toEqual([chartsPath]);
});

test('installed charts cost four requests at once, and their Secrets are known by their digests', async () => {
  const data = { 'values.yaml': 'aHVudGVyMg==' };
  const api = apiWith({
    ...withHelm({ ...deployed, charts: [chartObject('web', { valuesSecrets: [] })] }),
    '/api/v1/namespaces/kube-system/secrets': [{ metadata: { name: 'fleet-chart-web-1' }, data }],
  });
  const reading = readFrom(api, installedCharts(['web'], true));
  expect(api.asked).toHaveLength(4);
  expect(await reading).toMatchObject({
    found: { secrets: new Map([['fleet-chart-web-1', secretDigest(data)]]) },
    takesSecrets: true,
  });
  expect(api.asked).toHaveLength(4);
});

test.each([
  [{ valuesSecrets: {} }, true],
  [{ valuesContent: {} }, false],
])('a HelmChart with the fields %j takes Secrets: %s', async (properties, takesSecrets) => {
  const definition = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/helmcharts.helm.cattle.io';
  const served = { ...withHelm({}), [definition]: { spec: { versions: [{ properties }] } } };
  expect(await readFrom(served, installedCharts(['web'], true))).toMatchObject({ takesSecrets });
});

test('charts that left the inventory have their claims, other volumes and CRDs listed once', async () => {
  const db = {
    manifest: 'volumeClaimTemplates:\n---\nkind: CustomResourceDefinition',
    files: [{ name: 'crds/a.yaml' }],
  };
  const helm = {
    charts: [chartObject('db'), chartObject('web'), chartObject('plain')],
    revisions: [
      revision(1, 'deployed', db, { name: 'db' }),
      revision(1, 'deployed', { manifest: '{"kind":"PersistentVolume"}' }),
      revision(1, 'deployed', { manifest: 'kind: ConfigMap' }, { name: 'plain' }),
    ],
  };
  const claim = object('v1', 'PersistentVolumeClaim', {
    name: 'data-db-0',
    labels: { 'app.kubernetes.io/instance': 'db' },
  });
  expect(await holdingsIn(clusterOf(helm, claim))).toEqual([
    'db: PersistentVolumeClaim data-db-0, definitions of custom resources',
    'web: volumes',
  ]);
});

test('an object whose controller may delete data is held, and so are objects that the API does not list', async () => {
  const finalized = object('v1', 'ConfigMap', { ...ofWeb, finalizers: ['example.org/drop'] });
  expect(await holdingsIn(clusterOf(deployed, finalized))).toEqual(['web: ConfigMap shop/a']);
  expect(await holdingsIn({ ...clusterOf(deployed), '/api/v1/services': new ApiFailure('down') })).toEqual([
    'web: objects that the API did not list',
  ]);
});

test.each([
  ['/api/v1/namespaces/shop/persistentvolumeclaims', new ApiFailure('down'), 'down'],
  [
    '/api/v1/namespaces/shop/secrets/sh.helm.release.v1.web.v1',
    { data: { release: 'hunter2' } },
    'revision 1 of the release shop/web cannot be read',
  ],
])('no chart is free of data if %s cannot be read', async (path, answer, unavailable) => {
  const { found } = await readFrom({ ...clusterOf(deployed), [path]: answer }, installedCharts([], false));
  expect(found).toEqual({ unavailable });
});

test('a release that Flux has taken over is reported', async () => {
  const taken = object('v1', 'ConfigMap', { ...ofWeb, labels: { 'helm.toolkit.fluxcd.io/name': 'web' } });
  const { takeovers } = await readFrom(clusterOf(deployed, taken), installedCharts([], false));
  expect(takeovers).toEqual(new Map([['web', { manager: 'Flux', of: 'release' }]]));
});
