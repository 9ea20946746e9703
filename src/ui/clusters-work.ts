import { formatDeadline } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { count, oneLine, taskTitle } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/event-error.ts';
import { dangersStarted } from './dangers.ts';
import { progressText } from './play-board.ts';
import { dispatch, type EventHandlers, ignoredProgress, type StampedEventOf, taskKey } from './renderer.ts';

type TaskActivity = StampedEventOf<'task-started' | 'task-waiting' | 'task-progress'>;

const nothing = (): void => {};

/** The live state of a running cluster: current tasks, errors, warnings and dangers. Discarded when the cluster ends. */
export class ClusterWork {
  readonly errors: ShownProblem[] = [];
  readonly dangers: HostDanger[] = [];
  /** The first warning of each code. */
  readonly warnings = new Map<string, ShownProblem>();
  /** The status text of each running task, by host, task and item. */
  readonly #tasks = new Map<string, { readonly host: string; readonly text: string }>();
  readonly #reached = new Set<string>();
  #hosts = 0;
  #changed = 0;
  /** The current batch or wave. */
  #part: string | undefined;
  /** The condition that the next wave waits for. */
  #awaited: string | undefined;

  constructor(readonly since: number) {}

  handle(event: StampedEvent): void {
    const problem = problemIn(event);
    if (problem !== undefined) this.errors.push(problem);
    this.dangers.push(...dangersStarted(event));
    dispatch(this.#handlers, event);
  }

  /** Short strings for the progress and the current task. */
  now(): readonly string[] {
    const doing = [...this.#tasks.values()].at(-1)?.text ?? this.#awaited;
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
    },
    'batch-started': (event) => {
      this.#part = event.of === 1 ? '' : `batch ${event.number} of ${event.of}`;
    },
    'wave-started': (event) => {
      this.#part = `wave ${event.number} of ${event.of}`;
      this.#awaited = undefined;
    },
    'wave-waiting': (event) => {
      this.#awaited = `${oneLine(event.host)}: waiting for ${oneLine(event.what)}: ${oneLine(event.reason)}`;
    },
    'task-started': (event) => this.#setActivity(event),
    'task-waiting': (event) => {
      const { what, reason, deadlineMs } = event;
      this.#setActivity(
        event,
        `waiting up to ${formatDeadline(deadlineMs)} for ${oneLine(what)}: ${oneLine(reason)}`,
      );
    },
    'task-progress': (event) => this.#setActivity(event, progressText(event)),
    'task-finished': (event) => {
      this.#tasks.delete(taskKey(event));
      if (event.status === 'changed' || event.status === 'would-change') this.#changed += 1;
    },
    message: nothing,
    warning: (event) => {
      const { code, message, fix, host, step, where } = event;
      kept(this.warnings, code, () => ({ code, message, fix, host, step, where }));
    },
    'host-failed': (event) => {
      for (const [key, { host }] of this.#tasks) if (host === event.host) this.#tasks.delete(key);
    },
    'run-finished': nothing,
  };

  #setActivity(event: TaskActivity, detail?: string): void {
    const text = `${oneLine(event.host)}: ${taskTitle(event)}`;
    this.#tasks.set(taskKey(event), {
      host: event.host,
      text: detail === undefined ? text : `${text} · ${detail}`,
    });
  }
}
