import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode } from '../core/declare-error.ts';
import { type Problem, usageError } from '../core/errors.ts';
import { whyFailed } from '../core/system-failure.ts';
import { count, oneLine } from '../core/wording.ts';
import { Approval } from '../engine/approval/approval.ts';
import { countPlan, hasWork } from '../engine/events/plan-counts.ts';
import type { RolloutPause } from '../k3s/inventory/rollout-pauses.ts';
import { note, warn } from '../k3s/operation/context.ts';
import type { RunOutcome } from '../k3s/operation/run.ts';
import type { ClusterState } from './cluster-row.ts';
import {
  type ClustersContext,
  type MemberResult,
  observed,
  overallStatus,
  type PassObserver,
} from './context.ts';
import { completionNotRecorded, rolloutNeedsTerminal } from './error-codes.ts';
import { inspectClusters } from './inspect-clusters.ts';
import { type ClusterOrder, filterOrder, membersOf } from './load-clusters.ts';
import type { Member } from './member.ts';
import { type Batch, failureLimit } from './order.ts';
import type { DoneRecord } from './record.ts';
import { type End, rollOut } from './roll-out.ts';
import { type MemberOperation, runOnMember } from './run-on-member.ts';

/** The longest time that a timer can wait. */
const LONGEST_WAIT_MS = 2 ** 31 - 1;

/** Warnings of a cluster that has work left although no task would change it. */
const openRollout: readonly ErrorCode[] = ['ROLLOUT_HELD', 'LOSS_ACCEPTED'];

export interface ChangeOptions {
  /** The clusters that earlier runs have completed. Absent for operations that interrupt nothing, which need no approval either. */
  readonly record?: DoneRecord;
  /** Ignore the record. */
  readonly fromStart?: boolean;
  /** Skip the plans and the confirmation prompt. */
  readonly approved?: boolean;
}

/** `stopped`: clusters were not started, because of `stop_after` or an unanswered pause. */
export type RolloutStatus = RunOutcome['status'] | 'stopped';

/** Changes clusters in waves, and resumes where an earlier run stopped. */
export async function changeClusters(
  order: ClusterOrder,
  operation: MemberOperation,
  options: ChangeOptions,
  context: ClustersContext,
): Promise<RolloutStatus> {
  const { record } = options;
  const { batches, waves } = order;
  const members = membersOf(order);
  if (record !== undefined && (await resume(order, record, context)) && !options.fromStart)
    return completedByWorkers(order, record, context);
  const doneAt = await completedBefore(members, options, context);
  const pending = filterOrder(order, (member) => doneAt(member) === undefined);
  const approvals = new Map<string, Approval>();
  if (record !== undefined && !options.approved) {
    const answer = await confirmPlans(pending, operation, approvals, context);
    if (answer === 'unchanged') await record.remove();
    if (answer !== 'confirmed') return answer;
  }
  const pass = { ...pending, kind: 'change' } as const;
  const ends: End[] = [];
  const recorded = async (member: Member, result: MemberResult<unknown> | undefined): Promise<End> => {
    const end = result === undefined ? 'not-started' : endOf(result.row.state);
    ends.push(end);
    if (end === 'done') await record?.add(member).catch((error) => warn(context, notRecorded(member, error)));
    return end;
  };
  const areAllStarted = await observed(pass, context, (observer) =>
    rollOut({
      batches,
      atOnce: waves.atOnce,
      ...(waves.stopAfter === undefined ? {} : { stopAfter: failureLimit(waves.stopAfter, members.length) }),
      doneAt,
      open: async (waiting, stopAfter) => {
        const batch = await context.workers?.release({
          pass,
          observer,
          members: waiting,
          stopAfter,
          approvals,
        });
        const change = async (member: Member): Promise<MemberResult<unknown> | undefined> => {
          if (batch !== undefined) return batch.change(member);
          const { stopRunning: signal, logins } = context;
          const run = { pass, observer, signal, logins, approval: approvals.get(member.name) };
          return (await runOnMember(member, operation, run)).result;
        };
        return { work: async (member) => recorded(member, await change(member)), close: batch?.close };
      },
      pause: (pause, batch, ended) => pauseAfter(pause, batch, ended, observer, context),
      onStopped: (rule) => observer.stopped(rule),
      signal: context.signal,
    }),
  );
  const isDone = areAllStarted && ends.every((end) => end === 'done');
  if (isDone) await record?.remove();
  if (context.signal.aborted && !isDone) return 'interrupted';
  if (!areAllStarted) return 'stopped';
  return ends.includes('failed') ? 'failed' : 'changed';
}

