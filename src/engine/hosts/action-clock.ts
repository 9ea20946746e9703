/** When a fact was queried, in ticks of the run's `ActionClock`. */
export interface Stamp {
  /** The fact shows the effect of all actions on its own host up to this tick. */
  readonly ownHost: number;
  /** The same for the actions on all hosts. */
  readonly allHosts: number;
}

/** Placeholder host name for the control node. No inventory host can have this name. */
export const controlNode = '';

/**
 * Counts the finished actions of a run, to detect outdated facts. The kind of action does not matter: any action outdates all facts of
 * its host, and all facts of other hosts that later tasks of that host read.
 */
export class ActionClock {
  /** Grows with each action, and whenever a fact is stored, forgotten or predicted. */
  revision = 0;
  #now = 0;
  readonly #lastAction = new Map<string, number>();
  #lastBarrier = 0;
  #lastBeyondFiles = 0;

  get now(): number {
    return this.#now;
  }

  stamp(): Stamp {
    return { ownHost: this.#now, allHosts: this.#now };
  }

  /**
   * Records the end of an action.
   * @param hosts the host that owns the task, and the hosts that the action ran on
   * @param onlyFiles see `Step.onlyFiles`
   */
  acted(hosts: readonly string[], onlyFiles = false): void {
    this.#now += 1;
    this.revision += 1;
    for (const host of hosts) this.#lastAction.set(host, this.#now);
    if (!onlyFiles) this.#lastBeyondFiles = this.#now;
  }

  /**
   * Records a point that all hosts pass together, such as the start of a play. The actions before it outdate the facts of all hosts: hosts
   * may share a file system, or be one machine. Between two barriers the tasks of different hosts have no order.
   */
  barrier(): void {
    this.#lastBarrier = this.#now;
  }

  /** Outdates all facts of all hosts: somebody else may have acted. */
  outdateAll(): void {
    this.acted([]);
    this.barrier();
  }

  /** Whether no action has ended since the last barrier. Then the same facts are current for the tasks of all hosts. */
  get isAtBarrier(): boolean {
    return this.#lastBarrier === this.#now;
  }

  lastActionOn(host: string): number {
    return this.#lastAction.get(host) ?? 0;
  }

  /** Whether a fact of `host` may be used by a task of `reader`. */
  isCurrent({ ownHost, allHosts }: Stamp, host: string, reader: string): boolean {
    return (
      ownHost >= this.lastActionOn(host) &&
      allHosts >= this.#lastBarrier &&
      (reader === host || allHosts >= this.lastActionOn(reader))
    );
  }

  /** Whether all actions since a stamp only wrote files. */
  hasOnlyFilesSince({ allHosts }: Stamp): boolean {
    return allHosts >= this.#lastBeyondFiles;
  }
}
