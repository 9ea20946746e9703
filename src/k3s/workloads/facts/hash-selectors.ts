import { templateHashLabel } from '../../drain/rules/released-pods.ts';
import type { ListedPod } from '../../pods/listed-pod.ts';
import { type LabelSelector, selects } from '../../rules/selectors.ts';
import { labelsInSet, type PodIndex } from './pod-index.ts';

/** A selector that names the label which a released pod loses. */
export interface HashSelector {
  /** `undefined` for all. */
  readonly namespace: string | undefined;
  readonly selector: LabelSelector;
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
