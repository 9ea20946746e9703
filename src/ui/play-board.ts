import { formatDeadline, formatDuration } from '../core/duration-text.ts';
import { hostsInWords } from '../core/host-names.ts';
import { kept } from '../core/once-per.ts';
import { shortReason } from '../core/shortened.ts';
import { TransferRate } from '../core/transfer-rate.ts';
import { count, oneLine, taskTitle } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import { isFailedLogin, problemIn } from '../engine/events/event-error.ts';
import type { Palette } from './color.ts';
import type { Frame, LiveContent, Row, Summary } from './live-content.ts';
import { isPassedOn } from './problem-view.ts';
import {
  dispatch,
  type EventHandlers,
  ignoredProgress,
  type StampedEventOf,
  taskKey,
  waitKey,
} from './renderer.ts';
import { historyLines, type StageEntry } from './stage-history.ts';
import { imperativeOf } from './task-words.ts';
import { isComplete, progressText } from './transfer-text.ts';

type Finished = StampedEventOf<'task-finished'>;
type TaskActivity = StampedEventOf<'task-started' | 'task-waiting' | 'task-progress'>;

/** The event that begins a stage: a play, or one wave of a rolling play. */
export type StageStart = StampedEventOf<'play-started' | 'wave-started'>;

/** A running task, or a condition for the next wave. */
interface Activity {
  readonly title: string;
  readonly rate: TransferRate;
  since: number;
  wait?: { readonly what: string; readonly reason: string; readonly deadlineMs: number } | undefined;
  progress?: StampedEventOf<'task-progress'> | undefined;
}

interface HostState {
  readonly name: string;
  readonly activities: Map<string, Activity>;
  changed: number;
  hasBegun: boolean;
  /** Why the connection broke, until the host reports again. */
  lost?: string | undefined;
  failure?: {
    readonly cause: Finished | undefined;
    readonly code: string | undefined;
    readonly reason: string;
  };
  /** The last failed task whose `rescue` ran. */
  rescued?: Finished;
}

/** A task that has changed something or failed. A host that has failed outside of a task has no event. */
interface Ended extends Omit<StageEntry, 'text'> {
  readonly event: Finished | undefined;
}

/** More hosts are written as ranges. */
const MOST_NAMES = 4;
/** Longer lists of hosts are only counted, so that the sentence after them is easy to find. */
const LONGEST_NAMES = 72;

const nothing = (): void => {};

/**
 * One stage of a run on a terminal: each host with its task, or with what it waits for. A play becomes a stage when a host acts, waits
 * or fails in it. Until then it may be the play of an unused feature, so its name is not shown.
 */
export class PlayBoard implements LiveContent {
  readonly #hosts = new Map<string, HostState>();
  readonly #history: Ended[] = [];
  #isStage: boolean;
  #batch: string | undefined;

  constructor(
    private readonly start: StageStart,
    private readonly palette: Palette,
    private readonly now: () => number,
  ) {
    this.#isStage = start.kind === 'wave-started';
    for (const name of start.hosts) this.#host(name);
  }

