import type { FleetError } from '../../core/errors.ts';
import type { Host } from '../fleet.ts';
import { asHostError } from '../hosts/host-error.ts';
import type { DynamicInclude, Play, Task } from '../play.ts';
import type { Batch } from './batch.ts';
import { exceedsMaxFailPercentage } from './batches.ts';
import { isOutOfReach, TaskFailed } from './failed-task.ts';
import type { HostTasks } from './host-tasks.ts';
import type { ScopeOf } from './look-ahead.ts';
import type { Position } from './position.ts';
import type { HostState, RunContext } from './run-context.ts';
import type { Turn } from './turn.ts';

/** Ends the play for a host without a failure (`meta: end_host`, `end_play`). */
export class HostDone extends Error {}

/** Another host failed under `any_errors_fatal`. As in Ansible, this one goes to its `rescue` and `always` too. */
export class FailedElsewhere extends Error {
  constructor(readonly error: FleetError) {
    super(error.message);
  }
}

/** One host among the others of its batch: where it waits for them, which failures they share, and when the play ends for it. */
export class BatchMember {
  /** After `meta: end_host`. */
  #isDone = false;
  #isUnreachable = false;
  /** In an `always`, or in forced handlers. */
  #isInCleanup = false;
  /** The failure of another host that has ended this one. */
  #takenAlongBy: FleetError | undefined;
  readonly #state: HostState;

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly host: Host,
    private readonly batch: Batch,
    private readonly tasks: HostTasks,
    private readonly scopeOf: ScopeOf,
  ) {
    this.#state = context.stateOf(host.name);
  }

  /** A task could not reach the host or its delegate. As in Ansible, no `rescue`, `always` or forced handler follows. */
  get isUnreachable(): boolean {
    return this.#isUnreachable;
  }

  /** After `meta: end_play`, `end_batch` or `end_host`. */
  get hasEnded(): boolean {
    return this.#isDone || this.batch.ended !== false;
  }

  /** `meta: end_host` */
  endHost(): never {
    this.#isDone = true;
    this.batch.remove(this.host.name);
    throw new HostDone();
  }

  /** Takes the host out of the batch after a failure that no `rescue` has caught. */
  leave(thrown: unknown): void {
    if (thrown instanceof FailedElsewhere) this.#takenAlongBy = thrown.error;
    else this.fail(thrown);
    this.batch.remove(this.host.name);
    this.noteIfUnreachable(thrown);
  }

  /** Counts the failure of another host that has ended this one as its own. */
  failIfTakenAlong(): void {
    if (this.#takenAlongBy !== undefined && this.#state.failed === undefined) this.fail(this.#takenAlongBy);
  }

  fail(thrown: unknown): void {
    const { batch, context, play, host } = this;
    const error = thrown instanceof TaskFailed ? thrown.error : asHostError(thrown, host.name);
    this.#state.failed = error;
    batch.failures += 1;
    if (this.#isFatal(thrown) || exceedsMaxFailPercentage(play, batch.failures, batch.hosts.length)) {
      batch.isStopped = true;
      if (batch.showsAllHosts) this.tasks.checkMode.presumeTheRest();
    }
    context.emit({ kind: 'host-failed', host: host.name, error: error.toFault() });
  }

  noteIfUnreachable(thrown: unknown): void {
    this.#isUnreachable ||=
      thrown instanceof TaskFailed && isOutOfReach(thrown.error, this.host.name, thrown.task);
  }

  #isFatal(thrown: unknown): boolean {
    return (
      (thrown instanceof TaskFailed ? thrown.task.anyErrorsFatal : undefined) ?? this.play.anyErrorsFatal
    );
  }

  /** As in Ansible, an error in the use of handlers ends the run on all hosts: no `rescue`, `always` or handler follows. */
  endRun(error: FleetError): never {
    this.batch.ended = 'play';
    this.batch.isStopped = true;
    throw error;
  }

  /** An `always` and forced handlers run even if another host's failure stops the play. */
  async asCleanup(run: () => Promise<void>): Promise<void> {
    const wasCleaning = this.#isInCleanup;
    this.#isInCleanup = true;
    try {
      await run();
    } finally {
      this.#isInCleanup = wasCleaning;
    }
  }

  /** Lets the other hosts share a failure that concerns them all. @returns `thrown` */
  failedIn(turn: Turn | undefined, thrown: unknown, isOnce: boolean): unknown {
    if (!(thrown instanceof TaskFailed)) return thrown;
    const { checkMode } = this.tasks;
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
  async turnAt(entry: Task | DynamicInclude, position: Position): Promise<Turn | undefined> {
    const { batch, host } = this;
    let turn: Turn | undefined;
    if (batch.isShared(entry)) {
      if (!batch.lockstep.isAlone) await this.tasks.flush();
      turn = await batch.lockstep.turn({
        host: host.name,
        position,
        task: entry.kind === 'task' ? (entry.origin ?? entry) : undefined,
        outlook: batch.isLinear
          ? this.tasks.outlook(
              entry,
              () => position.following(),
              (later) => this.scopeOf(later),
            )
          : undefined,
      });
    }
    if (!batch.isLinear) this.context.checked.isPresumed = this.context.checked.hasLeft;
    this.throwIfPlayEnded();
    return turn;
  }

  /** @throws HostDone if the play has ended for this host */
  throwIfPlayEnded(): void {
    const { batch } = this;
    // A host that failed has only its forced handlers left.
    const isStopped = batch.stopsHosts && this.#state.failed === undefined && !this.#isInCleanup;
    if (this.hasEnded || isStopped) throw new HostDone();
  }

  /** @throws the failure of another host that concerns this one */
  async meet(position: Position): Promise<void> {
    await this.batch.lockstep.turn({ host: this.host.name, position });
  }
}
