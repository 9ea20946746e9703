import {
  apiPath,
  conditionOf,
  type Metadata,
  type StringMap,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { releasedAnnotation, templateHashLabel } from '../../drain/rules/released-pods.ts';
import type { PodObject, PodStatus } from '../../facts/pod-trouble.ts';
import type { NodeSelectorTerm } from '../../rules/selectors.ts';
import type { Pod } from '../workload-state.ts';
import { testPodLabel } from './test-pod.ts';

/** What fleet keeps of a pod: all that depends neither on the time nor on other objects. The rest of its `spec` may hold secrets. */

/** All fields are empty for an object without one. */
export interface Owner {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

export interface ListedPod
  extends Pick<
    Pod,
    | 'uid'
    | 'namespace'
    | 'name'
    | 'node'
    | 'isReady'
    | 'isTerminating'
    | 'isUnschedulable'
    | 'containerIds'
    | 'replicaSet'
    | 'isReleased'
    | 'resourceVersion'
    | 'hasEmptyDir'
    | 'hasInlineDisk'
    | 'nodeSelector'
    | 'tolerations'
  > {
  readonly labels: StringMap;
  /** A released pod still counts for its ReplicaSet. */
  readonly owner: Owner;
  readonly createdAtS: number;
  readonly phase: string;
  /** Why its kubelet has evicted or rejected it; empty otherwise. */
  readonly failureReason: string;
  readonly failureMessage: string;
  readonly affinity: readonly NodeSelectorTerm[] | undefined;
  /** `namespace/name` */
  readonly claims: readonly string[];
  /** Of its newest running container; 0 without one. */
  readonly startedAtS: number;
  readonly runsAllContainers: boolean;
  readonly mostRestarts: number;
  /** The last ends of its containers. */
  readonly exits: readonly { readonly reason: string; readonly ranForS: number }[];
  /** It has several kB and only explains an error, so it is absent for a pod that is Ready. */
  readonly status: PodStatus | undefined;
}

export interface PodSpec {
  readonly nodeSelector?: StringMap;
  readonly tolerations?: readonly unknown[];
  readonly affinity?: {
    readonly nodeAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: {
        readonly nodeSelectorTerms?: readonly NodeSelectorTerm[];
      };
    };
  };
  readonly volumes?: readonly { readonly persistentVolumeClaim?: { readonly claimName: string } }[];
}

/** The volume types in a pod that are a block device, which only one node can write to. */
const diskTypes =
  'awsElasticBlockStore azureDisk cinder fc gcePersistentDisk iscsi portworxVolume rbd vsphereVolume'.split(
    ' ',
  );

const noOwner: Owner = { kind: '', name: '', uid: '' };

/** Of the pods that have ended, it has only test pods and those that a kubelet has evicted or rejected. */
export const listedPods: Collection<ListedPod> = {
  path: apiPath('v1', 'pods'),
  pick: listedPod,
  staysWatched: true,
};

function listedPod({ metadata, spec = {}, status = {} }: PodObject<PodSpec>): ListedPod | undefined {
  const { uid, namespace = '', name, labels = {}, annotations = {}, resourceVersion } = metadata;
  const { phase = '', reason = '', message = '', conditions, containerStatuses: containers = [] } = status;
  if (hasEnded({ phase }) && reason === '' && labels[testPodLabel] === undefined) return undefined;
  const { nodeName: node = '', nodeSelector = {}, tolerations = [], volumes = [] } = spec;
  const templateHash = labels[templateHashLabel] ?? annotations[releasedAnnotation] ?? '';
  // If somebody has put the label back, the ReplicaSet has adopted the pod.
  const isReleased = templateHash !== '' && labels[templateHashLabel] === undefined;
  const owner = isReleased
    ? (metadata.ownerReferences?.find(({ kind }) => kind === 'ReplicaSet') ?? noOwner)
    : controllerOf(metadata);
  const isReady = conditionOf(conditions, 'Ready')?.status === 'True';
  const starts = containers.flatMap(({ state }) => secondsOf(state?.running?.startedAt) ?? []);
  return {
    uid,
    namespace,
    name,
    node,
    labels,
    owner,
    resourceVersion,
    createdAtS: secondsOf(metadata.creationTimestamp) ?? 0,
    phase,
    failureReason: reason,
    failureMessage: message.replace(/\s+/g, ' ').trim(),
    isReady,
    isTerminating: metadata.deletionTimestamp !== undefined,
    isUnschedulable:
      node === '' &&
      conditionOf(conditions, 'PodScheduled')?.reason === 'Unschedulable' &&
      !status.nominatedNodeName,
    replicaSet:
      owner.kind === 'ReplicaSet' && templateHash !== '' ? { uid: owner.uid, templateHash } : undefined,
    isReleased,
    nodeSelector,
    tolerations,
    affinity: spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms,
    claims: volumes.flatMap(({ persistentVolumeClaim: claim }) =>
      claim ? `${namespace}/${claim.claimName}` : [],
    ),
    hasEmptyDir: volumes.some((volume) => 'emptyDir' in volume),
    hasInlineDisk: volumes.some((volume) => diskTypes.some((type) => type in volume)),
    containerIds: containers.flatMap(({ containerID }) => containerID ?? []).join(' '),
    startedAtS: Math.max(0, ...starts),
    runsAllContainers: starts.length === containers.length,
    mostRestarts: Math.max(0, ...containers.map(({ restartCount = 0 }) => restartCount)),
    exits: containers.flatMap(({ lastState: { terminated } = {} }) => {
      const endS = secondsOf(terminated?.finishedAt) ?? 0;
      const ranForS = endS - (secondsOf(terminated?.startedAt) ?? endS);
      return terminated?.reason ? { reason: terminated.reason, ranForS } : [];
    }),
    status: isReady ? undefined : status,
  };
}

export function controllerOf({ ownerReferences }: Metadata): Owner {
  return ownerReferences?.find(({ controller }) => controller === true) ?? noOwner;
}

export function hasEnded({ phase }: Pick<ListedPod, 'phase'>): boolean {
  return phase === 'Failed' || phase === 'Succeeded';
}

/** For a pod that its kubelet has evicted or rejected. */
export function failureText({ namespace, name, node, failureReason, failureMessage }: ListedPod): string {
  return `pod ${namespace}/${name} on ${node}: ${failureReason}: ${failureMessage}`;
}
