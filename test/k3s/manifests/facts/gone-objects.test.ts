import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { sha256Of } from '../../../../src/ansible/facts/file.ts';
import type { Fact } from '../../../../src/engine/fact.ts';
import { goneObjects } from '../../../../src/k3s/manifests/facts/gone-objects.ts';
import { readFrom, type Served } from '../../../kubernetes/api-with.ts';
import { nodesOf } from '../../rules/inventory-of.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-gone-'));
afterAll(() => rmSync(folder, { recursive: true }));

const document = (type: string, name: string, spec = '{}') =>
  `apiVersion: ${type.replace(' ', '\nkind: ')}\nmetadata: {name: ${name}}\nspec: ${spec}\n`;
const applied = [
  document('v1 ConfigMap', 'dashboards', `{large: ${'a'.repeat(300_000)}}`),
  document('v1 Service', 'web'),
  document('apps/v1 Deployment', 'web'),
  document('v1 PersistentVolumeClaim', 'data'),
  document('db.test/v1 Cluster', 'pg', '{instances: 1}'),
  document('db.test/v1 Backup', 'nightly'),
  document('batch/v1 Job', 'seed', '{ttlSecondsAfterFinished: 60}'),
  document('v1 Pod', 'once', '{restartPolicy: Never}'),
].join('---\n');

mkdirSync(join(folder, 'server/manifests'), { recursive: true });
writeFileSync(join(folder, 'server/manifests/shop.yaml'), applied);

const resources = (...kinds: string[]) => ({
  resources: kinds.map((kind) => ({
    name: `${kind.toLowerCase()}s`,
    kind,
    namespaced: true,
    verbs: ['list'],
  })),
});
const addons = (checksum: string) => ({
  '/apis/k3s.cattle.io/v1/namespaces/kube-system/addons': [
    { metadata: { name: 'shop' }, spec: { checksum } },
  ],
});
const object = (name: string, labels = {}) => [{ metadata: { namespace: 'default', name, labels } }];
const emptied: Served = {
  '/api/v1': resources('Service', 'PersistentVolumeClaim', 'Pod'),
  '/apis/apps/v1': resources('Deployment'),
  '/apis/batch/v1': resources('Job'),
  '/apis/db.test/v1': resources('Cluster', 'Backup'),
  ...Object.fromEntries(
    ['services', 'persistentvolumeclaims', 'pods'].map((plural) => [`/api/v1/${plural}`, []]),
  ),
  ...Object.fromEntries(
    ['apps/v1/deployments', 'batch/v1/jobs', 'db.test/v1/clusters', 'db.test/v1/backups'].map((path) => [
      `/apis/${path}`,
      [],
    ]),
  ),
  ...addons(sha256Of(applied)),
};
const all = ['Deployment default/web', 'PersistentVolumeClaim default/data', 'Cluster default/pg'];

test.each<[string, string | undefined, Served, readonly string[]]>([
  ['its workloads and claims, and nothing that may end', applied, {}, all],
  ['only what the cluster lacks', applied, { '/apis/apps/v1/deployments': object('web') }, all.slice(1)],
  ['what was applied, if the file has been edited since', document('apps/v1 Deployment', 'new'), {}, all],
  ['or cannot be read', undefined, {}, all],
  ['nothing before k3s has applied it', applied, addons(''), []],
  [
    'nothing once Flux has taken over',
    applied,
    { '/api/v1/services': object('web', { 'kustomize.toolkit.fluxcd.io/name': 'shop' }) },
    [],
  ],
])('of a manifest are gone %s', async (_what, local, served, expected) => {
  const path = join(mkdtempSync(join(folder, 'case-')), 'shop.yaml');
  if (local !== undefined) writeFileSync(path, local);
  const host = (await nodesOf({ vars: { extra_manifests: [path], k3s_server_location: folder } }))('s1');
  const onServer = (fact: Fact<unknown>) => ({
    stdout: execFileSync('sh', ['-c', fact.sh.text], { encoding: 'utf8' }),
  });
  const gone = await readFrom({ ...emptied, ...served }, goneObjects(host), onServer);
  expect('unavailable' in gone ? gone : gone.map(({ kind, name }) => `${kind} ${name}`)).toEqual(expected);
});
