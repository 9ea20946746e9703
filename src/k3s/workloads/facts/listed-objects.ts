import {
  type ApiObject,
  apiPath,
  type Condition,
  controllerOf,
  type Metadata,
  type Owner,
  type StringMap,
} from '../../../kubernetes/api-object.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { isOfLonghorn } from '../../pods/end-pod.ts';
import type { LabelSelector, NodeSelectorTerm } from '../../rules/selectors.ts';
import type { Workload } from '../workload-state.ts';
import { type HashSelector, hashSelectors } from './hash-selectors.ts';
import { listedNodes } from './listed-node.ts';
import { listedPods } from './pod.ts';

/** The collections from which the state of the workloads is made, and what fleet keeps of each object. */

/** A workload without its pods. */
export interface Controller
  extends Pick<Workload, 'uid' | 'kind' | 'name' | 'revision' | 'desired' | 'reported' | 'problem'> {
  readonly isTerminating?: boolean;
  /** It is a Deployment that is not rolling out, and whose strategy allows one more pod than it desires. */
  readonly hasRoomToSurge?: boolean;
}

export interface ListedSet extends Pick<Workload, 'uid' | 'desired' | 'reported' | 'problem'> {
  readonly namespace: string;
  readonly name: string;
  readonly owner: Owner;
}

/** `desired` are its expected pods, and `reported` the healthy ones. */
export interface ListedBudget extends Controller {
  readonly namespace: string;
  readonly selector: LabelSelector | undefined;
  readonly desiredHealthy: number;
  /** Whatever the number of its pods. */
  readonly allowsNoDisruption: boolean;
  readonly syncFailure: string | undefined;
  readonly hasOwner: boolean;
}

/** The replicas of a Deployment, ReplicaSet or StatefulSet. */
type Replicated<Spec = unknown, Status = unknown> = ApiObject<
  Spec & { readonly replicas?: number },
  Status & { readonly availableReplicas?: number; readonly conditions?: readonly Condition[] }
>;

function controller(
  kind: string,
  { uid, namespace, name, generation, deletionTimestamp }: Metadata,
  revision?: string,
): Omit<Controller, 'desired' | 'reported' | 'problem'> {
  return {
    uid,
    kind,
    name: `${namespace}/${name}`,
    revision: revision || String(generation ?? ''),
    isTerminating: deletionTimestamp !== undefined,
  };
}

function replicasOf({ spec, status }: Replicated): Pick<Workload, 'desired' | 'reported' | 'problem'> {
  const failure = status?.conditions?.find((one) => one.type === 'ReplicaFailure' && one.status === 'True');
  return {
    desired: spec?.replicas ?? 0,
    reported: status?.availableReplicas ?? 0,
    problem: failure === undefined ? '' : `its pods cannot be created: ${failure.message}`,
  };
}

function deployment(
  object: Replicated<
    {
      readonly strategy?: {
        readonly type?: string;
        readonly rollingUpdate?: { readonly maxSurge?: number | string };
      };
    },
    { readonly observedGeneration?: number; readonly replicas?: number; readonly updatedReplicas?: number }
  >,
): Controller {
  const {
    metadata,
    spec: { strategy } = {},
    status: { observedGeneration, replicas = 0, updatedReplicas = 0 } = {},
  } = object;
  const isRollingOut = observedGeneration !== metadata.generation || updatedReplicas < replicas;
  // A percentage is rounded up.
  const maxSurge = Number.parseInt(String(strategy?.rollingUpdate?.maxSurge), 10);
  return {
    ...controller('Deployment', metadata, metadata.annotations?.['deployment.kubernetes.io/revision']),
    ...replicasOf(object),
    hasRoomToSurge: strategy?.type === 'RollingUpdate' && maxSurge > 0 && !isRollingOut,
  };
}

function statefulSet(object: Replicated<unknown, { readonly updateRevision?: string }>): Controller {
  return {
    ...controller('StatefulSet', object.metadata, object.status?.updateRevision),
    ...replicasOf(object),
  };
}

function daemonSet({
  metadata,
  status,
}: ApiObject<
  unknown,
  { readonly desiredNumberScheduled?: number; readonly numberAvailable?: number }
>): Controller {
  return {
    ...controller('DaemonSet', metadata, metadata.annotations?.['deprecated.daemonset.template.generation']),
    desired: status?.desiredNumberScheduled ?? 0,
    reported: status?.numberAvailable ?? 0,
    problem: '',
  };
}

function replicaSet(object: Replicated): ListedSet {
  const { uid, namespace = '', name } = object.metadata;
  return { uid, namespace, name, owner: controllerOf(object.metadata), ...replicasOf(object) };
}

