import { expect, it } from 'vitest';
import { clientAddress } from '../../../src/k3s/kubeconfig/current-servers.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { recordedServer } from '../rules/identities-of.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const servers = ['s1', 's2', 's3'];
const offer = /^s1 is off.*-e kubeconfig_server=https:\/\/10.0.0.2:6443$/;

it.each<[Partial<Record<'off' | 'stopped' | 'gone', string[]>>, Record<string, string>, string, RegExp]>([
  [{}, {}, '10.0.0.1', /^$/],
  [{ off: ['s2'] }, {}, '10.0.0.1', /^$/],
  [{ off: ['s1'] }, {}, '10.0.0.2', /^s1 is off.* points to s2 .*api_vip/],
  [{ off: ['s2'], stopped: ['s1'] }, {}, '10.0.0.3', /^the API of s1 is down/],
  [{ off: ['s2'] }, { api_endpoint: '10.0.0.2' }, '10.0.0.1', /^s2 is off/],
  [{ off: ['s1', 's2'], gone: ['s1'] }, {}, '10.0.0.3', /^$/],
  [{ stopped: servers }, {}, '10.0.0.1', /no other server/],
  [{ off: ['s1'] }, { api_vip: '10.0.0.9' }, '10.0.0.9', /^$/],
  [{ off: ['s1'] }, { api_endpoint: 'k3s.example.org' }, 'k3s.example.org', offer],
  [{ off: ['s1'] }, { kubeconfig_server: 'https://10.0.0.1:6443' }, '10.0.0.1', offer],
])(
  'with %j and %j the kubeconfig points to %s',
  async ({ off = [], stopped, gone = [] }, vars, address, text) => {
    const node = k3sNode((await nodesOf({ servers, vars }))('s3'));
    const observed = new Map(
      servers.map((name) => [name, off.includes(name) ? undefined : recordedServer(name, { gone })]),
    );
    const { url, warning } = clientAddress(node, identifyCluster(observed), stopped);
    expect(url).toBe(`https://${address}:6443`);
    expect(warning === undefined ? '' : `${warning.message} ${warning.fix}`).toMatch(text);
  },
);
