import type { StringMap } from '../../../kubernetes/api-object.ts';
import { templateHashLabel } from '../../drain/rules/released-pods.ts';
import type { ListedPod } from '../../pods/listed-pod.ts';
import type { LabelSelector } from '../../rules/selectors.ts';

/** Narrows down the pods that a selector may select, so that a thousand selectors need not each be tried on all pods. */
export class PodIndex {
  /** By `NAMESPACE` and by `NAMESPACE KEY=VALUE`. It is made at the first use. */
  #groups: Map<string, ListedPod[]> | undefined;

  constructor(private readonly pods: readonly ListedPod[]) {}

  /** Includes the released pods that it selects once they are put back. @param namespace `undefined` for all */
  candidates(
    namespace: string | undefined,
    { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  ): readonly ListedPod[] {
    if (namespace === undefined) return this.pods;
    const withLabel = (key: string, value: string): readonly ListedPod[] =>
      this.#group(`${namespace} ${key}=${value}`);
    return [
      ...Object.entries(matchLabels).map(([key, value]) => withLabel(key, value)),
      ...matchExpressions
        .filter(({ operator }) => operator === 'In')
        .map(({ key, values = [] }) => [...new Set(values)].flatMap((value) => withLabel(key, value))),
    ].reduce((fewest, group) => (group.length < fewest.length ? group : fewest), this.#group(namespace));
  }

  #group(key: string): readonly ListedPod[] {
    this.#groups ??= groupsOf(this.pods);
    return this.#groups.get(key) ?? [];
  }
}

function groupsOf(pods: readonly ListedPod[]): Map<string, ListedPod[]> {
  const groups = new Map<string, ListedPod[]>();
  for (const pod of pods) {
    const labels = Object.entries(labelsInSet(pod)).map(([key, value]) => `${pod.namespace} ${key}=${value}`);
    for (const key of [pod.namespace, ...labels]) groups.get(key)?.push(pod) ?? groups.set(key, [pod]);
  }
  return groups;
}

/** The labels of a pod while it is not released. */
export function labelsInSet({ labels, isReleased, replicaSet }: ListedPod): StringMap {
  return isReleased && replicaSet ? { ...labels, [templateHashLabel]: replicaSet.templateHash } : labels;
}
