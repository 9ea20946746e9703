import { describe, expect, test } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import type { AgentToken } from '../../../src/k3s/facts/agent-tokens.ts';
import type { Operation } from '../../../src/k3s/facts/cluster-record.ts';
import type { K3sNode } from '../../../src/k3s/facts/nodes.ts';
import { mergeRemovals, noteRemoval, printRemovals } from '../../../src/k3s/facts/removed-nodes.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { recordChanges } from '../../../src/k3s/planner/desired-records.ts';
import { k3sRemovedAgentsStep } from '../../../src/k3s/removal/removed-agents.ts';
import { fleetFolder } from '../../../src/k3s/rules/paths.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { recordedServer, restoreOnS1 } from '../rules/identities-of.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { agentNode } from '../rules/seen-of.ts';

/** As format 1 has them on the servers. */
const removed = ['1 1800000500 1800000100 a1', '1 1800000600 1800000100 old'];
const restoring: Operation = { restore: { ...restoreOnS1, phase: 'started' } };

const node = (name: string, createdAtS = 1_800_000_100, more: Partial<K3sNode> = {}): K3sNode =>
  agentNode(name, { object: { uid: name, version: '1', createdAtS }, ...more });
const token = (name: string): AgentToken => ({ id: 'abcdef', node: name, host: name });

interface Cluster {
  readonly nodes?: readonly K3sNode[];
  readonly tokens?: readonly AgentToken[];
  readonly unreachable?: string;
  readonly operation?: Operation;
}

async function deletions({ nodes = [], tokens = [], unreachable, operation = restoring }: Cluster) {
  const view = (await nodesOf({ servers: ['s1'], agents: ['a1'] }))('s1');
  const record = { operation, removed: [...removed, '1 1800000700 1800000100 s1'] };
  const plan = k3sRemovedAgentsStep.plan(
    {
      identities: new Map([['s1', recordedServer('s1', record)]]),
      nodes: new Map([['s1', { nodes }]]),
      tokens: new Map([['s1', tokens]]),
      hostNames: new Map(
        ['s1', 'a1'].map((name) => [name, name === unreachable ? undefined : ({ inUse: name } as never)]),
      ),
    },
    {},
    view,
  );
  return plan.verdict === 'change'
    ? plan.actions.flatMap((one) => (one.kind === 'request' ? one.what : []))
    : [];
}

const nodeOf = (name: string): string[] => [`delete the node ${name} and its node password`];
const tokenOf = (name: string): string[] => [`delete the bootstrap token of ${name}`];

test.each<[string, Cluster, string[]]>([
  ['a removed agent', { nodes: [node('old')], tokens: [token('old')] }, nodeOf('old')],
  ['an earlier Node of a removed agent', { nodes: [node('old', 1_700_000_000)] }, nodeOf('old')],
  ['only the token of a removed agent', { tokens: [token('old')] }, tokenOf('old')],
  ['a removed agent that the inventory still has', { nodes: [node('a1')], unreachable: 'a1' }, nodeOf('a1')],
  [
    'the token of an agent that is a server now',
    { nodes: [node('s1')], tokens: [token('s1')] },
    tokenOf('s1'),
  ],
  ['an unmanaged agent', { nodes: [node('other')], tokens: [token('other'), token('waiting')] }, []],
  ['an agent that was added again', { nodes: [node('a1')], tokens: [token('a1')] }, []],
  [
    'an agent that has joined again by hand',
    { nodes: [node('old', 1_800_000_900)], tokens: [token('old')] },
    [],
  ],
  ['a removed server', { nodes: [node('old', 1, { controlPlane: true })] }, []],
  ['no open restore', { nodes: [node('old')], operation: {} }, []],
])('a restored cluster with %s', async (_what, cluster, expected) => {
  expect(await deletions(cluster)).toEqual(expected);
});

describe('the removals', () => {
  test('reach the records of all servers, once', () => {
    const [first = '', second = ''] = removed;
    const s1 = { ...recordedServer('s1'), removed: ['1 1800000200 1800000000 a1', first, 'torn'] };
    const servers = new Map([
      ['s1', s1],
      ['s2', recordedServer('s2', { removed: [second] })],
    ]);
    const changes = recordChanges(identifyCluster(servers));
    expect([...changes.values()].map((record) => record?.removed)).toEqual([removed, removed]);
    const written = new Map([...servers].map(([host, one]) => [host, { ...one, record: changes.get(host) }]));
    expect(recordChanges(identifyCluster(written)).size).toBe(0);
  });

  test('are noted on the server, if it can write', () => {
    const script = `set -e; date() { echo 1800000500; }; ${noteRemoval('a1', 1_800_000_100).text}; ${printRemovals.text}`;
    const runWith = (directory: string) => runIn('dash', raw(script.replaceAll(fleetFolder, directory)));
    expect(runWith(emptyFolder()).stdout).toBe(`removed ${removed[0]}\n`);
    expect(runWith(`${emptyFolder()}/missing`)).toMatchObject({ code: 0, stdout: '' });
  });

  test('are limited to the newest thousand', () => {
    const many = Array.from({ length: 1001 }, (_, index) => `1 ${1_800_000_000 + index} 1 a${index}`);
    expect(mergeRemovals(many.toReversed())).toEqual(many.slice(1));
  });
});
