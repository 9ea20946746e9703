import type { Notice } from '../../engine/step.ts';
import type { Interruption } from '../../engine/waves.ts';
import type { Disruption } from './disruption.ts';
import { budgetBlocksDrain } from './error-codes.ts';
import { isTiedToNode } from './placement.ts';
import { availablePods, titleOf, type Workload, type WorkloadState } from './workload-state.ts';

/** What a plan says about workloads. None of it is a danger: it depends on where pods run, and must not make a saved plan stale. */

/** The workloads that have no available pod for a while, in whatever order the nodes change. */
export function interruptions(
  state: WorkloadState,
  disruptions: readonly Disruption[],
): readonly Interruption[] {
  const byNode = new Map(disruptions.map((one) => [one.node, one]));
  return state.workloads.flatMap((workload) => {
    const [node = '', ...others] = nodesServing(workload);
    const disruption = others.length === 0 ? byNode.get(node) : undefined;
    const because = disruption && whyInterrupted(workload, disruption, state);
    return because === undefined ? [] : { workload: titleOf(workload), because };
  });
}

/** The nodes that have an available pod of a workload. */
export function nodesServing(workload: Workload): readonly string[] {
  return [...new Set(availablePods(workload).map(({ node }) => node))];
}

function whyInterrupted(
  workload: Workload,
  { node, drains, reboots }: Disruption,
  state: WorkloadState,
): string | undefined {
  const isEvicted = drains !== 'no' && workload.kind !== 'DaemonSet';
  if (!isEvicted && !reboots) return undefined;
  const pods = availablePods(workload);
  if (pods.length === 1)
    return workload.desired > 1 ? 'only one replica is available' : 'there is only one replica';
  if (!isEvicted) return `all replicas are on ${node}, which is not drained`;
  return pods.every((pod) => isTiedToNode(pod, workload, state))
    ? `all replicas are tied to ${node}`
    : undefined;
}

/** A warning for each PodDisruptionBudget that would block one of the drains. */
export function blockingBudgets(
  { budgets }: WorkloadState,
  disruptions: readonly Disruption[],
): readonly Notice[] {
  return budgets.flatMap((budget) => {
    const pods = budget.allowsDisruption ? [] : availablePods(budget);
    const hosts = disruptions
      .filter(({ node, drains }) => drains !== 'no' && pods.some((pod) => pod.node === node))
      .map(({ host }) => host);
    if (hosts.length === 0) return [];
    return budgetBlocksDrain({
      budget: budget.name,
      healthy: pods.length,
      required: budget.desiredHealthy,
      hosts,
    });
  });
}
