import { expect, it } from 'vitest';
import { removedAddons } from '../../../../src/k3s/manifests/facts/removed-addons.ts';
import { ApiFailure } from '../../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom, type Served } from '../../../kubernetes/api-with.ts';
import { addon, clusterWith, definitionOf, object, ofAddon } from '../../facts/cluster-with.ts';

const database = object('db.example.org/v1', 'Database');
const cluster = clusterWith([
  addon('app'),
  object('v1', 'Namespace', { ...ofAddon('app'), namespace: undefined, name: 'shop' }),
  definitionOf(database, ofAddon('app')),
  database,
  object('v1', 'Secret', ofAddon('other')),
  object('metrics.k8s.io/v1beta1', 'PodMetrics'),
  object('extra.example.org/v1', 'Extra', { namespace: 'other' }),
]);
const down = new ApiFailure('the service is down', { status: 503 });
const read = (more: Served) =>
  readFrom({ ...cluster, ...more }, removedAddons('/m', []), () => ({ stdout: 'gone app.yaml\n' }));

it('the API is not asked unless a file has left', async () => {
  const api = apiWith({});
  expect((await readFrom(api, removedAddons('/m', []))).files).toEqual([]);
  expect(api.asked).toEqual([]);
});

it('the objects come with all that is in their namespaces and of their CRDs, also without metrics', async () => {
  const { objects, contents, instances } = await read({ '/apis/metrics.k8s.io/v1beta1': down });
  expect(objects).toMatchObject([
    { path: '/api/v1/namespaces/shop', dataReason: '' },
    { dataReason: 'definition' },
  ]);
  expect(contents.get('shop')?.map(({ kind }) => kind)).toEqual(['Secret', 'Database']);
  expect(instances.get('databases.db.example.org')).toMatchObject([{ kind: 'Database' }]);
});

it('a namespace may have data if the kinds of a group are unknown', async () => {
  expect((await read({ '/apis/extra.example.org/v1': down })).objects[0]?.dataReason).toBe('unknown');
});

it.each(['/api/v1/namespaces/shop/secrets', '/apis/db.example.org/v1/databases', '/apis'])(
  'no object is reported if %s fails',
  async (path) => {
    expect(await read({ [path]: down })).toMatchObject({
      files: [{ name: 'app.yaml' }],
      objects: [],
      unavailable: 'the service is down',
    });
  },
);
