import { oneLine } from '../core/wording.ts';
import type { Palette } from './color.ts';
import { MIN_CELL_COLUMNS, widthOf, wrapLine } from './wrap.ts';

export interface Cell {
  readonly text: string;
  readonly paint?: keyof Palette;
  readonly align?: 'right';
}

type Row = readonly (string | Cell)[];

/** Its cells may contain untrusted text. */
export interface Table {
  readonly head: readonly string[];
  readonly rows: readonly Row[];
}

const GAP = '  ';
/** Placeholders for an empty cell. */
const placeholders: ReadonlySet<string> = new Set(['', '-', '?']);

/** A line for each row, with the columns two spaces apart. */
export function alignColumns(rows: readonly Row[], palette: Palette): string[] {
  const cells = rows.map((row) => row.map(asCell));
  const widths = columnWidths(cells);
  return cells.map((row) =>
    row
      .map((cell, column) => {
        const padding = ' '.repeat((widths[column] ?? 0) - widthOf(cell.text));
        return cell.align === 'right' ? padding + painted(cell, palette) : painted(cell, palette) + padding;
      })
      .join(GAP)
      .trimEnd(),
  );
}

/**
 * A table with a header, as `kubectl get` prints it. On a narrow terminal nothing is cut: a last column of sentences wraps, and other
 * columns that do not fit move below their row, each cell with its title.
 * @param columns of the terminal. Without one, each row is one line
 */
export function tableText(table: Table, palette: Palette, columns = Number.POSITIVE_INFINITY): string {
  const { head, rows } = mapCells(table, oneLine);
  const cells = [head, ...rows].map((row) => row.map(asCell));
  const widths = columnWidths(cells);
  const startOf = (column: number): number =>
    widths.slice(0, column).reduce((sum, width) => sum + width + GAP.length, 0);
  const fitting = Math.max(1, widths.filter((width, column) => startOf(column) + width <= columns).length);
  if (fitting === widths.length) return withHeader(alignColumns(cells, palette), palette);

  const lastStart = startOf(widths.length - 1);
  const room = columns - lastStart;
  const canWrap = (row: readonly Cell[]): boolean =>
    wrapLine(row.at(-1)?.text ?? '', '', room).every((line) => widthOf(line) <= room);
  if (room >= MIN_CELL_COLUMNS && cells.every(canWrap)) {
    const lines = alignColumns(cells, palette);
    return withHeader(
      lines.flatMap((line) => wrapLine(line, ' '.repeat(lastStart), columns)),
      palette,
    );
  }

  const lines = alignColumns(
    cells.map((row) => row.slice(0, fitting)),
    palette,
  );
  const below = cells.map((row, index) =>
    index === 0 ? [] : linesBelow(head.slice(fitting), row.slice(fitting), palette, columns),
  );
  return withHeader(
    lines.flatMap((line, index) => [line, ...(below[index] ?? [])]),
    palette,
  );
}

/** `  TITLE: text` for each cell that is not empty; short ones share a line. */
function linesBelow(
  titles: readonly string[],
  cells: readonly Cell[],
  palette: Palette,
  columns: number,
): readonly string[] {
  const lines: string[] = [];
  for (const [column, cell] of cells.entries()) {
    if (placeholders.has(cell.text)) continue;
    const entry = `${GAP}${palette.dim(`${titles[column]}:`)} ${painted(cell, palette)}`;
    const last = lines.at(-1);
    if (last !== undefined && widthOf(last + entry) <= columns) lines[lines.length - 1] = last + entry;
    else lines.push(...wrapLine(entry, GAP + GAP, columns));
  }
  return lines;
}

function withHeader([header = '', ...lines]: readonly string[], palette: Palette): string {
  return [palette.dim(header), ...lines].join('\n');
}

export function mapCells({ head, rows }: Table, change: (text: string) => string): Table {
  return {
    head,
    rows: rows.map((row) => row.map(asCell).map((cell) => ({ ...cell, text: change(cell.text) }))),
  };
}

/** @param titles of the columns that may be left out. Default: all */
export function withoutEmptyColumns({ head, rows }: Table, titles = head): Table {
  const isShown = head.map(
    (title, column) =>
      !titles.includes(title) || rows.some((row) => !placeholders.has(asCell(row[column] ?? '').text)),
  );
  return {
    head: head.filter((_, column) => isShown[column]),
    rows: rows.map((row) => row.filter((_, column) => isShown[column])),
  };
}

/** Names with their descriptions, as in help. */
export function definitionLines(
  rows: readonly (readonly [name: string, text: string])[],
  palette: Palette,
): string[] {
  return alignColumns(
    rows.map(([name, text]) => [{ text: name, paint: 'cyan' }, text]),
    palette,
  );
}

function columnWidths(rows: readonly (readonly Cell[])[]): readonly number[] {
  const widths: number[] = [];
  for (const row of rows)
    for (const [column, { text }] of row.entries())
      widths[column] = Math.max(widths[column] ?? 0, widthOf(text));
  return widths;
}

function painted({ text, paint }: Cell, palette: Palette): string {
  return paint === undefined ? text : palette[paint](text);
}

function asCell(cell: string | Cell): Cell {
  return typeof cell === 'string' ? { text: cell } : cell;
}
