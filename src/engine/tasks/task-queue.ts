import type { FleetError } from '../../core/errors.ts';
import type { Outcome } from '../actions/perform.ts';
import type { Fact } from '../fact.ts';
import type { UpcomingQueries } from '../facts/upcoming-queries.ts';
import { asHostError } from '../hosts/host-error.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { Task } from '../play.ts';
import type { AnyChange, Refuse, Unchanged } from '../step.ts';
import type { Applier, TaskChange } from './apply.ts';
import type { ImpactAssessor } from './assess-impact.ts';
import type { Decider, Decision } from './decide.ts';
import { type NextBatch, nextBatch } from './next-batch.ts';
import type { ReadyTask } from './prepare.ts';
import type { TaskReport } from './report.ts';

/** The minimum number of predicted changes, even after a failed guard: they cost less than the round trip that they may save. */
const minChanges = 4;

export type TaskEnd =
  | Unchanged
  | Refuse
  | { readonly verdict: 'error'; readonly error: FleetError }
  | { readonly verdict: 'applied'; readonly pending: TaskChange; readonly outcome: Outcome };

interface QueuedTask {
  readonly ready: ReadyTask;
  /** See `PendingChange.identity`. */
  readonly identity: string;
  /** Reports the task. @throws if the host must not run the tasks after it */
  readonly end: (how: TaskEnd) => void;
}

/** A report that must keep its place in the queue, such as a skipped task or the end of a loop. */
interface QueuedReport {
  readonly report: () => void;
  /** Whether `report` is going to throw. No change after it is sent then. */
  readonly fails?: () => boolean;
}

/**
 * The prepared tasks of one host that have not run yet. They end in order, each as if it had run alone on fresh facts. To save round
 * trips, changes are predicted from outdated facts and sent together, each behind a guard that checks those facts on the host. Where a guard
 * fails the host stops, and the rest is decided again.
 */
export class TaskQueue {
  /** For hosts in lockstep, whose queue never has more than one task. */
  upcoming: UpcomingQueries | undefined;
  #entries: (QueuedTask | QueuedReport)[] = [];
  /** Shrinks when a guard fails and grows again, so that wrong predictions cost no more than the tasks themselves. */
  #maxChanges = Number.POSITIVE_INFINITY;

  constructor(
    private readonly host: string,
    private readonly decider: Decider,
    private readonly assessor: ImpactAssessor,
    private readonly applier: Applier,
    private readonly report: TaskReport,
    private readonly signal: AbortSignal,
  ) {}

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** If the queue is empty and the task needs no round trip, it ends at once. */
  async add(task: QueuedTask): Promise<void> {
    if (this.isEmpty && this.decider.hasCurrentFacts(task.ready)) {
      const decided = await this.#decide(task.ready);
      if (!('plan' in decided)) return task.end(decided);
    }
    this.#entries.push(task);
  }

  addReport(entry: QueuedReport): void {
    if (this.isEmpty) entry.report();
    else this.#entries.push(entry);
  }

  /** Runs all queued tasks. After a failure that ends the host's tasks, the rest is dropped. */
  async flush(): Promise<void> {
    if (!this.isEmpty) this.report.nextTurn();
    try {
      for (let [next] = this.#entries; next !== undefined; [next] = this.#entries) {
        if ('ready' in next) await this.#advance(next);
        else this.#report();
      }
    } finally {
      this.#entries = [];
    }
  }

  /** The queries of later tasks that the round trip for the facts of this one takes along. */
  async upcomingQueries(ready: ReadyTask): Promise<readonly Fact<unknown>[]> {
    return (await this.upcoming?.besideQueries(this.decider.sessionFor(ready))) ?? [];
  }

  /** Ends the first task, and as many after it as one round trip allows; or finds that its facts have changed. */
  async #advance(first: QueuedTask): Promise<void> {
    const { ready } = first;
    if (this.signal.aborted) throw interrupted(ready.name);
    let queries: readonly Fact<unknown>[] = [];
    if (!this.decider.hasCurrentFacts(ready)) {
      const tasks = this.#sendable();
      const batch = await nextBatch(readyOf(tasks), this.decider, this.#maxChanges);
      if (batch.changes.length > 0) return this.#apply(tasks, batch);
      queries = [...batch.queries, ...(await this.upcomingQueries(ready))];
    }
    const decided = await this.#decide(ready, { queries, isSent: true });
    if (!('plan' in decided)) return this.#end(decided);
    const tasks = this.#sendable();
    return this.#apply(tasks, await nextBatch(readyOf(tasks), this.decider, this.#maxChanges, decided));
  }

