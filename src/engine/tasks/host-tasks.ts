import { FleetError } from '../../core/errors.ts';
import { isTurnDue, turnEventLoop } from '../../core/event-loop.ts';
import { orElse } from '../../core/or-else.ts';
import type { ForeseenTask, Outlook, UpcomingQueries } from '../facts/upcoming-queries.ts';
import type { Host, Variables } from '../fleet.ts';
import type { Known } from '../hosts/fact-store.ts';
import { asHostError } from '../hosts/host-error.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { interrupted, pause } from '../hosts/interruption.ts';
import type { Entry, Loop, Play, Task } from '../play.ts';
import { effectsOf, problemOf } from '../step.ts';
import { Applier } from './apply.ts';
import { ImpactAssessor } from './assess-impact.ts';
import { CheckMode } from './check-mode.ts';
import { again, Conclusions, type PlayCallbacks, resultInCheckMode, withWarning } from './conclude.ts';
import { Decider, isOnlyShown } from './decide.ts';
import { delegationOf } from './delegation.ts';
import { TaskFailed } from './failed-task.ts';
import { lastsForLogin, type PathFact, withAbsolutePaths } from './host-paths.ts';
import { expectedEntries, foreseenTasks, type ScopeOf } from './look-ahead.ts';
import {
  breaks,
  itemsToRun,
  type LoopItem,
  LoopPass,
  labelOf,
  loopScope,
  needsItemResults,
  skippedBy,
  withItemResult,
} from './loop.ts';
import { OneByOne } from './one-by-one.ts';
import { type NamedTask, prepare, type ReadyTask, templatedName, withArguments } from './prepare.ts';
import { Registered } from './register.ts';
import { type Presumption, TaskReport } from './report.ts';
import type { RunContext, TaskResult } from './run-context.ts';
import { firstUnmet, renderedTask } from './task-keywords.ts';
import { isDeferrable, type TaskEnd, TaskQueue } from './task-queue.ts';
import { readsOutside } from './task-reads.ts';

/** Returned instead of a result if the task is queued or, in check mode, its change is never made. */
export const pending = Symbol('pending');

const unpredictable = 'it depends on facts that are only known after an earlier change';

