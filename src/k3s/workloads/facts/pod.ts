import type { LastEvent } from '../../facts/pod-events.ts';
import { manyRestarts, podTrouble, stableAfterS } from '../../facts/pod-trouble.ts';
import type { NodeSelectorTerm } from '../../rules/selectors.ts';
import type { Pod, PodHost } from '../workload-state.ts';
import type { ListedPod } from './listed-pod.ts';

/**
 * The kubelet forgets the crashes of a container that has run this long.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#restart-policy
 */
const backoffResetS = 600;

export interface Surroundings {
  /** By the clock of the server. */
  readonly nowS: number;
  readonly nodes: ReadonlyMap<string, Pick<PodHost, 'isReady'>>;
  /** Of PersistentVolumes, by `namespace/name` of their claim. */
  readonly volumeAffinities: ReadonlyMap<string, readonly NodeSelectorTerm[]>;
  /** The claims that many nodes may mount. */
  readonly sharedClaims: ReadonlySet<string>;
  readonly lastEvent: LastEvent;
}

export function podOf(listed: ListedPod, around: Surroundings): Pod {
  const { claims, exits } = listed;
  // The node's clock may be ahead of the server's.
  const runsForS = Math.abs(around.nowS - listed.startedAtS);
  const ageS = around.nowS - listed.createdAtS;
  // A reboot ends containers with the reason `Unknown`, which is not their fault.
  const earlyExits = exits.filter(({ reason, ranForS }) => reason !== 'Unknown' && ranForS < backoffResetS);
  const hasJustCrashed = runsForS < stableAfterS && earlyExits.some(({ reason }) => reason !== 'Completed');
  const trouble = troubleOf(listed, hasJustCrashed, around);
  return {
    uid: listed.uid,
    namespace: listed.namespace,
    name: listed.name,
    node: listed.node,
    isAvailable: trouble === undefined,
    isReady: listed.isReady,
    isPending: listed.phase === 'Pending',
    isTerminating: listed.isTerminating,
    isUnschedulable: listed.isUnschedulable,
    isCrashLooping:
      earlyExits.length > 0 &&
      (!listed.runsAllContainers || runsForS < backoffResetS) &&
      listed.mostRestarts >= manyRestarts,
    isStarting: trouble?.isError === false,
    reason: trouble?.reason ?? '',
    ageS,
    startsForS: earlyExits.length === 0 && exits.length > 0 ? Math.min(ageS, runsForS) : ageS,
    runsForS,
    containerIds: listed.containerIds,
    replicaSet: listed.replicaSet,
    isReleased: listed.isReleased,
    resourceVersion: listed.resourceVersion,
    hasEmptyDir: listed.hasEmptyDir,
    hasInlineDisk: listed.hasInlineDisk,
    singleNodeClaims: claims.filter((claim) => !around.sharedClaims.has(claim)),
    nodeSelector: listed.nodeSelector,
    tolerations: listed.tolerations,
    affinities: [listed.affinity, ...claims.map((claim) => around.volumeAffinities.get(claim))].filter(
      (terms) => terms !== undefined,
    ),
  };
}

function troubleOf(
  pod: ListedPod,
  hasJustCrashed: boolean,
  { nodes, nowS, lastEvent }: Surroundings,
): { readonly reason: string; readonly isError: boolean } | undefined {
  const { node, status, createdAtS } = pod;
  const error = (reason: string): ReturnType<typeof troubleOf> => ({ reason, isError: true });
  if (node !== '' && nodes.get(node)?.isReady !== true) return error('its node is not Ready');
  if (pod.isTerminating) return error('it is terminating');
  if (pod.isReady) return hasJustCrashed ? error('it has just restarted after a crash') : undefined;
  const notReady = { reason: 'it is not ready', isError: false };
  if (status?.conditions === undefined) return notReady;
  return (
    podTrouble({ status, madeAtS: createdAtS, nodeName: node, lastEvent: lastEvent(pod) }, nowS) ?? notReady
  );
}
