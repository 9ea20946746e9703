import { formatDuration } from '../core/duration-text.ts';
import { visible } from '../core/terminal-text.ts';
import { indent, oneLine } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/events/event-error.ts';
import { ConnectBoard } from './connect-board.ts';
import { dangersStarted, dangersView } from './dangers.ts';
import { STOPPING } from './live-content.ts';
import { LiveScreen } from './live-screen.ts';
import type { LiveTerminal } from './live-task.ts';
import { PlayBoard, type StageStart } from './play-board.ts';
import { problemView } from './problem-view.ts';
import { recapView } from './recap.ts';
import {
  dispatch,
  type EventHandlers,
  ignoredProgress,
  type Renderer,
  type RunDisplay,
  type StampedEventOf,
} from './renderer.ts';
import { pausedLine } from './waves-view.ts';

export interface TerminalOptions extends RunDisplay, LiveTerminal {
  readonly now?: () => number;
}

/**
 * A run on a terminal: one live task at a time, first for connecting and gathering facts, then for each stage and wave, whose summary
 * stays on the screen. Messages and warnings appear at once, above the task; errors and the recap come last.
 */
export class TerminalRenderer implements Renderer {
  readonly #now: () => number;
  readonly #errors: ShownProblem[] = [];
  readonly #dangers: HostDanger[] = [];
  readonly #screen: LiveScreen;
  #board: PlayBoard | ConnectBoard | undefined;
  #play: StampedEventOf<'play-started'> | undefined;

  constructor(private readonly options: TerminalOptions) {
    this.#now = options.now ?? Date.now;
    this.#screen = new LiveScreen(options);
  }

  handle(event: StampedEvent): void {
    const problem = problemIn(event);
    if (problem !== undefined) this.#errors.push(problem);
    this.#followStages(event);
    const begun = dangersStarted(event);
    this.#dangers.push(...begun);
    if (this.options.announces === true && begun.length > 0)
      this.#line(dangersView(begun, this.options.palette));
    dispatch(this.#handlers, event);
    this.#board?.handle(event);
  }

  async end(): Promise<void> {
    this.#closeBoard(this.#now());
    await this.#screen.flushed();
  }

  stopping(): void {
    this.#screen.notice = STOPPING;
  }

  print(text: string): void {
    this.#screen.print(text);
  }

  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    return this.#screen.aside(ask);
  }

  readonly #handlers: EventHandlers = {
    ...ignoredProgress,
    'run-started': (event) => this.#openBoard(new ConnectBoard(event, this.options.palette, this.#now)),
    'wave-paused': (event) => this.#pause(event),
    'task-finished': (event) => {
      if (event.status !== 'failed' || event.rescued === true) return;
      if (event.output !== undefined && event.output.trim() !== '') {
        const { dim, bold } = this.options.palette;
        const head = `${bold(`${oneLine(event.host)}:`)} ${dim('output')}`;
        this.#line(`${head}\n${indent(visible(event.output.trimEnd()), dim('    | '))}`);
      }
    },
    message: (event) => {
      const { bold } = this.options.palette;
      const text = visible(event.text.trimEnd());
      this.#line(
        `${bold(`${oneLine(event.host)}:`)}${text.includes('\n') ? `\n${indent(text, '    ')}` : ` ${text}`}`,
      );
    },
    warning: (event) => {
      this.#line(problemView(event, this.options.palette, 'warning'));
    },
    interrupted: () => this.stopping(),
    'run-finished': (event) => {
      this.#closeBoard(Date.parse(event.at), event.status === 'interrupted');
      if (this.options.planOnly === true) return;
      this.#line(`\n${recapView(event, this.#errors, this.options.palette, this.#dangers)}`);
    },
  };

  #followStages(event: StampedEvent): void {
    if (this.options.planOnly === true) return;
    if (event.kind === 'play-started') this.#play = event;
    if (event.kind === 'play-started' || event.kind === 'wave-started') this.#openStage(event);
    else if (this.#play !== undefined && 'task' in event && !this.#isInStage(event.host))
      // The hosts of a rolling play that are in no wave.
      this.#openStage({ ...this.#play, at: event.at });
  }

  #isInStage(host: string): boolean {
    return this.#board instanceof PlayBoard && this.#board.includes(host);
  }

  #openStage(start: StageStart): void {
    this.#closeBoard(Date.parse(start.at));
    // A play without hosts: all of them have failed before.
    if (start.hosts.length > 0) this.#openBoard(new PlayBoard(start, this.options.palette, this.#now));
  }

  /** The wave is over, and the next one opens its own task. */
  #pause(event: StampedEventOf<'wave-paused'>): void {
    const { durationMs } = event;
    const at = Date.parse(event.at);
    this.#closeBoard(at);
    this.#line(pausedLine(event));
    const left = (): readonly string[] =>
      durationMs === undefined || at + durationMs <= this.#now()
        ? []
        : [`${formatDuration(at + durationMs - this.#now())} left`];
    this.#screen.open({
      frame: () => ({ title: 'Waiting for the next wave', details: left(), rows: [], noun: 'host' }),
    });
  }

  #openBoard(board: PlayBoard | ConnectBoard): void {
    this.#board = board;
    this.#screen.open(board);
  }

  #closeBoard(at: number, isInterrupted = false): void {
    this.#screen.close(this.#board?.summary(at, isInterrupted));
    this.#board = undefined;
  }

  #line(text: string): void {
    this.print(`${text}\n`);
  }
}
