import type { ApiObject } from '../../../kubernetes/api-object.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { hasEnded, type ListedPod, listedPod, podsIn } from '../../pods/listed-pod.ts';
import { judgePod, type PodSurroundings } from '../../pods/pod-verdict.ts';
import type { NodeSelectorTerm } from '../../rules/selectors.ts';
import type { Pod } from '../workload-state.ts';
import { testPodLabel } from './test-pod.ts';

/** Of the pods that have ended, it has only test pods and those that a kubelet has evicted or rejected. */
export const listedPods: Collection<ListedPod> = {
  ...podsIn(),
  pick: (object: ApiObject<never, never>) => {
    const pod = listedPod(object);
    return hasEnded(pod) && pod.failureReason === '' && !(testPodLabel in pod.labels) ? undefined : pod;
  },
  staysWatched: true,
};

export interface Surroundings extends PodSurroundings {
  /** Of PersistentVolumes, by `namespace/name` of their claim. */
  readonly volumeAffinities?: ReadonlyMap<string, readonly NodeSelectorTerm[]>;
  /** The claims that many nodes may mount. */
  readonly sharedClaims?: ReadonlySet<string>;
}

export function podOf(listed: ListedPod, around: Surroundings): Pod {
  const { claims, affinities } = listed;
  const { nowS, volumeAffinities, sharedClaims } = around;
  const verdict = judgePod(listed, around);
  return {
    ...listed,
    ...verdict,
    isStarting: !verdict.isAvailable && !verdict.isError,
    ageS: nowS - listed.createdAtS,
    // The node's clock may be ahead of the server's.
    runsForS: Math.abs(nowS - listed.startedAtS),
    singleNodeClaims: claims.filter((claim) => !sharedClaims?.has(claim)),
    affinities: [
      ...affinities,
      ...claims.map((claim) => volumeAffinities?.get(claim)).filter((terms) => terms !== undefined),
    ],
  };
}
