import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadFleet } from '../../src/ansible/inventory/load-fleet.ts';
import { inputsOf } from '../../src/clusters/inputs.ts';
import { clusterOf } from '../../src/k3s/inventory/cluster.ts';
import { emptyFolder } from '../cli/run-fleet.ts';

test('what a variable names counts by its content, not by the time at which git wrote it', async () => {
  const folder = emptyFolder();
  mkdirSync(join(folder, 'authorities'));
  const inventory = join(folder, 'hosts.yml');
  const manifest = join(folder, 'app.yaml');
  const authority = join(folder, 'authorities/root-ca.pem');
  writeFileSync(
    inventory,
    'server: {hosts: {a: }, vars: {extra_manifests: [app.yaml], ca_dir: authorities}}\n',
  );
  writeFileSync(manifest, 'one');
  writeFileSync(authority, 'one');
  const cluster = clusterOf(await loadFleet({ sources: [inventory] }));
  const inputs = (): string => inputsOf(cluster, folder, []);

  const first = inputs();
  for (const path of [manifest, authority, join(folder, 'authorities')]) utimesSync(path, 1, 1);
  expect(inputs()).toBe(first);

  writeFileSync(manifest, 'two');
  const second = inputs();
  expect(second).not.toBe(first);
  writeFileSync(authority, 'two');
  expect(inputs()).not.toBe(second);
});
