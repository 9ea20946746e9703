import { expect, test } from 'vitest';
import { clusterOf } from '../../../src/k3s/inventory/cluster.ts';
import { podNetworkRequest } from '../../../src/k3s/operation/pod-network.ts';
import { nodesOf } from '../rules/inventory-of.ts';

test('a host whose settings need its facts, which it has not given, is left out', async () => {
  const address = "{{ '10.0.0.2' if inventory_hostname != 'a2' else ansible_default_ipv4.address }}";
  const vars = { extra_agent_args: `--node-ip=${address}` };
  const { fleet } = (await nodesOf({ servers: ['s1'], agents: ['a1', 'a2'], vars }))('s1');
  const cluster = clusterOf(fleet);
  expect(podNetworkRequest(cluster, fleet, cluster.nodes)?.hosts.map(({ name }) => name)).toEqual([
    's1',
    'a1',
  ]);
});
