import { expect, it } from 'vitest';
import { contentOf } from '../../../src/ansible/facts/file.ts';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { firstNodeOf } from '../../../src/k3s/inventory/cluster.ts';
import { loadCluster } from '../../../src/k3s/load/load-cluster.ts';
import { clientUrl } from '../../../src/k3s/network/api-address.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { nodeViewOf } from '../../../src/k3s/operation/loaded-cluster.ts';
import { QueryResult } from '../../../src/k3s/operation/query-hosts.ts';
import { neededEdits, withEdits } from '../../../src/k3s/recovery/inventory-edits.ts';
import { neededSettings } from '../../../src/k3s/recovery/needed-settings.ts';
import { configPath } from '../../../src/k3s/rules/paths.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { moved, observedOf, planOf } from './observed-of.ts';

const toSource = { api_endpoint: '10.0.0.3' };

it.each<[object, object, string]>([
  [{}, {}, '10.0.0.2:6443'],
  [{ api_endpoint: '{{ hostvars[groups.server[0]].ansible_host }}' }, {}, '10.0.0.2:6443'],
  [{ api_endpoint: "{{ hostvars['s1'].ansible_host }}" }, toSource, '10.0.0.3:6443'],
  [{ api_endpoint: '10.0.0.1' }, toSource, '10.0.0.3:6443'],
  [{ api_endpoint: 's1' }, toSource, '10.0.0.3:6443'],
  [{ api_endpoint: '10.0.0.10' }, {}, '10.0.0.10:6443'],
  [
    { kubeconfig_server: 'https://10.0.0.1:7443' },
    { kubeconfig_server: 'https://10.0.0.3:7443' },
    '10.0.0.3:7443',
  ],
])('without s1, %j needs %j', async (vars, setVariables, address) => {
  const hosts = Object.fromEntries(
    [1, 2, 3].map((number) => [`s${number}`, { ansible_host: `10.0.0.${number}` }]),
  );
  const inventory = {
    k3s_cluster: { children: { server: { hosts } }, vars: { k3s_version: 'v1.33.4+k3s1', ...vars } },
  };
  const loaded = await loadCluster(
    {
      sources: ['inventory'],
      isObject: true,
      objects: { inventory, plainTexts: new Set() },
      redactor: new Redactor(),
    },
    { emit: () => {}, signal: new AbortController().signal },
  );
  const edits = neededEdits(loaded, ['s1'], ['s1', '10.0.0.1'], loaded.cluster().servers[2] ?? expect.fail());
  expect(edits).toEqual({ removeHosts: ['s1'], setVariables });
  const edited = withEdits(loaded, edits, {});
  const node = nodeViewOf(edited, firstNodeOf(edited.cluster()));
  expect([node.servers, clientUrl(node)]).toEqual([['s2', 's3'], `https://${address}`]);
});

async function reconfigured(onDisk: string, desired: string, quotaBytes?: number, sizeBytes?: number) {
  const node = k3sNode((await nodesOf({ vars: { server_config_yaml: desired } }))('s1'));
  const results = new Map([
    ['s1', new QueryResult('s1', new Map([[contentOf(configPath).key, { value: { text: onDisk } }]]), 0)],
  ]);
  const fullEtcd = quotaBytes === undefined ? undefined : { quotaBytes, sizeBytes };
  return (
    neededSettings([node], planOf(observedOf([moved])), { results, lost: ['10.5.5.5'], fullEtcd })
      .reconfigured.length > 0
  );
}

it.each([
  ['', 'disable: [traefik]', false],
  ['tls-san: [10.5.5.5]', '', true],
  ['node-ip: 10.7.7.7', 'node-ip: 10.0.0.1', true],
  ['', 'etcd-arg: [quota-backend-bytes=4000000000]', true],
])('a recovery changes the config %j to %j: %s', async (onDisk, desired, expected) => {
  expect(await reconfigured(onDisk, desired)).toBe(expected);
});

it('refuses settings with which k3s could not start', async () => {
  await expect(reconfigured('', 'node-ip: 10.5.5.5')).rejects.toMatchObject({ code: 'ADDRESS_LOST' });
  await expect(reconfigured('', '', 2 ** 31)).rejects.toMatchObject({ code: 'ETCD_FULL' });
  await expect(reconfigured('', '', 2 ** 31, 2e9)).rejects.toMatchObject({ code: 'ETCD_FULL' });
  await expect(reconfigured('', '', 2 ** 33, 3e9)).rejects.toMatchObject({ code: 'ETCD_FULL' });
});

it('needs no higher quota for the alarm of another member', async () => {
  expect(await reconfigured('', '', 2 ** 31, 1e7)).toBe(false);
});
