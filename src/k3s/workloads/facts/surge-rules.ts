import { templateHashLabel } from '../../node/released-pods.ts';
import type { Pod } from '../workload-state.ts';
import type { ObjectRow } from './columns.ts';

/** Whether the objects of a workload allow one more pod than it desires. */

/** @param barred UIDs of the pods whose budget forbids a surge */
export function allowsSurge(row: ObjectRow, pods: readonly Pod[], barred: ReadonlySet<string>): boolean {
  const { kind, strategy, generation, observedGeneration, replicas, updatedReplicas } = row;
  const isRollingOut = observedGeneration !== generation || updatedReplicas < replicas;
  return (
    kind === 'Deployment' &&
    strategy.type === 'RollingUpdate' &&
    // A percentage is rounded up.
    Number.parseInt(String(strategy.rollingUpdate?.maxSurge), 10) > 0 &&
    !isRollingOut &&
    pods.every((pod) => !pod.hasInlineDisk && pod.singleNodeClaims.length === 0 && !barred.has(pod.uid))
  );
}

/** A released pod counts as healthy but not as expected, so it would get past a budget that allows no disruption at any scale. */
export function forbidsSurge(budget: ObjectRow): boolean {
  const { maxUnavailable, minAvailable, desired, desiredHealthy, selector } = budget;
  const selectsHash =
    selector?.matchLabels?.[templateHashLabel] !== undefined ||
    selector?.matchExpressions?.some(({ key }) => key === templateHashLabel) === true;
  return (
    Number.parseInt(maxUnavailable, 10) === 0 ||
    minAvailable === '100%' ||
    desired < Math.max(1, desiredHealthy) ||
    selectsHash
  );
}
