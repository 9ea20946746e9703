import { type FleetError, usageError } from '../../core/errors.ts';
import { isTurnDue, turnEventLoop } from '../../core/event-loop.ts';
import type { Host, Variables } from '../fleet.ts';
import { asHostError, isUnreachable } from '../hosts/host-error.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { DynamicInclude, Entry, Play, PlayAdditions, Task } from '../play.ts';
import { actsForAll, type Batch } from './batch.ts';
import { BatchMember, HostDone } from './batch-member.ts';
import { Blocks } from './blocks.ts';
import { withLoopVars } from './entries.ts';
import { flushInHandler } from './error-codes.ts';
import { TaskFailed } from './failed-task.ts';
import { Handlers } from './handlers.ts';
import { HostTasks, pending } from './host-tasks.ts';
import type { ScopeOf } from './look-ahead.ts';
import { includedPasses } from './loop.ts';
import { after, Position } from './position.ts';
import { templatedName } from './prepare.ts';
import { Recursion } from './recursion.ts';
import { Registered } from './register.ts';
import { RoleProgress } from './role-progress.ts';
import { type HostState, type RunContext, variablesChanged } from './run-context.ts';
import { currentScope } from './scope.ts';
import { firstUnmet, provisionalTask, runsOnce } from './task-keywords.ts';
import type { IncludedPass, Turn } from './turn.ts';

interface LoadedPass extends IncludedPass {
  readonly additions: PlayAdditions | undefined;
}

