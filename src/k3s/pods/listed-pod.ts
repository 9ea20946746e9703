import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  controllerOf,
  noOwner,
  type Owner,
  type Selection,
  type StringMap,
  secondsOf,
} from '../../kubernetes/api-object.ts';
import type { Collection } from '../../kubernetes/collection.ts';
import { type ReplicaSetOfPod, releasedAnnotation, templateHashLabel } from '../drain/rules/released-pods.ts';
import { needsOf, type PodNeeds, type PodSpec, probeLimitS } from './pod-spec.ts';

/** The one shape in which fleet lists pods: all that depends neither on the time nor on other objects. Times are seconds since 1970. */
export interface ListedPod extends PodNeeds {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly resourceVersion: string;
  readonly labels: StringMap;
  /** Its controller. A released pod still counts for its ReplicaSet. */
  readonly owner: Owner;
  /** `StatefulSet shop/db`, or `Pod shop/debug` without a controller. */
  readonly workload: string;
  /** Set for a pod of a Deployment. */
  readonly replicaSet: ReplicaSetOfPod | undefined;
  /** A drain has taken it out of its ReplicaSet. */
  readonly isReleased: boolean;
  /** See `releasedAnnotation`, which stays if somebody else puts the pod back. Empty without it. */
  readonly releasedHash: string;
  /** Empty until it is scheduled. */
  readonly node: string;
  /** Its restart policy lets it end. */
  readonly mayEnd: boolean;
  readonly createdAtS: number;
  readonly isTerminating: boolean;
  /** When its grace period began, and when it ends. */
  readonly deletion: { readonly atS: number; readonly dueAtS: number } | undefined;
  readonly phase: string;
  /** Why its kubelet has evicted or rejected it; empty otherwise. */
  readonly failureReason: string;
  readonly failureMessage: string;
  /** The scheduler's words, while it has no node for it. */
  readonly unscheduled: string | undefined;
  /** The scheduler has found no node, and preempts no other pod for it. */
  readonly isUnschedulable: boolean;
  readonly isReady: boolean;
  /** When it last became ready or unready, or else was created. */
  readonly readinessAtS: number;
  /** It is ready, or has been for more than a moment. */
  readonly hasBeenReady: boolean;
  /** Its kubelet says that it has no sandbox. */
  readonly lacksSandbox: boolean;
  /** When it got another sandbox than its first, as after a reboot. */
  readonly sandboxRenewedAtS: number | undefined;
  /** Those that have a status, the init containers first. */
  readonly containers: readonly Container[];
  /** The IDs of its main containers. */
  readonly containerIds: string;
  /** Of its newest running main container; 0 without one. */
  readonly startedAtS: number;
  /** It is ready, or one of its containers has run. */
  readonly hasStarted: boolean;
  /** The least `probeLimitS` of its containers. */
  readonly restartsAfterS: number;
}

export interface Container {
  readonly role: 'init' | 'sidecar' | 'main';
  readonly image: string;
  readonly restarts: number;
  readonly state: 'waiting' | 'running' | 'terminated';
  /** While it waits; otherwise empty. */
  readonly reason: string;
  readonly message: string;
  /** While it runs. */
  readonly startedAtS: number | undefined;
  /** The end of its latest run that has ended. */
  readonly exit: Exit | undefined;
}

export interface Exit {
  readonly code: number | undefined;
  readonly reason: string;
  readonly atS: number | undefined;
  readonly ranForS: number;
}

interface Terminated {
  readonly exitCode?: number;
  readonly reason?: string;
  readonly startedAt?: string;
  readonly finishedAt?: string;
}

interface ContainerStatus {
  readonly name?: string;
  readonly image?: string;
  readonly containerID?: string;
  readonly started?: boolean;
  readonly restartCount?: number;
  readonly state?: {
    readonly waiting?: { readonly reason?: string; readonly message?: string };
    readonly running?: { readonly startedAt?: string };
    readonly terminated?: Terminated;
  };
  readonly lastState?: { readonly terminated?: Terminated };
}

interface PodStatus {
  readonly phase?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly startTime?: string;
  readonly nominatedNodeName?: string;
  readonly conditions?: readonly Condition[];
  readonly initContainerStatuses?: readonly ContainerStatus[];
  readonly containerStatuses?: readonly ContainerStatus[];
}

/** A first sandbox follows within seconds of the kubelet's admitting the pod. */
const firstSandboxWithinS = 20;
/** The kubelet may report what has happened at one moment with times that are some seconds apart. */
export const reportLagS = 5;

export function podsIn(selection: Selection = {}): Collection<ListedPod> {
  return { path: apiPath('v1', 'pods', selection), pick: listedPod };
}

/** Completed pods can be most of a cluster's, and say nothing about what runs. */
export const unfinishedPods = { fieldSelector: 'status.phase!=Succeeded' } as const;

