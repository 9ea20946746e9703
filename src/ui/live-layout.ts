import cliTruncate from 'cli-truncate';
import stringWidth from 'string-width';
import wrapAnsi from 'wrap-ansi';
import { count } from '../core/wording.ts';
import type { Palette } from './color.ts';
import { type Frame, type Row, rowStates } from './live-content.ts';
import { wrapProse } from './wrap.ts';

/** In terminal cells: a wide character takes two columns. */
export interface Area {
  readonly columns: number;
  readonly lines: number;
}

const SHORTEST_TITLE = 16;
const MOST_LINES_OF_A_ROW = 3;
/** Of the rows below a title. */
const ROW_INDENT = 4;

/** Shortens a line after its last word that fits. Only a first word that is too long is cut inside. */
export function cutAtWord(text: string, columns: number): string {
  if (stringWidth(text) <= columns) return text;
  const [start = ''] = wrapAnsi(text, Math.max(1, columns - 1)).split('\n');
  return stringWidth(start) < columns ? `${start}…` : cliTruncate(text, columns);
}

/** The title and its details on one line. */
export function titleLine({ title, details }: Frame, columns: number, { bold, dim }: Palette): string {
  const tail = details.length === 0 ? '' : `  ${details.join(dim(' · '))}`;
  const room = Math.max(SHORTEST_TITLE, columns - stringWidth(tail));
  return cutAtWord(`${bold(cutAtWord(title, room))}${tail}`, columns);
}

/** The rows that fit the area, failed and waiting ones first. The last line counts the others. */
export function rowLines({ rows, noun }: Frame, area: Area, palette: Palette): readonly string[] {
  const ranked = byPriority(rows);
  const candidates = ranked.slice(0, area.lines);
  const nameColumns = Math.min(
    Math.floor(area.columns / 3),
    Math.max(0, ...candidates.map(({ name = '' }) => stringWidth(name))),
  );
  const isCrowded = rows.length * MOST_LINES_OF_A_ROW > area.lines;
  const shown = new Map<Row, readonly string[]>();
  let free = area.lines;
  for (const row of candidates) {
    const most = !isCrowded ? MOST_LINES_OF_A_ROW : row.state === 'running' ? 1 : 2;
    const lines = linesOf(row, nameColumns, { columns: area.columns, lines: most }, palette);
    const isLast = shown.size === rows.length - 1;
    if (lines.length > (isLast ? free : free - 1)) break;
    shown.set(row, lines);
    free -= lines.length;
  }
  // The other rows keep their order, so that they do not jump whenever a task starts or ends.
  const inOrder = [...inState(rows, 'failed'), ...inState(rows, 'waiting'), ...rows];
  const rest = rows.filter((row) => !shown.has(row));
  return [
    ...[...new Set(inOrder)].flatMap((row) => shown.get(row) ?? []),
    ...(rest.length === 0 ? [] : [palette.dim(cutAtWord(restLine(rest, noun), area.columns))]),
  ];
}

/**
 * The rows that stay on the screen, in their order, and with every word whole. If they exceed the area, failures get room first, and the
 * last line counts the others.
 */
export function lastingLines({ rows, noun }: Frame, area: Area, palette: Palette): readonly string[] {
  const candidates = byPriority(rows).slice(0, area.lines);
  const nameColumns = Math.max(0, ...candidates.map(({ name = '' }) => stringWidth(name)));
  const isCrowded = rows.length > area.lines;
  const shown = new Map<Row, readonly string[]>();
  let free = area.lines;
  for (const row of candidates) {
    const lines = wholeLinesOf(row, nameColumns, area.columns, palette);
    const overflows = lines.some((line) => stringWidth(line) > area.columns);
    if (isCrowded && (overflows || lines.length >= free)) continue;
    shown.set(row, lines);
    free -= lines.length;
  }
  const rest = rows.filter((row) => !shown.has(row));
  const last = `${' '.repeat(ROW_INDENT)}${cutAtWord(restLine(rest, noun), area.columns - ROW_INDENT)}`;
  return [...rows.flatMap((row) => shown.get(row) ?? []), ...(rest.length === 0 ? [] : [palette.dim(last)])];
}

function wholeLinesOf(
  { name, text }: Row,
  nameColumns: number,
  columns: number,
  { bold }: Palette,
): readonly string[] {
  const head = name === undefined ? '' : bold(name) + ' '.repeat(nameColumns + 2 - stringWidth(name));
  const room = columns - ROW_INDENT;
  const lines =
    stringWidth(head + text) <= room
      ? [head + text]
      : wrapProse(name === undefined ? text : `${bold(`${name}:`)} ${text}`, room).split('\n');
  // A word that fits the terminal only without the indentation gives it up.
  return lines.map((line) => {
    const indented = ' '.repeat(ROW_INDENT) + line;
    const spare = columns - stringWidth(line.trimStart());
    return stringWidth(indented) <= columns || spare < 0 ? indented : ' '.repeat(spare) + line.trimStart();
  });
}

function inState(rows: readonly Row[], state: Row['state']): readonly Row[] {
  return rows.filter((row) => row.state === state);
}

/** Failed and waiting rows take turns: many failures must not hide what the run waits for. */
function byPriority(rows: readonly Row[]): readonly Row[] {
  const [failed = [], waiting = [], ...others] = rowStates.map((state) => inState(rows, state));
  const urgent = failed.flatMap((row, index) => [row, ...waiting.slice(index, index + 1)]);
  return [...urgent, ...waiting.slice(failed.length), ...others.flat()];
}

function linesOf(row: Row, nameColumns: number, area: Area, { bold }: Palette): readonly string[] {
  // Names often differ only at the end.
  const name = cliTruncate(row.name ?? '', nameColumns, { position: 'middle' });
  const margin = row.name === undefined ? 2 : nameColumns + 2;
  const head = row.name === undefined ? '' : bold(name) + ' '.repeat(margin - stringWidth(name));
  const columns = Math.max(1, area.columns - margin);
  // Wrapping is slow, and a reason may have kilobytes.
  const text = cliTruncate(row.text, columns * (area.lines + 1));
  const wrapped = wrapAnsi(text, columns).split('\n');
  const last = wrapped.slice(area.lines - 1, area.lines + 1).join(' ');
  return [...wrapped.slice(0, area.lines - 1), ...(last === '' ? [] : [last])].map(
    (line, index) => (index === 0 ? head : ' '.repeat(margin)) + cutAtWord(line, columns),
  );
}

/** `and 289 more hosts: 280 running, 9 done` */
function restLine(rest: readonly Row[], noun: string): string {
  const more = `and ${count(rest.length, `more ${noun}`)}`;
  if (rest.every(({ state }) => state === 'done')) return more;
  const amounts = rowStates.flatMap((state) => {
    const { length } = inState(rest, state);
    return length === 0 ? [] : [`${length} ${state}`];
  });
  return `${more}: ${amounts.join(', ')}`;
}
