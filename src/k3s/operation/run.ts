import { FleetError, usageError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { Approval } from '../../engine/approval/approval.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { type Journal, openJournal } from '../../engine/events/journal.ts';
import { countPlan, hasWork } from '../../engine/events/plan-counts.ts';
import type { FactReader } from '../../engine/fact.ts';
import { openRun } from '../../engine/run/run.ts';
import type { RunOptions } from '../../engine/run/run-options.ts';
import type { RunResult } from '../../engine/run/run-result.ts';
import type { HistoryRecorder } from '../history/history-recorder.ts';
import {
  type ConfirmRequest,
  Interrupted,
  note,
  type OperationContext,
  unlessAborted,
  warn,
} from './context.ts';
import {
  clusterNameNeeded,
  journalIncomplete,
  nobodyToConfirm,
  oldClusterName,
  wrongCluster,
} from './error-codes.ts';
import { journalFolder } from './journals.ts';
import { summarizeChange } from './summarize-change.ts';

/** Plays that are ready to run. */
export interface PreparedRun extends Omit<RunOptions, 'emit' | 'signal'> {
  readonly recorder?: HistoryRecorder;
  /** Looks at the hosts once more, before the run's connections are closed. */
  readonly afterwards?: (outcome: RunOutcome, reader: FactReader) => Promise<void>;
}

export interface ApprovalOptions {
  /** Plan only. */
  readonly dryRun?: boolean;
  /** Apply without a plan or confirmation. With the `Approval` of an earlier plan, the run stops before any danger that it lacks. */
  readonly approved?: boolean | Approval;
  /** Operations that destroy a cluster's data need its name: here, or as the answer of `confirm`. */
  readonly clusterName?: string;
}

export interface RunOutcome {
  readonly status: RunResult['status'] | 'declined';
  readonly errors: readonly FleetError[];
  /** Empty if the run was applied without a plan. */
  readonly plan: readonly StampedEvent[];
}

/** Whether the hosts are in the desired state now. */
export function succeeded({ status }: Pick<RunOutcome, 'status'>): boolean {
  return status === 'changed' || status === 'unchanged';
}

/** Changes nothing. */
export function planRun(prepared: PreparedRun, context: OperationContext): Promise<RunOutcome> {
  return withRun(prepared, context, async (run) => {
    const planned = await run.plan();
    if (planned.status !== 'interrupted')
      context.emit({ kind: 'plan-ready', events: planned.plan, purpose: 'result' });
    return planned;
  });
}

/** For operations that need no approval. */
export function applyRun(
  prepared: PreparedRun,
  { dryRun, approved }: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  if (dryRun) return planRun(prepared, context);
  return withRun(prepared, context, (run) => run.apply(approved instanceof Approval ? approved : undefined));
}

/** Plans, asks for confirmation, and applies. @throws FleetError NOBODY_TO_ASK */
export async function confirmAndApply(
  prepared: PreparedRun,
  question: string,
  options: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  if (options.approved || options.dryRun) return applyRun(prepared, options, context);
  const { confirm } = context;
  if (confirm === undefined) {
    throw usageError(nobodyToConfirm({ command: prepared.command }));
  }
  return applyIfConfirmed(
    prepared,
    context,
    async (request) => (await confirm({ ...request, question })) === true,
  );
}

interface ClusterNames {
  readonly shownName: () => Promise<string>;
  /** This name and the next are accepted with a warning, because scripts pass them. */
  readonly clusterName: string;
  readonly clusterContext?: string;
}

/**
 * Like `confirmAndApply`, and requires the name of the cluster, so that the wrong one is not destroyed.
 * @param texts.summary for the error without a name: `fleet reset destroys a cluster`
 * @param texts.deletesData the user is confirming that applications lose their volumes
 * @throws FleetError NOBODY_TO_ASK or WRONG_CLUSTER
 */
export async function confirmByNameAndApply(
  unconfirmed: PreparedRun & ClusterNames,
  texts: { readonly summary: string; readonly question: string; readonly deletesData?: boolean },
  options: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const prepared = { ...unconfirmed, mayDeleteData: texts.deletesData };
  if (options.dryRun) return planRun(prepared, context);
  const clusterName = await prepared.shownName();
  const { question } = texts;
  if (options.clusterName !== undefined) {
    requireName(prepared, clusterName, options.clusterName, context);
    return confirmAndApply(prepared, question, options, context);
  }
  const { confirm } = context;
  const nameNeeded = clusterNameNeeded({ summary: texts.summary, clusterName });
  if (options.approved || confirm === undefined) throw usageError(nameNeeded);
  return applyIfConfirmed(prepared, context, async (request) => {
    const answer = await confirm({ ...request, question, clusterName });
    // The callback of the library can only say yes or no.
    if (typeof answer !== 'string') throw usageError(nameNeeded);
    requireName(prepared, clusterName, answer, context);
    return true;
  });
}

function requireName(
  accepted: ClusterNames,
  clusterName: string,
  answer: string,
  context: OperationContext,
): void {
  if (answer === clusterName) return;
  if (answer !== accepted.clusterName && answer !== accepted.clusterContext)
    throw usageError(wrongCluster({ clusterName, answer }));
  warn(context, oldClusterName({ clusterName, given: answer }));
}

/** Plans, and applies without confirmation unless `verify` throws because the plan is not the approved one. */
export function verifyAndApply(
  prepared: PreparedRun,
  verify: (plan: readonly StampedEvent[]) => void,
  { dryRun }: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  return withRun(prepared, context, async (run) => {
    if (!dryRun) prepared.recorder?.expectApply();
    const planned = await run.plan();
    if (planned.status === 'interrupted') return planned;
    if (planned.status !== 'unchanged' && !dryRun) throwRefusal(prepared);
    verify(planned.plan);
    if (planned.status === 'unchanged') note(context, 'Nothing to change.');
    if (planned.status === 'unchanged' || dryRun) return planned;
    context.emit({ kind: 'plan-ready', events: planned.plan, purpose: 'apply' });
    return run.apply(new Approval(planned.plan));
  });
}

function applyIfConfirmed(
  prepared: PreparedRun,
  context: OperationContext,
  isConfirmed: (request: Omit<ConfirmRequest, 'question'>) => Promise<boolean>,
): Promise<RunOutcome> {
  return withRun(prepared, context, async (run) => {
    prepared.recorder?.expectApply();
    const planned = await run.plan();
    if (planned.status === 'interrupted') return planned;
    const { plan, errors } = planned;
    context.emit({ kind: 'plan-ready', events: plan, purpose: 'confirm' });
    const hasFailedHosts = errors.length > 0;
    if (!hasWork(countPlan(plan))) return { ...planned, status: hasFailedHosts ? 'failed' : 'unchanged' };
    throwRefusal(prepared);
    if (!(await unlessAborted(context.signal, () => isConfirmed({ plan, hasFailedHosts }))))
      return { ...planned, status: 'declined' };
    return run.apply(new Approval(plan));
  });
}

/** Nobody is asked to approve changes that the apply would refuse. */
function throwRefusal({ recorder }: PreparedRun): void {
  if (recorder?.refusal !== undefined) throw new FleetError(recorder.refusal);
}

/** Opens a run whose plan and apply share their connections. Only an apply writes a journal, which begins with the plan. */
async function withRun(
  prepared: PreparedRun,
  context: OperationContext,
  use: (run: {
    plan(): Promise<RunOutcome>;
    apply(approval?: Approval): Promise<RunOutcome>;
  }) => Promise<RunOutcome>,
): Promise<RunOutcome> {
  if (context.signal.aborted) throw new Interrupted();
  // The engine never removes its listeners, and the caller's signal may outlive this run.
  const stop = new AbortController();
  const onAbort = (): void => stop.abort('graceful');
  context.signal.addEventListener('abort', onAbort, { once: true });
  const plan: StampedEvent[] = [];
  let record = (event: StampedEvent): void => void plan.push(event);
  let journal: Journal | undefined;
  const run = openRun({
    ...prepared,
    summarize: summarizeChange,
    invocation: context.invocation,
    onChange: context.onChange,
    signal: stop.signal,
    emit: (event) => {
      // Also actions that need no lock, such as writing a file on the control node.
      if (event.kind === 'task-started') context.onChange?.();
      record(event);
      context.emit(event);
    },
  });
  const outcomeOf = ({ status, failed }: RunResult): RunOutcome => ({
    status,
    errors: [...failed.values()],
    plan,
  });
  try {
    const outcome = await use({
      plan: async () => outcomeOf(await run.plan()),
      apply: async (approval) => {
        if (prepared.recorder !== undefined) prepared.recorder.approval = approval;
        journal = startJournal(run.id, context);
        record = (event) => journal?.append(event);
        for (const event of plan) record(event);
        return outcomeOf(await run.apply(approval));
      },
    });
    if (run.reader !== undefined) await prepared.afterwards?.(outcome, run.reader);
    return outcome;
  } finally {
    context.signal.removeEventListener('abort', onAbort);
    await run.close();
    await journal?.close();
  }
}

/** A journal that cannot be written does not stop the run. */
function startJournal(runId: string, context: OperationContext): Journal | undefined {
  const onError = (error: unknown): void =>
    warn(context, journalIncomplete({ directory: journalFolder, reason: whyFailed(error) }));
  try {
    return openJournal(journalFolder, runId, onError);
  } catch (error) {
    onError(error);
    return undefined;
  }
}