export function listedPod({ metadata, spec = {}, status = {} }: ApiObject<PodSpec, PodStatus>): ListedPod {
  const { uid, namespace = '', name, labels = {}, annotations = {}, resourceVersion } = metadata;
  const { phase = '', reason = '', message = '', conditions } = status;
  const { initContainerStatuses: inits = [], containerStatuses: mains = [] } = status;
  const { nodeName: node = '', containers: mainSpecs = [], initContainers: initSpecs = [] } = spec;
  const releasedHash = annotations[releasedAnnotation] ?? '';
  const templateHash = labels[templateHashLabel] ?? releasedHash;
  // If somebody has put the label back, the ReplicaSet has adopted the pod.
  const isReleased = templateHash !== '' && labels[templateHashLabel] === undefined;
  const owner = isReleased
    ? (metadata.ownerReferences?.find(({ kind }) => kind === 'ReplicaSet') ?? noOwner)
    : controllerOf(metadata);
  const replicaSet =
    owner.kind === 'ReplicaSet' && templateHash !== '' ? { uid: owner.uid, templateHash } : undefined;
  const [ready, scheduled, sandbox] = ['Ready', 'PodScheduled', 'PodReadyToStartContainers'].map((type) =>
    conditionOf(conditions, type),
  );
  const isSidecar = (status: ContainerStatus): boolean =>
    initSpecs.some((one) => one.name === status.name && one.restartPolicy === 'Always');
  const containers = [
    ...inits.map((one) => containerOf(one, isSidecar(one) ? 'sidecar' : 'init')),
    ...mains.map((one) => containerOf(one, 'main')),
  ];
  const started = [...inits, ...mains].flatMap((one) => (one.started ? one.name : []));
  const createdAtS = secondsOf(metadata.creationTimestamp) ?? 0;
  const dueAtS = secondsOf(metadata.deletionTimestamp);
  const sandboxAtS = sandbox?.status === 'True' ? secondsOf(sandbox.lastTransitionTime) : undefined;
  const readinessAtS = secondsOf(ready?.lastTransitionTime) ?? createdAtS;
  const admittedAtS = secondsOf(status.startTime) ?? createdAtS;
  return {
    uid,
    namespace,
    name,
    resourceVersion,
    labels,
    owner,
    workload: workloadOf(`${namespace}/`, name, owner, replicaSet),
    replicaSet,
    isReleased,
    releasedHash,
    node,
    mayEnd: (spec.restartPolicy ?? 'Always') !== 'Always',
    createdAtS,
    isTerminating: dueAtS !== undefined,
    deletion:
      dueAtS === undefined ? undefined : { atS: dueAtS - (metadata.deletionGracePeriodSeconds ?? 0), dueAtS },
    phase,
    failureReason: reason,
    failureMessage: message.replace(/\s+/g, ' ').trim(),
    unscheduled: scheduled?.status === 'False' ? (scheduled.message ?? scheduled.reason ?? '') : undefined,
    isUnschedulable: node === '' && scheduled?.reason === 'Unschedulable' && !status.nominatedNodeName,
    isReady: ready?.status === 'True',
    readinessAtS,
    hasBeenReady: ready?.status === 'True' || readinessAtS > admittedAtS + reportLagS,
    lacksSandbox: sandbox?.status === 'False',
    sandboxRenewedAtS: (sandboxAtS ?? 0) > admittedAtS + firstSandboxWithinS ? sandboxAtS : undefined,
    containers,
    containerIds: mains.flatMap(({ containerID }) => containerID ?? []).join(' '),
    startedAtS: Math.max(0, ...containers.map((one) => (one.role === 'main' ? (one.startedAtS ?? 0) : 0))),
    hasStarted: ready?.status === 'True' || containers.some(({ state, exit }) => state === 'running' || exit),
    restartsAfterS: Math.min(
      ...[...mainSpecs, ...initSpecs].map((one) => probeLimitS(one, started.includes(one.name))),
    ),
    ...needsOf(namespace, name, spec),
  };
}

function containerOf(status: ContainerStatus, role: Container['role']): Container {
  const { image = '', restartCount = 0, state: { waiting, running, terminated } = {}, lastState } = status;
  const ended = terminated ?? lastState?.terminated;
  const atS = secondsOf(ended?.finishedAt);
  // A container that could not be started has the time 0.
  const ranForS = atS === undefined ? 0 : atS - (secondsOf(ended?.startedAt) || atS);
  return {
    role,
    image,
    restarts: restartCount,
    state: running ? 'running' : terminated ? 'terminated' : 'waiting',
    reason: waiting?.reason ?? '',
    message: waiting?.message ?? '',
    startedAtS: secondsOf(running?.startedAt),
    exit: ended && { code: ended.exitCode, reason: ended.reason ?? '', atS, ranForS },
  };
}

/** A ReplicaSet is named after its Deployment and the hash of its template. */
function workloadOf(prefix: string, name: string, owner: Owner, set: ReplicaSetOfPod | undefined): string {
  if (set !== undefined) return `Deployment ${prefix}${owner.name.replace(`-${set.templateHash}`, '')}`;
  return owner.kind === '' ? `Pod ${prefix}${name}` : `${owner.kind} ${prefix}${owner.name}`;
}

export function hasEnded({ phase }: Pick<ListedPod, 'phase'>): boolean {
  return phase === 'Failed' || phase === 'Succeeded';
}

/** For a pod that its kubelet has evicted or rejected. */
export function failureText({ namespace, name, node, failureReason, failureMessage }: ListedPod): string {
  return `pod ${namespace}/${name} on ${node}: ${failureReason}: ${failureMessage}`;
}
