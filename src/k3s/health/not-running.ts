import { jobLabel } from '../charts/facts/helm-job-log.ts';
import {
  errorGraceS,
  type PodStatus,
  type PodTrouble,
  podTrouble,
  startGraceS,
} from '../facts/pod-trouble.ts';
import { objectReady } from '../rules/object-readiness.ts';
import { addonNamespace } from './facts/absent-addons.ts';
import type { ClusterWorkloads } from './facts/cluster-workloads.ts';
import type { WorkloadObject } from './facts/workload-objects.ts';

/** A workload with pods that are not running, or such a pod without a workload. */
export interface NotRunning {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** How many pods are ready, and how many there should be; `undefined` if that is not known. */
  readonly ready?: number;
  readonly wanted?: number;
  readonly reason: string;
  /** The node that is not ready, if that is the reason. */
  readonly node?: string;
  /** Whether it is merely starting or rolling out, and has not failed yet. */
  readonly isStarting: boolean;
}

/** False for what is merely starting while its workload has all its replicas, and for a starting Job or bare pod. */
export function isListed({ isStarting, kind, ready = 0, wanted = 1 }: NotRunning): boolean {
  return !isStarting || (kind !== 'Job' && kind !== 'Pod' && ready < wanted);
}

const workloadKinds: ReadonlySet<string> = new Set(['Deployment', 'StatefulSet', 'DaemonSet']);

interface Now {
  readonly nowS: number;
  readonly unreadyNodes: ReadonlySet<string>;
}

/**
 * The workloads that `kubectl rollout status` would consider incomplete, each with the reason of its worst pod, and the CronJobs
 * that have failed. Completed pods and pods being replaced are ignored. Pods of Helm jobs are reported with their charts.
 * @param unreadyNodes names of nodes that are not ready
 */
export function notRunningIn(
  { objects, nowS, cronJobs = [], absentAddons = [] }: ClusterWorkloads,
  unreadyNodes: ReadonlySet<string>,
): readonly NotRunning[] {
  const now = { nowS, unreadyNodes };
  const workloads = new Map(
    objects
      .filter(({ kind }) => workloadKinds.has(kind))
      .map((workload) => [keyOf({ ...workload.metadata, kind: workload.kind }), workload]),
  );
  const known = new Set(workloads.keys());
  // The ReplicaSets of an Argo Rollout with `workloadRef` are named like those of a Deployment without replicas.
  const owners = new Set([...workloads].flatMap(([key, { spec }]) => (spec.replicas > 0 ? key : [])));
  const groups = new Map<string, { readonly owner: Named; readonly pods: WorkloadObject[] }>();
  for (const pod of objects) {
    if (pod.kind !== 'Pod' || jobLabel in pod.metadata.labels) continue;
    const owner = ownerOf(pod, owners);
    const group = groups.get(keyOf(owner)) ?? { owner, pods: [] };
    group.pods.push(pod);
    groups.set(keyOf(owner), group);
  }
  const incomplete = [...workloads].flatMap(
    ([key, workload]) => ofWorkload(workload, groups.get(key)?.pods ?? [], now) ?? [],
  );
  const others = [...groups].flatMap(([key, { owner, pods }]): readonly NotRunning[] => {
    const worst = known.has(key) ? undefined : worstOf(pods.filter(shouldRun), now);
    if (worst === undefined) return [];
    if (owner.kind !== 'Job') return [{ ...owner, ...worst }];
    const cronJob = cronJobs.find(
      ({ namespace, name }) => namespace === owner.namespace && name === owner.name,
    );
    if (cronJob?.isSuspended || cronJob?.failure !== undefined) return [];
    // A Job retries until its backoffLimit.
    return [
      {
        ...owner,
        ...worst,
        isStarting: worst.isStarting || (worst.node === undefined && pods.every(hasRun)),
      },
    ];
  });
  const failedRuns = cronJobs.flatMap(({ namespace, name, failure }) =>
    failure === undefined ? [] : { kind: 'CronJob', namespace, name, reason: failure, isStarting: false },
  );
  const absent = absentAddons.map(({ name, reason, hasFailed }) => ({
    kind: 'Deployment',
    namespace: addonNamespace,
    name,
    reason,
    isStarting: !hasFailed,
  }));
  return [...incomplete, ...others, ...failedRuns, ...absent].sort((one, other) =>
    keyOf(one) < keyOf(other) ? -1 : 1,
  );
}

