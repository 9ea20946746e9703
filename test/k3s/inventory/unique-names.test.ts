import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { clustersOf } from '../../../src/k3s/inventory/cluster.ts';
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
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-names-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  const fleet = await loadFleet({ sources: [path] });
  const clusters = clustersOf(fleet);
  expect(clusters.map((cluster) => uniqueName(fleet, cluster))).toEqual(unique);
  const names = (context: string) => clusters.map((cluster) => contextNames(fleet, cluster, context));
  expect(names('k3s-ansible')).toEqual(own.map((each) => ['k3s-ansible', ...each]));
  expect(names('home')).toEqual(own.map(() => ['home']));
});
