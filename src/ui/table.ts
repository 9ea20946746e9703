import { oneLine } from '../core/wording.ts';
import type { Palette } from './color.ts';

export interface Cell {
  readonly text: string;
  readonly paint?: keyof Palette;
  readonly align?: 'right';
}

type Row = readonly (string | Cell)[];

/** A line for each row, with the columns two spaces apart. Only the last cell of a row may contain escape sequences. */
export function alignColumns(rows: readonly Row[], palette: Palette): string[] {
  const cells = rows.map((row) => row.map(asCell));
  const widths: number[] = [];
  for (const row of cells)
    for (const [column, { text }] of row.entries())
      widths[column] = Math.max(widths[column] ?? 0, text.length);
  return cells.map((row) =>
    row
      .map(({ text, paint, align }, column) => {
        const padding = ' '.repeat((widths[column] ?? 0) - text.length);
        const painted = paint === undefined ? text : palette[paint](text);
        return align === 'right' ? padding + painted : painted + padding;
      })
      .join('  ')
      .trimEnd(),
  );
}

/** A table with a header, as `kubectl get` prints it. Its cells may contain untrusted text. */
export function columnText(head: readonly string[], rows: readonly Row[], palette: Palette): string {
  const safe = rows.map((row) => row.map(asCell).map((cell) => ({ ...cell, text: oneLine(cell.text) })));
  const [header = '', ...lines] = alignColumns([head, ...safe], palette);
  return [palette.dim(header), ...lines].join('\n');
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

function asCell(cell: string | Cell): Cell {
  return typeof cell === 'string' ? { text: cell } : cell;
}
