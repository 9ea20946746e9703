import pLimit from 'p-limit';
import { kept } from '../../core/once-per.ts';
import type { Variables } from '../fleet.ts';
import type { Task } from '../play.ts';
import type { BatchShared } from '../run-context.ts';
import type { Position } from './barrier.ts';
import { TaskFailed } from './failed-task.ts';
import { type HostTasks, pending } from './host-tasks.ts';

/** Coordinates a host with the others of its batch, for `run_once`, `throttle` and the prompts of `--step`. */
export class SharedTasks {
  /** How often this host has reached a task: an include may run the same task several times. */
  readonly #runOnceVisits = new Map<Task, number>();
  readonly #decisionVisits = new Map<Task, number>();

  constructor(
    private readonly host: string,
    private readonly shared: BatchShared,
    private readonly tasks: HostTasks,
  ) {}

  /** `--step`: whether to run a task, confirmed once for all hosts. */
  isConfirmed(written: Task, confirm: () => Promise<boolean>): Promise<boolean> {
    const { results, visit } = visitOf(written, this.shared.decisions, this.#decisionVisits);
    results[visit] ??= confirm();
    return results[visit];
  }

  /** As in Ansible, the condition of `meta: end_play` and `end_batch` is tested on the first host only. */
  async holdsOnFirstHost(written: Task, position: Position, holds: () => boolean): Promise<boolean> {
    const { results, visit } = visitOf(written, this.shared.decisions, this.#decisionVisits);
    await this.shared.barrier.turn(this.host, position, () => results[visit] !== undefined);
    results[visit] ??= Promise.resolve(holds());
    this.shared.barrier.begun();
    return results[visit];
  }

  /** Runs a task, with at most `throttle` hosts at the same time. */
  async run(written: Task, task: Task, scope: Variables): Promise<void> {
    if (task.throttle === undefined || task.throttle < 1) {
      await this.tasks.run(task, scope);
      return;
    }
    const origin = written.origin ?? written;
    const limit = kept(this.shared.throttles, origin, () => pLimit(task.throttle ?? 1));
    await limit(() => this.tasks.run(task, scope));
  }

  /** One host runs the task, and the others share its result, or its failure. */
  async runOnce(
    written: Task,
    task: Task,
    scope: Variables,
    position: Position,
    throwIfPlayEnded: () => void,
  ): Promise<void> {
    const { results, visit } = visitOf(written, this.shared.once, this.#runOnceVisits);
    await this.shared.barrier.turn(this.host, position, () => results[visit] !== undefined);
    throwIfPlayEnded();
    const begun = results[visit];
    if (begun !== undefined) {
      const result = await begun.catch((thrown) => {
        throw thrown instanceof TaskFailed ? thrown.elsewhere() : thrown;
      });
      if (result !== undefined) this.tasks.registered.keep(task, result, scope);
      else this.tasks.registered.expect(task);
      return;
    }
    const running = this.tasks.run(task, scope).then((result) => (result === pending ? undefined : result));
    results[visit] = running;
    this.shared.barrier.begun();
    // Otherwise Node would report an unhandled rejection if no other host awaits the result.
    running.catch(() => {});
    await running;
  }
}

/** The results that all hosts share for a task, and the index of this host's visit to it, from 0. */
function visitOf<Answer>(
  written: Task,
  shared: Map<Task, Answer[]>,
  visits: Map<Task, number>,
): { readonly results: Answer[]; readonly visit: number } {
  const origin = written.origin ?? written;
  const visit = visits.get(origin) ?? 0;
  visits.set(origin, visit + 1);
  return { results: kept(shared, origin, () => []), visit };
}