  handle(event: StampedEvent): void {
    dispatch(this.#handlers, event);
  }

  includes(host: string): boolean {
    return this.start.hosts.includes(host);
  }

  frame(): Frame {
    const clock = this.#clock(this.now());
    if (!this.#isStage) {
      const rows = this.#rows().filter(({ state }) => state === 'waiting');
      return { title: `Checking ${this.#hostCount()}`, details: [clock], rows, noun: 'host' };
    }
    const batch = this.#batch === undefined ? [] : [this.#batch];
    return { ...this.#heading([...batch, ...this.#failedCount(), clock]), rows: this.#rows(), noun: 'host' };
  }

  /** What stays on the screen: the changes and failures, in their order. `undefined` if the play was no stage. */
  summary(at: number, isInterrupted = false): Summary | undefined {
    if (!this.#isStage) return undefined;
    const failed = this.#failedCount();
    const interrupted = isInterrupted ? [this.palette.yellow('interrupted')] : [];
    return {
      ...this.#heading([...failed, ...interrupted, this.#clock(at)]),
      rows: this.#historyRows(),
      noun: 'line',
      outcome: failed.length > 0 ? 'failed' : isInterrupted ? 'interrupted' : 'done',
    };
  }

  readonly #handlers: EventHandlers = {
    ...ignoredProgress,
    'host-connected': (event) => {
      const host = this.#hosts.get(event.host);
      if (host !== undefined) host.lost = undefined;
    },
    'host-lost': (event) => {
      const host = this.#hosts.get(event.host);
      if (host !== undefined) host.lost = oneLine(event.reason);
    },
    'batch-started': (event) => {
      this.#batch = event.of === 1 ? undefined : `batch ${event.number} of ${event.of}`;
    },
    'wave-waiting': (event) => this.#waits(this.#activity(event, waitKey(event), ''), event),
    'task-started': (event) => {
      // The tasks of one batch report their ends together, but run one after the other.
      this.#host(event.host).activities.clear();
      if (event.summary?.minor !== true) this.#taskActivity(event);
    },
    'task-waiting': (event) => this.#waits(this.#taskActivity(event), event),
    'wait-ended': (event) => {
      const { activities } = this.#host(event.host);
      const activity = activities.get(waitKey(event));
      if (event.task === undefined) activities.delete(waitKey(event));
      else if (activity !== undefined) activity.wait = undefined;
    },
    'task-progress': (event) => {
      const activity = this.#taskActivity(event);
      activity.wait = undefined;
      activity.progress = isComplete(event) ? undefined : event;
      activity.rate.report(event.done ?? 0, Date.parse(event.at));
    },
    'task-finished': (event) => this.#finished(event),
    message: nothing,
    warning: nothing,
    'host-failed': ({ host, error }) => this.#failed(host, undefined, error.code, error.message),
    'run-finished': nothing,
  };

  #finished(event: Finished): void {
    const host = this.#host(event.host);
    host.activities.delete(taskKey(event));
    host.hasBegun = true;
    host.lost = undefined;
    if (event.error?.code === 'INTERRUPTED') return;
    if (event.status === 'changed' || event.status === 'would-change') {
      if (event.summary?.minor === true) return;
      this.#isStage = true;
      host.changed += 1;
      this.#history.push({ host: event.host, isFailure: false, event });
    } else if (event.status === 'failed' && event.rescued === true) {
      this.#isStage = true;
      host.rescued = event;
      this.#history.push({ host: event.host, isFailure: true, event });
    } else if (event.status === 'failed') {
      const problem = problemIn(event);
      const cause = problem !== undefined && isPassedOn(problem) ? (host.rescued ?? event) : event;
      this.#failed(
        event.host,
        isFailedLogin(cause.error) ? undefined : cause,
        event.error?.code,
        reasonOf(cause),
      );
    }
  }

