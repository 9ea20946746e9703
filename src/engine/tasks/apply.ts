import { FleetError } from '../../core/errors.ts';
import { dataDeletedBy } from '../action.ts';
import { type Outcome, type PendingChange, perform } from '../actions/perform.ts';
import type { ActingTask } from '../actions/perform-context.ts';
import { notPlanned } from '../approval/approval.ts';
import { deletionNotConfirmed } from '../approval/error-codes.ts';
import type { Fact } from '../fact.ts';
import { controlNode } from '../hosts/action-clock.ts';
import { asHostError } from '../hosts/host-error.ts';
import { type HostSession, isConnectionLost } from '../hosts/host-session.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { Task } from '../play.ts';
import type { AnyChange } from '../step.ts';
import { askInRun } from './ask-in-run.ts';
import { type Decider, isOnlyShown } from './decide.ts';
import { notConverged, performedInCheckMode } from './error-codes.ts';
import type { ReadyTask } from './prepare.ts';
import type { TaskReport } from './report.ts';
import type { RunContext } from './run-context.ts';

/** A ready task with the change that its step has decided. */
export interface TaskChange extends Omit<PendingChange, 'task'> {
  readonly ready: ReadyTask;
}

const defaultDeadlineMs = 600_000;

/** How often a change is planned again after a lost connection or a concurrent modification. */
const repairAttempts = 3;

/** Applies the changes of one host and verifies each: afterwards its step must have nothing left to change. */
export class Applier {
  /** `Locks.epoch` before the pending changes were decided. */
  #epoch: number;

  constructor(
    private readonly context: RunContext,
    private readonly host: string,
    private readonly decider: Decider,
    private readonly report: TaskReport,
  ) {
    this.#epoch = context.locks.epoch;
  }

