import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { cordonScript, drainBaselineScript, markMoveScript } from '../node/drain-script.ts';
import { releaseScript, withdrawScript } from '../node/released-pods.ts';
import {
  atAnyRevision,
  type Baseline,
  baselineOf,
  mergedBaseline,
  type Shortfall,
  shortfalls,
} from './baseline.ts';
import type { Decision, Poll } from './controlled-wait.ts';
import { evictionRefused, replicaNotMoved, replicaUnschedulable } from './error-codes.ts';
import {
  evictionObstacles,
  evictionScript,
  podGroups,
  type Refusal,
  refusalIn,
  refusalText,
} from './evictions.ts';
import { drainBaselineText, type OpenRollout } from './facts/rollout-record.ts';
import type { WorkloadReading } from './facts/workloads.ts';
import { lossesOfRemoval } from './forecast.ts';
import { fits, isTiedToNode } from './placement.ts';
import { type Advance, advanceSurge, releasedPod, type Surge, surgingPod, type Turn } from './surge.ts';
import { shortfallText, unreadableText } from './unavailable.ts';
import {
  availablePods,
  type Pod,
  provenAfterS,
  titleOf,
  type Workload,
  type WorkloadState,
} from './workload-state.ts';

/**
 * Decides what `kubectl drain` does not: replicas that share a node leave it one at a time, each when the one before is available
 * again. The last one is left to `kubectl drain`, unless it is the last of its Deployment: see surge.ts. All functions are pure.
 */

/** The scheduler tries a pod again after at most 10 s (`podMaxBackoffSeconds`). */
const unschedulableAfterS = 12;

/** A replica that was not available at the baseline is awaited only up to this age: it may be broken. */
const youngForS = 90;

/** Each is a call of kubectl, and all must end within a minute. */
const mostRequestsPerPoll = 10;

/** The longer a hand-over takes, the likelier the kubelet marks the old pod as ready again. */
const handOverPollMs = 200;

/** A refusal counts as final if it lasts this long: the status of a budget lags behind its pods. */
const finalAfterS = 5;

export interface Move extends Pick<NodeSettings, 'workloadTimeoutS' | 'drainDeleteEmptyDir'> {
  readonly node: string;
  readonly rollout?: Pick<OpenRollout, 'baseline' | 'ignored'> | undefined;
  /** The drain belongs to no wave, so the Node keeps its baseline for the next attempt. */
  readonly keepsBaseline?: boolean;
  /** For a removal: all nodes that leave the cluster. */
  readonly leaving?: readonly string[] | undefined;
}

export interface MoveState {
  /** The results of the dry runs, by the key of their group. */
  readonly dryRuns: ReadonlyMap<string, Refusal | undefined>;
  /** The keys of the dry runs in the last script. */
  readonly asked: readonly string[];
  /** The polls before `start`. */
  readonly rounds: number;
  /** Set when the dry runs have ended. `movable` has UIDs. */
  readonly start?: { readonly baseline: Baseline; readonly movable: ReadonlySet<string> };
  /** The script that saves the baseline on the Node, until it has succeeded. */
  readonly unsaved?: ShellScript | undefined;
  /** The pods that the last script evicts. */
  readonly evictions: readonly Pod[];
  /** UIDs of the pods that have had their turn. */
  readonly requested: ReadonlySet<string>;
  /** By UID, the most available pods that a workload has had to move. Some may have started after the baseline. */
  readonly mostHere: ReadonlyMap<string, number>;
  readonly refusedSinceS?: number | undefined;
  /** By the UID of the workload. */
  readonly surges: ReadonlyMap<string, Surge>;
  /** The polls in which a replacement was awaited. Each surge has its own deadline, after which the drain continues. */
  readonly surgePolls: number;
}

export const notMoved: MoveState = {
  dryRuns: new Map(),
  asked: [],
  rounds: 0,
  evictions: [],
  requested: new Set(),
  mostHere: new Map(),
  surges: new Map(),
  surgePolls: 0,
};

