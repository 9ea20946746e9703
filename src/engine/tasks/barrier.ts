import { oncePer } from '../../core/once-per.ts';
import type { Variables } from '../fleet.ts';
import type { Entry, Play, Task } from '../play.ts';
import { someEntry } from './entries.ts';
import { readsOthers } from './task-reads.ts';

/** How far a host is in a play: the indexes of the nested blocks, includes and tasks, the outermost first. */
export type Position = readonly number[];

interface Waiting {
  readonly position: Position;
  readonly release: () => void;
}

/**
 * The barriers of a batch. Hosts run independently, except at tasks that depend on other hosts. There a host waits until every
 * other one has ended or is at least as far.
 */
export class Barrier {
  /** In the order of the batch. */
  readonly #active: Set<string>;
  readonly #queued: Set<string>;
  #waiting: Waiting[] = [];
  /** Hosts that reached a `run_once` before the host that runs it. */
  readonly #awaitingRunOnce = new Map<string, Waiting & { readonly isBegun: () => boolean }>();
  readonly #failedAt = new Set<string>();

  constructor(hosts: Iterable<string>) {
    this.#active = new Set(hosts);
    this.#queued = new Set(this.#active);
  }

  join(host: string): void {
    this.#queued.delete(host);
  }

  /** Whether there are several hosts, and `--forks` holds none of them back. */
  get isComplete(): boolean {
    return this.#queued.size === 0 && this.#active.size > 1;
  }

  async gather(position: Position): Promise<void> {
    const met = new Promise<void>((release) => this.#waiting.push({ position, release }));
    this.#check();
    await met;
  }

  /** Records a failure under `any_errors_fatal`, for the hosts that wait at this position. */
  fail(position: Position): void {
    this.#failedAt.add(position.join());
  }

  hasFailed(position: Position): boolean {
    return this.#failedAt.has(position.join());
  }

  /**
   * Waits until this host may run a `run_once` task, or another one has begun it. As in Ansible, the first remaining host of the batch
   * runs it. If that host is already past the task, the next one does.
   */
  async turn(host: string, position: Position, isBegun: () => boolean): Promise<void> {
    if (!this.#active.has(host)) return;
    const released = new Promise<void>((release) =>
      this.#awaitingRunOnce.set(host, { position, isBegun, release }),
    );
    this.#check();
    await released;
  }

  /** Called when a `run_once` task has begun, to release the hosts that wait for their turn. */
  begun(): void {
    this.#check();
  }

  /** Called when a host has ended: the others no longer wait for it. */
  leave(host: string): void {
    if (this.#active.delete(host)) this.#check();
  }

  #check(): void {
    const [first] = this.#active;
    for (const [host, { isBegun }] of [...this.#awaitingRunOnce])
      if (host === first || isBegun()) this.#release(host);
    if (this.#waiting.length + this.#awaitingRunOnce.size < this.#active.size) return;
    const [earliest] = [...this.#waiting, ...this.#awaitingRunOnce.values()]
      .map((one) => one.position)
      .sort(compare);
    const isEarliest = (one: Waiting | undefined): boolean =>
      one !== undefined && compare(one.position, earliest ?? []) === 0;
    const next = [...this.#active].find((host) => isEarliest(this.#awaitingRunOnce.get(host)));
    if (next !== undefined) {
      this.#release(next);
      return;
    }
    const released = this.#waiting.filter(isEarliest);
    this.#waiting = this.#waiting.filter((one) => !isEarliest(one));
    for (const { release } of released) release();
  }

  #release(host: string): void {
    const one = this.#awaitingRunOnce.get(host);
    this.#awaitingRunOnce.delete(host);
    one?.release();
  }
}

function compare(a: Position, b: Position): number {
  const at = a.findIndex((index, depth) => index !== b[depth]);
  return at < 0 ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? -1);
}

/**
 * Whether the hosts of a play may wait for each other, and must therefore all run at the same time. An include counts, because its tasks
 * are not known yet.
 */
export const meets = oncePer((play: Play): boolean => {
  const scope = play.hosts[0]?.vars.with({ ...play.defaults, ...play.vars });
  return someEntry(
    [...play.tasks, ...play.handlers],
    (entry) =>
      entry.kind === 'include' ||
      (scope !== undefined && needsBarrier(play, entry, scope.with({ ...entry.vars, ...entry.params }))),
  );
});

/** Whether one of these tasks may have `any_errors_fatal`. */
export function mayBeFatal(entries: readonly Entry[]): boolean {
  return someEntry(
    entries,
    (entry) =>
      entry.anyErrorsFatal === true ||
      (entry.kind === 'task' && entry.templated?.anyErrorsFatal !== undefined),
  );
}

/**
 * Whether hosts wait for each other before this task: it reads other hosts' results, is delegated or runs once for all hosts, or the
 * failure of one host must stop the others before they are far ahead.
 */
export function needsBarrier(play: Play, task: Task, scope: Variables): boolean {
  return (
    play.anyErrorsFatal ||
    play.maxFailPercentage !== undefined ||
    mayBeFatal([task]) ||
    actsElsewhere(task) ||
    task.delegateTo !== undefined ||
    task.runOnce ||
    task.meta === 'end_play' ||
    task.meta === 'end_batch' ||
    readsOthers(task, scope)
  );
}

/** Whether a task may change another host or the control node, where the tasks of other hosts would see it. */
export function actsElsewhere({ step, delegateTo }: Task): boolean {
  return step.writesLocally === true || (delegateTo !== undefined && step.readsOnly !== true);
}
