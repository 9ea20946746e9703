import { formatDeadline, formatDuration } from '../core/duration-text.ts';
import { visible } from '../core/terminal-text.ts';
import { count, formatBytes, indent, nameList, oneLine, taskTitle } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { ShownProblem } from '../engine/event-error.ts';
import type { Palette } from './color.ts';
import { dangersStarted, dangersView } from './dangers.ts';
import { diffView } from './diff-view.ts';
import { problemView } from './problem-view.ts';
import { recapView } from './recap.ts';
import {
  dispatch,
  type EventHandlers,
  type Renderer,
  type RunDisplay,
  type Sink,
  type StampedEventOf,
  taskKey,
} from './renderer.ts';
import { pausedLine, wavesView } from './waves-view.ts';

export interface PlainOptions extends RunDisplay {
  readonly out: Sink;
  readonly palette: Palette;
  /** Also shows unchanged and skipped tasks, and connections. */
  readonly verbose: boolean;
  /** Shows diffs below each change. */
  readonly diff: boolean;
}

/** An unchanged wait is printed again after this time. */
const REMIND_EVERY_MS = 30_000;

/**
 * One line for each event, for logs and pipes, in a format that does not depend on any width. Lines about a host begin with its name,
 * so that `grep server2:` finds them.
 */
export class PlainRenderer implements Renderer {
  readonly #errors: ShownProblem[] = [];
  readonly #dangers: HostDanger[] = [];
  /** The heading of a play that has printed nothing yet. A play without output has no heading. */
  #heading: string | undefined;
  /** Per host and task: the reason printed at its start, which is not repeated at its end. */
  readonly #begun = new Map<string, string>();
  /** Per host and task: the last wait or progress message, and its time. */
  readonly #lastStatus = new Map<string, { readonly text: string; readonly at: number }>();

  constructor(private readonly options: PlainOptions) {}

