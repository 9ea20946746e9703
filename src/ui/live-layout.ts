import cliTruncate from 'cli-truncate';
import stringWidth from 'string-width';
import wrapAnsi from 'wrap-ansi';
import { count } from '../core/wording.ts';
import type { Palette } from './color.ts';
import { type Frame, type Row, rowStates } from './live-content.ts';

/** In terminal cells: a wide character takes two columns. */
export interface Area {
  readonly columns: number;
  readonly lines: number;
}

const SHORTEST_TITLE = 16;
const MOST_LINES_OF_A_ROW = 3;

/** The title and its details on one line. */
export function titleLine({ title, details }: Frame, columns: number, { bold, dim }: Palette): string {
  const tail = details.length === 0 ? '' : `  ${details.join(dim(' · '))}`;
  const room = Math.max(SHORTEST_TITLE, columns - stringWidth(tail));
  return cliTruncate(`${bold(cliTruncate(title, room))}${tail}`, columns);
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
    ...(rest.length === 0 ? [] : [palette.dim(cliTruncate(restLine(rest, noun), area.columns))]),
  ];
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
  const text = cliTruncate(row.text, columns * area.lines);
  const wrapped = wrapAnsi(text, columns, { hard: true }).split('\n');
  const last = wrapped.slice(area.lines - 1, area.lines + 1).join(' ');
  return [...wrapped.slice(0, area.lines - 1), ...(last === '' ? [] : [cliTruncate(last, columns)])].map(
    (line, index) => (index === 0 ? head : ' '.repeat(margin)) + line,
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