/**
 * Reads the record, and adds the clusters that workers completed after an earlier command had died.
 * @returns whether those were the last ones
 */
export async function resume(
  order: ClusterOrder,
  record: DoneRecord,
  context: ClustersContext,
): Promise<boolean> {
  const completed = (await context.workers?.takeOver(order)) ?? new Map<Member, Date>();
  for (const [member, at] of completed)
    await record.add(member, at).catch((error) => warn(context, notRecorded(member, error)));
  await record.read();
  return completed.size > 0 && membersOf(order).every((member) => record.doneAt(member) !== undefined);
}

/** Ends a rollout whose last clusters were completed after its command had died. */
export async function completedByWorkers(
  order: ClusterOrder,
  record: DoneRecord,
  context: ClustersContext,
): Promise<RolloutStatus> {
  await record.remove();
  note(context, `The workers have finished the rollout: ${count(membersOf(order).length, 'cluster')} done.`);
  await observed({ ...order, batches: [], kind: 'change' }, context, async () => {});
  return 'changed';
}

/** When earlier runs completed each cluster. If they completed all, this is a new rollout. */
async function completedBefore(
  members: readonly Member[],
  { record, fromStart }: ChangeOptions,
  context: ClustersContext,
): Promise<(member: Member) => Date | undefined> {
  const never = (): undefined => undefined;
  if (record === undefined) return never;
  const done = members.filter((member) => record.doneAt(member) !== undefined);
  if (fromStart || done.length === members.length) {
    await record.remove();
    return never;
  }
  if (done.length > 0)
    note(
      context,
      `${done.length} of ${count(members.length, 'cluster')} are skipped, because an earlier run completed them. To include them: --from-start.`,
    );
  return (member) => record.doneAt(member);
}

/** Plans all clusters and prompts once. @param approvals receives the dangers of each plan, by cluster */
async function confirmPlans(
  order: ClusterOrder,
  operation: MemberOperation,
  approvals: Map<string, Approval>,
  context: ClustersContext,
): Promise<'confirmed' | 'declined' | 'unchanged' | 'failed'> {
  const { command } = order;
  if (context.confirm === undefined) {
    throw usageError(rolloutNeedsTerminal({ command }));
  }
  let hasChanges = false;
  const results = await inspectClusters({ ...order, kind: 'plan' }, operation, context, {
    onPlan: ({ name }, plan) => {
      approvals.set(name, new Approval(plan));
      hasChanges ||=
        hasWork(countPlan(plan)) ||
        plan.some((event) => event.kind === 'warning' && openRollout.includes(event.code));
    },
  });
  if (!hasChanges) return overallStatus(results) === 'failed' ? 'failed' : 'unchanged';
  return (await context.confirm(`Run fleet ${command} on ${count(results.length, 'cluster')}?`))
    ? 'confirmed'
    : 'declined';
}

function endOf(state: ClusterState): End {
  if (state === 'working') return 'interrupted';
  return state === 'failed' || state === 'postponed' ? state : 'done';
}

/** Only a warning: an unrecorded cluster just runs again. */
function notRecorded({ name }: Member, error: unknown): Problem {
  return completionNotRecorded({ cluster: name, reason: whyFailed(error) });
}

/** @returns whether the rollout continues */
async function pauseAfter(
  { asks, durationMs }: RolloutPause,
  { name }: Batch,
  ended: { readonly at: Date; readonly isNow: boolean },
  observer: PassObserver,
  { confirmPause, signal }: ClustersContext,
): Promise<boolean> {
  // Running the command again counts as confirmation.
  if (asks && !ended.isNow) return true;
  if (asks && confirmPause !== undefined) {
    observer.paused(name);
    if (await confirmPause(`Paused after ${oneLine(name)}. Continue?`)) return true;
    observer.stopped(`continuing after ${name} was declined`);
    return false;
  }
  if (durationMs === undefined) {
    observer.stopped(`there is no terminal to confirm the pause after ${name}`);
    return false;
  }
  const until = ended.at.getTime() + durationMs;
  if (until > Date.now()) observer.paused(name, new Date(until));
  while (Date.now() < until && !signal.aborted)
    await sleep(Math.min(until - Date.now(), LONGEST_WAIT_MS), undefined, { signal }).catch(() => {});
  return !signal.aborted;
}
