import type { CompiledPlay } from '../../ansible/playbook/compile-play.ts';
import { FleetError } from '../../core/errors.ts';
import type { AnyStep } from '../../engine/step.ts';
import { allEntries, stepsOf } from '../../engine/tasks/entries.ts';
import { type AddonsState, k3sAddonsStep } from '../addons/addons.ts';
import { type ClusterState, k3sDnsStep } from '../addons/dns.ts';
import { dnsNotReady } from '../addons/error-codes.ts';
import { apiNotReached } from '../host/error-codes.ts';
import type { KubeconfigOutcome } from '../kubeconfig/fetch-kubeconfig.ts';
import {
  isServerOutIn,
  type KubeconfigResult,
  k3sKubeconfigStep,
  kubeconfigIn,
} from '../kubeconfig/kubeconfig.ts';
import { k3sNode } from '../node-view/node.ts';
import type { ClusterRun } from '../operation/cluster-run.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import { verifyPodNetwork } from '../operation/pod-network.ts';
import { type ApprovalOptions, applyRun, type RunOutcome, succeeded } from '../operation/run.ts';
import { apiFailureOf } from '../preflight/facts/api-access.ts';
import { k3sVolumesStep, type VolumesState } from '../volumes/check-step.ts';

/** What a user needs after `up`. */
export interface ClusterSummary extends ClusterState, AddonsState, VolumesState {
  readonly name: string;
  /** No earlier run has succeeded in building it. */
  readonly isNew?: boolean;
  /** Absent if the run had no server. */
  readonly kubeconfig?: KubeconfigResult;
}

export interface UpOutcome extends KubeconfigOutcome {
  /** Absent after a failure or a dry run, and if tags left out the check of cluster DNS. */
  readonly cluster?: ClusterSummary;
}

/**
 * Runs site.yml until the cluster can be used. A plan without changes is not applied, so the waits for nodes, for cluster DNS and
 * for the workloads of an earlier run then follow alone. The test of the pod network comes last, unless the run has its own `afterwards`.
 * @param apply plans the run, has it approved, and applies it
 * @param wait applies a run that changes nothing
 * @throws FleetError POD_NETWORK_BROKEN, DNS_NOT_READY
 */
export async function applyUntilUsable(
  run: ClusterRun,
  { dryRun }: ApprovalOptions,
  context: OperationContext,
  apply: (run: ClusterRun) => Promise<RunOutcome>,
  wait: typeof apply = (waiting) => applyRun(waiting, {}, context),
): Promise<UpOutcome> {
  const results = new Map<AnyStep, unknown>();
  const plays = run.plays.map(
    (play): CompiledPlay => ({ ...play, onResult: (step, result) => results.set(step, result) }),
  );
  const stateNow = (): ClusterState | undefined => results.get(k3sDnsStep) as ClusterState | undefined;
  const volumesNow = (): VolumesState => (results.get(k3sVolumesStep) ?? {}) as VolumesState;
  const mustWait = (outcome: RunOutcome): boolean =>
    succeeded(outcome) && (stateNow()?.dns === 'pending' || run.waves?.needsFinish === true);
  const verify =
    run.afterwards ??
    (async (outcome, reader): Promise<void> => {
      const isReady = succeeded(outcome) && stateNow() !== undefined;
      if (!isReady && !outcome.errors.some(mayFollowFromPodNetwork)) return;
      const severity = isReady ? 'error' : 'warning';
      const awaitsDns = isReady && stateNow()?.dns === 'running';
      const late = await verifyPodNetwork(
        run.podNetwork && { ...run.podNetwork, awaitsDns },
        reader,
        { severity, hasChanged: outcome.status === 'changed' },
        context,
      );
      if (awaitsDns && late !== undefined) throw new FleetError(dnsNotReady({ reason: late }));
    });
  let outcome = await apply({
    ...run,
    plays,
    afterwards: async (first, reader) => {
      if (!dryRun && !mustWait(first)) await verify(first, reader);
    },
  });
  if (dryRun) return outcome;
  const isNew =
    outcome.status === 'changed' && !run.recorder?.entries.some((one) => one.outcome === 'succeeded');
  if (mustWait(outcome)) {
    const waves = run.waves?.needsFinish === true ? run.waves : undefined;
    const rolling = waves === undefined ? [] : plays.filter(({ strategy }) => strategy === 'rolling');
    const playsWith = (step: AnyStep) => plays.filter((play) => stepsOf(play).includes(step));
    const unchecked = volumesNow().isUnchecked ? playsWith(k3sVolumesStep) : [];
    const waiting = [
      // Nothing was approved, so these keep only the steps that wait for a node or check it.
      ...rolling.map((play) => withOnly(play, ({ readsOnly }) => readsOnly === true)),
      ...playsWith(k3sDnsStep),
      ...unchecked.map((play) => withOnly(play, (step) => step === k3sVolumesStep)),
    ];
    outcome = {
      ...(await wait({ ...run, plays: waiting, waves, afterwards: verify })),
      plan: outcome.plan,
    };
  }
  const state = stateNow();
  const kubeconfig = kubeconfigIn(results.get(k3sKubeconfigStep));
  const merged = kubeconfig === undefined ? {} : { kubeconfig };
  if (!succeeded(outcome) || state === undefined) return { ...outcome, ...merged };
  if (kubeconfig !== undefined && !isServerOutIn(results.get(k3sKubeconfigStep)))
    await warnWithoutApiAccess(run, context);
  const addons = (results.get(k3sAddonsStep) ?? {}) as AddonsState;
  const { starting, stuck, notRunning } = addons;
  const { lostClaims, isUnchecked = addons.isUnchecked } = volumesNow();
  const name = await run.shownName();
  return {
    ...outcome,
    ...merged,
    cluster: { ...state, starting, stuck, notRunning, lostClaims, isUnchecked, name, isNew, ...merged },
  };
}

/** Pods that wait for each other or for cluster DNS end a run before the test, which then names the cause. */
function mayFollowFromPodNetwork({ code }: FleetError): boolean {
  return /^(?:DNS_NOT_READY|WORKLOAD_UNAVAILABLE|CHART_FAILED|CHART_NOT_RUNNING)$/.test(code);
}

async function warnWithoutApiAccess(
  { firstNode, open }: ClusterRun,
  context: OperationContext,
): Promise<void> {
  const failure = await apiFailureOf(k3sNode(firstNode), open);
  if (failure !== undefined) warn(context, apiNotReached(failure));
}

function withOnly(play: CompiledPlay, keeps: (step: AnyStep) => boolean): CompiledPlay {
  return {
    ...play,
    tasks: allEntries(play.tasks).filter((entry) => entry.kind === 'task' && keeps(entry.step)),
  };
}
