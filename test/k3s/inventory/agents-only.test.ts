import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { clustersOf } from '../../../src/k3s/inventory/cluster.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

const joins = { k3s_version: 'v1.35.0+k3s1', api_endpoint: 'k3s.example.org', token: 'a-long-enough-token' };
const agent = { hosts: { a1: null, a2: null } };

async function read(inventory: object) {
  const file = join(emptyFolder(), 'inventory.yml');
  writeFileSync(file, stringify(inventory));
  const fleet = await loadFleet({ sources: [file] });
  const clusters = clustersOf(fleet).map(({ name, servers, agents }) => [
    name,
    servers.length,
    agents.map((host) => host.name),
  ]);
  return { clusters, errors: validateFleet(fleet).errors };
}

test.each([
  ['without a group of servers', { agent }],
  ['with an empty one', { server: { hosts: {} }, agent }],
])('agents with api_endpoint and token are a cluster, %s', async (_what, children) => {
  expect(await read({ k3s_cluster: { children, vars: joins } })).toEqual({
    clusters: [['k3s_cluster', 0, ['a1', 'a2']]],
    errors: [],
  });
});

test('agents of two outside servers are two clusters', async () => {
  const site = (host: string, endpoint: string) => ({
    hosts: { [host]: null },
    vars: { ...joins, api_endpoint: endpoint },
  });
  const { clusters } = await read({
    agent: { children: { north: site('a1', 'north.example.org'), south: site('a2', 'south.example.org') } },
  });
  expect(clusters).toEqual([
    ['north', 0, ['a1']],
    ['south', 0, ['a2']],
  ]);
});

test.each([
  ['no token', { agent }, { ...joins, token: undefined }, 'set api_endpoint to its address, and token'],
  [
    'an api_endpoint that needs a server',
    { agent },
    { ...joins, api_endpoint: "{{ groups['server'][0] }}" },
    'set api_endpoint',
  ],
  [
    'servers in a group of another name',
    { masters: { hosts: { s1: null } }, agent },
    joins,
    'server_group: masters',
  ],
])('agents with %s are none', async (_what, children, vars, fix) => {
  const { errors } = await read({ k3s_cluster: { children, vars } });
  expect(errors[0]).toMatchObject({ code: 'CLUSTER_NONE', fix: expect.stringContaining(fix) });
});
