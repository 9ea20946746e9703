import { formatDeadline } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { count, oneLine, taskTitle } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/event-error.ts';
import { dangersBegun } from './dangers.ts';
import { progressText } from './play-board.ts';
import { dispatch, type EventHandlers, type StampedEventOf, taskKey, untoldProgress } from './renderer.ts';

type AtWork = StampedEventOf<'task-started' | 'task-waiting' | 'task-progress'>;

const nothing = (): void => {};

/** What is known of a cluster while it is in work: what it does now, its errors, warnings and dangers. Dropped when it has ended. */
export class ClusterWork {
  readonly faults: ShownProblem[] = [];
  readonly dangers: HostDanger[] = [];
  /** The first warning of each code. */
  readonly warnings = new Map<string, ShownProblem>();
  /** What each running task does, by host, task and item. */
  readonly #tasks = new Map<string, { readonly host: string; readonly text: string }>();
  readonly #reached = new Set<string>();
  #hosts = 0;
  #changed = 0;
  /** The part of the play that runs. */
  #part: string | undefined;
  /** What the next wave waits for. */
  #awaited: string | undefined;

  constructor(readonly since: number) {}

  handle(event: StampedEvent): void {
    const problem = problemIn(event);
    if (problem !== undefined) this.faults.push(problem);
    this.dangers.push(...dangersBegun(event));
    dispatch(this.#handlers, event);
  }

  /** How far it is and what it does, each as one short text. */
  now(): readonly string[] {
    const doing = [...this.#tasks.values()].at(-1)?.text ?? this.#awaited;
    const looking =
      this.#part === undefined && this.#hosts > 0
        ? [`${this.#reached.size} of ${count(this.#hosts, 'host')} reached`]
        : [];
    return [
      ...(this.#part === undefined || this.#part === '' ? looking : [this.#part]),
      ...(this.#changed > 0 ? [`${this.#changed} changed`] : []),
      ...(doing === undefined ? [] : [doing]),
    ];
  }

  readonly #handlers: EventHandlers = {
    ...untoldProgress,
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
    'task-started': (event) => this.#does(event),
    'task-waiting': (event) => {
      const { what, reason, deadlineMs } = event;
      this.#does(
        event,
        `waiting up to ${formatDeadline(deadlineMs)} for ${oneLine(what)}: ${oneLine(reason)}`,
      );
    },
    'task-progress': (event) => this.#does(event, progressText(event)),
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

  #does(event: AtWork, detail?: string): void {
    const text = `${oneLine(event.host)}: ${taskTitle(event)}`;
    this.#tasks.set(taskKey(event), {
      host: event.host,
      text: detail === undefined ? text : `${text} · ${detail}`,
    });
  }
}
