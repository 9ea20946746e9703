import { describe, expect, it } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { k3sDnsStep } from '../../../src/k3s/addons/dns.ts';
import { type DnsState, dnsState } from '../../../src/k3s/addons/dns-state.ts';
import { type K3sNode, unreportedNode } from '../../../src/k3s/facts/nodes.ts';
import { parseTaint } from '../../../src/k3s/rules/node-marks.ts';
import { type AnyPlan, decided, nodesOf } from '../rules/inventory-of.ts';

const version = 'v1.33.4+k3s1';
const node = (more: Partial<K3sNode> = {}): K3sNode => ({
  ...unreportedNode('s1'),
  ready: true,
  version,
  ...more,
});
const tainted = (taint: string): K3sNode =>
  node({
    marks: { labels: {}, taints: [parseTaint(taint) ?? []].flat(), byFleet: { labels: [], taints: [] } },
  });
const pending: DnsState = { kind: 'pending', because: 'pod coredns-1 is ContainerCreating' };
const noCni = { server_config_yaml: 'flannel-backend: none' };

async function plan(
  dns: DnsState,
  nodes: readonly K3sNode[] = [node()],
  vars: Record<string, unknown> = {},
  name = 's1',
): Promise<AnyPlan> {
  const observed = {
    hostName: { inUse: name },
    nodes: new Map([['s1', { nodes }]]),
    dns: new Map([['s1', dns]]),
  };
  return decided(k3sDnsStep, observed, (await nodesOf({ agents: ['a1'], vars }))(name));
}

describe('cluster DNS', () => {
  it('that runs needs no action, and the result has the versions of the nodes', async () => {
    expect(await plan({ kind: 'running' }, [node(), node({ name: 'a1' })])).toMatchObject({
      verdict: 'unchanged',
      result: { dns: 'running', versions: [version], nodes: 2, ready: 2 },
    });
  });

  it.each<[string, K3sNode, Record<string, unknown>]>([
    ['an ordinary node', node(), {}],
    ['a taint that CoreDNS tolerates', tainted('CriticalAddonsOnly=true:NoExecute'), {}],
    ['the taint of a control plane', tainted('node-role.kubernetes.io/control-plane:NoSchedule'), {}],
    [
      'the taint of a node that starts',
      tainted('node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule'),
      {},
    ],
    ['another network plugin that runs', node(), noCni],
  ])('is awaited with %s', async (_case, one, vars) => {
    expect(await plan(pending, [one], vars)).toMatchObject({
      changesNothing: true,
      actions: [{ kind: 'wait' }],
    });
  });

  it.each<[string, K3sNode, Record<string, unknown>, string | undefined]>([
    ['flannel-backend is none', node({ ready: false }), noCni, undefined],
    ['CoreDNS is disabled', node(), { extra_server_args: '--disable coredns' }, undefined],
    ['no node can run CoreDNS', tainted('dedicated=db:NoSchedule'), {}, 'ADDON_NOT_RUNNING'],
    ['no node can run CoreDNS', node({ unschedulable: true }), {}, 'ADDON_NOT_RUNNING'],
  ])('is not awaited if %s', async (because, one, vars, code) => {
    const decision = await plan(pending, [one], vars);
    expect(decision).toMatchObject({
      verdict: 'unchanged',
      result: { dns: 'off', because: expect.stringContaining(because) },
    });
    expect(decision.verdict === 'unchanged' && decision.warning?.code).toBe(code);
  });

  it('is not awaited while its pod is on a node that is down', async () => {
    const pod = { name: 'coredns-1', phase: 'Running', isReady: false, ageS: 900, reason: '', message: '' };
    expect(await plan({ ...pending, pod }, [node(), node({ ready: false })])).toMatchObject({
      result: { dns: 'off' },
    });
  });

  it('is pending in a plan, and unknown to an agent', async () => {
    expect(await plan(pending, [node()], { ansible_check_mode: true })).toMatchObject({
      result: { dns: 'pending' },
    });
    expect(await plan(pending, [node()], {}, 'a1')).toMatchObject({ result: { dns: 'unknown' } });
  });

  it('fails the run after node_ready_timeout', async () => {
    const decision = await plan(pending, [node()], { node_ready_timeout: 900 });
    const wait = (decision.verdict === 'change' ? decision.actions[0] : undefined) as Wait;
    expect([wait.deadlineMs, wait.holds(pending), wait.holds({ kind: 'running' })]).toEqual([
      900_000,
      pending.because,
      true,
    ]);
    expect(wait.fault?.('', { code: 'WAIT_TIMED_OUT', message: 'waited' })).toMatchObject({
      code: 'DNS_NOT_READY',
      fix: expect.stringContaining('raise node_ready_timeout'),
    });
  });

  it.each<[string, Partial<DnsState>]>([
    ['running\n', { kind: 'running' }],
    ['off\n', { kind: 'off' }],
    ['now 1\n', { kind: 'pending', because: 'it is not installed yet' }],
    ['item Deployment\tcoredns\t\t2\t1\n', { kind: 'running' }],
    ['item Deployment\tcoredns\t\t0\t\n', { kind: 'off', because: 'CoreDNS is scaled to 0' }],
    [
      'item Deployment\tcoredns\t\t1\t\nitem Pod\tcoredns-1\t\t\t\t\t\tPending\t\t\t\t\t\tFalse\tErrImagePull\t\t\tno such host\n',
      { kind: 'pending', because: 'pod coredns-1 is ErrImagePull: no such host' },
    ],
    [
      'item Deployment\tcoredns\t\t1\t\t\t\t\t\t\t\t\t\t\t\t\t\t  exceeded quota\n',
      { because: 'its pods cannot be created: exceeded quota' },
    ],
    ...[
      ['ContainerCreating', ''],
      ['CrashLoopBackOff', 'back-off 10s'],
    ].map(([reason, message]): [string, Partial<DnsState>] => [
      `item Deployment\tcoredns\nitem Pod\tcoredns-1\t\t\t\t\t\tPending\t\t\t\t\t\tFalse\t${reason}\t\t\t${message}\npod-event \tkube-system\tcoredns-1\tWarning\tFailed\trunc failed\n`,
      { because: `pod coredns-1 is ${reason}: runc failed` },
    ]),
  ])('is read from %j', (stdout, state) => {
    expect(dnsState('/server').parse({ code: 0, stdout, stderr: '' })).toMatchObject(state);
  });
});
