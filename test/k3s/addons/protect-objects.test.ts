import { expect, it } from 'vitest';
import { addonPath } from '../../../src/k3s/addons/facts/owned-objects.ts';
import { protectAddons, protectExistingAddons } from '../../../src/k3s/addons/protect-objects.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { addon, clusterWith, object, ofAddon } from '../facts/cluster-with.ts';
import { runWait } from './run-wait.ts';

const own = ofAddon('app');
const claim = (name: string, more: object) =>
  object('v1', 'PersistentVolumeClaim', { name, uid: name, ...more });
const cluster = clusterWith([
  addon('app', '/v1, Kind=Secret', 'helm.cattle.io/v1, Kind=HelmChart', 'gone.example.org/v1, Kind=Thing'),
  claim('data', own),
  claim('kept', { ...own, labels: { 'objectset.rio.cattle.io/prune': 'false' } }),
  claim('foreign', ofAddon('other')),
  claim('of-chart', { annotations: { 'meta.helm.sh/release-name': 'a' } }),
  object('helm.cattle.io/v1', 'HelmChart', own),
  object('v1', 'Secret', own),
  object('v1', 'Secret', { ...own, name: 'taken', uid: 'taken', labels: { 'kapp.k14s.io/app': '1' } }),
]);
const refusal = new ApiFailure('the webhook is down', { status: 500 });

it.each([protectAddons, protectExistingAddons])(
  'objects with data or another manager are marked once',
  async (protect) => {
    const writes = await runWait(protect(['app'])[0], cluster);
    const labels = { 'objectset.rio.cattle.io/prune': 'false', 'fleet.k3s/protected': 'true' };
    expect(writes.map(({ path, body }) => [path.split('/').slice(-2).join('/'), body])).toEqual([
      [
        'addons/app',
        { metadata: { annotations: { 'fleet.k3s/gvks': expect.stringContaining('Kind=Secret;') } } },
      ],
      ['secrets/taken', { metadata: { labels } }],
      ['helmcharts/a', { metadata: { labels } }],
      ['persistentvolumeclaims/data', { metadata: { labels } }],
      [
        'persistentvolumeclaims/of-chart',
        { metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } } },
      ],
    ]);
  },
);

const listings = [addonPath(), '/api/v1/secrets', '/apis/helm.cattle.io/v1'];

it.each(listings)('no file is written if %s fails', async (path) => {
  for (const [wait] of [protectAddons(['app']), protectExistingAddons(['app'])])
    await expect(runWait(wait, { ...cluster, [path]: refusal })).rejects.toThrow(
      'cannot list the objects of app',
    );
});

it('nor if a mark is refused', async () => {
  await expect(runWait(protectAddons(['app'])[0], cluster, refusal)).rejects.toThrow('the webhook is down');
});

it('only a new file can be written before k3s runs', async () => {
  expect(await runWait(protectExistingAddons(['app'])[0], {})).toEqual([]);
  await expect(runWait(protectAddons(['app'])[0], {})).rejects.toThrow('cannot list');
});
