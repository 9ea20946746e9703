import { formatDeadline, formatDuration } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { count, formatBytes, oneLine, taskTitle } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Palette } from './color.ts';
import { alignRows, type LiveContent, type Row, STOPPING } from './live-list.ts';
import { dispatch, type EventHandlers, ignoredProgress, type StampedEventOf, taskKey } from './renderer.ts';

type Finished = StampedEventOf<'task-finished'>;
type TaskActivity = StampedEventOf<'task-started' | 'task-waiting' | 'task-progress'>;

interface HostState {
  readonly name: string;
  /** The running tasks. */
  readonly atWork: Map<string, { title: string; detail?: string; deadlineMs?: number; since: number }>;
  readonly changes: string[];
  unchanged: number;
  ended: number;
  startedAt: number | undefined;
  lastAt: number;
  failure: string | undefined;
}

/** With more changes than this, the row of a finished host only counts them. */
const MOST_CHANGES = 6;

const nothing = (): void => {};

/** The content of a live list for a running play: each host with its task, wait condition and elapsed time. */
export class PlayBoard implements LiveContent {
  readonly #play: string;
  readonly #hosts = new Map<string, HostState>();
  readonly #now: () => number;
  readonly #startedAt: number;
  #batch: string | undefined;
  /** The conditions for the next wave that do not hold yet, by host. */
  readonly #awaited = new Map<string, string>();
  #stopping = false;
  #endedAt: number | undefined;

  constructor(
    start: StampedEventOf<'play-started'>,
    private readonly palette: Palette,
    now: () => number,
  ) {
    this.#play = start.play;
    this.#now = now;
    this.#startedAt = Date.parse(start.at);
    for (const name of start.hosts) this.#host(name);
  }

