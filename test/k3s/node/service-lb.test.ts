import { expect, test } from 'vitest';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { replacedComponents } from '../../../src/k3s/node-view/written-settings.ts';
import { nodesOf } from '../rules/inventory-of.ts';

/** ServiceLB of k3s and MetalLB would overwrite each other's addresses. */

const metallb = { name: 'metallb', addresses: '10.0.0.90' };
const mirrored = { name: 'balancer', chart: 'metallb', repository: 'https://charts.home.org' };

test.each<[string, Readonly<Record<string, unknown>>, readonly string[]]>([
  ['no charts', {}, []],
  ['MetalLB', { charts: [metallb] }, ['servicelb']],
  ['MetalLB of a mirror, under another name', { charts: [mirrored] }, ['servicelb']],
  ['MetalLB that goes', { charts: [{ name: 'metallb', state: 'absent' }] }, []],
  ['already off by a flag', { charts: [metallb], extra_server_args: '--disable traefik,servicelb' }, []],
  ['already off in a file', { charts: [metallb], server_config_yaml: 'disable: [servicelb]\n' }, []],
  ['another component is off', { charts: [metallb], extra_server_args: '--disable traefik' }, ['servicelb']],
])('%s', async (_name, vars, desired) => {
  const host = await nodesOf({ servers: ['s1', 's2'], vars });
  expect(replacedComponents(k3sNode(host('s2')), {})).toEqual(desired);
});

test('it stays off until MetalLB is gone', async () => {
  const off = { 'disable+': ['servicelb'] };
  const left = (await nodesOf())('s1');
  expect(replacedComponents(k3sNode(left), off)).toEqual(['servicelb']);
  const gone = (await nodesOf({ vars: { charts: [{ name: 'metallb', state: 'absent' }] } }))('s1');
  expect(replacedComponents(k3sNode(gone), off)).toEqual([]);
});
