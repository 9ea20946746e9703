import type { Pod } from '../workload-state.ts';
import type { Controller, ListedBudget } from './listed-objects.ts';

/** Whether the objects of a workload allow one more pod than it desires. */

/** @param barred UIDs of the pods that must not be released */
export function allowsSurge(
  { hasRoomToSurge }: Controller,
  pods: readonly Pod[],
  barred: ReadonlySet<string>,
): boolean {
  return (
    hasRoomToSurge === true &&
    pods.every((pod) => !pod.hasInlineDisk && pod.singleNodeClaims.length === 0 && !barred.has(pod.uid))
  );
}

/** A released pod counts as healthy but not as expected, so it would get past a budget that allows no disruption at any scale. */
export function forbidsSurge({ allowsNoDisruption, desired, desiredHealthy }: ListedBudget): boolean {
  return allowsNoDisruption || desired < Math.max(1, desiredHealthy);
}
