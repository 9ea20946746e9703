import { interrupted } from '../actions/wait.ts';
import type { Host, Variables } from '../fleet.ts';
import { asHostError, isUnreachable } from '../hosts/host-error.ts';
import type { Block, DynamicInclude, Entry, Play, RoleRun, RoleVariables, Task } from '../play.ts';
import { type BatchShared, type HostState, type RunContext, variablesChanged } from '../run-context.ts';
import { actsElsewhere, mayBeFatal, meets, needsBarrier, type Position } from './barrier.ts';
import { endsTheRun } from './batches.ts';
import { withVars } from './entries.ts';
import { failureVariables, isRescuable, TaskFailed } from './failed-task.ts';
import { Handlers } from './handlers.ts';
import { HostTasks } from './host-tasks.ts';
import { includedPasses } from './loop.ts';
import { templatedName } from './prepare.ts';
import { nonePublished, playVariables, TaskScopes } from './scope.ts';
import { SharedTasks } from './shared-tasks.ts';
import { firstUnmet, provisionalTask } from './task-keywords.ts';
import { readsAny, readsFiles, readsOthers } from './task-reads.ts';

/** Ends the play for a host without a failure (`meta: end_host`, `end_play`). */
class HostDone extends Error {}

/** Another host failed under `any_errors_fatal`. As in Ansible, this one goes to the same `rescue` and `always`. */
class FailedElsewhere extends Error {}

/** The moments of a task or block at which hosts can wait, as the last index of a `Position`. */
const moment = { before: -2, during: -1, after: Number.MAX_SAFE_INTEGER } as const;

