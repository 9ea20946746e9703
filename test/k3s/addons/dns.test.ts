import { describe, expect, it } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { k3sDnsStep } from '../../../src/k3s/addons/dns.ts';
import { type DnsState, dnsState } from '../../../src/k3s/addons/dns-state.ts';
import { type K3sNode, unreportedNode } from '../../../src/k3s/facts/nodes.ts';
import { parseTaint } from '../../../src/k3s/rules/node-marks.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { noKubeconfig } from '../../../src/kubernetes/relay-script.ts';
import { apiWith, readFrom, type Served } from '../../kubernetes/api-with.ts';
import { type AnyPlan, decided, nodesOf } from '../rules/inventory-of.ts';
import { waitingPod, workloads } from './workloads.ts';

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
const fact = dnsState({ folder: '/manifests', disabled: [] });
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
    const nodes = [node(), node({ name: 'a1', ready: false })];
    expect(await plan({ ...pending, nodes: ['s1'] }, nodes)).toMatchObject({ verdict: 'change' });
    expect(await plan({ ...pending, nodes: ['a1'] }, nodes)).toMatchObject({
      result: { dns: 'off' },
    });
  });

  it('is pending in a plan, and unknown to an agent', async () => {
    expect(await plan(pending, [node()], { ansible_check_mode: true })).toMatchObject({
      result: { dns: 'pending' },
    });
    expect(await plan(pending, [node()], {}, 'a1')).toMatchObject({ result: { dns: 'unknown' } });
  });

  it.each<[DnsState, object]>([
    [{ kind: 'running' }, { dns: 'running' }],
    [
      { kind: 'off', because: 'no Service', hasFailed: true },
      { dns: 'off', because: 'no Service' },
    ],
  ])('is what ends the wait: %j', async (last, result) => {
    const decision = await plan(pending);
    if (decision.verdict !== 'change') return expect.unreachable();
    expect((decision.actions[0] as Wait).holds(last)).toBe(true);
    expect((decision.result as () => object)()).toMatchObject(result);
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

  const template = { metadata: { labels: { 'k8s-app': 'kube-dns', tier: 'dns' } } };
  const coreDns = (replicas: number, status = {}) => [
    { metadata: { namespace: 'kube-system', name: 'coredns' }, spec: { replicas, template }, status },
  ];
  const available = coreDns(2, { availableReplicas: 1 });
  const selecting = (app: string) => ({ spec: { selector: { 'k8s-app': app } } });
  const refused = { conditions: [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }] };
  const events = [
    {
      involvedObject: { kind: 'Pod', namespace: 'kube-system', name: 'coredns-1' },
      type: 'Warning',
      message: 'runc failed',
    },
  ];
  const down = (code: number): Served =>
    workloads({ deployments: new ApiFailure('down', { relay: { code, stdout: '', stderr: '' } }) });

  it('that runs costs two requests', async () => {
    const api = apiWith(workloads({ deployments: available, service: selecting('kube-dns') }));
    expect(await readFrom(api, fact)).toEqual({ kind: 'running' });
    expect(api.asked).toHaveLength(2);
  });

  it.each<[Partial<DnsState>, Served]>([
    [{ kind: 'pending', because: 'it is not installed yet' }, workloads({})],
    [{ kind: 'pending', because: 'the API does not answer: down' }, down(1)],
    [
      { kind: 'off', because: 'CoreDNS is scaled to 0', hasFailed: true },
      workloads({ deployments: coreDns(0) }),
    ],
    [
      {
        kind: 'off',
        because: 'its Service was deleted; to create it again, run fleet restart',
        hasFailed: true,
      },
      workloads({ deployments: available }),
    ],
    [
      {
        kind: 'off',
        because: 'the Service kube-system/kube-dns does not select the pods of CoreDNS',
        hasFailed: true,
      },
      workloads({ deployments: available, service: selecting('other') }),
    ],
    [
      { kind: 'running' },
      workloads({ deployments: available, service: selecting('other'), slices: [{ endpoints: [{}] }] }),
    ],
    [{ kind: 'running' }, workloads({ deployments: coreDns(0), slices: [{ endpoints: [{}] }] })],
    [
      { kind: 'pending', because: 'the image coredns cannot be pulled', hasFailed: true, nodes: ['s1'] },
      workloads({ deployments: coreDns(1), pods: [waitingPod('ErrImagePull', 'no such host')], events }),
    ],
    [
      { because: 'its pods cannot be created: exceeded quota' },
      workloads({ deployments: coreDns(1, refused) }),
    ],
    [
      { because: 'it has not started: runc failed' },
      workloads({ deployments: coreDns(1), pods: [waitingPod('ContainerCreating')], events }),
    ],
  ])('is read as %j', async (state, served) => {
    expect(await readFrom(served, fact, () => ({ stdout: 'coredns.yaml' }))).toMatchObject(state);
  });

  it("of the user's own needs no Service of k3s", async () => {
    expect(await readFrom(workloads({ deployments: available }), fact)).toEqual({ kind: 'running' });
  });

  it('is off without its manifest, unless k3s has never started', async () => {
    const kinds = [workloads({}), down(1), down(noKubeconfig)].map(
      async (served) => (await readFrom(served, fact)).kind,
    );
    expect(await Promise.all(kinds)).toEqual(['off', 'off', 'pending']);
  });
});
