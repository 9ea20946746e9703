import { setTimeout as sleep } from 'node:timers/promises';
import { withView } from '../cli/clusters/with-view.ts';
import { viewFor } from '../cli/clusters-context.ts';
import type { Invocation } from '../cli/command.ts';
import { type ExitCode, exit } from '../cli/exit-codes.ts';
import { listenForInterrupts } from '../cli/interrupts.ts';
import { canAsk, confirm } from '../cli/prompt.ts';
import { usageError } from '../core/errors.ts';
import { whyFailed } from '../core/system-failure.ts';
import { count, oneLine } from '../core/wording.ts';
import { Approval } from '../engine/approval/approval.ts';
import { countPlan } from '../engine/plan-counts.ts';
import type { RolloutPause } from '../k3s/inventory/rollout-pauses.ts';
import { Interrupted } from '../k3s/operation/context.ts';
import type { ClustersView } from '../ui/clusters-view.ts';
import { lookAtClusters, type Work } from './inspect-clusters.ts';
import type { Member } from './member.ts';
import { type Batch, failuresMeant } from './order.ts';
import type { DoneRecord } from './record.ts';
import { type End, rollOut } from './roll-out.ts';
import { type Worked, workOn } from './run-on-member.ts';

/** The longest time that a timer can wait. */
const LONGEST_WAIT_MS = 2 ** 31 - 1;

/**
 * Runs a command that changes clusters, in waves, and continues where an earlier run stopped.
 * @param work.record what earlier runs have done; absent for commands that interrupt nothing, which never ask either
 */
export async function changeClusters(work: Work & { readonly record?: DoneRecord }): Promise<ExitCode> {
  const { invocation, command, record, waves, batches } = work;
  const { settings, console } = invocation;
  const members = batches.flatMap(({ clusters }) => clusters);
  const doneAt = await doneBefore(work, members);
  const left = members.filter((member) => doneAt(member) === undefined);
  const approvals = record === undefined || settings.yes ? undefined : await askAfterPlans(work, left);
  if (typeof approvals === 'number') return approvals;

  const view = await viewFor(invocation, { command, planOnly: false, isSilent: false });
  const noOther = new AbortController();
  const running = new Set<AbortController>();
  const ends = new Map<End, number>();
  const stopListening = listenForInterrupts(
    () => {
      noOther.abort();
      view.stopping();
      if (running.size === 0) return;
      console.note('Press Ctrl-C again to stop after the running actions, and a third time to stop at once.');
    },
    () => {
      for (const one of running) one.abort('graceful');
    },
  );
  const act = async (): Promise<ExitCode> => {
    const areAllBegun = await rollOut({
      batches,
      atOnce: waves.atOnce,
      ...(waves.stopAfter === undefined ? {} : { stopAfter: failuresMeant(waves.stopAfter, members.length) }),
      doneAt,
      work: async (member) => {
        const own = new AbortController();
        running.add(own);
        const worked = await workOn(member, {
          ...work,
          view,
          signal: own.signal,
          approval: approvals?.get(member.name),
        });
        running.delete(own);
        const end = endOf(worked);
        ends.set(end, (ends.get(end) ?? 0) + 1);
        if (end === 'done') await remember(work, member);
        return end;
      },
      pause: (pause, batch, ended) =>
        pauseAfter(pause, batch, ended, { invocation, view, signal: noOther.signal }),
      onStopped: (rule) => view.stopped(rule),
      signal: noOther.signal,
    });
    const isDone = areAllBegun && ends.get('done') === left.length;
    if (isDone) await record?.remove();
    if (noOther.signal.aborted && !isDone) return exit.interrupted;
    if (!areAllBegun) return exit.stopped;
    return (ends.get('failed') ?? 0) > 0 ? exit.failed : exit.ok;
  };
  const names = left.map(({ name }) => name);
  return withView(view, console, names, act).finally(stopListening);
}

