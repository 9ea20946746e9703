import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import { hasEnded, type ListedPod, podsIn } from '../../pods/listed-pod.ts';
import { servingPods } from '../../workloads/facts/serving-pods.ts';
import { templateHashLabel } from '../rules/released-pods.ts';

export interface ReleasedReplica {
  readonly pod: ListedPod;
  /** The replicas of its ReplicaSet; `undefined` if putting the pod back adds it to none. */
  readonly desired: number | undefined;
  /** The pods that its ReplicaSet counts, the newest first. */
  readonly others: readonly ListedPod[];
}

export interface ReleasedReplicas {
  readonly released: readonly ReleasedReplica[];
  readonly serving: ReadonlySet<string>;
  /** By the clock of the server. */
  readonly nowS: number;
}

export type ReleasedReading = ReleasedReplicas | { readonly unavailable: string };

/** Putting a pod back needs its hash also if its ReplicaSet has orphaned it. */
function asReleased(pod: ListedPod): ListedPod {
  return { ...pod, replicaSet: { uid: pod.replicaSet?.uid ?? '', templateHash: pod.releasedHash } };
}

/** Of its newest running container, or else of the pod. In Unix time. */
export function startOf({ createdAtS, startedAtS }: ListedPod): number {
  return Math.max(createdAtS, startedAtS);
}

function desiredOf({ metadata, spec }: ApiObject<{ readonly replicas?: number }>): readonly [string, number] {
  return [metadata.uid, spec?.replicas ?? 1];
}

/** The released pods of a node, with the other pods of their ReplicaSets. It is one request if there is none, or all are terminating. */
export function releasedReplicas(node: string): ApiFact<ReleasedReading> {
  return {
    key: `kubernetes:released-pods:${node}`,
    read: async (api) => {
      const fieldSelector = `spec.nodeName=${node}`;
      const pods = (await api.list(podsIn({ fieldSelector })))
        .filter(({ releasedHash }) => releasedHash !== '')
        .map(asReleased);
      const hashes = new Set(pods.flatMap((pod) => (pod.isTerminating ? [] : pod.replicaSet?.templateHash)));
      const labelSelector = `${templateHashLabel} in (${[...hashes].sort()})`;
      const [active, sets, serving] =
        hashes.size === 0
          ? [[], [], new Set<string>()]
          : await Promise.all([
              api.list(podsIn({ labelSelector })),
              api.list({ path: apiPath('apps/v1', 'replicasets', { labelSelector }), pick: desiredOf }),
              servingPods(api),
            ]);
      const desired = new Map(sets);
      const released = pods.map((pod) => {
        const set = pod.replicaSet?.uid ?? '';
        const others = active
          .filter((one) => one.replicaSet?.uid === set && !one.isTerminating && !hasEnded(one))
          .sort((one, other) => startOf(other) - startOf(one));
        // If somebody has put the label back, the ReplicaSet has adopted the pod.
        const joins = !pod.isTerminating && !others.some(({ uid }) => uid === pod.uid);
        return { pod, desired: joins ? desired.get(set) : undefined, others };
      });
      return { released, serving, nowS: api.nowS() };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}