/** Walks one host through a play: its tasks, includes, handlers and `meta`. */
export class HostRun {
  /** The index of the play's entry that the host is in. */
  #outermost = 0;
  /** Whether the current task has a notification without a handler. That is an error only if the task makes a change. */
  #mayNotifyInVain = false;
  #unknownNotification: FleetError | undefined;
  readonly member: BatchMember;
  readonly #blocks: Blocks;
  readonly #state: HostState;
  readonly #tasks: HostTasks;
  readonly #handlers: Handlers;
  readonly #roles = new RoleProgress();
  readonly #recursion = new Recursion();

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly host: Host,
    private readonly batch: Batch,
  ) {
    this.#state = context.stateOf(host.name);
    const scopeOf: ScopeOf = (entry) => this.#scopeOf(entry);
    this.#handlers = new Handlers(batch.handlers, scopeOf);
    this.#tasks = new HostTasks(context, play, host, {
      scopeOf,
      isGuarded: () => this.#blocks.isGuarded,
      onRun: (task, scope) => {
        this.#roles.ran(task);
        if (task.notify.length > 0)
          this.#mayNotifyInVain ||= this.#handlers.unknownIn(task, scope) !== undefined;
      },
      onChanged: (task, scope) => this.#notify(task, scope),
    });
    this.member = new BatchMember(context, play, host, batch, this.#tasks, scopeOf);
    this.#blocks = new Blocks(context, host.name, batch, this.member, this.#roles, {
      entries: (entries, at) => this.#entries(entries, at),
      flush: () => this.#tasks.flush(),
      scopeOf,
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

  #scopeOf(task: Task | DynamicInclude): Variables {
    const { play, published } = this.batch.variables;
    return currentScope(
      this.context,
      this.play,
      this.host,
      task,
      play,
      this.#blocks.isPreviewRescue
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
        if (this.batch.isLinear) await this.member.meet(end);
        await this.#endSection(end);
        if (this.batch.isLinear) await this.member.meet(end.end);
      } catch (thrown) {
        if (thrown instanceof HostDone) return;
        this.member.leave(thrown);
        if (forceHandlers === true && !this.member.isUnreachable)
          await this.member.asCleanup(() => this.#forceHandlers());
      }
    });
  }

  /** A host that has failed runs its handlers with those of the other hosts, at the end of the section that it failed in. */
  async #forceHandlers(): Promise<void> {
    const { tasks } = this.play;
    const flush = tasks.findIndex(
      (entry, index) => index >= this.#outermost && entry.kind === 'task' && entry.isImplicit === true,
    );
    const at = Position.start.inner(flush < 0 ? tasks.length : flush);
    try {
      // Until then, other hosts may include a role with the handler that a notification means.
      if (this.batch.isLinear) await this.member.meet(at);
      await this.#runHandlers(at);
    } catch (thrown) {
      if (thrown instanceof TaskFailed && this.#state.failed === undefined) this.member.fail(thrown);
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
    if (entry.kind === 'block') return this.#blocks.run(entry, at);
    if (this.#roles.omits(entry)) return;
    if (isTurnDue()) await turnEventLoop();
    try {
      await (entry.kind === 'task' ? this.#task(entry, at) : this.#include(entry, at));
    } catch (thrown) {
      // An error in the keywords of a task comes after the queued tasks, which may fail first.
      if (!(thrown instanceof HostDone)) await this.#tasks.flush();
      throw thrown;
    }
  }

  async #include(include: DynamicInclude, at: Position): Promise<void> {
    await this.#tasks.flush();
    const turn = await this.member.turnAt(include, at);
    const scope = this.#scopeOf(include);
    if (this.context.signal.aborted) throw interrupted(include.name);
    const isOnce = runsOnce(include, scope);
    if (turn?.isLeftToAnother(isOnce) === true) return;
    if (!this.#tasks.checkMode.begin(include, scope)) {
      this.#roles.ran(include);
      this.context.onIntent?.({ effects: ['undeclared'], changes: true });
      this.#tasks.report.included(include, 'would-change', 'it depends on the result of an earlier task');
      return;
    }
    let loaded: readonly LoadedPass[];
    try {
      loaded = this.#load(include, scope);
    } catch (thrown) {
      throw this.member.failedIn(turn, this.#includeFailed(include, thrown), isOnce);
    }
    const recursion = this.#recursion;
    const repeats = recursion.repeats(include);
    const excess = recursion.count(include, loaded.length);
    if (excess !== undefined) throw this.member.failedIn(turn, this.#includeFailed(include, excess), isOnce);
    const passes = turn?.ranked(loaded) ?? loaded.map((pass, rank) => ({ ...pass, rank }));
    if (passes.length > 0) this.#roles.ran(include);
    const loopVarsOf = ({ variables }: IncludedPass): Task['vars'] => ({ ...include.loopVars, ...variables });
    const entriesOf = (pass: IncludedPass): readonly Entry[] =>
      pass.entries.map((entry) => withLoopVars(entry, loopVarsOf(pass)));
    for (const pass of passes)
      if (pass.additions !== undefined) this.batch.add(pass.additions, at.inner(pass.rank), loopVarsOf(pass));
    for (const [index, pass] of passes.entries()) {
      // Looking ahead through all the rounds around this one would take quadratic time.
      const position = repeats
        ? at.isolated(pass.rank)
        : at.inner(pass.rank, function* () {
            for (const later of after(passes, index)) yield* entriesOf(later);
          });
      await recursion.within(include, () => this.#entries(entriesOf(pass), position));
    }
  }

  /** An include fails as a task does, so that a block can rescue it. */
  #includeFailed(include: DynamicInclude, thrown: unknown): TaskFailed {
    const error = asHostError(thrown, this.host.name).within({ where: include.where });
    this.#tasks.report.included(include, 'failed', error.message, error);
    return new TaskFailed(error, include, { changed: false, failed: true, msg: error.message });
  }

  /** As in Ansible, the files of all items are read before the first task. */
  #load(include: DynamicInclude, scope: Variables): readonly LoadedPass[] {
    return includedPasses(include, scope).map((variables) => {
      const pass = scope.with(variables);
      return { entries: include.load(pass), additions: include.additions?.(pass), variables };
    });
  }

  async #task(written: Task, at: Position): Promise<void> {
    const turn = await this.member.turnAt(written, at);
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
        throw this.member.failedIn(turn, thrown, isOnce);
      }
      if (this.#unknownNotification !== undefined) this.member.endRun(this.#unknownNotification);
    }
    if (written.meta === 'flush_handlers') return this.#flushHandlers(written, scope, at);
    if (turn !== undefined && !this.batch.isLinear) await this.member.meet(at.end);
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

  async #flushHandlers(task: Task, scope: Variables, at: Position): Promise<void> {
    if (!this.#tasks.checkMode.begin(task, scope)) return this.#tasks.inDoubt(task, scope);
    if (firstUnmet(task.when, scope) !== undefined) return;
    if (this.#handlers.isRunning) {
      this.member.endRun(usageError({ ...flushInHandler(), host: this.host.name, where: task.where }));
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
        return this.member.endHost();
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