  /** @param isSent whether a change is sent as decided here. Otherwise it is decided again, and assessed then. */
  async #decide(
    ready: ReadyTask,
    { queries = [], isSent = false }: { queries?: readonly Fact<unknown>[]; isSent?: boolean } = {},
  ): Promise<Decision<AnyChange> | TaskEnd> {
    try {
      const { plan: decided, guards } = await this.decider.decide(ready, { queries });
      const plan =
        isSent || decided.verdict !== 'change' ? await this.assessor.assessed(ready, decided) : decided;
      return plan.verdict === 'change' ? { plan, guards } : plan;
    } catch (thrown) {
      return { verdict: 'error', error: asHostError(thrown, this.host) };
    }
  }

  #sendable(): readonly QueuedTask[] {
    const stop = this.#entries.findIndex((entry) => 'report' in entry && entry.fails?.() === true);
    return this.#entries.slice(0, stop < 0 ? undefined : stop).filter((entry) => 'ready' in entry);
  }

  async #apply(
    tasks: readonly QueuedTask[],
    { changes, queries, isWhole: isLast }: NextBatch,
  ): Promise<void> {
    const pending = changes.map(({ index, change, guards }): TaskChange => {
      const { ready, identity } = tasks[index] as QueuedTask;
      return { ready, change, identity, guards };
    });
    const { ready: last } = tasks.at(-1) as QueuedTask;
    const endsTask = isLast && (last.loopItem?.pass.isLast(last.loopItem) ?? true);
    const later = endsTask ? await this.upcoming?.afterChange(this.decider.sessionFor(last)) : undefined;
    const outcomes = await this.applier.apply(pending, [...queries, ...(later ?? [])]);
    const ends = outcomes.flatMap((outcome, at): TaskEnd[] => [
      ...(changes[at]?.unchangedBefore ?? []),
      { verdict: 'applied', pending: pending[at] as TaskChange, outcome },
    ]);
    const isWhole = outcomes.length === pending.length;
    this.#maxChanges = isWhole ? 2 * this.#maxChanges : Math.max(minChanges, outcomes.length);
    for (const { ready, guards } of pending.slice(outcomes.length)) this.decider.distrust(ready, guards);
    this.report.nextTurn();
    this.#endAll(ends);
  }

  /** A change that did not converge is noticed only after the whole batch. The changes after it were made, so they are reported too. */
  #endAll(ends: readonly TaskEnd[]): void {
    const failures: unknown[] = [];
    const attempt = (end: () => void): void => {
      try {
        end();
      } catch (thrown) {
        failures.push(thrown);
      }
    };
    for (const how of ends) {
      while (this.#entries[0] !== undefined && 'report' in this.#entries[0]) attempt(() => this.#report());
      attempt(() => this.#end(how));
    }
    if (failures.length > 0) throw failures[0];
  }

  #report(): void {
    (this.#entries.shift() as QueuedReport).report();
  }

  #end(how: TaskEnd): void {
    (this.#entries.shift() as QueuedTask).end(how);
  }
}

function readyOf(tasks: readonly QueuedTask[]): readonly ReadyTask[] {
  return tasks.map(({ ready }) => ready);
}

/**
 * Whether later tasks may be prepared, and later changes sent, before this task has ended: only its actions can fail it, and it produces
 * no variables for them. In a loop this applies from item to item; `register` ends the batch after the last item.
 */
export function isDeferrable(task: Task): boolean {
  const { step } = task;
  return (
    task.until === undefined &&
    task.failedWhen === undefined &&
    (task.changedWhen ?? []).every(({ expression }) => typeof expression === 'boolean') &&
    task.ignoreUnreachable !== true &&
    task.checkMode === undefined &&
    !task.runOnce &&
    task.throttle === undefined &&
    task.delegateTo === undefined &&
    step.setsFacts !== true &&
    step.writesLocally !== true &&
    // A custom step may do either without saying so.
    step.takesWritten !== true
  );
}