/** Ends when the remaining pods may be evicted together. */
export function moveReplicas(
  move: Move,
  state: MoveState,
  { reading, ...poll }: Poll<WorkloadReading>,
): Decision<MoveState> {
  if ('unavailable' in reading) {
    // The run has warned if it could not list the workloads from its start.
    const isUnchecked = move.rollout === undefined && state === notMoved;
    return {
      state: { ...state, asked: [], evictions: [] },
      waitsFor: isUnchecked ? undefined : unreadableText(reading),
    };
  }
  if (state.unsaved !== undefined && poll.answer?.code !== 0)
    return saveBaseline(state, poll.answer?.stderr.trim());
  const prepared =
    state.start === undefined
      ? prepare(move, state, { ...poll, reading })
      : { state: { ...state, unsaved: undefined } };
  const { start } = prepared.state;
  return start === undefined || prepared.script !== undefined
    ? prepared
    : evictNext(move, prepared.state, start, { ...poll, reading });
}

/** A mere precaution must end before the deadline. */
function limitS(seconds: number, { workloadTimeoutS }: Move): number {
  return Math.min(seconds, workloadTimeoutS / 2);
}

/** Before the first eviction: asks by dry runs whether the drain can end, and takes the baseline. */
function prepare(
  move: Move,
  known: MoveState,
  { reading, answer, elapsedS }: Poll<WorkloadState>,
): Decision<MoveState> {
  const dryRuns = new Map([
    ...known.dryRuns,
    ...known.asked.map((key) => [key, refusalIn(answer?.stdout ?? '', key)] as const),
  ]);
  const groups = podGroups(reading, [move.node]);
  const next = groups.filter(({ key }) => !dryRuns.has(key)).slice(0, mostRequestsPerPoll);
  const state = { ...known, dryRuns, asked: next.map(({ key }) => key), rounds: known.rounds + 1 };
  if (next.length > 0)
    return {
      state,
      // Each round starts the deadline again, so that a short one cannot hide the API's answer.
      progress: state.rounds,
      waitsFor: 'the API is asked whether its pods can be evicted',
      script: lines(...next.map(({ key, pods }) => evictionScript(pods[0], key, 'dry run'))),
    };
  const obstacle = evictionObstacles(
    reading,
    groups,
    groups.map(({ key }) => dryRuns.get(key)),
  ).find(({ isPermanent }) => isPermanent);
  if (obstacle !== undefined) {
    const { refusedSinceS = elapsedS } = state;
    return elapsedS - refusedSinceS >= limitS(finalAfterS, move)
      ? { state, failure: evictionRefused(obstacle) }
      : {
          state: { ...state, dryRuns: new Map(), refusedSinceS },
          progress: state.rounds,
          waitsFor: obstacle.reason,
        };
  }
  // `kubectl drain` waits for the budgets of these pods.
  const refused = groups.flatMap(({ key, pods }) =>
    dryRuns.get(key) === undefined ? [] : pods.map(({ uid }) => uid),
  );
  // A new revision is an attempt to cure the workload, and proves nothing.
  const earlier = move.keepsBaseline
    ? (reading.nodes.get(move.node)?.drainBaseline ?? []).map(atAnyRevision)
    : [];
  const baseline = mergedBaseline(baselineOf(reading), [...(move.rollout?.baseline ?? []), ...earlier]);
  const started = {
    ...state,
    refusedSinceS: undefined,
    start: { baseline, movable: movablePods(move, reading, refused) },
  };
  const kept = move.keepsBaseline ? mergedBaseline(awaitedPart(baseline, move, reading), earlier) : [];
  if (kept.length === 0) return { state: started };
  return saveBaseline({ ...started, unsaved: drainBaselineScript(move.node, drainBaselineText(kept)) });
}

/** Without the baseline on the Node, a removal would wait for no replica. */
function saveBaseline(state: MoveState, lastError = ''): Decision<MoveState> {
  return {
    state,
    progress: state.rounds,
    waitsFor:
      lastError === '' ? 'their baseline is being saved' : `their baseline cannot be saved: ${lastError}`,
    script: state.unsaved,
  };
}

/** The workloads on the node, without those whose loss the plan of a removal has named. */
function awaitedPart(baseline: Baseline, { node, leaving }: Move, state: WorkloadState): Baseline {
  const named =
    leaving === undefined
      ? []
      : lossesOfRemoval(state, node, { leaving, drains: true }).map(({ workload }) => workload);
  const left = new Set(
    [...named, ...state.workloads.filter(({ kind }) => kind === 'DaemonSet')].map(({ uid }) => uid),
  );
  // Without the nodes, a user's cordon excuses no replica.
  return baseline
    .filter(({ uid, nodes }) => nodes.includes(node) && !left.has(uid))
    .map((one) => ({ ...one, nodes: [] }));
}

