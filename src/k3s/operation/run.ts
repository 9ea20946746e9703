import { FleetError, usageError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { nameList } from '../../core/wording.ts';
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
  type PlanReady,
  unlessAborted,
  warn,
} from './context.ts';
import {
  clusterNameNeeded,
  journalIncomplete,
  nobodyToConfirm,
  planDeletesData,
  wrongCluster,
} from './error-codes.ts';
import { journalFolder } from './journals.ts';
import { summarizeChange } from './summarize-change.ts';

/** Plays that are ready to run. */
export interface PreparedRun extends Omit<RunOptions, 'emit' | 'signal'> {
  readonly recorder?: HistoryRecorder;
  /** See `Run.apply`. Default: only if the user gives the name of the cluster. */
  readonly mayDeleteData?: boolean;
  /** Looks at the hosts once more, before the run's connections are closed. */
  readonly afterwards?: (outcome: RunOutcome, reader: FactReader) => Promise<void>;
}

export interface ApprovalOptions {
  /** Plan only. */
  readonly dryRun?: boolean;
  /** Apply without a plan or confirmation. With the `Approval` of an earlier plan, the run stops before any danger that it lacks. */
  readonly approved?: boolean | Approval;
  /** Destroying a cluster or deleting an application's data needs the name of the cluster: here, or as the answer of `confirm`. */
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

interface NamedRun extends PreparedRun {
  readonly shownName: () => Promise<string>;
}

/**
 * Plans, asks for confirmation, and applies. A plan that deletes data is confirmed with the name of the cluster.
 * @throws FleetError NOBODY_TO_ASK, WRONG_CLUSTER or DATA_WOULD_BE_DELETED
 */
export async function confirmAndApply(
  prepared: NamedRun,
  question: string,
  options: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  if (options.dryRun) return planRun(prepared, context);
  const run = await withGivenName(prepared, options);
  if (options.approved) return applyRun(run, options, context);
  const { confirm } = context;
  if (confirm === undefined) throw usageError(nobodyToConfirm({ command: run.command }));
  return applyIfConfirmed(run, context, async (request) => {
    const data = run.mayDeleteData === undefined ? dataDeletedIn(request.plan) : [];
    if (data.length === 0) return (await confirm({ ...request, question })) === true;
    const clusterName = await run.shownName();
    const answer = await confirm({ ...request, question: `This deletes ${nameList(data)}.`, clusterName });
    if (answer === true) throw usageError(planDeletesData({ data, clusterName }));
    return answer;
  });
}

interface ConfirmTexts {
  /** For the error without a name: `fleet reset destroys a cluster` */
  readonly summary: string;
  readonly question: string;
}

/**
 * Like `confirmAndApply`, and always requires the name of the cluster, so that the wrong one is not destroyed.
 * @throws FleetError NOBODY_TO_ASK or WRONG_CLUSTER
 */
export async function confirmByNameAndApply(
  prepared: NamedRun,
  { summary, question }: ConfirmTexts,
  options: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  if (options.dryRun || options.clusterName !== undefined)
    return confirmAndApply(prepared, question, options, context);
  return applyIfConfirmed(
    prepared,
    context,
    await askingForName(prepared, { summary, question }, options, context),
  );
}

/** Resolves with yes, no, or a name of the cluster. */
type Ask = (request: Omit<ConfirmRequest, 'question'>) => Promise<boolean | string>;

/** @throws FleetError NOBODY_TO_ASK */
async function askingForName(
  { shownName }: Pick<NamedRun, 'shownName'>,
  { summary, question }: ConfirmTexts,
  { approved }: ApprovalOptions,
  { confirm }: OperationContext,
): Promise<Ask> {
  const clusterName = await shownName();
  const nameNeeded = clusterNameNeeded({ summary, clusterName });
  if (approved || confirm === undefined) throw usageError(nameNeeded);
  return async (request) => {
    const answer = await confirm({ ...request, question, clusterName });
    if (answer === true) throw usageError(nameNeeded);
    return answer;
  };
}

/**
 * As `confirmByNameAndApply`, for a plan whose runs the caller starts. With `approved` only its dangers are shown.
 * @returns whether the plan may be applied
 * @throws FleetError NOBODY_TO_ASK or WRONG_CLUSTER
 */
export async function confirmByName(
  cluster: Pick<NamedRun, 'shownName' | 'command'>,
  plan: readonly StampedEvent[],
  texts: ConfirmTexts,
  options: ApprovalOptions,
  context: OperationContext,
): Promise<boolean> {
  const { dryRun, approved, clusterName } = options;
  const { confirm } = context;
  const show = (purpose: PlanReady['purpose']): void =>
    context.emit({ kind: 'plan-ready', events: plan, purpose });
  if (dryRun) {
    show('result');
    return false;
  }
  await withGivenName(cluster, options);
  const ask: Ask | undefined =
    clusterName === undefined
      ? await askingForName(cluster, texts, options, context)
      : confirm && (async (request) => (await confirm({ ...request, question: texts.question })) === true);
  if (approved) {
    show('apply');
    return true;
  }
  if (ask === undefined) throw usageError(nobodyToConfirm(cluster));
  show('confirm');
  const answer = await unlessAborted(context.signal, () => ask({ plan, hasFailedHosts: false }));
  if (typeof answer === 'string') await withGivenName(cluster, { clusterName: answer });
  return answer !== false;
}

function dataDeletedIn(plan: readonly StampedEvent[]): readonly string[] {
  return plan.flatMap((event) => (event.kind === 'task-finished' && event.deletesData) || []);
}

/** The only way in which one of fleet's operations gets `mayDeleteData`. @throws FleetError WRONG_CLUSTER */
async function withGivenName<Named extends Pick<NamedRun, 'shownName'>>(
  prepared: Named,
  { clusterName: given }: Pick<ApprovalOptions, 'clusterName'>,
): Promise<Named> {
  if (given === undefined) return prepared;
  const clusterName = await prepared.shownName();
  if (given !== clusterName) throw usageError(wrongCluster({ clusterName, answer: given }));
  return { mayDeleteData: true, ...prepared };
}

/** Plans, and applies without confirmation unless `verify` throws because the plan is not the approved one. */
export async function verifyAndApply(
  unnamed: NamedRun,
  verify: (plan: readonly StampedEvent[]) => void,
  options: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const { dryRun } = options;
  const prepared = await withGivenName(unnamed, options);
  return withRun(prepared, context, async (run) => {
    if (!dryRun) prepared.recorder?.expectApply();
    const planned = await run.plan();
    if (planned.status === 'interrupted') return planned;
    if (planned.status !== 'unchanged' && !dryRun) throwRefusal(prepared);
    verify(planned.plan);
    if (planned.status === 'unchanged') note(context, 'Nothing to change.');
    if (planned.status === 'unchanged' || dryRun) return planned;
    const data = prepared.mayDeleteData ? [] : dataDeletedIn(planned.plan);
    if (data.length > 0) throw usageError(planDeletesData({ data, clusterName: await prepared.shownName() }));
    context.emit({ kind: 'plan-ready', events: planned.plan, purpose: 'apply' });
    return run.apply(new Approval(planned.plan));
  });
}

function applyIfConfirmed(prepared: NamedRun, context: OperationContext, ask: Ask): Promise<RunOutcome> {
  return withRun(prepared, context, async (run) => {
    prepared.recorder?.expectApply();
    const planned = await run.plan();
    if (planned.status === 'interrupted') return planned;
    const { plan, errors } = planned;
    context.emit({ kind: 'plan-ready', events: plan, purpose: 'confirm' });
    const hasFailedHosts = errors.length > 0;
    if (!hasWork(countPlan(plan))) return { ...planned, status: hasFailedHosts ? 'failed' : 'unchanged' };
    throwRefusal(prepared);
    const answer = await unlessAborted(context.signal, () => ask({ plan, hasFailedHosts }));
    if (answer === false) return { ...planned, status: 'declined' };
    const confirmed = await withGivenName(prepared, answer === true ? {} : { clusterName: answer });
    return run.apply(new Approval(plan), confirmed.mayDeleteData);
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
    apply(approval?: Approval, mayDeleteData?: boolean): Promise<RunOutcome>;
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
      apply: async (approval, mayDeleteData = prepared.mayDeleteData) => {
        if (prepared.recorder !== undefined) prepared.recorder.approval = approval;
        journal = startJournal(run.id, context);
        record = (event) => journal?.append(event);
        for (const event of plan) record(event);
        return outcomeOf(await run.apply(approval, mayDeleteData));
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
