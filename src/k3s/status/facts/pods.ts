import { jobLabel } from '../../charts/facts/helm-job-log.ts';
import { type PodTrouble, podTrouble } from '../../facts/pod-trouble.ts';
import { objectReady } from '../../rules/object-readiness.ts';
import type { ClusterServices, ServedObject } from './cluster-services.ts';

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
  /** Whether it is merely starting, as is normal for a new or replaced pod. */
  readonly isStarting: boolean;
}

/** A pod that takes longer to start counts as a problem, even without a reported error. */
const usualStartS = 60;

const workloadKinds: ReadonlySet<string> = new Set(['Deployment', 'StatefulSet', 'DaemonSet']);

interface Now {
  readonly nowS: number;
  readonly unreadyNodes: ReadonlySet<string>;
}

/**
 * The workloads that `kubectl rollout status` would consider incomplete, each with the reason of its worst pod. Completed pods and
 * pods being replaced are ignored. Pods of Helm jobs are reported with their charts.
 * @param unreadyNodes names of nodes that are not ready
 */
export function podsNotRunning(
  { objects, nowS }: ClusterServices,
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
  const groups = new Map<string, { readonly owner: Named; readonly pods: ServedObject[] }>();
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
    return worst === undefined ? [] : [{ ...owner, ...worst }];
  });
  return [...incomplete, ...others].sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}

function ofWorkload(workload: ServedObject, pods: readonly ServedObject[], now: Now): NotRunning | undefined {
  const worst = worstOf(pods.filter(isWanted), now);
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

function isReady({ status, nodeName }: ServedObject, { unreadyNodes }: Now): boolean {
  return (
    !unreadyNodes.has(nodeName) &&
    status.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true
  );
}

type Why = Pick<NotRunning, 'reason' | 'node' | 'isStarting'>;

/** Why a workload is not complete although none of its pods has a problem. */
function incompleteReason(
  { status, madeAtS }: ServedObject,
  pods: readonly ServedObject[],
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
    const isLate = nowS - (ending.endsAtS ?? nowS) >= usualStartS;
    return { reason: `the pod ${ending.metadata.name} is still terminating`, isStarting: !isLate };
  }
  const [failed] = pods.filter((pod) => pod.status.phase === 'Failed').sort((a, b) => b.madeAtS - a.madeAtS);
  if (missing > 0 && failed !== undefined)
    return {
      reason: `the pod ${failed.metadata.name} has ended: ${podTrouble(failed, nowS)?.reason}`,
      isStarting: false,
    };
  return missing > 0 && nowS - madeAtS >= usualStartS
    ? { reason: 'its controller has not created the missing pods', isStarting: false }
    : { reason: 'it is starting', isStarting: true };
}

/** For a paused, `OnDelete` or partitioned rollout, outdated pods are intended and count as updated. */
function ignoringManualUpdates(workload: ServedObject): ServedObject {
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

/** The most serious pod problem. A pod's own error ranks above an unready node. */
function worstOf(pods: readonly ServedObject[], { nowS, unreadyNodes }: Now): Why | undefined {
  const troubles = pods.flatMap((pod): readonly (PodTrouble & { readonly node?: string })[] => {
    if (unreadyNodes.has(pod.nodeName)) return [{ ...onNode(pod.nodeName), isError: true, forS: 0 }];
    const trouble = podTrouble(pod, nowS);
    return trouble === undefined ? [] : [trouble];
  });
  const [worst] = troubles.sort(
    (one, other) =>
      Number(other.isError) - Number(one.isError) ||
      Number(one.node !== undefined) - Number(other.node !== undefined) ||
      other.forS - one.forS,
  );
  if (worst === undefined) return undefined;
  const { reason, node, isError, forS } = worst;
  return { reason, ...(node === undefined ? {} : { node }), isStarting: !isError && forS < usualStartS };
}

function onNode(node: string): Why & { readonly node: string } {
  return { reason: `the node ${node} is not ready`, node, isStarting: false };
}

/** Whether a pod of a workload counts: its controller replaces one that has failed or is being deleted. */
function isWanted({ endsAtS, status }: ServedObject): boolean {
  return endsAtS === undefined && status.phase !== 'Failed';
}

/** Whether a pod without a workload counts. A failed pod is ignored unless its restart policy is `Always`. */
function shouldRun({ endsAtS, status, restartPolicy }: ServedObject): boolean {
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
function ownerOf({ metadata }: ServedObject, workloads: ReadonlySet<string>): Named {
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