function ofWorkload(
  workload: WorkloadObject,
  pods: readonly WorkloadObject[],
  now: Now,
): NotRunning | undefined {
  const isReplacing = pods.some(({ endsAtS }) => endsAtS !== undefined && now.nowS - endsAtS < errorGraceS);
  const worst = worstOf(pods.filter(isWanted), now, isReplacing);
  if (worst === undefined && objectReady(ignoringManualUpdates(workload)) === true) return undefined;
  const { kind, metadata, status, spec } = workload;
  const isDaemon = kind === 'DaemonSet';
  const wanted = Number((isDaemon ? status.desiredNumberScheduled : spec.replicas) ?? 0);
  const created = Number((isDaemon ? status.currentNumberScheduled : status.replicas) ?? 0);
  // The status of a workload lags behind its pods, by a minute while the controllers start.
  const unready = pods.filter((pod) => isWanted(pod) && !isReady(pod, now)).length;
  const ready = Math.min(
    Number((isDaemon ? status.numberReady : status.readyReplicas) ?? 0),
    Math.max(0, Math.max(created, wanted) - unready),
  );
  const { namespace, name } = metadata;
  return {
    kind,
    namespace,
    name,
    ready,
    wanted,
    ...(worst ?? incompleteReason(workload, pods, wanted - created, now)),
  };
}

function isReady({ status, nodeName }: WorkloadObject, { unreadyNodes }: Now): boolean {
  return (
    !unreadyNodes.has(nodeName) &&
    status.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true
  );
}

type Why = Pick<NotRunning, 'reason' | 'node' | 'isStarting'>;

/** Why a workload is not complete although none of its pods has a problem. */
function incompleteReason(
  { status, metadata, changedAtS }: WorkloadObject,
  pods: readonly WorkloadObject[],
  missing: number,
  { nowS, unreadyNodes }: Now,
): Why {
  const refused = status.conditions?.find((one) => one.type === 'ReplicaFailure' && one.status === 'True');
  if (refused !== undefined)
    return {
      reason: `its pods cannot be created: ${refused.message ?? 'ReplicaFailure'}`,
      isStarting: false,
    };
  const ending = pods.find(({ endsAtS }) => endsAtS !== undefined);
  if (ending !== undefined) {
    if (unreadyNodes.has(ending.nodeName)) return onNode(ending.nodeName);
    const isLate = nowS - (ending.endsAtS ?? nowS) >= startGraceS;
    return { reason: `the pod ${ending.metadata.name} is still terminating`, isStarting: !isLate };
  }
  const [failed] = pods.filter((pod) => pod.status.phase === 'Failed').sort((a, b) => b.madeAtS - a.madeAtS);
  // A pod that failed long ago says nothing about a rollout.
  if (missing > 0 && failed !== undefined && nowS - failed.changedAtS < startGraceS)
    return {
      reason: `the pod ${failed.metadata.name} has ended: ${podTrouble(failed, nowS)?.reason}`,
      isStarting: false,
    };
  // A change of the scale leaves no time in the object.
  const isNew = Number(status.observedGeneration ?? 0) < metadata.generation;
  if (isNew || nowS - changedAtS < startGraceS) return { reason: 'it is starting', isStarting: true };
  return {
    reason: missing > 0 ? 'its controller has not created the missing pods' : 'its rollout makes no progress',
    isStarting: false,
  };
}