/** The tasks of one host: each is prepared, queued with its neighbours, concluded and registered. */
export class HostTasks {
  readonly report: TaskReport;
  readonly registered: Registered;
  readonly checkMode: CheckMode;
  readonly #conclusions: Conclusions;
  readonly #decider: Decider;
  readonly #assessor: ImpactAssessor;
  readonly #queue: TaskQueue;
  readonly #oneByOne: OneByOne | undefined;
  /** Counts the tasks that ran: one task may run several times. */
  #number = 0;

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly host: Host,
    private readonly callbacks: PlayCallbacks,
  ) {
    const state = context.stateOf(host.name);
    this.report = new TaskReport(context, play, host.name, state);
    this.registered = new Registered(context, host.name);
    this.checkMode = new CheckMode(context, host.name);
    this.#conclusions = new Conclusions(context, play, host.name, this.report, this.registered, callbacks);
    this.#decider = new Decider(context, host);
    this.#assessor = new ImpactAssessor(this.#decider, this.report, play.strategy === 'rolling');
    const applier = new Applier(context, host.name, this.#decider, this.report);
    this.#queue = new TaskQueue(
      host.name,
      this.#decider,
      this.#assessor,
      applier,
      this.report,
      context.signal,
    );
    this.#oneByOne =
      context.oneByOne && new OneByOne(host.name, this.#decider, this.#assessor, applier, context.signal);
  }

  /** Runs the queued tasks. @throws TaskFailed if one of them fails */
  flush(): Promise<void> {
    return this.#queue.flush();
  }

  /** In check mode: the task depends on the result of a change that is not made. */
  inDoubt(task: Task, scope: Variables): void {
    const named = { task, name: templatedName(task, scope) };
    this.#conclusions.inDoubt(named, scope, 'it depends on the result of an earlier task');
    this.registered.expect(task);
  }

  /** The tasks that this host has ahead, from `current` on. */
  outlook(current: Entry, following: () => Iterable<Entry>, scopeOf: ScopeOf): Outlook {
    const { context, play, host } = this;
    const foreseen = (ready: ReadyTask): ForeseenTask => this.#foreseen(ready);
    function* itemsOf(entry: Entry): Iterable<ForeseenTask | undefined> {
      for (const ready of foreseenTasks(entry, play, host, context, scopeOf)) yield ready && foreseen(ready);
    }
    return function* () {
      yield itemsOf(current);
      for (const entry of following()) for (const leaf of expectedEntries(entry)) yield itemsOf(leaf);
    };
  }

  #foreseen(prepared: ReadyTask): ForeseenTask {
    const session = this.#decider.sessionFor(prepared);
    const isResolved = prepared.pathFacts.every((fact) => lastingPath(session, fact) !== undefined);
    const ready =
      prepared.pathFacts.length > 0 && isResolved
        ? orElse(() => withPaths(prepared, (fact) => lastingPath(session, fact)), prepared)
        : prepared;
    return {
      session,
      facts: this.#decider.ownFacts(ready),
      wouldAct: async () =>
        ready.pathFacts.length === 0 &&
        !isOnlyShown(this.context, ready.task) &&
        (await this.#decider.predict(ready))?.plan.verdict === 'change',
    };
  }

  /** Runs or queues a task, and registers its result. @param upcoming for a host in lockstep with others */
  async run(task: Task, scope: Variables, upcoming?: UpcomingQueries): Promise<TaskResult | typeof pending> {
    this.#queue.upcoming = this.context.oneByOne === true ? undefined : upcoming;
    this.#number += 1;
    await this.#flushBefore(task, scope);
    if (task.loop !== undefined) return this.#loop(task, task.loop, scope);
    const result = await this.#runWithRetries(task, scope);
    return result === pending ? pending : this.registered.keep(task, result, scope);
  }

  /** Runs the queued tasks first if the templates of this one can see their effect. */
  async #flushBefore(task: Task, scope: Variables): Promise<void> {
    if (!this.#queue.isEmpty && (!isDeferrable(task) || readsOutside(task, scope))) await this.flush();
  }

  /** Reports a skipped task after the queued ones: if one of them fails, its turn never comes. */
  async #skip(named: NamedTask, because: string, isInLoop = false): Promise<void> {
    this.#queue.addReport({ report: () => this.report.finished(named, 'skipped', because) });
    if (named.task.register !== undefined && !isInLoop) await this.flush();
  }

  async #loop(task: Task, loop: Loop, scope: Variables): Promise<TaskResult | typeof pending> {
    let found: ReturnType<typeof itemsToRun>;
    try {
      found = itemsToRun(task, loop, scope, this.context.oneByOne);
    } catch (thrown) {
      await this.flush();
      const result = this.#conclusions.failed({ task, name: task.name }, asHostError(thrown, this.host.name));
      return this.registered.keep(task, result, scope);
    }
    if ('skipped' in found) {
      await this.#skip({ task, name: templatedName(task, scope) }, found.because);
      return this.registered.keep(task, found.skipped, scope);
    }
    const { items } = found;
    const pass = new LoopPass(task, loop, scope, this.host.name, items);
    const isChained = this.context.oneByOne || needsItemResults(task, scope);
    let latest = scope;
    for (const [index, value] of items.entries()) {
      if (isTurnDue()) {
        await turnEventLoop();
        if (this.context.signal.aborted) throw interrupted(templatedName(task, scope));
      }
      if (index > 0 && loop.pauseMs > 0 && this.context.mode === 'apply') {
        await this.flush();
        await pause(loop.pauseMs, this.context.signal);
      }
      const before = isChained ? pass.resultOf(index - 1) : undefined;
      const inner = withItemResult(task, loopScope(loop, latest, items, index), before);
      const item = { pass, index, value };
      if (index > 0) await this.#flushBefore(task, inner);
      try {
        const result = await this.#runWithRetries(task, inner, item);
        if (result !== pending) {
          pass.ended(item, result);
          // The next item sees the facts that this one set.
          if (this.registered.takeFacts(task, result, inner)) latest = this.callbacks.scopeOf(task);
        }
      } catch (thrown) {
        pass.failed(item, thrown);
      }
      if (pass.hasExceededLimit) break;
      if (!isChained) continue;
      await this.flush();
      const result = pass.resultOf(index);
      if (result && breaks(loop, withItemResult(task, loopScope(loop, latest, items, index), result))) break;
    }
    const report = (): void => {
      this.registered.keep(task, pass.result, scope);
      pass.throwIfFailed();
      for (const notifier of pass.notifiers) this.callbacks.onChanged(notifier.task, notifier.scope);
    };
    this.#queue.addReport({ report, fails: () => pass.hasFailed });
    if (task.register !== undefined) await this.flush();
    return this.#queue.isEmpty && !this.registered.isExpected(task) ? pass.result : pending;
  }

  /** Runs a task, or one item of its loop, until its `until` condition is true. */
  async #runWithRetries(task: Task, own: Variables, item?: LoopItem): Promise<TaskResult | typeof pending> {
    const startedAt = Date.now();
    const { host: delegate, scope = own } = delegationOf(this.context, this.play, task, own) ?? {};
    for (let attempt = 1; ; attempt += 1) {
      const result = await this.#attempt(
        { task, name: task.name, startedAt },
        scope,
        attempt,
        item,
        delegate,
      );
      if (delegate !== undefined && typeof result === 'object') this.registered.cameFrom(delegate, result);
      if (result === pending && this.context.mode === 'plan') this.registered.expect(task);
      if (result !== again) return result;
      if (this.context.onIntent !== undefined) {
        this.context.onIntent({ step: task.step, effects: effectsOf(task.step), changes: false });
        return pending;
      }
      await pause(renderedTask(task, scope, this.host).until?.delayMs ?? 0, this.context.signal);
    }
  }

  async #attempt(
    written: NamedTask,
    scope: Variables,
    attempt: number,
    item: LoopItem | undefined,
    delegate: string | undefined,
  ): Promise<TaskResult | typeof pending | typeof again> {
    const { task } = written;
    let named = written;
    try {
      const label = item === undefined ? undefined : labelOf(task, scope, item.value);
      named = { ...written, name: templatedName(task, scope), item: label };
      const unmet = firstUnmet(task.when, scope);
      if (unmet !== undefined) {
        await this.#skip(named, `condition is false: ${unmet}`, item !== undefined);
        return skippedBy(unmet);
      }
      named = {
        ...named,
        task: this.checkMode.limited(renderedTask(task, scope, this.host, delegate)),
      };
      this.callbacks.onRun(named.task, scope);
      if (!isDeferrable(named.task)) await this.flush();
      const prepared = prepare(named, this.host, this.context, scope, attempt, item);
      const ready = prepared.pathFacts.length === 0 ? prepared : await this.#withAbsolutePaths(prepared);
      if (ready === undefined) return pending;
      const hasWaited = attempt > 1 || (task.loop?.pauseMs ?? 0) > 0;
      if (hasWaited && this.context.mode === 'apply') this.#decider.forgetFacts(ready);
      return await (isOnlyShown(this.context, ready.task) ? this.#planned(ready) : this.#queued(ready));
    } catch (thrown) {
      if (thrown instanceof TaskFailed) throw thrown;
      await this.flush();
      return this.#conclusions.failed(named, asHostError(thrown, this.host.name));
    }
  }

  /** Queries what the paths of a task stand for. `undefined` if check mode cannot know that yet. */
  async #withAbsolutePaths(ready: ReadyTask): Promise<ReadyTask | undefined> {
    if (this.#decider.isUnpredictable(ready)) {
      this.checkMode.presume(ready.task);
      this.#conclusions.inDoubt(ready, ready.scope, unpredictable);
      return undefined;
    }
    const session = this.#decider.sessionFor(ready);
    const missing = ready.pathFacts.filter(
      (fact) => this.context.oneByOne || lastingPath(session, fact) === undefined,
    );
    // A queued task may add the user whose home directory is needed.
    if (missing.length > 0) await this.flush();
    const answers = await session.ask(missing, this.host.name);
    return withPaths(ready, (fact) => answers.get(fact.key) ?? lastingPath(session, fact));
  }

  /** Decides a task and shows its change without making it. */
  async #planned(ready: ReadyTask): Promise<TaskResult | typeof pending | typeof again> {
    const { task, scope } = ready;
    if (this.context.oneByOne) await this.#decider.query(ready);
    const isUnpredictable = this.#decider.isUnpredictable(ready);
    if (isUnpredictable || this.#decider.restsOnPredictions(ready))
      await this.checkMode.restsOnPredictions(task, () => this.#isRefusedAsItIs(ready));
    if (isUnpredictable) {
      this.#conclusions.inDoubt(ready, scope, unpredictable, await this.#presumption(ready));
      if (task.step.readsOnly !== true) this.#decider.foresee(ready, undefined);
      return pending;
    }
    const takesMore = this.#queue.upcoming !== undefined && !this.#decider.hasCurrentFacts(ready);
    const queries = takesMore ? await this.#queue.upcomingQueries(ready) : [];
    const { plan: decided } = await this.#decider.decide(ready, { queries });
    // The preview of a rollout shows neither dangers nor warnings.
    const plan =
      this.context.onIntent === undefined ? await this.#assessor.assessed(ready, decided) : decided;
    if (plan.verdict !== 'change') return this.#concluded(ready, plan);
    if (plan.warning !== undefined) this.report.warning(ready, plan.warning);
    if (this.context.mode === 'apply') return this.#conclusions.onlyShown(ready, plan);
    this.checkMode.planned(task, () => resultInCheckMode(ready, plan));
    this.#conclusions.planned(ready, plan);
    this.#decider.foresee(ready, plan);
    return pending;
  }

  /** Whether a task fails on the host as it is, without the changes that check mode has predicted. */
  async #isRefusedAsItIs(ready: ReadyTask): Promise<boolean> {
    const unpredicted = { ...ready, task: { ...ready.task, checkMode: false } };
    const decision = await this.#decider.decide(unpredicted).catch(() => undefined);
    return decision === undefined || decision.plan.verdict === 'refuse';
  }

  /** For a task that check mode cannot decide yet: its change on the current facts. Only the dangers of this change are shown. */
  async #presumption(ready: ReadyTask): Promise<Presumption | undefined> {
    const { task, args, view } = ready;
    if (task.step.readsOnly === true || this.context.onIntent !== undefined) return undefined;
    // The task may still succeed on the facts after the earlier changes.
    const decision = await this.#decider.decide(ready).catch(() => undefined);
    const change = decision?.plan.verdict === 'change' ? decision.plan : undefined;
    const checks = task.step.mayImpact?.(args, view) ?? change?.impact ?? [];
    const { refusal, ...impact } = await this.#assessor.assess(ready, checks);
    if (refusal !== undefined) this.report.warning(ready, refusal);
    return { change, impact };
  }

  /** Queues a task. If the next one may depend on its result, the queue is run at once. */
  async #queued(ready: ReadyTask): Promise<TaskResult | typeof pending | typeof again> {
    const { task, loopItem: item } = ready;
    const identity = this.#identityOf(ready);
    if (this.#oneByOne !== undefined)
      return this.#concluded(ready, await this.#oneByOne.run(ready, identity));
    const isRead = task.register !== undefined && item === undefined;
    if (isDeferrable(task) && !isRead && !this.context.isControlNode(this.host.name)) {
      await this.#queue.add({ ready, identity, end: (how) => this.#concludeDeferred(ready, how) });
      return pending;
    }
    let ended: TaskEnd | undefined;
    const end = (how: TaskEnd): void => {
      ended = how;
    };
    await this.#queue.add({ ready, identity, end });
    await this.flush();
    return this.#concluded(ready, ended as TaskEnd);
  }

  #concludeDeferred(ready: ReadyTask, how: TaskEnd): void {
    const { loopItem: item } = ready;
    try {
      const result = this.#concluded(ready, how);
      if (result !== again) item?.pass.ended(item, result);
    } catch (thrown) {
      if (item === undefined) throw thrown;
      item.pass.failed(item, thrown);
    }
  }

  #concluded(ready: ReadyTask, how: TaskEnd): TaskResult | typeof again {
    switch (how.verdict) {
      case 'applied':
        return this.#conclusions.applied(how.pending, how.outcome);
      case 'error':
        return this.#conclusions.failed(ready, how.error);
      case 'refuse': {
        const { origin, details } = how;
        return this.#conclusions.stepFailed(ready, new FleetError({ ...problemOf(how), ...origin }), {
          ...details,
        });
      }
      case 'unchanged':
        if (how.warning !== undefined) this.report.warning(ready, how.warning);
        return this.#conclusions.settled(
          ready,
          withWarning({ changed: false, ...how.result }, how.warning),
          how.because,
        );
    }
  }

  #identityOf({ name, item, loopItem }: ReadyTask): string {
    const { runId } = this.context;
    return [runId, this.play.name, this.host.name, this.#number, name, item ?? '', loopItem?.index].join(
      '\0',
    );
  }
}

/** A path fact that no action can change while the shell of the session is open. */
function lastingPath(session: HostSession, fact: PathFact): Known | undefined {
  const known = session.keepsShell && lastsForLogin(fact) ? session.facts.last(fact.key) : undefined;
  return known !== undefined && 'value' in known ? known : undefined;
}

/** A prepared task with absolute paths. @throws the FleetError of a path fact that could not be read */
function withPaths(ready: ReadyTask, knownOf: (fact: PathFact) => Known | undefined): ReadyTask {
  const valueFor = (fact: PathFact): string | undefined => {
    const known = knownOf(fact);
    if (known !== undefined && 'error' in known) throw known.error;
    return known?.value as string | undefined;
  };
  const { task, args, view } = ready;
  return withArguments(ready, withAbsolutePaths(task.step, args, valueFor, view.environment?.()));
}
