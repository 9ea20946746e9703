import { formatDuration } from '../core/duration-text.ts';
import { hostRanges } from '../core/host-names.ts';
import { visible } from '../core/terminal-text.ts';
import { count, indent, nameList, oneLine, taskTitle } from '../core/wording.ts';
import { dangerKey, type HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/events/event-error.ts';
import { stepNamed } from '../k3s/all-steps/step-library.ts';
import { k3sFailedStep } from '../k3s/upgrade/failed.ts';
import type { Palette } from './color.ts';
import { dangersStarted, dangersView } from './dangers.ts';
import { GroupedLines } from './grouped-lines.ts';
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
import { RunningWork } from './running-work.ts';
import { taskLines } from './task-lines.ts';
import { pausedLine, wavesView } from './waves-view.ts';

export interface PlainOptions extends RunDisplay {
  readonly out: Sink;
  readonly palette: Palette;
  /** Also shows reasons, times, unchanged and skipped tasks, and connections. Hosts share no lines. */
  readonly verbose: boolean;
  /** Shows diffs below each change. */
  readonly diff: boolean;
}

/** After this time without a line, the log says what is still running. */
export const MAX_SILENCE_MS = 30_000;

/** Up to this number of hosts a line has every name in full. */
const MAX_FULL_NAMES = 10;

/**
 * One line for each change, for logs and pipes, in a format that does not depend on any width. A line about hosts begins with their
 * names: `server-1, agent-1: enabled IP forwarding`.
 */
export class PlainRenderer implements Renderer {
  readonly #errors: ShownProblem[] = [];
  readonly #dangers: HostDanger[] = [];
  readonly #lines = new GroupedLines((text) => this.#write(text));
  readonly #work: RunningWork;
  /** The heading of a play that has printed nothing yet. A play without output has no heading. */
  #heading: string | undefined;
  /** The plays of fleet's own commands mean nothing to the user. */
  #showsPlays = true;
  #waves: StampedEventOf<'waves-planned'>['waves'] = [];
  #installs = false;
  /** False if the first wave had no line, because it seemed to be the only one. */
  #numbersWaves = true;
  /** Per host and task: the reason printed at its start, which is not repeated at its end. */
  readonly #begun = new Map<string, string>();
  /** Per host: its last change. The items of a loop in a built-in task all have the same line. */
  readonly #lastChange = new Map<string, string>();
  #silence: NodeJS.Timeout | undefined;

  constructor(private readonly options: PlainOptions) {
    this.#work = new RunningWork(
      {
        print: (host, text) => this.#hostLine(host, text),
        withdraw: (host, text) => this.#lines.withdraw(host, text),
      },
      options.verbose,
    );
  }

  handle(event: StampedEvent): void {
    const problem = problemIn(event);
    dispatch(this.#handlers, event);
    if (problem !== undefined) this.#errors.push(problem);
    for (const danger of dangersStarted(event)) this.#dangerStarted(danger);
    if (event.kind === 'wave-paused' || event.kind === 'run-finished') this.#stopTimers();
    else this.#silence ??= this.#watchSilence();
  }

  /** Writes before it returns, so that it can be called while the process exits. */
  async end(): Promise<void> {
    this.#lines.flush();
    this.#stopTimers();
  }

  print(text: string): void {
    this.#lines.flush();
    this.options.out.write(text);
  }

  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    this.#lines.flush();
    clearInterval(this.#silence);
    return ask().finally(() => {
      clearInterval(this.#silence);
      this.#silence &&= this.#watchSilence();
    });
  }

  readonly #handlers: EventHandlers = {
    'run-started': (event) => {
      this.#showsPlays = this.options.verbose || event.command === 'play';
      // The plan of the same run has printed the header.
      if (event.sequence > 1) return;
      const sources = event.sources.map(oneLine).join(', ');
      this.#line(`fleet ${oneLine(event.command)}: ${count(event.hosts, 'host')} from ${sources}`);
    },
    'host-connected': (event) => {
      // A held line may say that the host is being connected again.
      this.#lines.flush();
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
      this.#nextHosts(event.hosts);
      if (this.options.planOnly === true || event.hosts.length === 0 || !this.#showsPlays) return;
      const { bold, dim } = this.options.palette;
      const hosts = `${count(event.hosts.length, 'host')}: ${nameList(event.hosts.map(oneLine))}`;
      this.#heading = `\n${bold(`Play: ${oneLine(event.play)}`)} ${dim(`(${hosts})`)}`;
    },
    'batch-started': (event) => {
      this.#nextHosts(event.hosts);
      if (event.of === 1 || this.options.planOnly === true) return;
      this.#line(`batch ${event.number} of ${event.of}: ${nameList(event.hosts.map(oneLine))}`);
    },
    'stages-planned': () => {},
    'waves-planned': (event) => this.#wavesPlanned(event),
    'wave-started': (event) => this.#waveStarted(event),
    'wave-waiting': (event) => this.#work.waiting(event),
    'wave-paused': (event) => {
      this.#work.clear();
      this.#line(pausedLine(event));
    },
    'task-started': (event) => {
      this.#work.started(event);
      if (!this.options.verbose) return;
      this.#begun.set(taskKey(event), event.because);
      this.#hostLine(event.host, `${taskTitle(event)}: ${oneLine(event.because)}`);
    },
    'task-waiting': (event) => this.#work.waiting(event),
    'wait-ended': (event) => this.#work.waitEnded(event),
    'task-progress': (event) => this.#work.progressed(event),
    'task-finished': (event) => this.#taskFinished(event),
    message: (event) => {
      const text = event.text.trimEnd();
      this.#hostLine(event.host, text.includes('\n') ? `\n${indent(visible(text), '    ')}` : oneLine(text));
    },
    warning: (event) => {
      this.#line(problemView(event, this.options.palette, 'warning'));
    },
    'host-failed': ({ host, error }) => {
      this.#work.endAllOf(host);
      // The plan or the recap has the whole error.
      const hasLine = this.options.planOnly !== true && this.#errors.some((known) => known.host === host);
      if (!hasLine && error.code !== 'INTERRUPTED')
        this.#hostLine(host, `${this.options.palette.red('leaves the run')}: ${oneLine(error.code)}`);
    },
    'run-failed': () => {},
    interrupted: (event) => {
      const running =
        event.running.length === 0
          ? 'no task is running'
          : `finishing ${nameList(event.running.map(oneLine))}`;
      this.#line(this.options.palette.yellow(`interrupted: no new task is started, ${running}`));
    },
    'run-finished': (event) => {
      this.#work.clear();
      this.#lines.flush();
      if (this.options.planOnly === true) return;
      this.#heading = undefined;
      this.#line('');
      this.#line(recapView(event, this.#errors, this.options.palette, this.#dangers));
    },
  };

  #nextHosts(hosts: readonly string[]): void {
    this.#work.clear();
    this.#lines.expect(this.options.verbose ? [] : hosts);
    this.#lastChange.clear();
    this.#installs = false;
  }

  #wavesPlanned(event: StampedEventOf<'waves-planned'>): void {
    const { palette, planOnly, verbose } = this.options;
    this.#waves = event.waves;
    if (planOnly === true) return;
    if (verbose && (event.waves.length > 1 || event.strangers.length > 0))
      this.#line(wavesView(event, palette));
    else
      for (const { host, because } of event.leftOut)
        this.#hostLine(host, `${palette.yellow('left out')}: ${oneLine(because)}`);
  }

  #waveStarted({ number, of, wave, hosts, because }: StampedEventOf<'wave-started'>): void {
    const { verbose } = this.options;
    this.#nextHosts(hosts);
    const planned = this.#waves.find((one) => one.wave === wave && one.hosts[0] === hosts[0]);
    const what = planned?.what ?? wave;
    this.#installs = planned?.installs === true;
    const isQuiet = !verbose && (of === 1 || this.#waves.every(({ installs }) => installs));
    if (number === 1) this.#numbersWaves = !isQuiet;
    if (isQuiet && !this.#numbersWaves) return;
    const title = this.#numbersWaves ? `wave ${number} of ${of}` : 'next wave';
    const why = verbose ? ` (${oneLine(because)})` : '';
    this.#line(`${title}: ${oneLine(what)} on ${namesOf(hosts)}${why}`);
  }

  #taskFinished(event: StampedEventOf<'task-finished'>): void {
    const { host, summary, status, task } = event;
    this.#work.finished(event);
    if (!this.options.verbose && this.#isQuiet(event)) return;
    const begunFor = this.#begun.get(taskKey(event));
    this.#begun.delete(taskKey(event));
    const text = taskLines(event, this.options, begunFor);
    if (summary !== undefined && !this.options.verbose) {
      if (this.#lastChange.get(host) === task + text) return;
      this.#lastChange.set(host, task + text);
    }
    if (summary?.hostless === true && status === 'changed' && !this.options.verbose) this.#line(text);
    else this.#hostLine(host, text);
  }

  #isQuiet({ status, step, summary, diff = [] }: StampedEventOf<'task-finished'>): boolean {
    if (status === 'unchanged' || status === 'skipped' || this.options.planOnly === true) return true;
    // It repeats the failure that caused a rollback.
    if (stepNamed(step) === k3sFailedStep) return true;
    if (status !== 'changed' || summary === undefined || (this.options.diff && diff.length > 0)) return false;
    return (
      summary.minor === true || (this.#installs && stepNamed(step)?.k3s?.report?.partOf === 'installation')
    );
  }

  #dangerStarted(danger: HostDanger): void {
    const key = dangerKey(danger);
    const isNew = !this.#dangers.some((one) => one.host === danger.host && dangerKey(one) === key);
    this.#dangers.push(danger);
    if (this.options.announces !== true || !isNew) return;
    this.#lines.add(danger.host, key, (hosts) =>
      dangersView(
        this.#dangers
          .filter((one) => hosts.includes(one.host) && dangerKey(one) === key)
          .sort((a, b) => hosts.indexOf(a.host) - hosts.indexOf(b.host)),
        this.options.palette,
      ),
    );
  }

  #watchSilence(): NodeJS.Timeout {
    return setInterval(() => {
      const reminders = this.#work.reminders();
      for (const { hosts, text } of reminders) for (const host of hosts) this.#hostLine(host, text);
      if (reminders.length === 0) this.#line('still running');
      this.#lines.flush();
    }, MAX_SILENCE_MS).unref();
  }

  #stopTimers(): void {
    this.#work.clear();
    clearInterval(this.#silence);
    this.#silence = undefined;
  }

  #hostLine(host: string, text: string): void {
    this.#lines.add(host, text, (hosts) => `${this.options.palette.bold(`${namesOf(hosts)}:`)} ${text}`);
  }

  #line(text: string): void {
    this.#lines.flush();
    this.#write(text);
  }

  #write(text: string): void {
    if (this.#heading !== undefined) this.options.out.write(`${this.#heading}\n`);
    this.#heading = undefined;
    this.options.out.write(`${text}\n`);
    this.#silence?.refresh();
  }
}

function namesOf(hosts: readonly string[]): string {
  const names = hosts.map(oneLine);
  return (names.length <= MAX_FULL_NAMES ? names : hostRanges(names)).join(', ');
}
