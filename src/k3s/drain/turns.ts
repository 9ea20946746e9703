import type { NodeSettings } from '../inventory/settings.ts';
import { type Baseline, type Shortfall, shortfalls } from '../workloads/baseline.ts';
import type { OpenRollout } from '../workloads/facts/rollout-record.ts';
import { fits } from '../workloads/placement.ts';
import { releasedPod, surgingPod } from '../workloads/surging-pod.ts';
import { shortfallText } from '../workloads/unavailable.ts';
import {
  availablePods,
  type Pod,
  provenAfterS,
  titleOf,
  type Workload,
  type WorkloadState,
} from '../workloads/workload-state.ts';
import { resultsOf } from './pod-requests.ts';
import { type Advance, advanceSurge, type Surge, type SurgeMoment, type Turn } from './surge.ts';

/**
 * Decides which pods leave a node next. Replicas that share it leave one at a time, each when the one before is available again. The
 * last one is left to `kubectl drain`, unless it is the last of its Deployment: see surge.ts. All functions are pure.
 */

/** The scheduler tries a pod again after at most 10 s (`podMaxBackoffSeconds`). */
const unschedulableAfterS = 12;

/** A replica that was not available at the baseline is awaited only up to this age: it may be broken. */
const youngForS = 90;

export interface Move extends Pick<NodeSettings, 'workloadTimeoutS' | 'drainDeleteEmptyDir'> {
  readonly node: string;
  readonly rollout?: Pick<OpenRollout, 'baseline' | 'ignored'> | undefined;
  /** The drain belongs to no wave, so the Node keeps its baseline for the next attempt. */
  readonly keepsBaseline?: boolean;
  /** For a removal: all nodes that leave the cluster. */
  readonly leaving?: readonly string[] | undefined;
}

/** What a drain has found before its first eviction. */
export interface Start {
  readonly baseline: Baseline;
  /** UIDs. */
  readonly movable: ReadonlySet<string>;
}

/** Both are by the UID of the workload. */
export interface Schedule {
  /** The most available pods that a workload has had to move. Some may have started after the baseline. */
  readonly mostHere: ReadonlyMap<string, number>;
  readonly surges: ReadonlyMap<string, Surge>;
}

/** A mere precaution must end before the deadline. */
export function limitS(seconds: number, { workloadTimeoutS }: Move): number {
  return Math.min(seconds, workloadTimeoutS / 2);
}

/** `kubectl drain` refuses such a pod. */
export function keepsData({ hasEmptyDir }: Pod, { drainDeleteEmptyDir }: Move): boolean {
  return hasEmptyDir && !drainDeleteEmptyDir;
}

/** Without turns, the remaining pods may be evicted together. */
export function nextTurns(
  move: Move,
  { baseline, movable }: Start,
  known: Schedule,
  moment: SurgeMoment,
): { readonly schedule: Schedule; readonly turns: readonly Turn[] } {
  const { state } = moment;
  const mostHere = new Map(known.mostHere);
  const raised = baseline.map((one) => ({
    ...one,
    available: Math.max(one.available, mostHere.get(one.uid) ?? 0),
  }));
  const short = new Map(shortfalls(raised, state).map((one) => [one.workload, one]));
  const surges = new Map(known.surges);
  const oneAtATime = (workload: Workload): Turn | undefined => {
    const here = availablePods(workload).filter(({ node }) => node === move.node);
    const leaving = here.filter(({ uid }) => movable.has(uid));
    // A single replica has a second pod while its Deployment rolls out.
    if (here.length === 0 || Math.max(workload.desired, workload.pods.length) < 2) return undefined;
    // Pods that are tied to the node serve until the last one that moved has arrived.
    if (leaving.length === 0 && !mostHere.has(workload.uid)) return undefined;
    mostHere.set(workload.uid, Math.max(leaving.length, mostHere.get(workload.uid) ?? 0));
    return turnOf(move, workload, here.length > 1 ? leaving.at(-1) : undefined, short.get(workload), state);
  };
  const lastReplica = (workload: Workload): Turn | undefined => {
    const advanced = surgeOf(move, workload, surges.get(workload.uid), moment);
    if (advanced !== undefined) surges.set(workload.uid, advanced.surge);
    return advanced?.turn;
  };
  const own = state.workloads.map(
    (workload) =>
      (releasedPod(workload, move.node) ? undefined : oneAtATime(workload)) ?? lastReplica(workload),
  );
  // `kubectl drain` would evict these pods next. Now their termination overlaps with the start of the replacements.
  const spare = (own.some((turn) => turn?.phase) ? state.workloads : [])
    .filter((workload, index) => own[index] === undefined && servesElsewhere(workload, move.node))
    .flatMap(availablePods)
    .filter((pod) => movable.has(pod.uid) && resultsOf(moment.ledger, 'evict', pod) === undefined)
    .map((pod): Turn => ({ reason: `pod ${pod.name} is next`, request: { kind: 'evict', pod } }));
  return { schedule: { mostHere, surges }, turns: [...own.filter((turn) => turn !== undefined), ...spare] };
}

