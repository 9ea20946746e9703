import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { protectDisabledManifests } from '../../../src/k3s/addons/disabled-manifests.ts';
import { writtenRecord } from '../../../src/k3s/facts/written-files.ts';
import { k3sNode } from '../../../src/k3s/node/node.ts';
import { binaryPath } from '../../../src/k3s/rules/paths.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const actionFor = async (vars: Record<string, unknown>) =>
  protectDisabledManifests(k3sNode((await nodesOf({ vars }))('s1')));

test('the packaged add-ons need no protection', async () => {
  expect(await actionFor({ extra_server_args: '--disable traefik,local-storage' })).toBeUndefined();
});

test('without an API, a starting k3s finds no disabled manifest whose objects it would delete', async () => {
  const root = emptyFolder();
  const folder = join(root, 'server/manifests');
  mkdirSync(join(folder, 'shop'), { recursive: true });
  for (const name of ['listed.yml', 'shop/db.yaml', 'other.yaml']) writeFileSync(join(folder, name), name);
  writeFileSync(join(root, 'record'), `${sha256Of('listed.yml')}  ${folder}/listed.yml\n`);
  const action = await actionFor({ extra_server_args: '--disable listed,shop', k3s_server_location: root });
  if (action?.kind !== 'run') throw new Error('no script');
  const script = action.script.text
    .replaceAll(binaryPath, 'false')
    .replaceAll(writtenRecord, join(root, 'record'));
  expect(spawnSync('sh', ['-c', script]).status).toBe(0);
  expect(readdirSync(folder, { recursive: true }).sort()).toEqual(['other.yaml', 'shop']);
  expect(readdirSync(`${folder}-disabled`, { recursive: true }).sort()).toEqual(['shop', 'shop/db.yaml']);
});
