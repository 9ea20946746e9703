import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type ApiWrite, type ApiWrites, hasFailed } from '../../kubernetes/api-write.ts';
import {
  atAnyRevision,
  type Baseline,
  baselineOf,
  mergedBaseline,
  shortfalls,
} from '../workloads/baseline.ts';
import type { Decision, Poll } from '../workloads/controlled-wait.ts';
import { evictionRefused, replicaNotMoved, replicaUnschedulable } from '../workloads/error-codes.ts';
import { evictionObstacles, podGroups, type Refusal, refusalText } from '../workloads/evictions.ts';
import { drainBaselineText } from '../workloads/facts/rollout-record.ts';
import type { WorkloadReading } from '../workloads/facts/workloads.ts';
import { lossesOfRemoval } from '../workloads/forecast.ts';
import { isTiedToNode } from '../workloads/placement.ts';
import { shortfallText, unreadableText } from '../workloads/unavailable.ts';
import { titleOf, type WorkloadState } from '../workloads/workload-state.ts';
import { handOverPollMs } from './hand-over.ts';
import {
  emptyLedger,
  finalAfterS,
  type Ledger,
  lastingRefusal,
  resultsOf,
  withResults,
  withSent,
} from './pod-requests.ts';
import { cordon, markBaseline, markMove } from './rules/cordon.ts';
import type { Turn } from './surge.ts';
import { keepsData, lacksRoom, limitS, type Move, nextTurns, type Schedule, type Start } from './turns.ts';

/** The wait before `kubectl drain`: it checks that the drain can end, and requests what turns.ts decides. All functions are pure. */

/** With the result of `servingPods`. */
export type DrainedWorkloads = WorkloadState & { readonly serving: ReadonlySet<string> };

export interface MoveState {
  readonly ledger: Ledger;
  /** The results of the dry runs, by the key of their group. */
  readonly dryRuns: ReadonlyMap<string, Refusal | undefined>;
  /** Since when the dry runs show an obstacle that no wait removes. */
  readonly blockedSinceS?: number | undefined;
  /** Set when the dry runs have ended. */
  readonly start?: Start;
  /** A patch of the Node that must succeed before any further request. */
  readonly unsaved?: { readonly what: string; readonly write: ApiWrite } | undefined;
  readonly hasCordoned?: true;
  readonly schedule: Schedule;
  /** See `Decision`. */
  readonly progress: number;
}

export const notMoved: MoveState = {
  ledger: emptyLedger,
  dryRuns: new Map(),
  schedule: { mostHere: new Map(), surges: new Map() },
  progress: 0,
};

/** Ends when the remaining pods may be evicted together. */
export function moveReplicas(
  move: Move,
  known: MoveState,
  { reading, ...poll }: Poll<DrainedWorkloads | { readonly unavailable: string }>,
): Decision<MoveState> {
  const { results = [] } = poll;
  const saving = results.find(({ write }) => write === known.unsaved?.write);
  const isSaved = saving !== undefined && !hasFailed(saving);
  const state = {
    ...known,
    ledger: withResults(known.ledger, results),
    unsaved: isSaved ? undefined : known.unsaved,
  };
  const decide = (): Decision<MoveState> => {
    if ('unavailable' in reading) return { state, waitsFor: unreadableText(reading) };
    if (state.unsaved !== undefined) return save(state, state.unsaved, saving?.failure?.message);
    const prepared = state.start === undefined ? prepare(move, state, { ...poll, reading }) : { state };
    const { start } = prepared.state;
    return start === undefined || prepared.waitsFor !== undefined
      ? prepared
      : evictNext(move, prepared.state, start, { ...poll, reading });
  };
  const decision = decide();
  return { ...decision, progress: decision.state.progress };
}

function save(
  state: MoveState,
  unsaved: NonNullable<MoveState['unsaved']>,
  lastError?: string,
): Decision<MoveState> {
  const { what, write } = unsaved;
  return {
    state: { ...state, unsaved, progress: state.progress + Number(state.unsaved === undefined) },
    waitsFor: lastError === undefined ? `${what} is being saved` : `${what} cannot be saved: ${lastError}`,
    writes: [write],
    nextPollInMs: lastError === undefined ? handOverPollMs : undefined,
  };
}

