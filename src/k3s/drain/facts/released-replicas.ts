import type { ApiFact } from '../../../engine/fact.ts';
import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import { servingPods } from '../../workloads/facts/serving-pods.ts';
import type { MovingPod } from '../pod-requests.ts';
import { releasedAnnotation, templateHashLabel } from '../rules/released-pods.ts';

export interface Replica extends MovingPod {
  readonly isTerminating: boolean;
  /** Of its newest running container, or else of the pod. In Unix time. */
  readonly startedAtS: number;
}

export interface ReleasedReplica {
  readonly pod: Replica;
  /** The replicas of its ReplicaSet; `undefined` if putting the pod back adds it to none. */
  readonly desired: number | undefined;
  /** The pods that its ReplicaSet counts, the newest first. */
  readonly others: readonly Replica[];
}

export interface ReleasedReplicas {
  readonly released: readonly ReleasedReplica[];
  readonly serving: ReadonlySet<string>;
  /** By the clock of the server. */
  readonly nowS: number;
}

export type ReleasedReading = ReleasedReplicas | { readonly unavailable: string };

type PodObject = ApiObject<
  unknown,
  {
    readonly phase?: string;
    readonly conditions?: readonly Condition[];
    readonly containerStatuses?: readonly {
      readonly state?: { readonly running?: { readonly startedAt?: string } };
    }[];
  }
>;

function replicaOf({ metadata, status = {} }: PodObject, templateHash: string): Replica {
  const { uid, namespace = '', name, resourceVersion, ownerReferences = [] } = metadata;
  const starts = (status.containerStatuses ?? []).map(({ state }) => state?.running?.startedAt);
  return {
    uid,
    namespace,
    name,
    resourceVersion,
    isReady: conditionOf(status.conditions, 'Ready')?.status === 'True',
    replicaSet: { uid: ownerReferences.find(({ kind }) => kind === 'ReplicaSet')?.uid ?? '', templateHash },
    isTerminating: metadata.deletionTimestamp !== undefined,
    startedAtS: Math.max(...[metadata.creationTimestamp, ...starts].map((time) => secondsOf(time) ?? 0)),
  };
}

function releasedOf(pod: PodObject): Replica | undefined {
  const hash = pod.metadata.annotations?.[releasedAnnotation];
  return hash ? replicaOf(pod, hash) : undefined;
}

function activeOf(pod: PodObject): Replica | undefined {
  const { labels, deletionTimestamp } = pod.metadata;
  const hasEnded = ['Succeeded', 'Failed'].includes(pod.status?.phase ?? '');
  return hasEnded || deletionTimestamp ? undefined : replicaOf(pod, labels?.[templateHashLabel] ?? '');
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
      const pods = await api.list({ path: apiPath('v1', 'pods', { fieldSelector }), pick: releasedOf });
      const hashes = new Set(pods.flatMap((pod) => (pod.isTerminating ? [] : pod.replicaSet?.templateHash)));
      const labelSelector = `${templateHashLabel} in (${[...hashes].sort()})`;
      const [active, sets, serving] =
        hashes.size === 0
          ? [[], [], new Set<string>()]
          : await Promise.all([
              api.list({ path: apiPath('v1', 'pods', { labelSelector }), pick: activeOf }),
              api.list({ path: apiPath('apps/v1', 'replicasets', { labelSelector }), pick: desiredOf }),
              servingPods(api),
            ]);
      const desired = new Map(sets);
      const released = pods.map((pod) => {
        const set = pod.replicaSet?.uid ?? '';
        const others = active
          .filter(({ replicaSet }) => replicaSet?.uid === set)
          .sort((one, other) => other.startedAtS - one.startedAtS);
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
