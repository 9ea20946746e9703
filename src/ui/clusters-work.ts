import { formatDeadline } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { TransferRate } from '../core/transfer-rate.ts';
import { count, oneLine } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/events/event-error.ts';
import { dangersStarted } from './dangers.ts';
import {
  dispatch,
  type EventHandlers,
  ignoredProgress,
  type StampedEventOf,
  taskKey,
  waitKey,
} from './renderer.ts';
import { imperativeOf } from './task-words.ts';
import { isComplete, progressText } from './transfer-text.ts';

type TaskActivity = StampedEventOf<'task-started' | 'task-waiting' | 'task-progress'>;

interface RunningTask {
  readonly host: string;
  readonly title: string;
  readonly rate: TransferRate;
  wait?: string | undefined;
  progress?: StampedEventOf<'task-progress'>;
}

const nothing = (): void => {};

/** The live state of a running cluster: current tasks, errors, warnings and dangers. Discarded when the cluster ends. */
export class ClusterWork {
  readonly errors: ShownProblem[] = [];
  readonly dangers: HostDanger[] = [];
  /** The first warning of each code. */
  readonly warnings = new Map<string, ShownProblem>();
  /** By host, task and item. */
  readonly #tasks = new Map<string, RunningTask>();
  readonly #reached = new Set<string>();
  #hosts = 0;
  #changed = 0;
  /** The current batch or wave. */
  #part: string | undefined;
  /** The conditions that the next wave waits for. */
  readonly #awaited = new Map<string, string>();

  constructor(readonly since: number) {}

  handle(event: StampedEvent): void {
    const problem = problemIn(event);
    if (problem !== undefined) this.errors.push(problem);
    this.dangers.push(...dangersStarted(event));
    dispatch(this.#handlers, event);
  }

  /** What a host or the next wave waits for. */
  get wait(): string | undefined {
    return (
      [...this.#tasks.values()].find(({ wait }) => wait !== undefined)?.wait ??
      [...this.#awaited.values()].at(-1)
    );
  }

  /** Short strings for the progress, and for a wait or else the latest task. */
  status(now: number): readonly string[] {
    const latest = [...this.#tasks.values()].at(-1);
    const doing = this.wait ?? (latest && taskText(latest, now));
    const connecting =
      this.#part === undefined && this.#hosts > 0
        ? [`${this.#reached.size} of ${count(this.#hosts, 'host')} reached`]
        : [];
    return [
      ...(this.#part === undefined || this.#part === '' ? connecting : [this.#part]),
      ...(this.#changed > 0 ? [`${this.#changed} changed`] : []),
      ...(doing === undefined ? [] : [doing]),
    ];
  }

  readonly #handlers: EventHandlers = {
    ...ignoredProgress,
    'run-started': (event) => {
      // A plan that is confirmed and the run after it are two runs.
      this.#hosts = event.hosts;
      this.#reached.clear();
      this.#part = undefined;
    },
    'host-connected': (event) => {
      this.#reached.add(event.host);
    },
    'play-started': () => {
      this.#part = '';
      this.#awaited.clear();
    },
    'batch-started': (event) => {
      this.#part = event.of === 1 ? '' : `batch ${event.number} of ${event.of}`;
    },
    'wave-started': (event) => {
      this.#part = `wave ${event.number} of ${event.of}`;
      this.#awaited.clear();
    },
    'wave-waiting': (event) => {
      const text = `${oneLine(event.host)}: waiting for ${oneLine(event.what)}: ${oneLine(event.reason)}`;
      this.#awaited.set(waitKey(event), text);
    },
    'task-started': (event) => {
      // The tasks of one batch report their ends together, but run one after the other.
      this.#endTasksOf(event.host);
      this.#taskOf(event);
    },
    'task-waiting': (event) => {
      const { what, reason, deadlineMs } = event;
      const awaited = `${oneLine(what)}: ${oneLine(reason)}`;
      this.#taskOf(event).wait =
        `${oneLine(event.host)}: waiting up to ${formatDeadline(deadlineMs)} for ${awaited}`;
    },
    'wait-ended': (event) => {
      const task = this.#tasks.get(waitKey(event));
      if (task !== undefined) task.wait = undefined;
      this.#awaited.delete(waitKey(event));
    },
    'task-progress': (event) => {
      const task = this.#taskOf(event);
      task.wait = undefined;
      task.progress = isComplete(event) ? undefined : event;
      task.rate.report(event.done ?? 0, Date.parse(event.at));
    },
    'task-finished': (event) => {
      this.#tasks.delete(taskKey(event));
      if (event.status === 'changed' || event.status === 'would-change') this.#changed += 1;
    },
    message: nothing,
    warning: (event) => {
      const { code, message, fix, host, step, where } = event;
      kept(this.warnings, code, () => ({ code, message, fix, host, step, where }));
    },
    'host-failed': (event) => this.#endTasksOf(event.host),
    'run-finished': nothing,
  };

  #endTasksOf(name: string): void {
    for (const [key, { host }] of this.#tasks) if (host === name) this.#tasks.delete(key);
  }

  #taskOf(event: TaskActivity): RunningTask {
    // A task runs only after the conditions for its wave are met.
    this.#awaited.clear();
    return kept(this.#tasks, taskKey(event), () => ({
      host: event.host,
      title: imperativeOf(event),
      rate: new TransferRate(),
    }));
  }
}

/** The amounts of a transfer come before the title, because a long line is cut. */
function taskText({ host, title, progress, rate }: RunningTask, now: number): string {
  const amounts = progress === undefined ? '' : `${progressText(progress, rate.bytesPerSecond(now))} · `;
  return `${oneLine(host)}: ${amounts}${title}`;
}
