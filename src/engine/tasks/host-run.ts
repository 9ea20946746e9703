import { type FleetError, usageError } from '../../core/errors.ts';
import type { Host, Variables } from '../fleet.ts';
import { asHostError, isUnreachable } from '../hosts/host-error.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { Block, DynamicInclude, Entry, Play, PlayAdditions, Task } from '../play.ts';
import { actsForAll, type Batch, mayBeFatal } from './batch.ts';
import { exceedsMaxFailPercentage } from './batches.ts';
import { someEntry, withLoopVars } from './entries.ts';
import { flushInHandler } from './error-codes.ts';
import { failureVariables, isOutOfReach, isRescuable, TaskFailed } from './failed-task.ts';
import { Handlers } from './handlers.ts';
import { HostTasks, pending } from './host-tasks.ts';
import { includedPasses } from './loop.ts';
import { after, Position } from './position.ts';
import { templatedName } from './prepare.ts';
import { Registered } from './register.ts';
import { RoleProgress } from './role-progress.ts';
import { type HostState, type RunContext, variablesChanged } from './run-context.ts';
import { TaskScopes } from './scope.ts';
import { firstUnmet, provisionalTask, runsOnce } from './task-keywords.ts';
import type { IncludedPass, Turn } from './turn.ts';

/** Ends the play for a host without a failure (`meta: end_host`, `end_play`). */
class HostDone extends Error {}

/** Another host failed under `any_errors_fatal`. As in Ansible, this one goes to its `rescue` and `always` too. */
class FailedElsewhere extends Error {
  constructor(readonly error: FleetError) {
    super(error.message);
  }
}

interface LoadedPass extends IncludedPass {
  readonly additions: PlayAdditions | undefined;
}