/** When earlier runs were done with each cluster. If they were with all, this is a new beginning. */
async function doneBefore(
  { record, invocation }: Work & { readonly record?: DoneRecord },
  members: readonly Member[],
): Promise<(member: Member) => Date | undefined> {
  const nothing = (): undefined => undefined;
  if (record === undefined) return nothing;
  await record.read();
  const done = members.filter((member) => record.doneAt(member) !== undefined);
  if (invocation.settings.fromStart || done.length === members.length) {
    await record.remove();
    return nothing;
  }
  if (done.length > 0)
    invocation.console.note(
      `${done.length} of ${count(members.length, 'cluster')} are left out, because an earlier run has done them. To include them: --from-start.`,
    );
  return (member) => record.doneAt(member);
}

/**
 * Shows the plans of these clusters, and asks.
 * @returns what was approved, by cluster; or the exit code if nothing is to be run
 */
async function askAfterPlans(
  work: Work & { readonly record?: DoneRecord },
  members: readonly Member[],
): Promise<ReadonlyMap<string, Approval> | ExitCode> {
  const { invocation, command } = work;
  const { settings, console } = invocation;
  if (!canAsk() || settings.output === 'json') {
    throw usageError({
      code: 'NOBODY_TO_ASK',
      message: `fleet ${command} --all asks before it acts, and there is no terminal to ask on`,
      fix: `Add --yes to act, or run \`fleet ${command} --all --check\` to see what would change.`,
    });
  }
  const chosen = new Set(members);
  const batches = work.batches
    .map((batch) => ({ ...batch, clusters: batch.clusters.filter((member) => chosen.has(member)) }))
    .filter(({ clusters }) => clusters.length > 0);
  const approvals = new Map<string, Approval>();
  let hasChanges = false;
  const code = await lookAtClusters(
    { ...work, batches, invocation: { ...invocation, settings: { ...settings, check: true } } },
    ({ row, planned }) => {
      approvals.set(row.name, new Approval(planned));
      const { toChange, undecided } = countPlan(planned);
      hasChanges ||= toChange + undecided > 0;
    },
  );
  if (!hasChanges) {
    if (code === exit.ok) await work.record?.remove();
    return code;
  }
  if (await confirm(`\nRun fleet ${command} on ${count(members.length, 'cluster')}?`)) return approvals;
  console.note('Nothing was changed.');
  return exit.ok;
}

function endOf({ row: { state } }: Worked): End {
  if (state === 'working') return 'interrupted';
  return state === 'failed' || state === 'postponed' ? state : 'done';
}

/** Without its record a cluster runs again, which is no reason to stop. */
async function remember(
  { record, invocation }: Work & { readonly record?: DoneRecord },
  member: Member,
): Promise<void> {
  await record?.add(member).catch((error: unknown) =>
    invocation.console.warn({
      code: 'NO_RECORD',
      message: `it cannot be kept that ${oneLine(member.name)} is done: ${whyFailed(error)}`,
      fix: 'Run fleet where it may write .fleet/waves. Until then the next run works on this cluster again.',
    }),
  );
}

/** @returns whether to go on */
async function pauseAfter(
  { asks, durationMs }: RolloutPause,
  { name }: Batch,
  ended: { readonly at: Date; readonly isNow: boolean },
  {
    invocation: { settings, console },
    view,
    signal,
  }: { readonly invocation: Invocation; readonly view: ClustersView; readonly signal: AbortSignal },
): Promise<boolean> {
  // Who runs the command again has looked at the clusters: that is the answer.
  if (asks && !ended.isNow) return true;
  if (asks && canAsk() && settings.output === 'text') {
    view.paused(name);
    if (await console.aside(() => goesOn(`Paused after ${oneLine(name)}. Go on?`))) return true;
    view.stopped(`it should not go on after ${name}`);
    return false;
  }
  if (durationMs === undefined) {
    view.stopped(`nobody can be asked whether to go on after ${name}`);
    return false;
  }
  const until = ended.at.getTime() + durationMs;
  if (until > Date.now()) view.paused(name, new Date(until));
  while (Date.now() < until && !signal.aborted)
    await sleep(Math.min(until - Date.now(), LONGEST_WAIT_MS), undefined, { signal }).catch(() => {});
  return !signal.aborted;
}

/** Ctrl-C counts as no. */
function goesOn(question: string): Promise<boolean> {
  return confirm(question).catch((thrown: unknown) => {
    if (thrown instanceof Interrupted) return false;
    throw thrown;
  });
}
