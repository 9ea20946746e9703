import { scaled } from '../../core/timeout-factor.ts';
import { canTake, hasOtherNode, hasPassingTaint } from './placement.ts';
import { causeOf } from './unavailable.ts';
import {
  availablePods,
  availableReplicas,
  type Pod,
  provenAfterS,
  titleOf,
  type Workload,
  type WorkloadState,
} from './workload-state.ts';

/** The last ready replica of a Deployment is released from its ReplicaSet, and evicted when its replacement is ready. All functions are pure. */

/** The first patch may have met a restart of the API or of a webhook. */
const mostRefusedReleases = 2;

/** The kubelet may correct the first mark at once, and then leaves the next alone for 10 s. */
const mostWithdrawals = 2;

/** Traefik applies changes every 2 s, and kube-proxy every second. About 0.5 s pass before a withdrawal is seen. */
const proxiesFollowInS = 1.5;

/** The node lifecycle controller removes the taints of a node that is back every 5 s (`node-monitor-period`). */
const taintedForS = 12;

/**
 * The pod of a workload that leaves its node only after a replacement. A pod that is released already comes first.
 * @param leaving nodes that are being removed
 */
export function surgingPod(
  workload: Workload,
  node: string,
  state: WorkloadState,
  leaving: readonly string[] = [],
): Pod | undefined {
  if (!workload.allowsSurge) return undefined;
  const own = availablePods(workload).filter(({ isReleased }) => !isReleased);
  const isLast = own.length === 1 && whyRefused(workload) === undefined;
  const pod = releasedPod(workload, node) ?? (isLast ? own[0] : undefined);
  return pod?.node === node && pod.replicaSet && !pod.isCrashLooping && hasOtherNode(pod, state, leaving)
    ? pod
    : undefined;
}

export function releasedPod({ pods }: Workload, node: string): Pod | undefined {
  return pods.find((pod) => pod.isReleased && !pod.isTerminating && pod.node === node);
}

/** Why a quota or the scheduler admits no further pod of a workload. */
function whyRefused(workload: Workload): string | undefined {
  const pods = workload.pods.filter(
    ({ isUnschedulable, isTerminating }) => isUnschedulable && !isTerminating,
  );
  return pods.length > 0 || workload.problem !== '' ? causeOf({ ...workload, pods }) : undefined;
}

/** How far the surge of one workload has come. Times are seconds since the first poll of the drain. */
export interface Surge {
  readonly sinceS: number;
  readonly refusals: number;
  /** How often the old pod has been taken out of its Services, and since when it is seen to be. */
  readonly withdrawals: number;
  readonly withdrawnAtS?: number | undefined;
  readonly hasRequestedEviction?: true;
  /** Why the pod is left to `kubectl drain`. */
  readonly failure?: string | undefined;
}

/** Why the drain must wait for a workload, and what is done meanwhile. */
export interface Turn {
  readonly reason: string;
  readonly evicts?: Pod;
  /** `withdraw` is a dry run: if the API allows it, the pod is taken out of its Services. Default: `evict`. */
  readonly mode?: 'withdraw' | 'evict' | 'evict if unchanged';
  readonly releases?: Pod;
  /** Set for a surge. The wait for the replacement has a deadline of its own. */
  readonly phase?: 'replacement' | 'hand-over';
}

interface Moment {
  readonly state: WorkloadState;
  readonly elapsedS: number;
  /** The API's answer, if it has refused to release the pod since the last poll. */
  readonly refusal: string | undefined;
  readonly isEvictionRefused: boolean;
  readonly timeoutS: number;
  /** The new pod may be waiting for the import of its image, so its time has not begun. */
  readonly isDelayed: boolean;
  /** Shortens a mere precaution, so that it ends before the deadline. */
  readonly limitS: (seconds: number) => number;
}

/** Without a turn, the surge has failed. */
export interface Advance {
  readonly surge: Surge;
  readonly turn?: Turn;
}