/** Runs a play on one host: blocks, includes, handlers and `meta`. */
export class HostRun {
  /** From roles that were included with `public`. */
  #published = nonePublished;
  /** After `meta: end_host`. */
  #isDone = false;
  /** In an `always`, or in forced handlers. */
  #isInCleanup = false;
  /** In the `rescue` of a preview, which must do nothing. */
  #isPreviewRescue = false;
  /** The number of blocks with a `rescue` around the current task. */
  #rescueDepth = 0;
  readonly #state: HostState;
  readonly #scopes: TaskScopes;
  readonly #tasks: HostTasks;
  readonly #sharedTasks: SharedTasks;
  readonly #handlers: Handlers;
  readonly #endedRoles = new Set<RoleRun>();

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly host: Host,
    private readonly batch: readonly Host[],
    private readonly shared: BatchShared,
  ) {
    this.#state = context.stateOf(host.name);
    this.#scopes = new TaskScopes(context, play, host);
    this.#handlers = new Handlers(play.handlers, (handler) => this.#scopeOf(handler));
    this.#tasks = new HostTasks(
      context,
      play,
      host,
      {
        scopeOf: (task) => this.#scopeOf(task),
        isGuarded: () => this.#rescueDepth > 0,
        onChanged: (task, scope) => this.#handlers.notify(task, scope),
      },
      shared.forks,
    );
    this.#sharedTasks = new SharedTasks(host.name, shared, this.#tasks);
  }

  #scopeOf(task: Task | DynamicInclude): Variables {
    const { context, play, batch, shared } = this;
    if (shared.latest?.failures !== shared.failures)
      shared.latest = { failures: shared.failures, variables: playVariables(context, play, batch) };
    const published = this.#isPreviewRescue
      ? { ...this.#published, vars: { ...this.#published.vars, ansible_check_mode: true } }
      : this.#published;
    return this.#scopes.of(task, shared.latest.variables, published);
  }

  /** Runs the tasks, then the handlers that they notified. A failure is reported and kept in the host's state. */
  async run(): Promise<void> {
    const end = [this.play.tasks.length];
    this.shared.barrier.join(this.host.name);
    try {
      await this.#entries(this.play.tasks, []);
      await this.#endSection(end);
    } catch (thrown) {
      if (thrown instanceof HostDone) return;
      if (!(thrown instanceof FailedElsewhere)) this.#fail(thrown);
      if (this.play.forceHandlers === true) {
        this.#isInCleanup = true;
        // A handler may fail too.
        await this.#runHandlers(end).catch((later) => {
          if (later instanceof TaskFailed && this.#state.failed === undefined) this.#fail(later);
        });
      }
    } finally {
      this.shared.barrier.leave(this.host.name);
    }
  }

  #fail(thrown: unknown): void {
    const error = thrown instanceof TaskFailed ? thrown.error : asHostError(thrown, this.host.name);
    this.#state.failed = error;
    this.shared.failures += 1;
    // The other hosts then stop before their next task, not at the end of the play.
    if (this.#isFatal(thrown) || endsTheRun(this.play, this.shared.failures, this.batch.length))
      this.shared.fatal = true;
    this.context.emit({ kind: 'host-failed', host: this.host.name, error: error.toFault() });
  }

  #isFatal(thrown: unknown): boolean {
    return (
      (thrown instanceof TaskFailed ? thrown.task.anyErrorsFatal : undefined) ?? this.play.anyErrorsFatal
    );
  }

  /** As in Ansible, `force_handlers` is for failed tasks: it runs no handler after one that fails at the end of a section. */
  async #endSection(at: Position): Promise<void> {
    await this.#tasks.flush();
    await this.#runHandlers(at).finally(() => this.#handlers.forget());
  }

  #runHandlers(at: Position): Promise<void> {
    return this.#handlers.run(
      (handler, position) =>
        handler.kind === 'task'
          ? this.#task(handler, [...at, ...position])
          : this.#include(handler, [...at, ...position]),
      () => this.#tasks.flush(),
    );
  }

  async #entries(entries: readonly Entry[], at: Position): Promise<void> {
    for (const [index, entry] of entries.entries()) {
      const position = [...at, index];
      if (entry.kind === 'task')
        await this.#task(entry, position).catch((thrown) => this.#failInTurn(thrown));
      else if (entry.kind === 'block') await this.#block(entry, position);
      else await this.#include(entry, position);
    }
  }

  /** An error in the keywords of a task comes after the queued tasks, which may fail first. */
  async #failInTurn(thrown: unknown): Promise<never> {
    if (!(thrown instanceof HostDone)) await this.#tasks.flush();
    throw thrown;
  }

  async #block(block: Block, at: Position): Promise<void> {
    if (block.rescue.length === 0 && block.always.length === 0) return this.#entries(block.tasks, at);
    await this.#tasks.flush();
    const guards = this.#rescueDepth;
    try {
      if (block.rescue.length > 0) this.#rescueDepth += 1;
      await this.#section(block.tasks, [...at, 0]);
      this.#rescueDepth = guards;
    } catch (thrown) {
      this.#setFailureVariables(thrown);
      this.#rescueDepth = guards;
      if (block.rescue.length === 0 || !this.#isRescuable(thrown)) throw thrown;
      if (thrown instanceof TaskFailed) {
        this.#state.counts.failed -= thrown.times;
        this.#state.counts.ignored += thrown.times;
      }
      await this.#rescue(block.rescue, [...at, 1], thrown);
    } finally {
      // As in Ansible, no `always` runs after `meta: end_play`, `end_batch` or `end_host`.
      const hasEnded = this.#isDone || this.shared.ended !== false;
      if (block.always.length > 0 && !this.context.signal.aborted && !hasEnded) {
        await this.#always(block.always, [...at, 2]);
      }
    }
  }

  #isRescuable(thrown: unknown): boolean {
    if (!(thrown instanceof TaskFailed)) return thrown instanceof FailedElsewhere;
    return isRescuable(thrown.error, this.host.name);
  }

  /** Runs the tasks, the `rescue` or the `always` of a block to their end. */
  async #section(entries: readonly Entry[], at: Position): Promise<void> {
    if (mayBeFatal(entries)) return this.#inLockstep(at, () => this.#entries(entries, at));
    await this.#entries(entries, at);
    await this.#tasks.flush();
  }

  /** Waits until all hosts have done the same. @throws FailedElsewhere if one of them failed with `any_errors_fatal` */
  async #inLockstep(at: Position, act: () => Promise<void>): Promise<void> {
    const { barrier } = this.shared;
    const end = [...at, moment.after];
    try {
      await act();
      await this.#tasks.flush();
    } catch (thrown) {
      if (thrown instanceof FailedElsewhere || (thrown instanceof TaskFailed && this.#isFatal(thrown)))
        barrier.fail(end);
      throw thrown;
    }
    // A rollout must not roll back healthy nodes, and check mode shows every host to its end.
    if (this.play.strategy === 'rolling' || this.context.mode === 'plan') return;
    await this.#gather(end);
    if (barrier.hasFailed(end) && !this.context.signal.aborted) throw new FailedElsewhere();
  }

  /** Runs even if another host's failure stops the play. */
  async #always(entries: readonly Entry[], at: Position): Promise<void> {
    const wasCleaning = this.#isInCleanup;
    this.#isInCleanup = true;
    try {
      await this.#section(entries, at);
    } finally {
      this.#isInCleanup = wasCleaning;
    }
  }

  /** As in Ansible, the variables about a failure are set only if a `rescue` follows. */
  #setFailureVariables(thrown: unknown): void {
    if (!(thrown instanceof TaskFailed) || this.#rescueDepth === 0) return;
    Object.assign(this.#state.variables, failureVariables(thrown, this.#scopeOf(thrown.task)));
    variablesChanged(this.context, this.host.name);
  }

  async #rescue(entries: readonly Entry[], at: Position, failed: unknown): Promise<void> {
    const wasIdle = this.#isPreviewRescue;
    // In a preview nothing was done, so there is nothing to roll back.
    this.#isPreviewRescue = this.context.onIntent !== undefined;
    try {
      await this.#section(entries, at);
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
    if (include.role !== undefined && this.#endedRoles.has(include.role)) return;
    await this.#tasks.flush();
    const before = this.#scopeOf(include);
    if (this.#canWaitForOthers() && (this.#isControlNode() || readsOthers(include, before)))
      await this.#waitForOthers(at);
    const scope = this.#scopeOf(include);
    if (this.context.mode === 'plan' && readsAny(include, this.#pendingResults(include, scope), scope)) {
      this.context.onIntent?.({ step: 'include', changes: true });
      this.#tasks.report.included(include, 'would-change', 'it depends on the result of an earlier task');
      return;
    }
    for (const { index, variables } of this.#loadOrFail(include, () => includedPasses(include, scope))) {
      const pass = scope.with(variables);
      // `meta: end_role` ends a role only for the current item of the loop.
      this.#endedRoles.clear();
      const entries = this.#loadOrFail(include, () => include.load(pass));
      this.#publish(this.#loadOrFail(include, () => include.published?.(pass)));
      this.#handlers.add(this.#loadOrFail(include, () => include.loadHandlers?.(pass) ?? []));
      const loopVars = { ...include.loopVars, ...variables };
      await this.#entries(
        entries.map((entry) => withVars(entry, include.vars, loopVars)),
        [...at, index],
      );
    }
  }

  #publish(role: RoleVariables | undefined): void {
    if (role === undefined) return;
    const { vars, defaults } = this.#published;
    this.#published = { vars: { ...vars, ...role.vars }, defaults: { ...defaults, ...role.defaults } };
  }

  /** An include that cannot be read fails as a task does, so that a block can rescue it. */
  #loadOrFail<Result>(include: DynamicInclude, read: () => Result): Result {
    try {
      return read();
    } catch (thrown) {
      const error = asHostError(thrown, this.host.name).within({ where: include.where });
      this.#tasks.report.included(include, 'failed', error.message, error);
      throw new TaskFailed(error, include, { changed: false, failed: true, msg: error.message });
    }
  }

  async #task(written: Task, at: Position): Promise<void> {
    const { confirmTask, mode } = this.context;
    let scope = this.#scopeOf(written);
    if (this.context.signal.aborted) throw interrupted(templatedName(written, scope));
    this.#throwIfPlayEnded();
    if (
      this.#canWaitForOthers() &&
      (needsBarrier(this.play, written, scope) || this.#readsSharedFiles(written, scope))
    ) {
      await this.#waitForOthers(at);
      scope = this.#scopeOf(written);
    }
    if (written.role !== undefined && this.#endedRoles.has(written.role)) return;
    if (confirmTask !== undefined && written.meta === undefined) {
      await this.#tasks.flush();
      scope = this.#scopeOf(written);
      const name = templatedName(written, scope);
      if (!(await this.#sharedTasks.isConfirmed(written, () => confirmTask(name)))) return;
    }
    if (mode === 'plan' && readsAny(written, this.#pendingResults(written, scope), scope))
      return this.#tasks.inDoubt(written, scope);
    const task = provisionalTask(written, scope, this.host);
    if (task.meta !== undefined) return this.#meta(task, scope, at);
    // Other hosts may wait for this task, and must not wait for the queued ones too.
    if (task.runOnce || task.throttle !== undefined) await this.#tasks.flush();
    const run = (): Promise<void> =>
      task.runOnce
        ? this.#sharedTasks.runOnce(written, task, scope, [...at, moment.during], () =>
            this.#throwIfPlayEnded(),
          )
        : this.#sharedTasks.run(written, task, scope);
    const isShared = task.anyErrorsFatal === true || (actsElsewhere(written) && this.#canWaitForOthers());
    await (isShared ? this.#inLockstep(at, run) : run());
    if (task.runOnce) this.context.clock.barrier();
  }

  #isControlNode(): boolean {
    return this.context.mode === 'apply' && this.context.isControlNode(this.host.name);
  }

  /** Whether the task reads files of the control node, where the other hosts of the batch may work too. */
  #readsSharedFiles(task: Task, scope: Variables): boolean {
    if (!this.#isControlNode()) return false;
    return this.play.varsFiles !== undefined || task.step.name === 'template' || readsFiles(task, scope);
  }

  /** Waiting for a host that `--forks` holds back would never end. A host that failed has only its forced handlers left. */
  #canWaitForOthers(): boolean {
    return this.#state.failed === undefined && (meets(this.play) || this.shared.barrier.isComplete);
  }

  /** Waits for the other hosts before a task. @throws HostDone if the play has ended meanwhile */
  async #waitForOthers(at: Position): Promise<void> {
    await this.#tasks.flush();
    await this.#gather([...at, moment.before]);
    this.#throwIfPlayEnded();
  }

  async #gather(position: Position): Promise<void> {
    await this.shared.barrier.gather(position);
    this.context.clock.barrier();
  }

  /** @throws HostDone if the play has ended for all hosts */
  #throwIfPlayEnded(): void {
    // In check mode all hosts continue, to show everything that is wrong. A host that failed has only its forced handlers left.
    const isStopped =
      this.shared.fatal &&
      this.context.mode === 'apply' &&
      this.#state.failed === undefined &&
      !this.#isInCleanup;
    if (this.shared.ended !== false || isStopped) throw new HostDone();
  }

  /** The names of pending results: this host's and, for a task that reads `hostvars`, those of all hosts. */
  #pendingResults(task: Task | DynamicInclude, scope: Variables): ReadonlySet<string> {
    if (!readsOthers(task, scope)) return this.#state.awaited;
    const { knownHosts, stateOf } = this.context;
    return new Set([...knownHosts()].flatMap((host) => [...stateOf(host).awaited]));
  }

  async #meta(task: Task, scope: Variables, at: Position): Promise<void> {
    const holds = (): boolean => firstUnmet(task.when, scope) === undefined;
    if (task.meta === 'end_play' || task.meta === 'end_batch') {
      await this.#tasks.flush();
      if (await this.#sharedTasks.holdsOnFirstHost(task.unrendered ?? task, [...at, moment.during], holds))
        this.shared.ended = task.meta === 'end_play' ? 'play' : 'batch';
      // Hosts whose includes do not have this task end too.
      await this.#gather([...at, moment.after]);
      if (this.shared.ended !== false) throw new HostDone();
      return;
    }
    if (!holds()) return;
    switch (task.meta) {
      case 'flush_handlers':
        return task.isImplicit === true ? this.#endSection(at) : this.#runHandlers(at);
      case 'end_role':
        if (task.role !== undefined) this.#endedRoles.add(task.role);
        return;
      case 'end_host':
        await this.#tasks.flush();
        this.#isDone = true;
        throw new HostDone();
      case 'reset_connection':
        await this.#tasks.flush();
        return this.context.sessionOf(this.host.name, task.become).disconnect();
      case 'clear_facts':
        this.#state.facts = {};
        variablesChanged(this.context, this.host.name);
    }
  }
}
