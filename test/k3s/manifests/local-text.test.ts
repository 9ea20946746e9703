import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { chartFiles } from '../../../src/k3s/charts/chart-files.ts';
import { valuesOf } from '../../../src/k3s/charts/chart-values.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { k3sAppliedManifestsStep } from '../../../src/k3s/manifests/applied-manifests.ts';
import { localManifests, manifestErrors } from '../../../src/k3s/manifests/facts/local-manifests.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';

function saved(content: string | Buffer): string {
  const path = join(emptyFolder(), 'app.yaml');
  writeFileSync(path, content);
  return path;
}

test.each([
  ['UTF-16', Buffer.from('\ufeffa: Café\r\nb: 2\r\n', 'utf16le')],
  ['CR line ends', '# values\ra: Café\rb: 2\r'],
  ['a comment in ANSI', Buffer.concat([Buffer.from('# \xe9\n', 'latin1'), Buffer.from('a: Café\nb: 2\n')])],
])('a run reads values saved with %s', async (_name, content) => {
  const entry = { name: 'web', repository: 'https://charts.example.org', values_files: [saved(content)] };
  const host = (await nodesOf({ vars: { charts: [entry] } }))('s1');
  const { charts } = settingsOf(host);
  const files = await chartFiles(charts, host).read();
  expect(charts.map((chart) => valuesOf(chart, files, host))).toEqual([{ a: 'Café', b: 2 }]);
});

test.each([
  ['kind: A\r\n', 'kind: A\r\n'],
  ['\ufeffkind: A\n', '\ufeffkind: A\n'],
  ['\ufeff# title\n---\nkind: A\n', '# title\n---\nkind: A\n'],
  ['kind: A\r---\rkind: B\r', 'kind: A\n---\nkind: B\n'],
])('the manifest %j changes only if k3s would misread it', async (written, content) => {
  const host = (await nodesOf())('s1');
  expect(await localManifests([saved(written)], host).read()).toMatchObject([{ content }]);
});

test('a run refuses a broken manifest before any change, unless the server has it already', async () => {
  const path = saved('replicas: 1\n');
  const host = (await nodesOf({ vars: { extra_manifests: [path] } }))('s1');
  const local = await localManifests([path], host).read();
  const plan = (digests: ReadonlyMap<string, string | undefined>) =>
    decided(k3sAppliedManifestsStep, { local, airgap: [], digests }, host, { state: 'checked' });
  expect(() => plan(new Map())).toThrow('has no kind');
  expect(plan(new Map([['app.yaml', local[0]?.sha256]]))).toMatchObject({ verdict: 'unchanged' });
});

test('while the API is down, a run only waits for the manifests', async () => {
  const path = saved('apiVersion: v1\nkind: Namespace\nmetadata: {name: a}\n');
  const host = (await nodesOf({ vars: { extra_manifests: [path] } }))('s1');
  const observed = {
    local: await localManifests([path], host).read(),
    airgap: [],
    states: { unavailable: 'refused' },
    incomplete: [],
  };
  expect(decided(k3sAppliedManifestsStep, observed, host)).toMatchObject({
    does: ['wait for k3s to apply the manifests'],
  });
});

test('a no-break space in a manifest is named as the cause', async () => {
  const path = saved('apiVersion: v1\nkind:\u00a0ConfigMap\nmetadata: {name: a}\n');
  const local = await localManifests([path], (await nodesOf())('s1')).read();
  expect(local.flatMap(manifestErrors)).toMatchObject([
    { message: expect.stringContaining('no-break space') },
  ]);
});
