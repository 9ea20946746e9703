import { scaled } from '../../core/timeout-factor.ts';
import { canTake, hasPassingTaint } from '../workloads/placement.ts';
import { whyRefused } from '../workloads/surging-pod.ts';
import { causeOf } from '../workloads/unavailable.ts';
import {
  availablePods,
  availableReplicas,
  type Pod,
  provenAfterS,
  titleOf,
  type Workload,
  type WorkloadState,
} from '../workloads/workload-state.ts';
import { handOver, type Moment } from './hand-over.ts';
import { finalAfterS, lastingRefusal, type PodRequest, resultsOf } from './pod-requests.ts';

/** The last ready replica of a Deployment is released from its ReplicaSet, and evicted when its replacement is ready. All functions are pure. */

/** The node lifecycle controller removes the taints of a node that is back every 5 s (`node-monitor-period`). */
const taintedForS = 12;

/** How far the surge of one workload has come. Times are seconds since the first poll of the drain. */
export interface Surge {
  readonly sinceS: number;
  /** See `handOver`. */
  readonly withdrawnAtS?: number | undefined;
  /** Why the pod is left to `kubectl drain`. */
  readonly failure?: string | undefined;
}

/** Why the drain must wait for a workload, and what is done meanwhile. */
export interface Turn {
  readonly reason: string;
  readonly request?: PodRequest | undefined;
  /** Set for a surge. The wait for the replacement has a deadline of its own. */
  readonly phase?: 'replacement' | 'hand-over';
}

export interface SurgeMoment extends Moment {
  readonly state: WorkloadState;
  readonly timeoutS: number;
  /** The new pod may be waiting for the import of its image, so its time has not begun. */
  readonly isDelayed: boolean;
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
  moment: SurgeMoment,
): Advance {
  const { state, elapsedS, ledger, limitS } = moment;
  const sinceS = known === undefined || moment.isDelayed ? elapsedS : known.sinceS;
  const surge = { sinceS };
  const ready = pod.isReleased ? readyReplacements(workload, pod, state) : [];
  if (ready.some(({ runsForS }) => runsForS >= limitS(provenAfterS))) {
    const { withdrawnAtS, request } = handOver(pod, 'evict', known?.withdrawnAtS, moment);
    return {
      surge: { sinceS, withdrawnAtS },
      turn: { reason: `${titleOf(workload)}: pod ${pod.name} is next`, phase: 'hand-over', request },
    };
  }
  const waits = (reason: string, request?: PodRequest): Advance => ({
    surge,
    turn: { reason: `${titleOf(workload)}: ${reason}`, phase: 'replacement', request },
  });
  const fails = (failure: string): Advance => ({ surge: { ...surge, failure } });
  const others = workload.pods.filter(({ isReleased, isTerminating }) => !isReleased && !isTerminating);
  const refused = ready.length === 0 ? whyRefused(workload) : undefined;
  if (refused !== undefined) return fails(refused);
  if (pod.isReleased && others.length > 0 && others.every(({ node }) => node === pod.node))
    return fails(`its new pod is on ${pod.node} too`);
  const refusal = lastingRefusal(resultsOf(ledger, 'release', pod), limitS(finalAfterS));
  if (!pod.isReleased && refusal !== undefined) return fails(`the API answers "${refusal.message}"`);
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
    : waits(`pod ${pod.name} gets a replacement`, { kind: 'release', pod });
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