function servesElsewhere(workload: Workload, node: string): boolean {
  return availablePods(workload).some((pod) => pod.node !== node && !pod.isReleased);
}

/** While the drain waits for others, a pod that it has released may still get its replacement, also after a failure or in a rollout. */
function surgeOf(
  move: Move,
  workload: Workload,
  known: Surge | undefined,
  moment: SurgeMoment,
): Advance | undefined {
  if (workload.desired === 0 || move.rollout?.ignored.includes(workload.uid)) return undefined;
  const begun = known && releasedPod(workload, move.node);
  const pod =
    begun ?? (known?.failure ? undefined : surgingPod(workload, move.node, moment.state, move.leaving));
  return pod === undefined || keepsData(pod, move) ? undefined : advanceSurge(workload, pod, known, moment);
}

function turnOf(
  move: Move,
  workload: Workload,
  next: Pod | undefined,
  short: Shortfall | undefined,
  state: WorkloadState,
): Turn | undefined {
  if (short !== undefined)
    return lacksRoom(move, workload, state) ? undefined : { reason: shortfallText([short]) };
  if (next !== undefined)
    return {
      reason: `${titleOf(workload)}: pod ${next.name} is next`,
      request: { kind: 'evict', pod: next },
    };
  const successor = unprovenSuccessor(move, workload);
  return successor && { reason: `${titleOf(workload)}: pod ${successor.name} is starting` };
}

/** Whether the other nodes have no room for the evicted replicas, so that waiting is pointless while this node is cordoned. */
export function lacksRoom(move: Move, { pods }: Workload, { nodes }: WorkloadState): boolean {
  const own = nodes.get(move.node);
  const newest = pods
    .filter(({ isAvailable }) => !isAvailable)
    .sort((one, other) => one.ageS - other.ageS)[0];
  const isMoving = pods.some(
    (pod) => (pod.node === move.node && pod.isTerminating) || (pod.node !== '' && isYoung(pod, move)),
  );
  return (
    !isMoving &&
    newest?.isUnschedulable === true &&
    newest.ageS >= limitS(unschedulableAfterS, move) &&
    (move.leaving !== undefined || (own !== undefined && fits(newest, own)))
  );
}

function isYoung({ isStarting, startsForS }: Pod, move: Move): boolean {
  return isStarting && startsForS < limitS(youngForS, move);
}

/** A pod that is about to serve, if no pod on another node does yet. One on this node serves while the other moves. */
function unprovenSuccessor(move: Move, { pods }: Workload): Pod | undefined {
  const others = pods.filter(({ node }) => node !== move.node);
  if (others.some(({ isAvailable, runsForS }) => isAvailable && runsForS >= limitS(provenAfterS, move)))
    return undefined;
  return [...others, ...pods.filter(({ node, isStarting }) => node === move.node && isStarting)].find(
    (pod) => pod.isAvailable || isYoung(pod, move),
  );
}