/** For a paused, `OnDelete` or partitioned rollout, outdated pods are intended and count as updated. */
function ignoringManualUpdates(workload: WorkloadObject): WorkloadObject {
  const { spec, status } = workload;
  const { type, rollingUpdate } = spec.updateStrategy;
  if (spec.paused !== true && type !== 'OnDelete' && !rollingUpdate?.partition) return workload;
  return {
    ...workload,
    status: {
      ...status,
      updatedReplicas: Math.max(Number(spec.replicas), Number(status.replicas ?? 0)),
      updatedNumberScheduled: status.desiredNumberScheduled,
    },
  };
}

/**
 * The most serious pod problem. A pod's own error ranks above an unready node.
 * @param isReplacing a terminating pod may still have the room that its successor needs
 */
function worstOf(
  pods: readonly WorkloadObject[],
  { nowS, unreadyNodes }: Now,
  isReplacing = false,
): Why | undefined {
  const troubles = pods.flatMap((pod): readonly (Why & Pick<PodTrouble, 'isError' | 'forS'>)[] => {
    if (unreadyNodes.has(pod.nodeName)) return [{ ...onNode(pod.nodeName), isError: true, forS: 0 }];
    const trouble = podTrouble(pod, nowS);
    if (trouble === undefined) return [];
    const graceS = isReplacing && pod.nodeName === '' ? startGraceS : trouble.graceS;
    return [{ ...trouble, isStarting: trouble.forS < graceS }];
  });
  const [worst] = troubles.sort(
    (one, other) =>
      Number(one.isStarting) - Number(other.isStarting) ||
      Number(other.isError) - Number(one.isError) ||
      Number(one.node !== undefined) - Number(other.node !== undefined) ||
      other.forS - one.forS,
  );
  if (worst === undefined) return undefined;
  const { reason, node, isStarting } = worst;
  return { reason, ...(node === undefined ? {} : { node }), isStarting };
}

function hasRun({ status }: WorkloadObject): boolean {
  const { phase, containerStatuses = [] } = status as PodStatus;
  return (
    phase === 'Failed' ||
    containerStatuses.some(
      ({ state, lastState }) => state?.running ?? state?.terminated ?? lastState?.terminated,
    )
  );
}

function onNode(node: string): Why & { readonly node: string } {
  return { reason: `the node ${node} is not ready`, node, isStarting: false };
}

/** Whether a pod of a workload counts: its controller replaces one that has failed or is being deleted. */
function isWanted({ endsAtS, status }: WorkloadObject): boolean {
  return endsAtS === undefined && status.phase !== 'Failed';
}

/** Whether a pod without a workload counts. A failed pod is ignored unless its restart policy is `Always`. */
function shouldRun({ endsAtS, status, restartPolicy }: WorkloadObject): boolean {
  return endsAtS === undefined && (status.phase !== 'Failed' || restartPolicy === 'Always');
}

interface Named {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

function keyOf({ namespace, name, kind }: Named): string {
  return `${namespace}/${name} ${kind}`;
}

/**
 * The controller of a pod. A ReplicaSet resolves to its Deployment.
 * @param workloads by `keyOf`
 */
function ownerOf({ metadata }: WorkloadObject, workloads: ReadonlySet<string>): Named {
  const { namespace, ownerReferences } = metadata;
  const owner = ownerReferences.find(({ controller }) => controller === true);
  const kind = owner?.kind ?? 'Pod';
  const name = owner?.name ?? metadata.name;
  // A ReplicaSet's name ends with the pod template hash.
  const deployment = { kind: 'Deployment', namespace, name: name.replace(/-[^-]+$/, '') };
  if (kind === 'ReplicaSet' && workloads.has(keyOf(deployment))) return deployment;
  // A CronJob appends the scheduled time in minutes to its Job names.
  if (kind === 'Job') return { kind, namespace, name: name.replace(/-\d{8,}$/, '') };
  // Static pods are owned by their Node.
  return kind === 'Node' ? { kind: 'Pod', namespace, name: metadata.name } : { kind, namespace, name };
}
