import { templateHashLabel } from '../../node/released-pods.ts';
import { type LabelSelector, selects } from '../../rules/selectors.ts';
import type { Pod } from '../workload-state.ts';
import type { Controller, ListedBudget } from './listed-objects.ts';
import type { ListedPod } from './listed-pod.ts';
import { labelsInSet, type PodIndex } from './pod-index.ts';

/** Whether the objects of a workload allow one more pod than it desires. */

/** A selector that names the label which a released pod loses. */
export interface HashSelector {
  /** `undefined` for all. */
  readonly namespace: string | undefined;
  readonly selector: LabelSelector;
}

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

/** Those that name the label; `undefined` if none does. */
export function hashSelectors(all: readonly HashSelector[]): readonly HashSelector[] | undefined {
  const found = all.filter(
    ({ selector: { matchLabels = {}, matchExpressions = [] } }) =>
      templateHashLabel in matchLabels || matchExpressions.some(({ key }) => key === templateHashLabel),
  );
  return found.length === 0 ? undefined : found;
}

/** The pods whose release would take them out of a Service, a budget or a network policy, or bring them into one. */
export function podsTiedToHash(selectors: readonly HashSelector[], index: PodIndex): readonly ListedPod[] {
  return selectors.flatMap(({ namespace, selector }) =>
    index.candidates(namespace, selector).filter((pod) => {
      const { [templateHashLabel]: _, ...released } = pod.labels;
      return selects(selector, labelsInSet(pod)) !== selects(selector, released);
    }),
  );
}
