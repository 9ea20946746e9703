import {
  type ApiObject,
  apiPath,
  lastWriteS,
  type OwnerReference,
  type StringMap,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { releasedAnnotation } from '../../drain/rules/released-pods.ts';
import { awaitsCreation, isSlowToStart, lastEvents } from '../../facts/pod-events.ts';
import type { PodStatus } from '../../facts/pod-trouble.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';

/** The parts of `spec` that are read, each with its default where the object has none. */
type WorkloadSpec = {
  readonly replicas: number;
  readonly paused: boolean;
  readonly updateStrategy: {
    readonly type?: string;
    readonly rollingUpdate?: { readonly partition?: number };
  };
};

/** The queried fields of a workload or a pod. Missing string fields are empty. */
export interface WorkloadObject extends ObjectWithStatus {
  readonly kind: string;
  readonly metadata: {
    readonly namespace: string;
    readonly name: string;
    readonly generation: number;
    readonly labels: StringMap;
    readonly ownerReferences: readonly Pick<OwnerReference, 'kind' | 'name' | 'controller'>[];
  };
  readonly spec: WorkloadSpec;
  readonly status: NonNullable<ObjectWithStatus['status']>;
  /** Seconds since 1970. */
  readonly madeAtS: number;
  /** Its last write, also of the status. */
  readonly changedAtS: number;
  /** When its grace period ends; `undefined` unless it is being deleted. */
  readonly endsAtS: number | undefined;
  readonly nodeName: string;
  readonly restartPolicy: string;
  /** A drain has taken the pod out of its ReplicaSet. */
  readonly isReleased?: boolean;
  /** Of a pod. */
  readonly lastEvent?: string | undefined;
}

type Listed = ApiObject<
  Partial<WorkloadSpec> & { readonly nodeName?: string; readonly restartPolicy?: string },
  WorkloadObject['status']
>;

const pickers = {
  deployments: (object: Listed) => workloadObject('Deployment', object),
  statefulsets: (object: Listed) => workloadObject('StatefulSet', object),
  daemonsets: (object: Listed) => workloadObject('DaemonSet', object),
};

function pickPod(pod: Listed): WorkloadObject | undefined {
  return isNotable(pod) ? workloadObject('Pod', pod) : undefined;
}

/**
 * All Deployments, StatefulSets and DaemonSets, and the pods that are not ready, have restarted or are released. The events are read
 * only if a pod is slow to start.
 * @param namespace default: all
 */
export async function listWorkloadObjects(api: Api, namespace?: string): Promise<readonly WorkloadObject[]> {
  const collections: readonly Collection<WorkloadObject>[] = [
    ...Object.entries(pickers).map(([plural, pick]) => ({
      path: apiPath('apps/v1', plural, { namespace }),
      pick,
    })),
    {
      path: apiPath('v1', 'pods', { namespace, fieldSelector: 'status.phase!=Succeeded' }),
      pick: pickPod,
      // `status --wait` would otherwise transfer all pods at each poll.
      staysWatched: true,
    },
  ];
  const objects = (await Promise.all(collections.map((collection) => api.list(collection)))).flat();
  const isStuck = ({ status, madeAtS }: WorkloadObject): boolean =>
    awaitsCreation(status as PodStatus) && isSlowToStart(madeAtS, api.nowS());
  const lastEvent = await lastEvents(api, objects.some(isStuck), namespace);
  return objects.map((object) => ({
    ...object,
    lastEvent: lastEvent({ ...object.metadata, createdAtS: object.madeAtS }),
  }));
}

/** False for a healthy pod, which most objects are. */
function isNotable({ metadata, status = {} }: Listed): boolean {
  const { phase, conditions = [], containerStatuses = [] } = status as PodStatus;
  return (
    phase !== 'Running' ||
    !conditions.some((one) => one.type === 'Ready' && one.status === 'True') ||
    containerStatuses.some(({ restartCount = 0 }) => restartCount > 0) ||
    Boolean(metadata.annotations?.[releasedAnnotation])
  );
}

/** The rest of `spec` may be long and hold secrets. */
function workloadObject(kind: string, { metadata, spec = {}, status = {} }: Listed): WorkloadObject {
  const { namespace = '', name, generation = 0, labels = {}, ownerReferences = [] } = metadata;
  const { replicas = 1, paused = false, updateStrategy = {} } = spec;
  return {
    kind,
    metadata: { namespace, name, generation, labels, ownerReferences },
    spec: { replicas, paused, updateStrategy },
    status,
    madeAtS: secondsOf(metadata.creationTimestamp) ?? 0,
    changedAtS: lastWriteS(metadata),
    endsAtS: secondsOf(metadata.deletionTimestamp),
    nodeName: spec.nodeName ?? '',
    restartPolicy: spec.restartPolicy ?? '',
    isReleased: Boolean(metadata.annotations?.[releasedAnnotation]),
  };
}