/** Before the first eviction: asks by dry runs whether the drain can end, and takes the baseline. */
function prepare(
  move: Move,
  known: MoveState,
  { reading, elapsedS }: Poll<WorkloadState>,
): Decision<MoveState> {
  const groups = podGroups(reading, [move.node], Number.POSITIVE_INFINITY);
  const dryRuns = new Map(known.dryRuns);
  for (const { key, pods } of groups) {
    const answer = resultsOf(known.ledger, 'ask', pods[0]);
    if (answer?.refusal !== undefined || answer?.made) dryRuns.set(key, answer.refusal);
  }
  const unasked = groups.filter(({ key }) => !dryRuns.has(key));
  // Each round starts the deadline again, so that a short one cannot hide the API's answer.
  const isNewRound = unasked.some(({ pods }) => resultsOf(known.ledger, 'ask', pods[0]) === undefined);
  const progress = known.progress + Number(isNewRound || dryRuns.size > known.dryRuns.size);
  const state = { ...known, dryRuns, progress };
  if (unasked.length > 0) {
    const ledger = withSent(
      known.ledger,
      unasked.map(({ pods }) => ({ kind: 'ask', pod: pods[0] })),
      elapsedS,
    );
    return {
      state: { ...state, ledger },
      waitsFor: 'the API is asked whether its pods can be evicted',
      writes: writesOf(move, ledger),
      nextPollInMs: handOverPollMs,
    };
  }
  const obstacle = evictionObstacles(
    reading,
    groups,
    groups.map(({ key }) => dryRuns.get(key)),
  ).find(({ isPermanent }) => isPermanent);
  // These answers say nothing about the time of a hand-over.
  const ledger = emptyLedger;
  if (obstacle !== undefined) {
    const { blockedSinceS = elapsedS } = state;
    return elapsedS - blockedSinceS >= limitS(finalAfterS, move)
      ? { state, failure: evictionRefused(obstacle) }
      : {
          state: { ...state, ledger, dryRuns: new Map(), blockedSinceS },
          waitsFor: obstacle.reason,
          nextPollInMs: handOverPollMs,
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
  const started = { ...state, ledger, start: { baseline, movable: movablePods(move, reading, refused) } };
  const kept = move.keepsBaseline ? mergedBaseline(awaitedPart(baseline, move, reading), earlier) : [];
  if (kept.length === 0) return { state: started };
  // Without the baseline on the Node, a removal would wait for no replica.
  return save(started, { what: 'their baseline', write: markBaseline(move.node, drainBaselineText(kept)) });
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

function evictNext(
  move: Move,
  known: MoveState,
  start: Start,
  { reading, elapsedS, delay }: Poll<DrainedWorkloads>,
): Decision<MoveState> {
  const { schedule, turns } = nextTurns(move, start, known.schedule, {
    state: reading,
    serving: reading.serving,
    elapsedS,
    ledger: known.ledger,
    timeoutS: move.workloadTimeoutS,
    isDelayed: delay?.isStalled === false,
    limitS: (seconds) => limitS(seconds, move),
  });
  const requests = turns.flatMap(({ request }) => request ?? []);
  // In a poll of its own, so that the scheduler hears of the cordon before the first new pod.
  if (requests.length > 0 && !known.hasCordoned && reading.nodes.get(move.node)?.cordonedBy === undefined)
    return save({ ...known, hasCordoned: true }, { what: 'the cordon', write: cordon(move.node) });
  const ledger = withSent(known.ledger, requests, elapsedS);
  const isNew = requests.some(
    ({ kind, pod }) => kind === 'evict' && resultsOf(ledger, kind, pod) === undefined,
  );
  // Each surge has its own deadline, after which the drain continues.
  const progress = known.progress + Number(isNew || turns.some(({ phase }) => phase === 'replacement'));
  const state = { ...known, ledger, schedule, progress };
  const refusals = refusedEvictions(move, turns, ledger);
  const final = refusals.find(({ isFinal }) => isFinal);
  if (final !== undefined)
    return {
      state,
      failure: evictionRefused({ cause: 'other', budgets: [], nodes: [move.node], reason: final.reason }),
    };
  return {
    state,
    writes: writesOf(move, ledger),
    nextPollInMs: turns.some(({ phase }) => phase === 'hand-over') ? handOverPollMs : undefined,
    warning: unmovedWarning(move, schedule, reading),
    waitsFor:
      [...refusals, ...turns]
        .slice(0, 5)
        .map(({ reason }) => reason)
        .join('; ') || undefined,
  };
}

function writesOf({ node }: Move, { sent }: Ledger): ApiWrites | undefined {
  if (sent.size === 0) return undefined;
  const releases = [...sent.values()].some(({ kind }) => kind === 'release');
  return [...(releases ? [markMove(node)] : []), [...sent.keys()]];
}

function refusedEvictions(
  move: Move,
  turns: readonly Turn[],
  ledger: Ledger,
): readonly { readonly reason: string; readonly isFinal: boolean }[] {
  return turns.flatMap(({ request }) => {
    if (request?.kind !== 'evict' && request?.kind !== 'ask') return [];
    const results = resultsOf(ledger, request.kind, request.pod);
    if (results?.refusal === undefined) return [];
    const isFinal = lastingRefusal(results, limitS(finalAfterS, move))?.isRetried === false;
    return { reason: refusalText(request.pod, results.refusal), isFinal };
  });
}

function unmovedWarning(
  { node }: Move,
  { surges }: Schedule,
  { workloads }: WorkloadState,
): DeclaredProblem | undefined {
  const reasons = workloads.flatMap((workload) => {
    const failure = surges.get(workload.uid)?.failure;
    return failure === undefined ? [] : `${titleOf(workload)}: ${failure}`;
  });
  return reasons.length === 0 ? undefined : replicaNotMoved({ node, reasons });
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