  /**
   * Makes changes in order.
   * @returns the outcomes of the changes that were started: execution stops after a failed change, and before a failed guard
   */
  async apply(
    changes: readonly TaskChange[],
    queries: readonly Fact<unknown>[],
  ): Promise<readonly Outcome[]> {
    const outcomes: Outcome[] = [];
    for (const [index, outcome] of (await this.#send(changes, queries)).entries()) {
      const error = await this.#errorOf(changes[index] as TaskChange, outcome);
      const isTakenOver =
        error !== undefined && error.code !== 'INTERRUPTED' && (await this.context.locks.areLost());
      outcomes.push({ ...outcome, error: isTakenOver ? interrupted() : error });
    }
    return outcomes;
  }

  async #send(
    changes: readonly TaskChange[],
    queries: readonly Fact<unknown>[],
  ): Promise<readonly Outcome[]> {
    const [first] = changes;
    if (first === undefined) return [];
    const { context, decider } = this;
    for (const { ready } of changes) requirePerformable(context, ready.task);
    const session = decider.sessionFor(first.ready);
    const stop = changes.findIndex((pending) => this.#refusal(pending) !== undefined);
    if (stop > 0) return this.#send(changes.slice(0, stop), []);
    if (stop === 0) {
      // A change that was predicted from outdated facts is decided again first.
      if (first.guards.some(({ fact, known }) => session.facts.get(fact.key, this.host) !== known)) return [];
      return [{ answers: [], observed: new Map(), error: this.#refusal(first) }];
    }
    try {
      if (changes.some(changesHost)) await context.beforeChange(session);
      else if (changes.some(needsLock)) await context.locks.acquire(session);
    } catch (thrown) {
      // The task has not begun: its queue stops before it.
      if (context.signal.aborted) return [];
      return [{ answers: [], observed: new Map(), error: asHostError(thrown, this.host) }];
    }
    if (this.#epoch !== context.locks.epoch) {
      this.#epoch = context.locks.epoch;
      return [];
    }
    const hosts = [
      this.host,
      session.host,
      ...(context.isControlNode(session.host) ? [controlNode] : []),
    ] as const;
    const { signal, locks, control, beforeChange, promptInput, oneByOne } = context;
    const outcomes = await perform(
      changes.map(({ ready, ...pending }) => ({ ...pending, task: this.#acting(ready, pending.change) })),
      queries,
      { session, hosts, signal, locks, control, beforeChange, promptInput, oneByOne },
    );
    for (const [index, outcome] of outcomes.entries()) {
      const pending = changes[index] as TaskChange;
      pending.ready.endedAt = outcome.endedAt;
      this.#warn(pending, outcome);
    }
    return outcomes;
  }

  #warn({ ready, change }: TaskChange, { answers }: Outcome): void {
    for (const [index, action] of change.actions.entries()) {
      const answer = answers[index];
      const warning = action.kind === 'run' && answer !== undefined ? action.warningIn?.(answer) : undefined;
      if (warning !== undefined) this.report.warning(ready, warning);
    }
  }

  #acting(ready: ReadyTask, change: AnyChange): ActingTask {
    const { context, decider, report } = this;
    const { task, view } = ready;
    let isWaiting = false;
    return {
      deadlineMs: task.deadlineMs ?? defaultDeadlineMs,
      onlyFiles: task.step.onlyFiles === true,
      environment: () => view.environment?.() ?? {},
      ownFacts: () => decider.ownFacts(ready),
      sessionOf: (host) => context.sessionOf(host, task.become),
      askInRun: askInRun(context, task.become),
      report: {
        started: () => {
          if (change.warning !== undefined) report.warning(ready, change.warning);
          ready.actedAt ??= Date.now();
          report.started(ready, change);
        },
        waiting: (what, reason, deadlineMs) => {
          isWaiting = true;
          report.waiting(ready, what, reason, deadlineMs);
        },
        slow: (script, deadlineMs) => {
          isWaiting = true;
          report.slow(ready, script, deadlineMs);
        },
        actionEnded: () => {
          if (isWaiting) report.waitEnded(ready);
          isWaiting = false;
        },
        progress: (text, done, total) => report.progress(ready, text, done, total),
        message: (text) => report.message(ready, text),
        did: (phrase) => {
          ready.did = phrase;
        },
        warning: (notice) => report.warning(ready, notice),
      },
    };
  }

  #refusal({ ready, change }: TaskChange): FleetError | undefined {
    const { mayDeleteData, unapproved } = this.context;
    const data = dataDeletedBy(change.actions);
    if (data.length > 0 && mayDeleteData !== true) return new FleetError(deletionNotConfirmed({ data }));
    // A `rescue` is not part of the plan, and must be free to undo a failed change.
    if (unapproved === undefined || ready.scope.has('ansible_failed_result')) return undefined;
    const dangers = this.report.unapproved(ready, change);
    return dangers.length === 0 ? undefined : notPlanned(dangers);
  }

  async #errorOf(pending: TaskChange, outcome: Outcome): Promise<FleetError | undefined> {
    const { error } = outcome;
    if (pending.change.imperative === true) return error;
    if (error === undefined) return this.#notConverged(pending, outcome);
    return isDecidedAnew(error) ? this.#retryChange(pending, error) : error;
  }

  async #notConverged({ ready }: TaskChange, { observed }: Outcome): Promise<FleetError | undefined> {
    try {
      const { plan: again } = await this.decider.decide(ready, { observed });
      if (again.verdict === 'unchanged') return undefined;
      return new FleetError(notConverged({ because: again.because }));
    } catch (thrown) {
      return asHostError(thrown, this.host);
    }
  }

  /** Queries the current state and applies the rest of the change. Returns the error if that fails too. */
  async #retryChange(pending: TaskChange, lost: FleetError): Promise<FleetError | undefined> {
    const { ready } = pending;
    const session: HostSession = this.decider.sessionFor(ready);
    let error: FleetError | undefined = lost;
    for (let attempt = 0; attempt < repairAttempts && error !== undefined; attempt += 1) {
      try {
        if (isConnectionLost(error)) await session.reconnect();
        this.decider.forgetFacts(ready);
        const { plan: change } = await this.decider.decide(ready);
        if (change.verdict === 'unchanged') return undefined;
        if (change.verdict === 'refuse') return error;
        const isNew = change.warning?.message !== pending.change.warning?.message;
        const rest = { ...pending, change: isNew ? change : { ...change, warning: undefined }, guards: [] };
        const [outcome] = await this.#send([rest], []);
        error = outcome?.error ?? (outcome === undefined ? lost : await this.#notConverged(rest, outcome));
        if (error !== undefined && !isDecidedAnew(error)) return error;
      } catch (thrown) {
        return asHostError(thrown, this.host);
      }
    }
    return error;
  }
}

/** Every action of a task passes here, before any lock is taken: check mode holds even if a caller forgets it. */
function requirePerformable(context: RunContext, task: Task): void {
  if (!isOnlyShown(context, task)) return;
  throw new FleetError({ ...performedInCheckMode({ task: task.name }), blame: 'fleet' });
}

function changesHost({ change }: TaskChange): boolean {
  return (
    change.changesNothing !== true && change.actions.some(({ kind }) => kind !== 'save' && kind !== 'collect')
  );
}

/** fleet's own records do not count as a change, but another run writes them too. A host that is waited for cannot be locked yet. */
function needsLock({ change }: TaskChange): boolean {
  return (
    change.changesNothing !== true || change.actions.some(({ kind }) => kind === 'write' || kind === 'remove')
  );
}

function isDecidedAnew(error: FleetError): boolean {
  return isConnectionLost(error) || error.code === 'CHANGED_MEANWHILE';
}