function movablePods(move: Move, state: WorkloadState, refused: readonly string[]): ReadonlySet<string> {
  const pods = state.workloads
    .filter(({ kind, uid }) => kind !== 'DaemonSet' && move.rollout?.ignored.includes(uid) !== true)
    .flatMap((workload) =>
      workload.pods.filter(
        (pod) => pod.node === move.node && !isTiedToNode(pod, workload, state, move.leaving),
      ),
    )
    .filter((pod) => !pod.isCrashLooping && !refused.includes(pod.uid) && !keepsData(pod, move));
  return new Set(pods.map(({ uid }) => uid));
}

/** `kubectl drain` refuses such a pod. */
function keepsData({ hasEmptyDir }: Pod, { drainDeleteEmptyDir }: Move): boolean {
  return hasEmptyDir && !drainDeleteEmptyDir;
}

function evictNext(
  move: Move,
  known: MoveState,
  { baseline, movable }: NonNullable<MoveState['start']>,
  { reading, answer, elapsedS, delay }: Poll<WorkloadState>,
): Decision<MoveState> {
  const mostHere = new Map(known.mostHere);
  const raised = baseline.map((one) => ({
    ...one,
    available: Math.max(one.available, mostHere.get(one.uid) ?? 0),
  }));
  const short = new Map(shortfalls(raised, reading).map((one) => [one.workload, one]));
  const surges = new Map(known.surges);
  const oneAtATime = (workload: Workload): Turn | undefined => {
    const here = availablePods(workload).filter(({ node }) => node === move.node);
    const leaving = here.filter(({ uid }) => movable.has(uid));
    // A single replica has a second pod while its Deployment rolls out.
    if (here.length === 0 || Math.max(workload.desired, workload.pods.length) < 2) return undefined;
    // Pods that are tied to the node serve until the last one that moved has arrived.
    if (leaving.length === 0 && !mostHere.has(workload.uid)) return undefined;
    mostHere.set(workload.uid, Math.max(leaving.length, mostHere.get(workload.uid) ?? 0));
    return turnOf(move, workload, here.length > 1 ? leaving.at(-1) : undefined, short.get(workload), reading);
  };
  const lastReplica = (workload: Workload): Turn | undefined => {
    const advanced = surgeOf(move, workload, surges.get(workload.uid), { reading, answer, elapsedS, delay });
    if (advanced !== undefined) surges.set(workload.uid, advanced.surge);
    return advanced?.turn;
  };
  const own = reading.workloads.map(
    (workload) =>
      (releasedPod(workload, move.node) ? undefined : oneAtATime(workload)) ?? lastReplica(workload),
  );
  // `kubectl drain` would evict these pods next. Now their termination overlaps with the start of the replacements.
  const spare = (own.some((turn) => turn?.phase) ? reading.workloads : [])
    .filter((workload, index) => own[index] === undefined && servesElsewhere(workload, move.node))
    .flatMap(availablePods)
    .filter(({ uid }) => movable.has(uid) && !known.requested.has(uid));
  const turns = own.filter((turn) => turn !== undefined);
  const releases = turns.flatMap(({ releases }) => releases ?? []).slice(0, mostRequestsPerPoll);
  const evictions = [...turns.flatMap(({ evicts }) => evicts ?? []), ...spare].slice(
    0,
    mostRequestsPerPoll - releases.length,
  );
  const refusals = evictions.flatMap((pod) => {
    const refusal = refusalIn(answer?.stdout ?? '', pod.uid);
    return refusal === undefined ? [] : { ...refusal, reason: refusalText(pod, refusal) };
  });
  const final = refusals.find(({ isRetried }) => !isRetried);
  const refusedSinceS = final && (known.refusedSinceS ?? elapsedS);
  const requested = new Set([...known.requested, ...evictions.map(({ uid }) => uid)]);
  const surgePolls = known.surgePolls + Number(turns.some(({ phase }) => phase === 'replacement'));
  const state = { ...known, mostHere, evictions, requested, refusedSinceS, surges, surgePolls };
  if (final !== undefined && elapsedS - (refusedSinceS ?? elapsedS) >= limitS(finalAfterS, move))
    return {
      state,
      failure: evictionRefused({ cause: 'other', budgets: [], nodes: [move.node], reason: final.reason }),
    };
  const cordon =
    reading.nodes.get(move.node)?.cordonedBy === undefined ? [sh`${cordonScript(move.node)} || exit 1`] : [];
  const requests = [
    ...(releases.length === 0 ? [] : [sh`${markMoveScript(move.node)} || exit 1`]),
    ...releases.flatMap(requestRelease),
    ...evictions.map((pod) => {
      const { mode = 'evict' } = turns.find(({ evicts }) => evicts === pod) ?? {};
      return mode === 'withdraw' ? requestWithdrawal(pod) : evictionScript(pod, pod.uid, mode);
    }),
  ];
  const unmoved = reading.workloads.flatMap((workload) => {
    const failure = surges.get(workload.uid)?.failure;
    return failure === undefined ? [] : `${titleOf(workload)}: ${failure}`;
  });
  return {
    state,
    progress: known.rounds + requested.size + surgePolls,
    nextPollInMs:
      refusals.length === 0 && turns.some(({ phase }) => phase === 'hand-over') ? handOverPollMs : undefined,
    warning: unmoved.length === 0 ? undefined : replicaNotMoved({ node: move.node, reasons: unmoved }),
    waitsFor:
      [...refusals, ...turns]
        .slice(0, 5)
        .map(({ reason }) => reason)
        .join('; ') || undefined,
    script: requests.length === 0 ? undefined : lines(...cordon, ...requests),
  };
}

