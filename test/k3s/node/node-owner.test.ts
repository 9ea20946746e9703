import { expect, it } from 'vitest';
import type { AnyStep } from '../../../src/engine/step.ts';
import { k3sDrainStep, k3sUncordonStep } from '../../../src/k3s/drain/drain-steps.ts';
import type { K3sNode } from '../../../src/k3s/facts/nodes.ts';
import { noTraces } from '../../../src/k3s/facts/traces.ts';
import { k3sNodeLabelsStep } from '../../../src/k3s/node/node-labels.ts';
import { whyNotOwnNode } from '../../../src/k3s/node/node-owner.ts';
import { k3sStaleNodeStep } from '../../../src/k3s/node/stale-node.ts';
import { k3sNodeAbsentStep } from '../../../src/k3s/removal/node-absent.ts';
import { k3sOtherRoleStep } from '../../../src/k3s/removal/other-role.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { agentNode, noData, plainInstallation, running, serverNode } from '../rules/seen-of.ts';

it.each<[string, string, string, Record<string, string>, boolean]>([
  ['its name and address', 'a1', '10.0.1.1', {}, false],
  ['its name and an address that another host has now', 'a1', '10.0.1.2', {}, false],
  ['its address and the alias of another host', 'a2', '10.0.1.1', {}, false],
  ['nothing that the inventory knows', 'ip-9', '10.9.9.9', {}, false],
  ['the address of another host', 'ip-9', '10.0.0.1', {}, true],
  [
    'the node_ip of another host',
    'ip-9',
    '10.9.0.1',
    { node_ip: "{{ ansible_host | replace('10.0', '10.9') }}" },
    true,
  ],
  ['the short name of another host', 'a2', '10.9.9.9', {}, true],
  ['the hostname of another host', 'k-s1', '10.9.9.9', { hostname: 'k-{{ inventory_hostname }}' }, true],
  [
    'another name and a shared address',
    'a2',
    '192.0.2.1',
    { extra_agent_args: '--node-external-ip 192.0.2.1' },
    true,
  ],
])('a host claims a Node with %s', async (_what, name, address, vars, isRefused) => {
  const host = (await nodesOf({ agents: ['a1', 'a2.invalid'], vars }))('a1');
  expect(whyNotOwnNode(host, agentNode(name, { addresses: [address] })) !== undefined).toBe(isRefused);
});

it.each<[string, AnyStep, Partial<K3sNode>]>([
  ['removed', k3sNodeAbsentStep, {}],
  ['deleted for a new role', k3sOtherRoleStep, {}],
  ['deleted as stale', k3sStaleNodeStep, { ready: false }],
  ['drained', k3sDrainStep, {}],
  ['uncordoned', k3sUncordonStep, { cordonedByFleet: true }],
  ['labelled', k3sNodeLabelsStep, {}],
])('the Node of another host is not %s', async (_what, step, state) => {
  const host = (await nodesOf({ agents: ['a1', 'a2'], vars: { node_labels: ['disk=ssd'] } }))('a1');
  const observed = {
    hostName: { inUse: 'a1', registered: 'a2' },
    nodes: new Map([['s1', { nodes: [serverNode('s1'), agentNode('a1'), agentNode('a2', state)] }]]),
    service: running,
    there: { ...plainInstallation, otherRole: true },
    data: noData,
    traces: noTraces,
    barePods: new Map(),
    tokens: new Map(),
    records: new Map(),
  };
  expect(step.plan(observed, {}, host)).toMatchObject({
    code: 'NODE_OF_OTHER_HOST',
    because: 'a1 reports the node name a2, but that Node belongs to a2',
  });
});
