import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { carriedOver, formerNodes, k3sFormerLabelsStep } from '../../../src/k3s/removal/former-labels.ts';
import { parseTaint } from '../../../src/k3s/rules/node-marks.ts';
import { decided, nodesOf, writesIn } from '../rules/inventory-of.ts';
import { agentNode, serverNode } from '../rules/seen-of.ts';

const stdout = readFileSync(new URL('former-node-1.jsonl', import.meta.url), 'utf8');
const marks = (labels: Record<string, string>, taints: string[] = [], managed: string[] = []) => ({
  labels: { 'kubernetes.io/hostname': 'a1', 'node.kubernetes.io/instance-type': 'k3s', ...labels },
  taints: taints.flatMap((taint) => parseTaint(taint) ?? []),
  byFleet: { labels: managed, taints: [] },
});

test('the labels and taints of a role, and of a drain, are not carried over', () => {
  const server = serverNode('a1', {
    args: ['server', '--node-taint', 'CriticalAddonsOnly=true:NoExecute'],
    marks: marks(
      { disk: 'ssd', site: 'home', 'node-role.kubernetes.io/etcd': 'true' },
      ['db:NoSchedule', 'CriticalAddonsOnly=true:NoExecute', 'node.kubernetes.io/unschedulable:NoSchedule'],
      ['site'],
    ),
  });
  expect(carriedOver(server)).toEqual(JSON.parse(stdout));
  expect(carriedOver(agentNode('a1', { marks: marks({}) }))).toBeUndefined();
});

test('a file of format 1 gives the new Node what it lacks', async () => {
  const observed = {
    saved: new Map([['s1', formerNodes.parse({ stdout, stderr: '', code: 0 })]]),
    hostName: { inUse: 'a1' },
    nodes: new Map([['s1', { nodes: [agentNode('a1', { marks: marks({ disk: 'nvme' }) })] }]]),
  };
  const plan = decided(k3sFormerLabelsStep, observed, (await nodesOf({ agents: ['a1'] }))('a1'));
  expect(JSON.stringify(writesIn(plan))).toContain(
    String.raw`"labels":{"site":"home"},"annotations":{"fleet.k3s/marks":"{\"labels\":[\"site\"]`,
  );
  const [, wait] = (plan.verdict === 'change' ? plan.actions : []) as [unknown, Wait];
  expect(wait.retry?.({ node: { metadata: {} } })).toMatchObject([
    { body: { spec: { taints: [{ key: 'db', effect: 'NoSchedule' }] } } },
  ]);
});
