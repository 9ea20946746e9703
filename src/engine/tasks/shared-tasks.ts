import pLimit from 'p-limit';
import { kept } from '../../core/once-per.ts';
import type { Variables } from '../fleet.ts';
import type { Task } from '../play.ts';
import type { BatchShared } from '../run-context.ts';
import { TaskFailed } from './failed-task.ts';
import { type HostTasks, pending } from './host-tasks.ts';
import type { Position } from './meeting.ts';

/** What a host does together with the others of its batch: `run_once`, `throttle` and the questions of `--step`. */
export class SharedTasks {
  /** How often this host came to a task: an include may bring the same one several times. */
  readonly #runs = new Map<Task, number>();
  readonly #questions = new Map<Task, number>();

  constructor(
    private readonly host: string,
    private readonly shared: BatchShared,
    private readonly tasks: HostTasks,
  ) {}

  /** `--step`: whether a task is wanted, asked once for all hosts. */
  isWanted(written: Task, confirm: () => Promise<boolean>): Promise<boolean> {
    const { answers, visit } = visitOf(written, this.shared.wanted, this.#questions);
    answers[visit] ??= confirm();
    return answers[visit];
  }

  /** As in Ansible, the condition of `meta: end_play` and `end_batch` is tested on the first host only. */
  async holdsOnFirstHost(written: Task, position: Position, holds: () => boolean): Promise<boolean> {
    const { answers, visit } = visitOf(written, this.shared.wanted, this.#questions);
    await this.shared.meeting.turn(this.host, position, () => answers[visit] !== undefined);
    answers[visit] ??= Promise.resolve(holds());
    this.shared.meeting.begun();
    return answers[visit];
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

  /** One host runs the task, and the others take over its result, or its failure. */
  async runOnce(
    written: Task,
    task: Task,
    scope: Variables,
    position: Position,
    mustGoOn: () => void,
  ): Promise<void> {
    const { answers, visit } = visitOf(written, this.shared.once, this.#runs);
    await this.shared.meeting.turn(this.host, position, () => answers[visit] !== undefined);
    mustGoOn();
    const begun = answers[visit];
    if (begun !== undefined) {
      const result = await begun.catch((thrown) => {
        throw thrown instanceof TaskFailed ? thrown.elsewhere() : thrown;
      });
      if (result !== undefined) this.tasks.registered.keep(task, result, scope);
      else this.tasks.registered.expect(task);
      return;
    }
    const running = this.tasks.run(task, scope).then((result) => (result === pending ? undefined : result));
    answers[visit] = running;
    this.shared.meeting.begun();
    // Without another host that waits for it, Node would take a failure for an unhandled one.
    running.catch(() => {});
    await running;
  }
}

/** What was answered for all hosts, and which time it is, from 0, that this host comes to the task. */
function visitOf<Answer>(
  written: Task,
  shared: Map<Task, Answer[]>,
  visits: Map<Task, number>,
): { readonly answers: Answer[]; readonly visit: number } {
  const origin = written.origin ?? written;
  const visit = visits.get(origin) ?? 0;
  visits.set(origin, visit + 1);
  return { answers: kept(shared, origin, () => []), visit };
}