  handle(event: StampedEvent): void {
    dispatch(this.#handlers, event);
  }

  close(at: number): void {
    this.#endedAt = at;
  }

  /** Shows in the title that Ctrl-C was pressed. */
  stopping(): void {
    this.#stopping = true;
  }

  hasFailed(): boolean {
    return [...this.#hosts.values()].some((host) => host.failure !== undefined);
  }

  title(): string {
    const { bold, dim, yellow, red } = this.palette;
    const hosts = [...this.#hosts.values()];
    const changed = hosts.filter((host) => host.changes.length > 0 && host.failure === undefined).length;
    const failed = hosts.filter((host) => host.failure !== undefined).length;
    const isOver = this.#endedAt !== undefined;
    const parts = [
      count(hosts.length, 'host'),
      ...(this.#batch === undefined || isOver ? [] : [this.#batch]),
      ...(isOver ? [] : [...this.#awaited.values()].slice(-1)),
      ...(changed > 0 ? [yellow(`${changed} changed`)] : isOver && failed === 0 ? ['nothing to change'] : []),
      ...(failed > 0 ? [red(`${failed} failed`)] : []),
      dim(formatDuration((this.#endedAt ?? this.#now()) - this.#startedAt)),
      ...(this.#stopping && !isOver ? [yellow(STOPPING)] : []),
    ];
    return `${bold(oneLine(this.#play))}  ${parts.join(dim(' · '))}`;
  }

  rows(most: number): readonly Row[] {
    const all = [...this.#hosts.values()];
    const notable = this.#endedAt === undefined ? all : all.filter((host) => isNotable(host));
    const aligned = (hosts: readonly HostState[]): readonly Row[] =>
      alignRows(
        hosts.map((host) => ({ name: oneLine(host.name), ...this.#row(host) })),
        this.palette,
      );
    if (notable.length <= most) return aligned(notable);
    // Failed hosts first, then those that have worked longest, then finished ones, then waiting ones.
    const chosen = new Set([...notable].sort((a, b) => this.#rank(a) - this.#rank(b)).slice(0, most - 1));
    const rest = notable.filter((host) => !chosen.has(host));
    return [...aligned(notable.filter((host) => chosen.has(host))), this.#restRow(rest)];
  }

  readonly #handlers: EventHandlers = {
    ...ignoredProgress,
    'host-lost': (event) => {
      const host = this.#hosts.get(event.host);
      for (const work of host?.atWork.values() ?? [])
        work.detail = `connection lost: ${oneLine(event.reason)}`;
    },
    'batch-started': (event) => {
      this.#batch = event.of === 1 ? undefined : `batch ${event.number} of ${event.of}`;
    },
    'wave-started': (event) => {
      this.#batch = `wave ${event.number} of ${event.of}: ${oneLine(event.wave)}`;
      this.#awaited.clear();
    },
    'wave-waiting': (event) => {
      this.#awaited.set(event.host, `waiting for ${oneLine(event.what)}: ${oneLine(event.reason)}`);
    },
    'task-started': (event) => {
      this.#atWork(event);
    },
    'task-waiting': (event) => {
      const work = this.#atWork(event);
      work.detail = `waiting for ${oneLine(event.what)}: ${oneLine(event.reason)}`;
      work.deadlineMs = event.deadlineMs;
    },
    'task-progress': (event) => {
      this.#atWork(event).detail = progressText(event);
    },
    'task-finished': (event) => this.#finished(event),
    message: nothing,
    warning: nothing,
    'host-failed': (event) => {
      const host = this.#hosts.get(event.host);
      if (host === undefined) return;
      host.failure ??= oneLine(event.error.message);
      host.atWork.clear();
    },
    interrupted: () => this.stopping(),
    'run-finished': nothing,
  };

  #finished(event: Finished): void {
    const host = this.#host(event.host);
    host.atWork.delete(taskKey(event));
    host.lastAt = Date.parse(event.at);
    host.startedAt ??= host.lastAt - event.durationMs;
    host.ended += 1;
    if (event.status === 'unchanged') host.unchanged += 1;
    if (event.status === 'changed' || event.status === 'would-change') host.changes.push(taskTitle(event));
    if (event.status === 'failed' && event.rescued !== true) {
      host.failure ??= `${taskTitle(event)}: ${oneLine(event.error?.message ?? event.because)}`;
    }
  }

  #atWork(event: TaskActivity) {
    const host = this.#host(event.host);
    const since = Date.parse(event.at);
    host.startedAt ??= since;
    return kept(host.atWork, taskKey(event), () => ({ title: taskTitle(event), since }));
  }

  #host(name: string): HostState {
    return kept(this.#hosts, name, () => ({
      name,
      atWork: new Map(),
      changes: [],
      unchanged: 0,
      ended: 0,
      startedAt: undefined,
      lastAt: 0,
      failure: undefined,
    }));
  }

  #row(host: HostState): Row {
    const { dim, red, yellow } = this.palette;
    if (host.failure !== undefined) return { state: 'failed', text: red(host.failure) };
    const [work] = [...host.atWork.values()].slice(-1);
    if (work !== undefined && this.#endedAt === undefined) {
      const clock = formatDuration(this.#now() - work.since);
      const until = work.deadlineMs === undefined ? clock : `${clock} of ${formatDeadline(work.deadlineMs)}`;
      const detail = work.detail === undefined ? '' : ` ${dim('·')} ${work.detail}`;
      return { state: 'working', text: `${dim(until.padStart(5))}  ${work.title}${detail}` };
    }
    const done = [
      ...(host.changes.length > 0 ? [yellow(`${host.changes.length} changed`)] : []),
      ...(host.unchanged > 0 ? [`${host.unchanged} unchanged`] : []),
    ].join(dim(', '));
    if (this.#endedAt === undefined) {
      return host.ended === 0 ? { state: 'waiting', text: dim('waiting') } : { state: 'done', text: done };
    }
    const took = dim(formatDuration(host.lastAt - (host.startedAt ?? host.lastAt)).padStart(5));
    const changes = host.changes.length > MOST_CHANGES ? '' : `${dim(':')} ${host.changes.join(dim(', '))}`;
    return { state: 'done', text: `${took}  ${yellow(`${host.changes.length} changed`)}${changes}` };
  }

  #restRow(rest: readonly HostState[]): Row {
    const atWork = rest.filter((host) => host.atWork.size > 0).length;
    const over = rest.filter((host) => host.atWork.size === 0 && host.ended > 0).length;
    const parts = [
      ...(atWork > 0 ? [`${atWork} running`] : []),
      ...(over > 0 ? [`${over} ${this.#endedAt === undefined ? 'done' : 'changed'}`] : []),
      ...(rest.length - atWork - over > 0 ? [`${rest.length - atWork - over} waiting`] : []),
    ];
    return {
      state: this.#endedAt === undefined && atWork > 0 ? 'working' : 'done',
      text: this.palette.dim(`and ${count(rest.length, 'more host')}: ${parts.join(', ')}`),
    };
  }

  #rank(host: HostState): number {
    if (host.failure !== undefined) return 0;
    const [work] = host.atWork.values();
    if (work !== undefined) return work.since;
    return host.ended > 0 ? Number.MAX_SAFE_INTEGER - 1 : Number.MAX_SAFE_INTEGER;
  }
}

/** Whether the row of a host stays after the play. */
function isNotable(host: HostState): boolean {
  return host.changes.length > 0 || host.failure !== undefined;
}

/** `uploading █████░░░░░ 34.0 MB of 68.0 MB` */
export function progressText(event: StampedEventOf<'task-progress'>): string {
  const { done, total, unit } = event;
  const text = oneLine(event.text);
  if (done === undefined) return text;
  const format = unit === 'bytes' ? formatBytes : String;
  return total === undefined || total === 0
    ? `${text} ${format(done)}`
    : `${text} ${progressBar(done / total)} ${format(done)} of ${format(total)}`;
}

function progressBar(share: number): string {
  const filled = Math.round(Math.min(1, Math.max(0, share)) * 10);
  return '█'.repeat(filled) + '░'.repeat(10 - filled);
}