export function advanceSurge(
  workload: Workload,
  pod: Pod,
  known: Surge | undefined,
  moment: Moment,
): Advance {
  const { state, elapsedS, refusal, limitS } = moment;
  const { refusals = 0, withdrawals = 0 } = known ?? {};
  const sinceS = known === undefined || moment.isDelayed ? elapsedS : known.sinceS;
  const surge = { sinceS, refusals: refusals + Number(refusal !== undefined), withdrawals };
  const ready = pod.isReleased ? readyReplacements(workload, pod, state) : [];
  if (ready.some(({ runsForS }) => runsForS >= limitS(provenAfterS)))
    return handOver(workload, pod, { ...known, ...surge, failure: undefined }, moment);
  const waits = (reason: string, more?: Pick<Turn, 'releases'>): Advance => ({
    surge,
    turn: { reason: `${titleOf(workload)}: ${reason}`, phase: 'replacement', ...more },
  });
  const fails = (failure: string): Advance => ({ surge: { ...surge, failure } });
  const others = workload.pods.filter(({ isReleased, isTerminating }) => !isReleased && !isTerminating);
  const refused = ready.length === 0 ? whyRefused(workload) : undefined;
  if (refused !== undefined) return fails(refused);
  if (pod.isReleased && others.length > 0 && others.every(({ node }) => node === pod.node))
    return fails(`its new pod is on ${pod.node} too`);
  if (!pod.isReleased && surge.refusals >= mostRefusedReleases) return fails(`the API answers "${refusal}"`);
  const cause = ready[0]
    ? `pod ${ready[0].name} has only just started`
    : causeOf({ ...workload, pods: others });
  if (elapsedS - sinceS >= scaled(moment.timeoutS))
    return fails(`no new pod is ready after ${scaled(moment.timeoutS)} s (${cause})`);
  if (pod.isReleased) return waits(`pod ${pod.name} serves until a new one is ready (${cause})`);
  // The scheduler would refuse the new pod.
  const targets = [...state.nodes.values()].filter(
    (node) => canTake(node, pod) && node.cordonedBy === undefined,
  );
  return targets.length > 0 && targets.every(hasPassingTaint) && elapsedS - sinceS < limitS(taintedForS)
    ? waits(`${targets[0]?.name} does not accept pods yet`)
    : waits(`pod ${pod.name} gets a replacement`, { releases: pod });
}

/** Traefik, CoreDNS and most applications stop answering at SIGTERM, which reaches them before the proxies hear of the eviction. */
function handOver(workload: Workload, pod: Pod, known: Surge, moment: Moment): Advance {
  const { elapsedS, isEvictionRefused, limitS } = moment;
  const waits: Turn = { reason: `${titleOf(workload)}: pod ${pod.name} is next`, phase: 'hand-over' };
  const turn = { ...waits, evicts: pod };
  if (pod.isReady) {
    // After a refusal, the API is asked first again.
    const withdrawals = isEvictionRefused ? 0 : known.withdrawals;
    const surge = { ...known, withdrawals: withdrawals + 1, withdrawnAtS: undefined };
    return { surge, turn: withdrawals < mostWithdrawals ? { ...turn, mode: 'withdraw' } : turn };
  }
  const { withdrawnAtS = elapsedS } = known;
  const surge = { ...known, withdrawnAtS };
  if (elapsedS - withdrawnAtS < limitS(proxiesFollowInS)) return { surge, turn: waits };
  // The kubelet may have corrected the mark since the poll. Only the first request checks that: some pods change all the time.
  return {
    surge: { ...surge, hasRequestedEviction: true },
    turn: { ...turn, mode: known.hasRequestedEviction ? 'evict' : 'evict if unchanged' },
  };
}

/** A pod on a node that is drained at the same time may be evicted at any moment. */
function readyReplacements(workload: Workload, old: Pod, { nodes }: WorkloadState): readonly Pod[] {
  const available = availablePods(workload);
  const own = available.filter(({ isReleased }) => !isReleased);
  // Only the status of the Deployment includes `minReadySeconds`.
  return availableReplicas(workload) > available.length - own.length
    ? own.filter(({ node }) => node !== old.node && nodes.get(node)?.cordonedBy !== 'fleet')
    : [];
}
