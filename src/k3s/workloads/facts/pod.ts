import { secondsOf } from '../../facts/kubectl-get.ts';
import type { LastEvent } from '../../facts/pod-events.ts';
import { manyRestarts, podTrouble, stableAfterS } from '../../facts/pod-trouble.ts';
import { templateHashLabel } from '../../node/released-pods.ts';
import type { Pod, PodHost } from '../workload-state.ts';
import type { ObjectRow } from './columns.ts';

/**
 * The kubelet forgets the crashes of a container that has run this long.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#restart-policy
 */
const backoffResetS = 600;

interface Surroundings {
  /** By the clock of the server. */
  readonly nowS: number;
  readonly nodes: ReadonlyMap<string, PodHost>;
  /** PersistentVolumes by `namespace name` of their claim. */
  readonly volumes: ReadonlyMap<string, ObjectRow>;
  /** PersistentVolumeClaims by `namespace name`. */
  readonly claims: ReadonlyMap<string, ObjectRow>;
  readonly lastEvent: LastEvent;
}

export function podOf(row: ObjectRow, { nowS, nodes, volumes, claims, lastEvent }: Surroundings): Pod {
  const { uid, namespace, name, node, containerIds, nodeSelector, tolerations } = row;
  // The node's clock may be ahead of the server's.
  const runsForS = Math.abs(nowS - Math.max(0, ...row.starts.map((time) => secondsOf(time) ?? 0)));
  const ageS = nowS - (row.createdAtS ?? 0);
  const earlyExits = earlyExitReasons(row);
  const hasJustCrashed = runsForS < stableAfterS && earlyExits.some((reason) => reason !== 'Completed');
  const trouble = troubleOf(row, nodes.get(node), hasJustCrashed, nowS, lastEvent(row));
  const claimKeys = row.claims.map((claim) => `${namespace} ${claim}`);
  const bound = claimKeys.flatMap((key) => volumes.get(key) ?? []);
  const set = controllerOf(row);
  const templateHash = row.labels[templateHashLabel] ?? row.releasedHash;
  return {
    uid,
    namespace,
    name,
    node,
    isAvailable: trouble === undefined,
    isReady: row.ready === 'True',
    isPending: row.phase === 'Pending',
    isTerminating: row.deletedAtS !== undefined,
    isUnschedulable: node === '' && row.schedulingReason === 'Unschedulable' && row.nominatedNode === '',
    isCrashLooping:
      earlyExits.length > 0 &&
      (row.starts.length < row.restarts.length || runsForS < backoffResetS) &&
      row.restarts.some((restarts) => Number(restarts) >= manyRestarts),
    isStarting: trouble?.isError === false,
    reason: trouble?.reason ?? '',
    ageS,
    startsForS: earlyExits.length === 0 && row.lastReasons.length > 0 ? Math.min(ageS, runsForS) : ageS,
    runsForS,
    containerIds,
    replicaSet: set.kind === 'ReplicaSet' && templateHash !== '' ? { uid: set.uid, templateHash } : undefined,
    isReleased: isReleased(row),
    resourceVersion: row.resourceVersion,
    hasEmptyDir: row.emptyDirs !== '',
    hasInlineDisk: row.inlineDisks !== '',
    singleNodeClaims: claimKeys.filter((key) => !allowsManyNodes(claims.get(key)?.accessModes ?? [])),
    nodeSelector,
    tolerations,
    affinities: [row.affinity, ...bound.map(({ volumeAffinity }) => volumeAffinity)].filter(
      (terms) => terms !== undefined,
    ),
  };
}

/**
 * The modes of the claim decide. If its volume lists more, Kubernetes attaches it to a second node, even with a file system that only
 * one node may mount. A claim with `ReadWriteOnce` and `ReadOnlyMany` may be mounted for writing.
 */
function allowsManyNodes(modes: readonly string[]): boolean {
  return modes.includes('ReadWriteMany') || (modes.length === 1 && modes[0] === 'ReadOnlyMany');
}

/** A released pod still counts for its ReplicaSet. */
export function controllerOf(row: ObjectRow): ObjectRow['owners'][number] {
  const owner = row.owners.find(({ controller, kind }) =>
    isReleased(row) ? kind === 'ReplicaSet' : controller === true,
  );
  return owner ?? { kind: '', name: '', uid: '' };
}

/** If somebody has put the label back, the ReplicaSet has adopted the pod. */
function isReleased({ releasedHash, labels }: ObjectRow): boolean {
  return releasedHash !== '' && labels[templateHashLabel] === undefined;
}

/** How the containers ended whose last run was short. A reboot ends them with the reason `Unknown`, which is not their fault. */
function earlyExitReasons({ lastStarts, lastEnds, lastReasons }: ObjectRow): readonly string[] {
  return lastReasons.filter((reason, index) => {
    const endS = secondsOf(lastEnds[index]) ?? 0;
    return reason !== 'Unknown' && endS - (secondsOf(lastStarts[index]) ?? endS) < backoffResetS;
  });
}

function troubleOf(
  row: ObjectRow,
  node: PodHost | undefined,
  hasJustCrashed: boolean,
  nowS: number,
  lastEvent: string | undefined,
): { readonly reason: string; readonly isError: boolean } | undefined {
  const error = (reason: string): ReturnType<typeof troubleOf> => ({ reason, isError: true });
  if (row.node !== '' && node?.isReady !== true) return error('its node is not Ready');
  if (row.deletedAtS !== undefined) return error('it is terminating');
  if (row.ready === 'True') return hasJustCrashed ? error('it has just restarted after a crash') : undefined;
  const notReady = { reason: 'it is not ready', isError: false };
  if (row.conditions.length === 0) return notReady;
  return (
    podTrouble({ status: row, madeAtS: row.createdAtS ?? nowS, nodeName: row.node, lastEvent }, nowS) ??
    notReady
  );
}