  #failed(name: string, cause: Finished | undefined, code: string | undefined, reason: string): void {
    const host = this.#host(name);
    host.activities.clear();
    if (code === 'INTERRUPTED' || host.failure !== undefined) return;
    this.#isStage = true;
    host.failure = { cause, code, reason: firstLine(reason) };
    if (cause?.rescued !== true) this.#history.push({ host: name, isFailure: true, event: cause });
  }

  #waits(activity: Activity, event: StampedEventOf<'task-waiting' | 'wave-waiting'>): void {
    // A deadline counts from the start of its wait, not of the task.
    if (activity.wait?.what !== event.what) activity.since = Date.parse(event.at);
    activity.wait = event;
    activity.progress = undefined;
  }

  #taskActivity(event: TaskActivity): Activity {
    return this.#activity(event, taskKey(event), imperativeOf(event));
  }

  #activity(event: { readonly host: string; readonly at: string }, key: string, title: string): Activity {
    const host = this.#host(event.host);
    this.#isStage = true;
    host.lost = undefined;
    return kept(host.activities, key, () => ({
      title,
      since: Date.parse(event.at),
      rate: new TransferRate(),
    }));
  }

  #host(name: string): HostState {
    return kept(this.#hosts, name, () => ({
      name: oneLine(name),
      activities: new Map(),
      changed: 0,
      hasBegun: false,
    }));
  }

  #heading(details: readonly string[]): Pick<Frame, 'title' | 'details'> {
    const { start } = this;
    const wave =
      start.kind === 'wave-started' ? [`wave ${start.number} of ${start.of}: ${oneLine(start.wave)}`] : [];
    return { title: oneLine(start.play), details: [...wave, this.#hostCount(), ...details] };
  }

  #hostCount(): string {
    return count(this.start.hosts.length, 'host');
  }

  #failedCount(): readonly string[] {
    const { length } = [...this.#hosts.values()].filter(({ failure }) => failure !== undefined);
    return length === 0 ? [] : [this.palette.red(`${length} failed`)];
  }

  #clock(at: number): string {
    return this.palette.dim(formatDuration(at - Date.parse(this.start.at)));
  }

  #rows(): readonly Row[] {
    return [...this.#hosts.values()].map((host) => ({ name: host.name, ...this.#row(host) }));
  }

  #row({ failure, lost, activities, hasBegun, changed }: HostState): Row {
    const { dim, red } = this.palette;
    if (failure !== undefined) {
      const task = failure.cause === undefined ? '' : `${taskTitle(failure.cause)} `;
      return { state: 'failed', text: red(`${task}failed: ${failure.reason}`) };
    }
    if (lost !== undefined)
      return { state: 'waiting', text: `reconnecting after a lost connection: ${lost}` };
    const activity = [...activities.values()].at(-1);
    if (activity !== undefined) return this.#activityRow(activity);
    if (!hasBegun) return { state: 'queued', text: dim('queued') };
    return { state: 'done', text: dim(changed === 0 ? 'no changes' : count(changed, 'change')) };
  }

  #activityRow({ title, since, wait, progress, rate }: Activity): Row {
    const { dim } = this.palette;
    const clock = formatDuration(this.now() - since);
    if (wait !== undefined) {
      const until = dim(`${clock} of ${formatDeadline(wait.deadlineMs)}`);
      return {
        state: 'waiting',
        text: `${until}  waiting for ${oneLine(wait.what)}: ${shortReason(wait.reason)}`,
      };
    }
    // The amounts come first, because a long title is cut.
    const amounts = progress === undefined ? [] : [progressText(progress, rate.bytesPerSecond(this.now()))];
    return { state: 'running', text: `${dim(clock.padEnd(4))}  ${[...amounts, title].join(dim(' · '))}` };
  }

  #historyRows(): readonly Row[] {
    const entries = this.#history.map((ended) => ({ ...ended, text: this.#historyText(ended) }));
    return historyLines(entries).map((alike) => {
      const [{ text, isFailure, event }] = alike;
      if (!isFailure && event?.summary?.hostless === true) return { state: 'done', text };
      const named = new Set(alike.map(({ host }) => host));
      const hosts = [...this.#hosts.keys()].filter((host) => named.has(host));
      return this.#hostsRow(isFailure ? 'failed' : 'done', hosts, text);
    });
  }

  /** The recap gives the reason of a failed host, but not of a rescued task. */
  #historyText({ host, isFailure, event }: Ended): string {
    const { red, yellow } = this.palette;
    const { failure } = this.#host(host);
    if (event !== undefined && !isFailure) return changeText(event);
    if (event !== undefined && event !== failure?.cause) {
      const outcome = failure === undefined ? 'failed and was rescued' : 'failed';
      return yellow(`${taskTitle(event)} ${outcome}: ${firstLine(reasonOf(event))}`);
    }
    const words = [event && taskTitle(event), 'failed', failure?.code && `(${oneLine(failure.code)})`];
    return red(words.filter(Boolean).join(' '));
  }

  #hostsRow(state: Row['state'], hosts: readonly string[], text: string): Row {
    const names = hosts.length <= MOST_NAMES ? hosts.map(oneLine).join(', ') : hostsInWords(hosts);
    const fits = hosts.length === 1 || names.length <= LONGEST_NAMES;
    return { state, text: `${this.palette.bold(`${fits ? names : count(hosts.length, 'host')}:`)} ${text}` };
  }
}

function changeText(event: Finished): string {
  return event.summary === undefined ? taskTitle(event) : oneLine(event.summary.past);
}

function reasonOf(event: Finished): string {
  return event.error?.message ?? event.because;
}

function firstLine(text: string): string {
  return oneLine(text.trim().split('\n', 1)[0] ?? '');
}
