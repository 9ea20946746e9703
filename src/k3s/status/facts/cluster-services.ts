import type { ApiFact } from '../../../engine/fact.ts';
import {
  type ApiObject,
  apiPath,
  type OwnerReference,
  type StringMap,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { awaitsCreation, isSlowToStart, lastEvents } from '../../facts/pod-events.ts';
import type { PodStatus } from '../../facts/pod-trouble.ts';
import { releasedAnnotation } from '../../node/released-pods.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';

/** The parts of `spec` that are read, each empty or with its default where the object has none. */
export type ServedSpec = {
  readonly replicas: number;
  readonly paused: boolean;
  readonly updateStrategy: {
    readonly type?: string;
    readonly rollingUpdate?: { readonly partition?: number };
  };
  readonly rules: readonly {
    readonly host?: string;
    readonly http?: { readonly paths?: readonly { readonly path?: string }[] };
  }[];
  readonly tls: readonly { readonly hosts?: readonly string[] }[];
  readonly ports: readonly {
    readonly name?: string;
    readonly port?: number;
    readonly protocol?: string;
    readonly appProtocol?: string;
  }[];
};

/** The queried fields of a workload, pod, Service or Ingress. Missing string fields are empty. */
export interface ServedObject extends ObjectWithStatus {
  readonly kind: string;
  readonly metadata: {
    readonly namespace: string;
    readonly name: string;
    readonly generation: number;
    readonly labels: StringMap;
    readonly ownerReferences: readonly Pick<OwnerReference, 'kind' | 'name' | 'controller'>[];
  };
  readonly spec: ServedSpec;
  readonly status: NonNullable<ObjectWithStatus['status']>;
  /** Seconds since 1970. */
  readonly madeAtS: number;
  /** When its grace period ends; `undefined` unless it is being deleted. */
  readonly endsAtS: number | undefined;
  readonly nodeName: string;
  readonly restartPolicy: string;
  /** A drain has taken the pod out of its ReplicaSet. */
  readonly isReleased?: boolean;
  /** Of a pod. */
  readonly lastEvent?: string | undefined;
  /** Traefik's annotations that enable TLS. */
  readonly routerTls: string;
  readonly entryPoints: string;
}

/** The workloads, pods, Services and Ingresses of a cluster. */
export interface ClusterServices {
  /** The time on the server that answered, in seconds since 1970. */
  readonly nowS: number;
  /** All Deployments, StatefulSets, DaemonSets, Ingresses and LoadBalancer Services, and the pods that are not ready, have restarted or are released. */
  readonly objects: readonly ServedObject[];
}

type Listed = ApiObject<
  Partial<ServedSpec> & {
    readonly type?: string;
    readonly nodeName?: string;
    readonly restartPolicy?: string;
  },
  ServedObject['status']
>;

const collections: readonly Collection<ServedObject>[] = [
  collectionOf('Deployment', apiPath('apps/v1', 'deployments')),
  collectionOf('StatefulSet', apiPath('apps/v1', 'statefulsets')),
  collectionOf('DaemonSet', apiPath('apps/v1', 'daemonsets')),
  {
    ...collectionOf('Pod', apiPath('v1', 'pods', { fieldSelector: 'status.phase!=Succeeded' }), isNotable),
    // `status --wait` would otherwise transfer all pods at each poll.
    staysWatched: true,
  },
  collectionOf('Service', apiPath('v1', 'services'), ({ spec }) => spec?.type === 'LoadBalancer'),
  collectionOf('Ingress', apiPath('networking.k8s.io/v1', 'ingresses')),
];

/** Lists all kinds at once, and then the events if a pod is slow to start. */
export const clusterServices: ApiFact<ClusterServices | { readonly unavailable: string }> = {
  key: 'kubernetes:services',
  read: async (api) => {
    const objects = (await Promise.all(collections.map((collection) => api.list(collection)))).flat();
    const nowS = api.nowS();
    const isStuck = ({ status, madeAtS }: ServedObject): boolean =>
      awaitsCreation(status as PodStatus) && isSlowToStart(madeAtS, nowS);
    const lastEvent = await lastEvents(api, objects.some(isStuck));
    const withEvent = (object: ServedObject): ServedObject => ({
      ...object,
      lastEvent: lastEvent({ ...object.metadata, createdAtS: object.madeAtS }),
    });
    return { nowS, objects: objects.map(withEvent) };
  },
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

function collectionOf(
  kind: string,
  path: string,
  isKept = (_object: Listed): boolean => true,
): Collection<ServedObject> {
  return { path, pick: (object: Listed) => (isKept(object) ? servedObject(kind, object) : undefined) };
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
function servedObject(kind: string, { metadata, spec = {}, status = {} }: Listed): ServedObject {
  const {
    namespace = '',
    name,
    generation = 0,
    labels = {},
    annotations = {},
    ownerReferences = [],
  } = metadata;
  const { replicas = 1, paused = false, updateStrategy = {}, rules = [], tls = [], ports = [] } = spec;
  return {
    kind,
    metadata: { namespace, name, generation, labels, ownerReferences },
    spec: { replicas, paused, updateStrategy, rules, tls, ports },
    status,
    madeAtS: secondsOf(metadata.creationTimestamp) ?? 0,
    endsAtS: secondsOf(metadata.deletionTimestamp),
    nodeName: spec.nodeName ?? '',
    restartPolicy: spec.restartPolicy ?? '',
    isReleased: Boolean(annotations[releasedAnnotation]),
    routerTls: annotations['traefik.ingress.kubernetes.io/router.tls'] ?? '',
    entryPoints: annotations['traefik.ingress.kubernetes.io/router.entrypoints'] ?? '',
  };
}
