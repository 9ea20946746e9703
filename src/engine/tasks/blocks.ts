import { isUnreachable } from '../hosts/host-error.ts';
import type { Block, Entry } from '../play.ts';
import { type Batch, mayBeFatal } from './batch.ts';
import { type BatchMember, FailedElsewhere, HostDone } from './batch-member.ts';
import { someEntry } from './entries.ts';
import { failureVariables, isRescuable, TaskFailed } from './failed-task.ts';
import type { ScopeOf } from './look-ahead.ts';
import type { Position } from './position.ts';
import type { RoleProgress } from './role-progress.ts';
import { type HostState, type RunContext, variablesChanged } from './run-context.ts';

/** Callbacks from the blocks of a host into its walk through the play. */
interface PlayWalk {
  /** Runs or queues the entries of one section. */
  readonly entries: (entries: readonly Entry[], at: Position) => Promise<void>;
  /** Runs the queued tasks. @throws TaskFailed if one of them fails */
  readonly flush: () => Promise<void>;
  readonly scopeOf: ScopeOf;
}

/** Runs the blocks of one host, with their `rescue` and `always`. */
export class Blocks {
  #isPreviewRescue = false;
  /** The number of blocks with a `rescue` around the current task. */
  #rescueDepth = 0;
  readonly #state: HostState;

  constructor(
    private readonly context: RunContext,
    private readonly host: string,
    private readonly batch: Batch,
    private readonly member: BatchMember,
    private readonly roles: RoleProgress,
    private readonly walk: PlayWalk,
  ) {
    this.#state = context.stateOf(host);
  }

  /** Whether a `rescue` follows if a task fails now. */
  get isGuarded(): boolean {
    return this.#rescueDepth > 0;
  }

  /** In the `rescue` of a preview, which must do nothing. */
  get isPreviewRescue(): boolean {
    return this.#isPreviewRescue;
  }

  async run(block: Block, at: Position): Promise<void> {
    if (block.rescue.length === 0 && block.always.length === 0) {
      await this.walk.entries(block.tasks, at);
      if (block.role !== undefined) this.roles.complete(block.role);
      return;
    }
    await this.walk.flush();
    const isShared = this.batch.isLinear || (this.batch.running.length > 1 && someEntry([block], mayBeFatal));
    // A failure for all in the task before must not lead to the `rescue` or `always` of this block.
    if (isShared) await this.member.meet(at);
    this.member.throwIfPlayEnded();
    /** Hosts leave a section together, so that a failure for all finds each of them in the block. */
    const section = async (entries: readonly Entry[], position: Position): Promise<void> => {
      try {
        await this.walk.entries(entries, position);
        await this.walk.flush();
      } catch (thrown) {
        this.roles.failed(thrown instanceof TaskFailed ? thrown.task : undefined);
        this.member.noteIfUnreachable(thrown);
        throw thrown;
      }
      if (isShared) await this.member.meet(position.end);
    };
    let failure: unknown;
    try {
      await this.#guarded(block, at, section);
    } catch (thrown) {
      failure = thrown;
      if (!(thrown instanceof HostDone) && this.#rescueDepth === 0) this.batch.remove(this.host);
    }
    // As in Ansible, no `always` runs after `meta: end_play`, `end_batch` or `end_host`.
    const hasEnded = this.member.hasEnded || this.context.signal.aborted;
    if (block.always.length > 0 && !hasEnded && !this.member.isUnreachable) {
      await this.member
        .asCleanup(() => section(block.always, at.inner(2)))
        .catch((thrown) => {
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
        this.batch.remove(this.host);
      }
      return this.#rescue(() => section(rescue, at.inner(1, later)), thrown);
    }
    if (rescue.length > 0) await section([], at.inner(1));
  }

  #isRescuable(thrown: unknown): boolean {
    if (!(thrown instanceof TaskFailed)) return thrown instanceof FailedElsewhere;
    return !this.member.isUnreachable && isRescuable(thrown.error, this.host, thrown.task);
  }

  /** As in Ansible, the variables about a failure are set only if a `rescue` follows. */
  #setFailureVariables(thrown: unknown): void {
    if (!(thrown instanceof TaskFailed) || this.#rescueDepth === 0) return;
    Object.assign(this.#state.variables, failureVariables(thrown, this.walk.scopeOf(thrown.task)));
    this.#state.rescued = thrown.error;
    variablesChanged(this.context, this.host);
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
      const isLost = thrown instanceof TaskFailed && isUnreachable(thrown.error, this.host);
      throw isLost && failed instanceof TaskFailed ? failed : thrown;
    } finally {
      this.#isPreviewRescue = wasIdle;
    }
  }
}
