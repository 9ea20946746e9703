import cliTruncate from 'cli-truncate';
import { createLogUpdate } from 'log-update';
import type { Palette } from './color.ts';
import { alignColumns } from './table.ts';

export interface Row {
  readonly state: 'waiting' | 'working' | 'done' | 'failed';
  readonly text: string;
}

export interface NamedRow extends Row {
  readonly name: string;
}

/** Puts the names in a column before the texts. */
export function alignRows(rows: readonly NamedRow[], palette: Palette): readonly Row[] {
  const lines = alignColumns(
    rows.map(({ name, text }) => [{ text: name, paint: 'bold' }, text]),
    palette,
  );
  return rows.map(({ state }, index) => ({ state, text: lines[index] ?? '' }));
}

/** Polled at every redraw, so a thousand events cost no more than one. */
export interface LiveContent {
  title(): string;
  /** At most `most` rows. */
  rows(most: number): readonly Row[];
  hasFailed(): boolean;
}

/** Shown in the title after the first Ctrl-C. */
export const STOPPING = 'finishing running tasks, Ctrl-C again stops at once';

const DRAW_EVERY_MS = 120;
const MOST_ROWS = 30;
/** Screen rows reserved for the title, the cursor and some earlier output. */
const FREE_ROWS = 4;
const SPINNER = '⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏';

/**
 * A title with rows below it, redrawn in place from its construction until `finish` or `remove`. Other text must be printed by
 * `above` meanwhile.
 */
export class LiveList {
  readonly #update: ReturnType<typeof createLogUpdate>;
  readonly #timer: NodeJS.Timeout;
  #drawings = 0;

  constructor(
    private readonly content: LiveContent,
    private readonly screen: NodeJS.WriteStream,
    private readonly palette: Palette,
  ) {
    this.#update = createLogUpdate(screen);
    this.#timer = setInterval(() => this.#draw('▸'), DRAW_EVERY_MS).unref();
    this.#draw('▸');
  }

  /** Prints text above the list. */
  above(text: string): void {
    this.#update.clear();
    this.screen.write(text);
    this.#draw('▸');
  }

  /** Draws the last state, which stays on the screen. */
  finish(): void {
    this.#draw(this.content.hasFailed() ? '✖' : '✔');
    this.#stop();
  }

  /** Leaves nothing on the screen. */
  remove(): void {
    this.#update.clear();
    this.#stop();
  }

  #stop(): void {
    clearInterval(this.#timer);
    this.#update.done();
  }

  #draw(mark: '▸' | '✔' | '✖'): void {
    const { dim, cyan, green, red } = this.palette;
    const { columns = 80, rows = 24 } = this.screen;
    const paint = { '▸': cyan, '✔': green, '✖': red }[mark];
    const marks: Readonly<Record<Row['state'], string>> = {
      waiting: dim('·'),
      working: cyan(SPINNER.charAt(this.#drawings % SPINNER.length)),
      done: green('✔'),
      failed: red('✖'),
    };
    const lines = [
      `${paint(mark)} ${this.content.title()}`,
      ...this.content
        .rows(Math.max(3, Math.min(MOST_ROWS, rows - FREE_ROWS)))
        .map(({ state, text }) => `  ${marks[state]} ${text}`),
    ];
    this.#drawings += 1;
    this.#update(lines.map((line) => cliTruncate(line, columns)).join('\n'));
  }
}
