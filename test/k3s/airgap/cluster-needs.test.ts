import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { needsOfCluster } from '../../../src/k3s/airgap/cluster-needs.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { nodesOf } from '../rules/inventory-of.ts';

/** Prints a pod with the image that the values name, in place of a chart. */
const helm = `#!/bin/sh
image=$(sed -n 's/.*"image":"\\([^"]*\\)".*/\\1/p')
[ -n "$image" ] || { echo "Error: $3 needs an image" >&2; exit 1; }
echo "kind: Pod
spec: {containers: [{image: $image}]}"
`;

let place: string;
beforeEach(() => {
  place = mkdtempSync(join(tmpdir(), 'fleet-needs-'));
  vi.stubEnv('FLEET_CACHE', join(place, 'cache'));
  vi.stubEnv('PATH', `${place}:/usr/bin:/bin`);
  writeFileSync(join(place, 'helm'), helm, { mode: 0o755 });
  mkdirSync(join(place, 'airgap', 'charts'), { recursive: true });
  mkdirSync(join(place, 'airgap', 'manifests'));
  writeFileSync(join(place, 'airgap', 'charts', 'shop-1.4.1.tgz'), '');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(place, { recursive: true, force: true });
});

async function needs(vars: Readonly<Record<string, unknown>>) {
  const host = (await nodesOf({ vars: { airgap_dir: join(place, 'airgap'), ...vars } }))('s1');
  return needsOfCluster(k3sNode(host), host).read();
}

it('are the images of the charts and manifests of the inventory and of the folder', async () => {
  const repository = 'https://charts.example.org';
  writeFileSync(join(place, 'values.yaml'), 'image: shop/api:1\n');
  writeFileSync(
    join(place, 'airgap', 'manifests', 'blog.yaml'),
    `kind: HelmChart
metadata: {name: blog}
spec:
  chart: https://%{KUBERNETES_API}%/static/charts/shop-1.4.1.tgz
  valuesContent: "image: shop/blog:1"
---
kind: HelmChart
metadata: {name: wiki}
spec: {repo: "${repository}", chart: wiki}
`,
  );
  const found = await needs({
    charts: [
      { name: 'web', repository, chart: 'shop', version: '~1.4', values: { image: 'shop/web:2' } },
      {
        name: 'api',
        chart: join(place, 'airgap', 'charts', 'shop-1.4.1.tgz'),
        values_files: [join(place, 'values.yaml')],
      },
      { name: 'bare', repository, chart: 'shop' },
      { name: 'new', repository, chart: 'shop', version: '2.0.0' },
      { name: 'gone', repository, chart: 'shop', version: '2.0.0', state: 'absent' },
      { name: 'own', objects: [{ kind: 'Pod', spec: { containers: [{ image: 'shop/own:1' }] } }] },
    ],
  });
  expect(found.images.map(({ name, by }) => `${by}: ${name}`)).toEqual([
    'the chart web: docker.io/shop/web:2',
    'the chart api: docker.io/shop/api:1',
    'the chart own: docker.io/shop/own:1',
    'blog.yaml: docker.io/shop/blog:1',
  ]);
  expect(found.missingCharts).toEqual([{ name: 'new', shown: 'new (shop) 2.0.0' }]);
  expect(found.unknown).toEqual([
    {
      by: 'the chart bare',
      chart: 'bare',
      because: `${join(place, 'airgap/charts/shop-1.4.1.tgz')} needs an image`,
    },
  ]);
  expect(found.online).toEqual([{ by: 'blog.yaml', chart: `${repository} wiki` }]);
});

it('are nothing without charts and manifests', async () => {
  expect(await needs({})).toMatchObject({ images: [], unknown: [] });
});
