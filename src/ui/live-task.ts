import { EOL } from 'node:os';
import {
  type DefaultRenderer,
  ListrDefaultRendererLogLevels as Level,
  Listr,
  type ListrDefaultRendererOptions,
  ListrLogger,
  type ListrTaskWrapper,
  ProcessOutput,
  Spinner,
} from 'listr2';
import type { Palette, Style } from './color.ts';
import type { Frame, LiveContent, Summary } from './live-content.ts';
import { cutAtWord, lastingLines, rowLines, titleLine } from './live-layout.ts';

type Task = ListrTaskWrapper<unknown, typeof DefaultRenderer, typeof DefaultRenderer>;

export interface LiveTerminal {
  /** The terminal to draw on, which is stderr. */
  readonly screen: NodeJS.WriteStream;
  readonly palette: Palette;
}

/** Columns that listr2 keeps for icons and indentation. */
const TITLE_MARGIN = 4;
const OUTPUT_MARGIN = 6;
/** Screen rows for the title, the notice and the cursor. A list that is taller than the screen cannot be erased. */
const RESERVED_ROWS = 4;
/** Leaves half of a screen of 24 rows to the finished stages. */
const MOST_LIVE_LINES = 12;
/** A redraw of 12 lines takes about 10 ms, on the thread that also serves the connections. */
const REDRAW_EVERY_MS = 200;

/**
 * One stage as a listr2 task, with the rows as its output, and a second task for the notice. listr2 takes no tasks once it runs, and
 * the stages of a run are not known in advance, so each stage has its own list.
 */
export class LiveTask {
  readonly #drawn: Promise<unknown>;
  #settle: (summary: Summary | undefined) => void = () => {};
  #stage: Task | undefined;
  #notice: Task | undefined;

  /** @param notice a line below the rows; empty for none */
  constructor(
    private readonly content: LiveContent,
    private readonly notice: () => string,
    private readonly terminal: LiveTerminal,
  ) {
    const ended = new Promise<Summary | undefined>((resolve) => {
      this.#settle = resolve;
    });
    const rendererOptions = listOptions(terminal, () => this.#refresh());
    const taskOptions = { persistentOutput: true };
    this.#drawn = new Listr<unknown, 'default', 'default'>(
      [
        {
          // A blank title is not drawn. Without any title, listr2 would move the output to its bottom bar.
          title: ' ',
          task: (_, task) => this.#runStage(task, ended),
          rendererOptions: taskOptions,
          fallbackRendererOptions: taskOptions,
        },
        { title: ' ', task: (_, task) => this.#runNotice(task, ended) },
      ],
      {
        concurrent: true,
        exitOnError: false,
        // listr2 would exit on the first Ctrl-C, in the middle of the running actions.
        registerSignalListeners: false,
        rendererOptions,
        // listr2 falls back if stdout is no terminal, although the list is drawn on stderr.
        fallbackRenderer: 'default',
        fallbackRendererOptions: rendererOptions,
      },
    ).run();
  }

  /** Settles the task. Its summary stays on the screen; without one, nothing does. */
  async end(summary?: Summary): Promise<void> {
    this.#settle(summary);
    await this.#drawn;
    if (summary === undefined) return;
    // Not through listr2, which would cut long lines.
    const { screen, palette } = this.terminal;
    const lines = lastingLines(summary, { columns: screen.columns, lines: this.#lines }, palette);
    if (lines.length > 0) screen.write(`${lines.join(EOL)}${EOL}`);
  }

  async #runStage(task: Task, ended: Promise<Summary | undefined>): Promise<void> {
    this.#stage = task;
    this.#refresh();
    const summary = await ended;
    this.#stage = undefined;
    this.#show(task, summary && { ...summary, rows: [] });
    if (summary?.outcome === 'interrupted') task.skip();
    if (summary?.outcome === 'failed') throw new Error(summary.title);
  }

  async #runNotice(task: Task, ended: Promise<unknown>): Promise<void> {
    this.#notice = task;
    this.#refresh();
    await ended;
    this.#notice = undefined;
    task.title = '';
  }

  #refresh(): void {
    if (this.#stage !== undefined) this.#show(this.#stage, this.content.frame());
    const notice = this.terminal.palette.yellow(cutAtWord(this.notice(), this.#columns - TITLE_MARGIN));
    if (this.#notice !== undefined && this.#notice.title !== notice) this.#notice.title = notice;
  }

  /** listr2 redraws on every assignment. */
  #show(task: Task, frame: Frame | undefined): void {
    const { palette } = this.terminal;
    const area = { columns: this.#columns - OUTPUT_MARGIN, lines: Math.min(MOST_LIVE_LINES, this.#lines) };
    const title = frame === undefined ? '' : titleLine(frame, this.#columns - TITLE_MARGIN, palette);
    const output = frame === undefined ? '' : rowLines(frame, area, palette).join(EOL);
    if (task.title !== title) task.title = title;
    if (task.output !== output) task.output = output;
  }

  /** listr2 cuts lines to the width of stdout, or to 80 columns if it has none. */
  get #columns(): number {
    return Math.min(this.terminal.screen.columns, process.stdout.columns ?? 80);
  }

  get #lines(): number {
    return Math.max(1, this.terminal.screen.rows - RESERVED_ROWS);
  }
}

function listOptions({ screen, palette }: LiveTerminal, refresh: () => void): ListrDefaultRendererOptions {
  const paint =
    (style: Style) =>
    (icon = ''): string =>
      style(icon);
  return {
    logger: new ListrLogger({ processOutput: new ScreenOutput(screen) }),
    spinner: new RefreshingSpinner(refresh),
    formatOutput: 'truncate',
    showErrorMessage: false,
    collapseSkips: false,
    showSkipMessage: false,
    // listr2 puts these icons before the first line of the output only, where they would single out one host.
    icon: { [Level.OUTPUT]: ' ', [Level.SKIPPED_WITH_COLLAPSE]: ' ' },
    // listr2 decides on colour by stdout, and does not know --color.
    color: {
      [Level.WAITING]: paint(palette.dim),
      [Level.PENDING]: paint(palette.cyan),
      [Level.COMPLETED]: paint(palette.green),
      [Level.FAILED]: paint(palette.red),
      [Level.SKIPPED_WITHOUT_COLLAPSE]: paint(palette.yellow),
      [Level.SKIPPED_WITH_COLLAPSE]: paint(String),
    },
  };
}

/** Sends the list to the screen and leaves the streams of the process alone: listr2 would hold back results, and strip them. */
class ScreenOutput extends ProcessOutput {
  constructor(private readonly screen: NodeJS.WriteStream) {
    super(screen, screen);
  }

  /** The stream itself and not listr2's copy, whose size does not follow the window. */
  override get stdout(): NodeJS.WriteStream {
    return this.screen;
  }

  override hijack(): void {}

  override release(): void {}

  /** An empty list leaves no empty line. */
  override toStdout(text: string, eol?: boolean): boolean {
    return text === '' || super.toStdout(text, eol);
  }
}

/** Polls the content before each redraw. Unlike listr2's timer, this one does not keep the process alive after an unexpected error. */
class RefreshingSpinner extends Spinner {
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly refresh: () => void) {
    super();
  }

  override start(redraw?: () => void): void {
    this.#timer = setInterval(() => {
      this.spin();
      this.refresh();
      redraw?.();
    }, REDRAW_EVERY_MS).unref();
  }

  override stop(): void {
    clearInterval(this.#timer);
  }
}