/** Runs a play on one host: blocks, includes, handlers and `meta`. The batch decides where it waits for other hosts. */
export class HostRun {
  /** After `meta: end_host`. */
  #isDone = false;
  /** A task could not reach the host or its delegate. As in Ansible, no `rescue`, `always` or forced handler follows. */
  #isUnreachable = false;
  /** In an `always`, or in forced handlers. */
  #isInCleanup = false;
  /** In the `rescue` of a preview, which must do nothing. */
  #isPreviewRescue = false;
  /** The number of blocks with a `rescue` around the current task. */
  #rescueDepth = 0;
  /** The index of the play's entry that the host is in. */
  #outermost = 0;
  /** The failure of another host that has ended this one. */
  #takenAlongBy: FleetError | undefined;
  /** Whether the current task has a notification without a handler. That is an error only if the task makes a change. */
  #mayNotifyInVain = false;
  #unknownNotification: FleetError | undefined;
  readonly #state: HostState;
  readonly #scopes: TaskScopes;
  readonly #tasks: HostTasks;
  readonly #handlers: Handlers;
  readonly #roles = new RoleProgress();

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly host: Host,
    private readonly batch: Batch,
  ) {
    this.#state = context.stateOf(host.name);
    this.#scopes = new TaskScopes(context, play, host);
    this.#handlers = new Handlers(batch.handlers, (handler) => this.#scopeOf(handler));
    this.#tasks = new HostTasks(context, play, host, {
      scopeOf: (task) => this.#scopeOf(task),
      isGuarded: () => this.#rescueDepth > 0,
      onRun: (task, scope) => {
        this.#roles.ran(task);
        if (task.notify.length > 0)
          this.#mayNotifyInVain ||= this.#handlers.unknownIn(task, scope) !== undefined;
      },
      onChanged: (task, scope) => this.#notify(task, scope),
    });
  }

  #notify(task: Task, scope: Variables): void {
    if (task.notify.length === 0) return;
    const { context, host } = this;
    const { isPresumed } = this.#tasks.checkMode;
    this.#handlers.notify(task, scope, isPresumed);
    const unknown = this.#handlers.unknownIn(task, scope)?.within({ host: host.name });
    if (unknown === undefined || context.onIntent !== undefined) return;
    // The task may make no change after all, or an include that check mode could not follow may bring the handler.
    if (isPresumed || context.checked.isPresumed) context.emit({ kind: 'warning', ...unknown.toFault() });
    else this.#unknownNotification ??= unknown;
  }

  /** As in Ansible, an error in the use of handlers ends the run on all hosts: no `rescue`, `always` or handler follows. */
  #endRun(error: FleetError): never {
    this.batch.ended = 'play';
    this.batch.isStopped = true;
    throw error;
  }

  #scopeOf(task: Task | DynamicInclude): Variables {
    const { play, published } = this.batch.variables;
    return this.#scopes.of(
      task,
      play,
      this.#isPreviewRescue
        ? { ...published, vars: { ...published.vars, ansible_check_mode: true } }
        : published,
    );
  }

  /** Runs the tasks, then the handlers that they notified. A failure is reported and kept in the host's state. */
  run(): Promise<void> {
    return this.batch.lockstep.run(this.host.name, async () => {
      const { tasks, forceHandlers } = this.play;
      try {
        await this.#entries(tasks, Position.start);
        const end = Position.start.inner(tasks.length);
        // Before and after the handlers, another host may still fail for all.
        if (this.batch.isLinear) await this.#meet(end);
        await this.#endSection(end);
        if (this.batch.isLinear) await this.#meet(end.end);
      } catch (thrown) {
        if (thrown instanceof HostDone) return;
        if (thrown instanceof FailedElsewhere) this.#takenAlongBy = thrown.error;
        else this.#fail(thrown);
        this.batch.remove(this.host.name);
        this.#noteIfUnreachable(thrown);
        if (forceHandlers === true && !this.#isUnreachable) await this.#forceHandlers();
      }
    });
  }

  /** Counts the failure of another host that has ended this one as its own. */
  failIfTakenAlong(): void {
    if (this.#takenAlongBy !== undefined && this.#state.failed === undefined) this.#fail(this.#takenAlongBy);
  }

  #fail(thrown: unknown): void {
    const { batch, context, play, host } = this;
    const error = thrown instanceof TaskFailed ? thrown.error : asHostError(thrown, host.name);
    this.#state.failed = error;
    batch.failures += 1;
    if (this.#isFatal(thrown) || exceedsMaxFailPercentage(play, batch.failures, batch.hosts.length)) {
      batch.isStopped = true;
      if (batch.showsAllHosts) this.#tasks.checkMode.presumeTheRest();
    }
    context.emit({ kind: 'host-failed', host: host.name, error: error.toFault() });
  }

  #noteIfUnreachable(thrown: unknown): void {
    this.#isUnreachable ||=
      thrown instanceof TaskFailed && isOutOfReach(thrown.error, this.host.name, thrown.task);
  }

  #isFatal(thrown: unknown): boolean {
    return (
      (thrown instanceof TaskFailed ? thrown.task.anyErrorsFatal : undefined) ?? this.play.anyErrorsFatal
    );
  }

  /** A host that has failed runs its handlers with those of the other hosts, at the end of the section that it failed in. */
  async #forceHandlers(): Promise<void> {
    const { tasks } = this.play;
    const flush = tasks.findIndex(
      (entry, index) => index >= this.#outermost && entry.kind === 'task' && entry.isImplicit === true,
    );
    this.#isInCleanup = true;
    const at = Position.start.inner(flush < 0 ? tasks.length : flush);
    try {
      // Until then, other hosts may include a role with the handler that a notification means.
      if (this.batch.isLinear) await this.#meet(at);
      await this.#runHandlers(at);
    } catch (thrown) {
      if (thrown instanceof TaskFailed && this.#state.failed === undefined) this.#fail(thrown);
    }
  }

  /** As in Ansible, `force_handlers` is for failed tasks: it runs no handler after one that fails at the end of a section. */
  async #endSection(at: Position): Promise<void> {
    await this.#tasks.flush();
    await this.#runHandlers(at).catch((thrown) => {
      this.#handlers.forget();
      throw thrown;
    });
  }

  #runHandlers(at: Position): Promise<void> {
    return this.#handlers.run(
      at,
      (handler, position, isPresumed) => {
        const run = (): Promise<void> => this.#entry(handler, position);
        return isPresumed ? this.#tasks.checkMode.presuming(run) : run();
      },
      () => this.#tasks.flush(),
    );
  }

  async #entries(entries: readonly Entry[], at: Position): Promise<void> {
    for (const [index, entry] of entries.entries()) {
      if (at === Position.start) this.#outermost = index;
      await this.#entry(
        entry,
        at.inner(index, () => after(entries, index)),
      );
    }
  }

  async #entry(entry: Entry, at: Position): Promise<void> {
    if (entry.kind === 'block') return this.#block(entry, at);
    if (this.#roles.omits(entry)) return;
    try {
      await (entry.kind === 'task' ? this.#task(entry, at) : this.#include(entry, at));
    } catch (thrown) {
      // An error in the keywords of a task comes after the queued tasks, which may fail first.
      if (!(thrown instanceof HostDone)) await this.#tasks.flush();
      throw thrown;
    }
  }

  async #block(block: Block, at: Position): Promise<void> {
    if (block.rescue.length === 0 && block.always.length === 0) {
      await this.#entries(block.tasks, at);
      if (block.role !== undefined) this.#roles.complete(block.role);
      return;
    }
    await this.#tasks.flush();
    const isShared = this.batch.isLinear || (this.batch.running.length > 1 && someEntry([block], mayBeFatal));
    // A failure for all in the task before must not lead to the `rescue` or `always` of this block.
    if (isShared) await this.#meet(at);
    this.#throwIfPlayEnded();
    /** Hosts leave a section together, so that a failure for all finds each of them in the block. */
    const section = async (entries: readonly Entry[], position: Position): Promise<void> => {
      try {
        await this.#entries(entries, position);
        await this.#tasks.flush();
      } catch (thrown) {
        this.#roles.failed(thrown instanceof TaskFailed ? thrown.task : undefined);
        this.#noteIfUnreachable(thrown);
        throw thrown;
      }
      if (isShared) await this.#meet(position.end);
    };
    let failure: unknown;
    try {
      await this.#guarded(block, at, section);
    } catch (thrown) {
      failure = thrown;
      if (!(thrown instanceof HostDone) && this.#rescueDepth === 0) this.batch.remove(this.host.name);
    }
    // As in Ansible, no `always` runs after `meta: end_play`, `end_batch` or `end_host`.
    const hasEnded = this.#isDone || this.batch.ended !== false || this.context.signal.aborted;
    if (block.always.length > 0 && !hasEnded && !this.#isUnreachable) {
      await this.#asCleanup(() => section(block.always, at.inner(2))).catch((thrown) => {
        // Neither the end of the play nor the failure of another host hides this host's own failure.
        if (thrown instanceof TaskFailed || !(failure instanceof TaskFailed)) failure = thrown;
      });
    }
    if (failure !== undefined) throw failure;
  }

  /** Runs the tasks of a block and, if one fails, its `rescue`. */
  async #guarded(
    { tasks, rescue, always }: Block,
    at: Position,
    section: (entries: readonly Entry[], position: Position) => Promise<void>,
  ): Promise<void> {
    const guards = this.#rescueDepth;
    const later = (): readonly Entry[] => always;
    try {
      if (rescue.length > 0) this.#rescueDepth += 1;
      await section(tasks, at.inner(0, later));
      this.#rescueDepth = guards;
    } catch (thrown) {
      this.#setFailureVariables(thrown);
      this.#rescueDepth = guards;
      if (rescue.length === 0 || !this.#isRescuable(thrown)) throw thrown;
      if (thrown instanceof TaskFailed) {
        this.#state.counts.failed -= thrown.times;
        this.#state.counts.ignored += thrown.times;
      } else {
        // As in Ansible, only the host that has failed itself stays in `ansible_play_hosts`.
        this.batch.remove(this.host.name);
      }
      return this.#rescue(() => section(rescue, at.inner(1, later)), thrown);
    }
    if (rescue.length > 0) await section([], at.inner(1));
  }

  #isRescuable(thrown: unknown): boolean {
    if (!(thrown instanceof TaskFailed)) return thrown instanceof FailedElsewhere;
    return !this.#isUnreachable && isRescuable(thrown.error, this.host.name, thrown.task);
  }

  /** An `always` runs even if another host's failure stops the play. */
  async #asCleanup(run: () => Promise<void>): Promise<void> {
    const wasCleaning = this.#isInCleanup;
    this.#isInCleanup = true;
    try {
      await run();
    } finally {
      this.#isInCleanup = wasCleaning;
    }
  }

  /** As in Ansible, the variables about a failure are set only if a `rescue` follows. */
  #setFailureVariables(thrown: unknown): void {
    if (!(thrown instanceof TaskFailed) || this.#rescueDepth === 0) return;
    Object.assign(this.#state.variables, failureVariables(thrown, this.#scopeOf(thrown.task)));
    this.#state.rescued = thrown.error;
    variablesChanged(this.context, this.host.name);
  }

  async #rescue(run: () => Promise<void>, failed: unknown): Promise<void> {
    const wasIdle = this.#isPreviewRescue;
    // In a preview nothing was done, so there is nothing to roll back.
    this.#isPreviewRescue = this.context.onIntent !== undefined;
    try {
      await run();
    } catch (thrown) {
      this.#setFailureVariables(thrown);
      // If the rescue cannot reach the host, the original failure is the more useful error.
      const isLost = thrown instanceof TaskFailed && isUnreachable(thrown.error, this.host.name);
      throw isLost && failed instanceof TaskFailed ? failed : thrown;
    } finally {
      this.#isPreviewRescue = wasIdle;
    }
  }

  async #include(include: DynamicInclude, at: Position): Promise<void> {
    await this.#tasks.flush();
    const turn = await this.#turnAt(include, at);
    const scope = this.#scopeOf(include);
    const isOnce = runsOnce(include, scope);
    if (turn?.isLeftToAnother(isOnce) === true) return;
    if (!this.#tasks.checkMode.begin(include, scope)) {
      this.#roles.ran(include);
      this.context.onIntent?.({ step: 'include', changes: true });
      this.#tasks.report.included(include, 'would-change', 'it depends on the result of an earlier task');
      return;
    }
    let loaded: readonly LoadedPass[];
    try {
      loaded = this.#load(include, scope);
    } catch (thrown) {
      // An include that cannot be read fails as a task does, so that a block can rescue it.
      const error = asHostError(thrown, this.host.name).within({ where: include.where });
      this.#tasks.report.included(include, 'failed', error.message, error);
      const failure = new TaskFailed(error, include, { changed: false, failed: true, msg: error.message });
      throw this.#failedIn(turn, failure, isOnce);
    }
    const passes = turn?.ranked(loaded) ?? loaded.map((pass, rank) => ({ ...pass, rank }));
    if (passes.length > 0) this.#roles.ran(include);
    const loopVarsOf = ({ variables }: IncludedPass): Task['vars'] => ({ ...include.loopVars, ...variables });
    const entriesOf = (pass: IncludedPass): readonly Entry[] =>
      pass.entries.map((entry) => withLoopVars(entry, loopVarsOf(pass)));
    for (const pass of passes)
      if (pass.additions !== undefined) this.batch.add(pass.additions, at.inner(pass.rank), loopVarsOf(pass));
    for (const [index, pass] of passes.entries()) {
      await this.#entries(
        entriesOf(pass),
        at.inner(pass.rank, function* () {
          for (const later of after(passes, index)) yield* entriesOf(later);
        }),
      );
    }
  }

  /** As in Ansible, the files of all items are read before the first task. */
  #load(include: DynamicInclude, scope: Variables): readonly LoadedPass[] {
    return includedPasses(include, scope).map((variables) => {
      const pass = scope.with(variables);
      return { entries: include.load(pass), additions: include.additions?.(pass), variables };
    });
  }

  async #task(written: Task, at: Position): Promise<void> {
    const turn = await this.#turnAt(written, at);
    let scope = this.#scopeOf(written);
    if (this.context.signal.aborted) throw interrupted(templatedName(written, scope));
    const { confirmTask } = this.context;
    if (confirmTask !== undefined && written.meta === undefined) {
      await this.#tasks.flush();
      scope = this.#scopeOf(written);
      const isConfirmed = turn?.isConfirmed ?? confirmTask(templatedName(written, scope));
      if (turn !== undefined) turn.isConfirmed = isConfirmed;
      if (!(await isConfirmed)) return;
    }
    const isOnce = written.meta === undefined ? runsOnce(written, scope) : actsForAll(written);
    if (turn?.isLeftToAnother(isOnce) !== true) {
      try {
        await this.#perform(written, scope, isOnce, turn);
      } catch (thrown) {
        throw this.#failedIn(turn, thrown, isOnce);
      }
      if (this.#unknownNotification !== undefined) this.#endRun(this.#unknownNotification);
    }
    if (written.meta === 'flush_handlers') return this.#flushHandlers(written, scope, at);
    if (turn !== undefined && !this.batch.isLinear) await this.#meet(at.end);
  }

  async #perform(written: Task, scope: Variables, isOnce: boolean, turn: Turn | undefined): Promise<void> {
    if (written.meta === 'flush_handlers') return;
    const registered = isOnce ? this.#registeredOfOthers() : [];
    if (!this.#tasks.checkMode.begin(written, scope)) {
      for (const one of registered) one.expect(written);
      if (written.meta === undefined) this.#roles.ran(written);
      return this.#tasks.inDoubt(written, scope);
    }
    const task = provisionalTask(written, scope, this.host);
    if (task.meta !== undefined) return this.#meta(task, scope);
    const isObserved = turn !== undefined && !this.batch.lockstep.isAlone;
    const run = async (): Promise<void> => {
      if (this.context.signal.aborted) throw interrupted(templatedName(written, scope));
      this.#mayNotifyInVain = false;
      const result = await this.#tasks.run(task, scope, isObserved ? turn.upcoming : undefined);
      if (isObserved || this.#mayNotifyInVain) await this.#tasks.flush();
      for (const one of registered) one.adopt(task, result === pending ? undefined : result, this.#state);
    };
    try {
      if (task.throttle === undefined || task.throttle < 1 || isOnce) return await run();
      // Other hosts may wait for this task, and must not wait for the queued ones too.
      await this.#tasks.flush();
      await this.batch.throttled(written, task.throttle)(run);
    } catch (thrown) {
      if (thrown instanceof TaskFailed)
        for (const one of registered) one.adopt(task, thrown.result, this.#state);
      throw thrown;
    }
  }

  /** As in Ansible, the result of `run_once` is also for hosts of the batch that have failed, unless they are unreachable. */
  #registeredOfOthers(): readonly Registered[] {
    return this.batch.hosts.flatMap(({ name }) => {
      const { failed } = this.context.stateOf(name);
      const isLeftOut = name === this.host.name || (failed !== undefined && isUnreachable(failed, name));
      return isLeftOut ? [] : [new Registered(this.context, name)];
    });
  }

  /** Lets the other hosts share a failure that concerns them all. @returns `thrown` */
  #failedIn(turn: Turn | undefined, thrown: unknown, isOnce: boolean): unknown {
    if (!(thrown instanceof TaskFailed)) return thrown;
    const { checkMode } = this.#tasks;
    const isFatal = this.#isFatal(thrown);
    if (checkMode.isPresumed || (isFatal && this.batch.showsAllHosts)) checkMode.presumeTheRest();
    // A rollout must not roll back healthy nodes.
    const takesAlong = isFatal && this.play.strategy !== 'rolling' && !this.batch.showsAllHosts;
    const ofOthers = takesAlong ? new FailedElsewhere(thrown.error) : undefined;
    turn?.failed(this.host.name, isOnce ? thrown.elsewhere() : ofOthers);
    return thrown;
  }

  /**
   * Waits for the other hosts if they take this entry together.
   * @throws HostDone if the play has ended for this host; or the failure of another host that concerns this one
   */
  async #turnAt(entry: Task | DynamicInclude, position: Position): Promise<Turn | undefined> {
    const { batch, host } = this;
    let turn: Turn | undefined;
    if (batch.isShared(entry)) {
      if (!batch.lockstep.isAlone) await this.#tasks.flush();
      turn = await batch.lockstep.turn({
        host: host.name,
        position,
        task: entry.kind === 'task' ? (entry.origin ?? entry) : undefined,
        outlook: batch.isLinear
          ? this.#tasks.outlook(entry, position.following, (later) => this.#scopeOf(later))
          : undefined,
      });
    }
    if (!batch.isLinear) this.context.checked.isPresumed = this.context.checked.hasLeft;
    this.#throwIfPlayEnded();
    return turn;
  }

  /** @throws HostDone if the play has ended for this host */
  #throwIfPlayEnded(): void {
    const { batch } = this;
    // A host that failed has only its forced handlers left.
    const isStopped = batch.stopsHosts && this.#state.failed === undefined && !this.#isInCleanup;
    if (this.#isDone || batch.ended !== false || isStopped) throw new HostDone();
  }

  /** @throws the failure of another host that concerns this one */
  async #meet(position: Position): Promise<void> {
    await this.batch.lockstep.turn({ host: this.host.name, position });
  }

  async #flushHandlers(task: Task, scope: Variables, at: Position): Promise<void> {
    if (!this.#tasks.checkMode.begin(task, scope)) return this.#tasks.inDoubt(task, scope);
    if (firstUnmet(task.when, scope) !== undefined) return;
    if (this.#handlers.isRunning) {
      this.#endRun(usageError({ ...flushInHandler(), host: this.host.name, where: task.where }));
    }
    await (task.isImplicit === true ? this.#endSection(at) : this.#runHandlers(at));
  }

  async #meta(task: Task, scope: Variables): Promise<void> {
    if (firstUnmet(task.when, scope) !== undefined || task.meta === 'noop') return;
    if (task.meta === 'end_role') return this.#roles.end(task);
    await this.#tasks.flush();
    switch (task.meta) {
      case 'end_play':
      case 'end_batch':
        this.batch.ended = task.meta === 'end_play' ? 'play' : 'batch';
        throw new HostDone();
      case 'end_host':
        this.#isDone = true;
        this.batch.remove(this.host.name);
        throw new HostDone();
      case 'reset_connection':
        return this.context.sessionOf(this.host.name, task.become).disconnect();
      case 'clear_facts':
        for (const { name } of this.batch.hosts) {
          this.context.stateOf(name).facts = {};
          variablesChanged(this.context, name);
        }
    }
  }
}
