import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import type { Fleet } from '../../../src/engine/fleet.ts';
import { clusterName, clusterOf, clustersOf } from '../../../src/k3s/inventory/cluster.ts';
import { contextNames, uniqueName } from '../../../src/k3s/inventory/unique-names.ts';

const one = (group: string): string => `${group}:
  children:
    server: {hosts: {s1: }}
    agent: {hosts: {a1: }}
`;
const two = `east:
  children: {east_server: {hosts: {s1: }}}
  vars: {server_group: east_server}
west:
  children: {west_server: {hosts: {s2: }}}
  vars: {server_group: west_server}
`;

async function inventoryAt(file: string, text: string): Promise<Fleet> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-names-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return loadFleet({ sources: [path] });
}

it.each<[string, string, string[], string[][]]>([
  ['shop-1.yml', one('k3s_cluster'), ['shop-1'], [['shop-1']]],
  ['shop-1/hosts.yml', one('k3s_cluster'), ['shop-1'], [['shop-1']]],
  ['shop-1/inventory/hosts.yaml', one('k3s_cluster'), ['shop-1'], [['shop-1']]],
  ['staging.yml', one('shop'), ['staging-shop'], [['shop', 'staging', 'staging-shop']]],
  ['shop.yml', one('shop'), ['shop'], [['shop']]],
  [
    'staging.yml',
    two,
    ['staging-east', 'staging-west'],
    [
      ['east', 'staging-east'],
      ['west', 'staging-west'],
    ],
  ],
])('%s with its groups is called after what tells it apart', async (file, text, unique, own) => {
  const fleet = await inventoryAt(file, text);
  const clusters = clustersOf(fleet);
  expect(clusters.map((cluster) => uniqueName(fleet, cluster))).toEqual(unique);
  const names = (context: string) => clusters.map((cluster) => contextNames(fleet, cluster, context));
  expect(names('k3s-ansible')).toEqual(own.map((each) => ['k3s-ansible', ...each]));
  expect(names('home')).toEqual(own.map(() => ['home']));
});

it.each<[string, string, string]>([
  ['project/inventory.yml', one('k3s_cluster'), 'k3s-ansible'],
  ['project/inventory.yml', one('shop'), 'shop'],
  ['clusters/shop-01.yml', one('k3s_cluster'), 'shop-01'],
  ['clusters/shop-01.yml', `${one('k3s_cluster')}  vars: {cluster_context: k3s-ansible}\n`, 'shop-01'],
  ['clusters/shop-01.yml', `${one('k3s_cluster')}  vars: {cluster_context: home}\n`, 'home'],
  ['inventories/shop-01/hosts.yml', one('k3s_cluster'), 'shop-01'],
  ['staging.yml', two, 'east'],
])('the one name of the cluster in %s selects it too', async (file, text, name) => {
  const fleet = await inventoryAt(file, text);
  const [cluster] = clustersOf(fleet);
  expect(cluster && clusterName(fleet, cluster)).toBe(name);
  expect(clusterOf(fleet, name).nodes).toEqual(cluster?.nodes);
});
