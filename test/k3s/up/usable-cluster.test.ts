import { expect, it, vi } from 'vitest';
import type { AnyStep } from '../../../src/engine/step.ts';
import { stepsOf } from '../../../src/engine/tasks/entries.ts';
import { k3sAddonsStep } from '../../../src/k3s/addons/addons.ts';
import { k3sDnsStep } from '../../../src/k3s/addons/dns.ts';
import { k3sKubeconfigStep } from '../../../src/k3s/kubeconfig/kubeconfig.ts';
import type { ClusterRun } from '../../../src/k3s/operation/cluster-run.ts';
import type { PreparedRun, RunOutcome } from '../../../src/k3s/operation/run.ts';
import { applyUntilUsable, type UpOutcome } from '../../../src/k3s/up/usable-cluster.ts';
import { k3sVolumesStep } from '../../../src/k3s/volumes/check-step.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const run = {
  clusterName: 'k3s-ansible',
  shownName: async () => 'shop',
  firstNode: (await nodesOf({ servers: ['s1'] }))('s1'),
  open: { hasJumpHost: async () => true },
  plays: [
    { name: 'Nodes', tasks: [k3sKubeconfigStep, k3sVolumesStep].map((step) => ({ kind: 'task', step })) },
    { name: 'Cluster DNS', tasks: [{ kind: 'task', step: k3sDnsStep }] },
  ],
} as unknown as ClusterRun;
const context = { emit: () => {}, signal: new AbortController().signal };

/** A run in which the step `k3s_dns` finds this state. */
function finding(
  dns: string,
  status: RunOutcome['status'] = 'unchanged',
): (run: PreparedRun) => Promise<RunOutcome> {
  return async ({ plays: [play] }) => {
    play?.onResult?.(k3sKubeconfigStep, { context: 'shop', path: '/config' });
    play?.onResult?.(k3sDnsStep, { dns });
    play?.onResult?.(k3sAddonsStep, { starting: ['traefik'] });
    return { status, errors: [], plan: [] };
  };
}

it('a run that succeeds describes the cluster, and a dry run does not', async () => {
  const outcome = (dryRun: boolean): Promise<UpOutcome> =>
    applyUntilUsable(run, { dryRun }, context, finding('running'));
  expect((await outcome(false)).cluster).toEqual({
    name: 'shop',
    dns: 'running',
    isNew: false,
    starting: ['traefik'],
    kubeconfig: { context: 'shop', path: '/config' },
  });
  expect((await outcome(true)).cluster).toBeUndefined();
});

it.each([
  ['running', 'unchanged', 'running'],
  ['pending', 'failed', undefined],
] as const)(
  'a plan without changes is followed by the wait for DNS alone, which ends as %s',
  async (dns, status, shown) => {
    const wait = vi.fn(finding(dns, status));
    const outcome = await applyUntilUsable(run, {}, context, finding('pending'), wait);
    expect(wait.mock.lastCall?.[0].plays.map(({ name }) => name)).toEqual(['Cluster DNS']);
    expect([outcome.status, outcome.cluster?.dns]).toEqual([status, shown]);
  },
);

const unchecking = (step: AnyStep, dns: string) => async (prepared: PreparedRun) => {
  const outcome = await finding(dns)(prepared);
  prepared.plays[0]?.onResult?.(step, { isUnchecked: true });
  return outcome;
};

it.each([k3sAddonsStep, k3sVolumesStep])('the summary says that $name has seen nothing', async (step) => {
  const { cluster } = await applyUntilUsable(run, {}, context, unchecking(step, 'running'));
  expect(cluster?.isUnchecked).toBe(true);
});

it('the volumes that the plan could not list are checked after the wait for DNS', async () => {
  const wait = (waiting: PreparedRun) => {
    expect(waiting.plays.map(stepsOf)).toEqual([[k3sDnsStep], [k3sVolumesStep]]);
    waiting.plays[1]?.onResult?.(k3sVolumesStep, { lostClaims: ['shop/data'] });
    return finding('running')(waiting);
  };
  const { cluster } = await applyUntilUsable(run, {}, context, unchecking(k3sVolumesStep, 'pending'), wait);
  expect(cluster).toMatchObject({ lostClaims: ['shop/data'], isUnchecked: undefined });
});