function budget({
  metadata,
  spec = {},
  status = {},
}: ApiObject<
  {
    readonly selector?: LabelSelector;
    readonly minAvailable?: number | string;
    readonly maxUnavailable?: number | string;
  },
  {
    readonly expectedPods?: number;
    readonly currentHealthy?: number;
    readonly desiredHealthy?: number;
    readonly conditions?: readonly Condition[];
  }
>): ListedBudget | undefined {
  if (isOfLonghorn(metadata.name)) return undefined;
  return {
    ...controller('PodDisruptionBudget', metadata),
    desired: status.expectedPods ?? 0,
    reported: status.currentHealthy ?? 0,
    problem: '',
    namespace: metadata.namespace ?? '',
    selector: spec.selector,
    desiredHealthy: status.desiredHealthy ?? 0,
    allowsNoDisruption:
      Number.parseInt(String(spec.maxUnavailable), 10) === 0 || spec.minAvailable === '100%',
    syncFailure: status.conditions?.find(({ reason }) => reason === 'SyncFailed')?.message,
    hasOwner: (metadata.ownerReferences ?? []).length > 0,
  };
}

/** The node affinity of a bound volume, by `namespace/name` of its claim. */
function volumeAffinity({
  spec = {},
  status,
}: ApiObject<
  {
    readonly claimRef?: { readonly namespace: string; readonly name: string };
    readonly nodeAffinity?: {
      readonly required?: { readonly nodeSelectorTerms?: readonly NodeSelectorTerm[] };
    };
  },
  { readonly phase?: string }
>): readonly [claim: string, terms: readonly NodeSelectorTerm[]] | undefined {
  const { claimRef: claim } = spec;
  const terms = spec.nodeAffinity?.required?.nodeSelectorTerms;
  return claim && terms && status?.phase !== 'Released'
    ? [`${claim.namespace}/${claim.name}`, terms]
    : undefined;
}

/**
 * `namespace/name` of a claim that many nodes may mount. The modes of the claim decide. If its volume lists more, Kubernetes attaches it to
 * a second node, even with a file system that only one node may mount. A claim with `ReadWriteOnce` and `ReadOnlyMany` may be mounted for
 * writing.
 */
function sharedClaim({
  metadata,
  spec,
}: ApiObject<{ readonly accessModes?: readonly string[] }>): string | undefined {
  const modes = spec?.accessModes ?? [];
  const isShared = modes.includes('ReadWriteMany') || modes.join() === 'ReadOnlyMany';
  return isShared ? `${metadata.namespace}/${metadata.name}` : undefined;
}

function serviceSelectors({
  metadata,
  spec,
}: ApiObject<{ readonly selector?: StringMap }>): readonly HashSelector[] | undefined {
  return hashSelectors([{ namespace: metadata.namespace, selector: { matchLabels: spec?.selector } }]);
}

interface Peer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
}

/** The labels of namespaces are not read, so a peer with a selector for them counts for all. */
function policySelectors({
  metadata: { namespace },
  spec = {},
}: ApiObject<{
  readonly podSelector?: LabelSelector;
  readonly ingress?: readonly { readonly from?: readonly Peer[] }[];
  readonly egress?: readonly { readonly to?: readonly Peer[] }[];
}>): readonly HashSelector[] | undefined {
  const { ingress = [], egress = [] } = spec;
  const peers: readonly Peer[] = [
    spec,
    ...ingress.flatMap(({ from = [] }) => from),
    ...egress.flatMap(({ to = [] }) => to),
  ];
  return hashSelectors(
    peers.map(({ podSelector = {}, namespaceSelector }) => ({
      namespace: namespaceSelector ? undefined : namespace,
      selector: podSelector,
    })),
  );
}

export function watched<Item>(
  apiVersion: string,
  resource: string,
  pick: Collection<Item>['pick'],
): Collection<Item> {
  return { path: apiPath(apiVersion, resource), pick, staysWatched: true };
}

export const workloadCollections = {
  nodes: listedNodes,
  pods: listedPods,
  deployments: watched('apps/v1', 'deployments', deployment),
  statefulSets: watched('apps/v1', 'statefulsets', statefulSet),
  daemonSets: watched('apps/v1', 'daemonsets', daemonSet),
  replicaSets: watched('apps/v1', 'replicasets', replicaSet),
  budgets: watched('policy/v1', 'poddisruptionbudgets', budget),
  volumeAffinities: watched('v1', 'persistentvolumes', volumeAffinity),
  sharedClaims: watched('v1', 'persistentvolumeclaims', sharedClaim),
  services: watched('v1', 'services', serviceSelectors),
  policies: watched('networking.k8s.io/v1', 'networkpolicies', policySelectors),
};

type Collections = typeof workloadCollections;

export type ListedObjects = {
  readonly [Name in keyof Collections]: readonly NonNullable<ReturnType<Collections[Name]['pick']>>[];
};