  handle(event: StampedEvent): void {
    const begun = dangersStarted(event);
    this.#dangers.push(...begun);
    if (this.options.announces === true && begun.length > 0)
      this.#line(dangersView(begun, this.options.palette));
    dispatch(this.#handlers, event);
  }

  async end(): Promise<void> {}

  readonly #handlers: EventHandlers = {
    'run-started': (event) => {
      const sources = event.sources.map(oneLine).join(', ');
      this.#line(`fleet ${oneLine(event.command)}: ${count(event.hosts, 'host')} from ${sources}`);
    },
    'host-connected': (event) => {
      if (this.options.verbose) this.#hostLine(event.host, `connected (${formatDuration(event.durationMs)})`);
    },
    'host-lost': (event) => {
      this.#hostLine(event.host, `connection lost: ${oneLine(event.reason)}; connecting again`);
    },
    'look-finished': (event) => {
      if (!this.options.verbose) return;
      const facts = `${count(event.facts, 'fact')} of ${count(event.hosts, 'host')}`;
      this.#line(`gathered ${facts} (${formatDuration(event.durationMs)})`);
    },
    'play-started': (event) => {
      if (this.options.planOnly === true || event.hosts.length === 0) return;
      const { bold, dim } = this.options.palette;
      const hosts = `${count(event.hosts.length, 'host')}: ${nameList(event.hosts.map(oneLine))}`;
      this.#heading = `\n${bold(`Play: ${oneLine(event.play)}`)} ${dim(`(${hosts})`)}`;
    },
    'batch-started': (event) => {
      if (event.of === 1 || this.options.planOnly === true) return;
      this.#line(`batch ${event.number} of ${event.of}: ${nameList(event.hosts.map(oneLine))}`);
    },
    'waves-planned': (event) => {
      if (this.options.planOnly === true) return;
      const text = wavesView(event, this.options.palette);
      if (event.waves.length > 1 || event.strangers.length > 0) this.#line(text);
    },
    'wave-started': (event) => {
      const hosts = nameList(event.hosts.map(oneLine));
      const which = `wave ${event.number} of ${event.of}, ${oneLine(event.wave)}`;
      this.#line(`${which}: ${hosts} (${oneLine(event.because)})`);
    },
    'wave-waiting': (event) => {
      const { host, what, reason, deadlineMs } = event;
      this.#printThrottled(
        { at: event.at, host, task: `after wave ${event.number}` },
        `waiting for ${oneLine(what)}`,
        `: ${oneLine(reason)} (gives up after ${formatDeadline(deadlineMs)})`,
      );
    },
    'wave-paused': (event) => this.#line(pausedLine(event)),
    'task-started': (event) => {
      this.#begun.set(taskKey(event), event.because);
      this.#hostLine(event.host, `${taskTitle(event)}: ${oneLine(event.because)}`);
    },
    'task-waiting': (event) => {
      this.#printThrottled(
        event,
        `waiting for ${oneLine(event.what)}`,
        `: ${oneLine(event.reason)} (gives up after ${formatDeadline(event.deadlineMs)})`,
      );
    },
    'task-progress': (event) => {
      this.#printThrottled(event, oneLine(event.text), progressSuffix(event));
    },
    'task-finished': (event) => this.#taskFinished(event),
    message: (event) => {
      const text = event.text.trimEnd();
      this.#hostLine(event.host, text.includes('\n') ? `\n${indent(visible(text), '    ')}` : oneLine(text));
    },
    warning: (event) => {
      this.#line(problemView(event, this.options.palette, 'warning'));
    },
    'host-failed': (event) => {
      const isKnown = this.#errors.some(
        ({ host, message }) => host === event.host && message === event.error.message,
      );
      this.#errors.push({ host: event.host, ...event.error });
      const { code, message } = event.error;
      // The plan that follows has the complete message.
      const because = isKnown ? '' : `: ${this.options.planOnly === true ? code : oneLine(message)}`;
      this.#hostLine(event.host, `${this.options.palette.red('leaves the run')}${because}`);
    },
    'run-failed': (event) => {
      this.#errors.push(event.error);
    },
    interrupted: (event) => {
      const running =
        event.running.length === 0
          ? 'no task is running'
          : `finishing ${nameList(event.running.map(oneLine))}`;
      this.#line(this.options.palette.yellow(`interrupted: no new task is started, ${running}`));
    },
    'run-finished': (event) => {
      if (this.options.planOnly === true) return;
      this.#heading = undefined;
      this.#line('');
      this.#line(recapView(event, this.#errors, this.options.palette, this.#dangers));
    },
  };

  #taskFinished(event: StampedEventOf<'task-finished'>): void {
    const { palette, verbose, diff, planOnly } = this.options;
    const key = taskKey(event);
    const begunFor = this.#begun.get(key);
    this.#begun.delete(key);
    this.#lastStatus.delete(key);
    const isQuiet = event.status === 'unchanged' || event.status === 'skipped' || planOnly === true;
    if (isQuiet && !verbose) return;
    const words = {
      unchanged: palette.green('unchanged'),
      changed: palette.yellow('changed'),
      'would-change': palette.yellow('would change'),
      skipped: palette.cyan('skipped'),
      failed: palette.red(palette.bold('FAILED')),
      'failed-ignored': palette.red('failed, ignored'),
    } as const satisfies Record<typeof event.status, string>;
    const took = event.durationMs < 100 ? '' : ` (${formatDuration(event.durationMs)})`;
    const because = event.error?.message ?? event.because;
    const word = words[event.status] + (event.rescued === true ? ', rescued' : '');
    const why = because === begunFor ? '' : `: ${oneLine(because)}`;
    this.#hostLine(event.host, `${taskTitle(event)}: ${word}${took}${why}`);
    if (diff) for (const one of event.diff ?? []) this.#line(indent(diffView(one, palette), '    '));
    if (event.error?.fix !== undefined)
      this.#line(`    ${palette.green('fix:')} ${oneLine(event.error.fix)}`);
    const isNotable = verbose || event.status === 'failed' || event.status === 'failed-ignored';
    if (isNotable && event.output !== undefined && event.output.trim() !== '') {
      this.#line(indent(visible(event.output.trimEnd()), '    | '));
    }
    if (event.error !== undefined && event.status === 'failed' && event.rescued !== true) {
      this.#errors.push({ ...event.error, host: event.host, step: event.task });
    }
  }

  #printThrottled(
    event: { readonly at: string; readonly host: string; readonly task: string; readonly item?: string },
    text: string,
    detail: string,
  ): void {
    const at = Date.parse(event.at);
    const key = taskKey(event);
    const last = this.#lastStatus.get(key);
    if (last !== undefined && last.text === text && at - last.at < REMIND_EVERY_MS) return;
    this.#lastStatus.set(key, { text, at });
    this.#hostLine(event.host, `${taskTitle(event)}: ${text}${detail}`);
  }

  #hostLine(host: string, text: string): void {
    this.#line(`${this.options.palette.bold(`${oneLine(host)}:`)} ${text}`);
  }

  #line(text: string): void {
    if (this.#heading !== undefined) this.options.out.write(`${this.#heading}\n`);
    this.#heading = undefined;
    this.options.out.write(`${text}\n`);
  }
}

function progressSuffix(event: StampedEventOf<'task-progress'>): string {
  const { done, total, unit } = event;
  if (done === undefined) return '';
  const format = unit === 'bytes' ? formatBytes : String;
  if (total === undefined || total === 0) return `: ${format(done)}`;
  return `: ${format(done)} of ${format(total)} (${Math.floor((done / total) * 100)} %)`;
}
