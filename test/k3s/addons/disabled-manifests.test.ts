import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { protectDisabledManifests } from '../../../src/k3s/addons/disabled-manifests.ts';
import { writtenRecord } from '../../../src/k3s/facts/written-files.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import type { Served } from '../../kubernetes/api-with.ts';
import { addon, clusterWith, object, ofAddon } from '../facts/cluster-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { runWait } from './run-wait.ts';

const actionFor = async (vars: Record<string, unknown>) =>
  protectDisabledManifests(k3sNode((await nodesOf({ vars }))('s1')));

test('the packaged add-ons need no protection', async () => {
  expect(await actionFor({ extra_server_args: '--disable traefik,local-storage' })).toBeUndefined();
});

/** @returns the files that the starting k3s finds, and the paths that were written to */
async function started(served: Served, refusal?: ApiFailure) {
  const root = emptyFolder();
  const folder = join(root, 'server/manifests');
  mkdirSync(join(folder, 'shop'), { recursive: true });
  for (const name of ['listed.yml', 'shop/db.yaml', 'other.yaml']) writeFileSync(join(folder, name), name);
  writeFileSync(join(root, 'record'), `${sha256Of('listed.yml')}  ${folder}/listed.yml\n`);
  const action = await actionFor({ extra_server_args: '--disable listed,shop', k3s_server_location: root });
  const writes = await runWait(action, served, refusal, ({ text }) => {
    const script = text.replaceAll(writtenRecord, join(root, 'record'));
    const { status, stdout, stderr } = spawnSync('sh', ['-c', script], { encoding: 'utf8' });
    return { code: status ?? 1, stdout, stderr };
  });
  const files = readdirSync(join(root, 'server'), { recursive: true, encoding: 'utf8' });
  return { files: files.filter((path) => path.includes('.')).sort(), paths: writes.map(({ path }) => path) };
}

const cluster = clusterWith([addon('db'), object('v1', 'PersistentVolumeClaim', ofAddon('db'))]);
const movedAside = ['manifests-disabled/shop/db.yaml', 'manifests/other.yaml'];

test('a disabled manifest of the user stays once its data is protected', async () => {
  expect(await started(cluster)).toEqual({
    files: ['manifests/other.yaml', 'manifests/shop/db.yaml'],
    paths: ['/api/v1/namespaces/shop/persistentvolumeclaims/a'],
  });
});

test('without an API, a starting k3s finds no disabled manifest whose objects it would delete', async () => {
  expect(await started({})).toEqual({ files: movedAside, paths: [] });
});

test('nor if the API refuses the protection', async () => {
  expect((await started(cluster, new ApiFailure('denied', { status: 403 }))).files).toEqual(movedAside);
});