function servesElsewhere(workload: Workload, node: string): boolean {
  return availablePods(workload).some((pod) => pod.node !== node && !pod.isReleased);
}

/** While the drain waits for others, a pod that it has released may still get its replacement, also after a failure or in a rollout. */
function surgeOf(
  move: Move,
  workload: Workload,
  known: Surge | undefined,
  { reading: state, answer, elapsedS, delay }: Poll<WorkloadState>,
): Advance | undefined {
  if (workload.desired === 0 || move.rollout?.ignored.includes(workload.uid)) return undefined;
  const begun = known && releasedPod(workload, move.node);
  const pod = begun ?? (known?.failure ? undefined : surgingPod(workload, move.node, state, move.leaving));
  if (pod === undefined || keepsData(pod, move)) return undefined;
  return advanceSurge(workload, pod, known, {
    state,
    elapsedS,
    refusal: linesOf(answer?.stdout ?? '', `unreleased ${pod.uid}`)[0]?.trim(),
    isEvictionRefused: refusalIn(answer?.stdout ?? '', pod.uid) !== undefined,
    timeoutS: move.workloadTimeoutS,
    isDelayed: delay?.isStalled === false,
    limitS: (seconds) => limitS(seconds, move),
  });
}

function requestRelease(pod: Pod): readonly ShellScript[] {
  if (pod.replicaSet === undefined) return [];
  return [
    sh`said=$(${releaseScript(pod, pod.replicaSet)} 2>&1) || printf 'unreleased %s %s\\n' ${pod.uid} "$(printf %s "$said" | tr '\\n' ' ')"`,
  ];
}

/** A budget judges a pod that is not ready more kindly, so it is asked before. */
function requestWithdrawal(pod: Pod): ShellScript {
  return sh`refusal=$(${evictionScript(pod, pod.uid, 'dry run')})
if [ -n "$refusal" ]; then printf '%s\\n' "$refusal"; else ${withdrawScript(pod)} > /dev/null; fi`;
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
  if (next !== undefined) return { reason: `${titleOf(workload)}: pod ${next.name} is next`, evicts: next };
  const successor = unprovenSuccessor(move, workload);
  return successor && { reason: `${titleOf(workload)}: pod ${successor.name} is starting` };
}

/** Whether the other nodes have no room for the evicted replicas, so that waiting is pointless while this node is cordoned. */
function lacksRoom(move: Move, { pods }: Workload, { nodes }: WorkloadState): boolean {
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

/** After the drain of a removal: ends when the replicas in the Node's baseline are back, or fit nowhere. */
export function awaitReplicas(move: Move, reading: WorkloadReading): Decision<undefined> {
  if ('unavailable' in reading) return { state: undefined, waitsFor: unreadableText(reading) };
  const short = shortfalls(reading.nodes.get(move.node)?.drainBaseline ?? [], reading);
  const coming = short.filter(({ workload }) => !lacksRoom(move, workload, reading));
  if (coming.length > 0) return { state: undefined, waitsFor: shortfallText(coming) };
  return {
    state: undefined,
    warning:
      short.length === 0
        ? undefined
        : replicaUnschedulable({ node: move.node, shortfalls: shortfallText(short) }),
  };
}
