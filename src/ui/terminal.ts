import { visible } from '../core/terminal-text.ts';
import { indent, oneLine, taskTitle } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/event-error.ts';
import type { Palette } from './color.ts';
import { ConnectBoard } from './connect-board.ts';
import { dangersStarted, dangersView } from './dangers.ts';
import { LiveScreen } from './live-screen.ts';
import { PlayBoard } from './play-board.ts';
import { problemView } from './problem-view.ts';
import { recapView } from './recap.ts';
import { dispatch, type EventHandlers, ignoredProgress, type Renderer, type RunDisplay } from './renderer.ts';
import { pausedLine } from './waves-view.ts';

export interface TerminalOptions extends RunDisplay {
  /** The terminal to draw on, which is stderr. */
  readonly screen: NodeJS.WriteStream;
  readonly palette: Palette;
  readonly now?: () => number;
}

/**
 * A run on a terminal: one live list at a time, first for connecting and gathering facts, then for each play. The list of a play
 * stays on the screen when the play has ended. Messages and warnings appear at once, above the list; errors and the recap come last.
 */
export class TerminalRenderer implements Renderer {
  readonly #now: () => number;
  readonly #errors: ShownProblem[] = [];
  readonly #dangers: HostDanger[] = [];
  #board: PlayBoard | ConnectBoard | undefined;
  #isStopping = false;
  readonly #screen: LiveScreen;

  constructor(private readonly options: TerminalOptions) {
    this.#now = options.now ?? Date.now;
    this.#screen = new LiveScreen(options.screen, options.palette);
  }

  handle(event: StampedEvent): void {
    if (this.#screen.delay(() => this.handle(event))) return;
    const problem = problemIn(event);
    if (problem !== undefined) this.#errors.push(problem);
    const begun = dangersStarted(event);
    this.#dangers.push(...begun);
    if (this.options.announces === true && begun.length > 0)
      this.#line(dangersView(begun, this.options.palette));
    dispatch(this.#handlers, event);
    this.#board?.handle(event);
  }

  async end(): Promise<void> {
    await this.#screen.answered();
    this.#closeBoard(this.#now());
  }

  stopping(): void {
    this.#isStopping = true;
    this.#board?.stopping();
  }

  print(text: string): void {
    this.#screen.print(text);
  }

  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    return this.#screen.ask(ask);
  }

  readonly #handlers: EventHandlers = {
    ...ignoredProgress,
    'run-started': (event) => this.#openBoard(new ConnectBoard(event, this.options.palette, this.#now)),
    'play-started': (event) => {
      if (this.options.planOnly === true) return;
      this.#closeBoard(Date.parse(event.at));
      // A play without hosts: all of them have failed before.
      if (event.hosts.length > 0) this.#openBoard(new PlayBoard(event, this.options.palette, this.#now));
    },
    'wave-paused': (event) => this.#line(pausedLine(event)),
    'task-finished': (event) => {
      if (event.status !== 'failed') return;
      if (event.rescued === true) {
        const { bold } = this.options.palette;
        const why = oneLine(event.error?.message ?? event.because);
        this.#line(`${bold(`${oneLine(event.host)}:`)} ${taskTitle(event)} failed and is rescued: ${why}`);
      }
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
    'run-finished': (event) => {
      this.#closeBoard(Date.parse(event.at));
      if (this.options.planOnly === true) return;
      this.#line(`\n${recapView(event, this.#errors, this.options.palette, this.#dangers)}`);
    },
  };

  #openBoard(board: PlayBoard | ConnectBoard): void {
    if (this.#isStopping) board.stopping();
    this.#board = board;
    this.#screen.open(board);
  }

  #closeBoard(at: number): void {
    this.#board?.close(at);
    // The line about gathering facts stays only if the run just plans.
    this.#screen.close(
      this.#board instanceof ConnectBoard && this.options.planOnly !== true ? 'remove' : 'finish',
    );
    this.#board = undefined;
  }

  #line(text: string): void {
    this.print(`${text}\n`);
  }
}
