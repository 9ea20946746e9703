import { oneLine } from '../core/wording.ts';
import type { Palette } from './color.ts';

/** The text of a cell and its colour. */
export interface Cell {
  readonly text: string;
  readonly paint?: keyof Palette;
}

/** Rows in columns, two spaces apart, as `kubectl get` prints them. */
export function columnText(
  head: readonly string[],
  rows: readonly (readonly (string | Cell)[])[],
  palette: Palette,
): string {
  const cells = rows.map((row) =>
    row.map((cell) => {
      const { text, paint } = typeof cell === 'string' ? { text: cell, paint: undefined } : cell;
      return { text: oneLine(text), paint };
    }),
  );
  const widths = head.map((title, column) =>
    Math.max(title.length, ...cells.map((row) => row[column]?.text.length ?? 0)),
  );
  const pad = (text: string, column: number): string =>
    column === head.length - 1 ? text : text.padEnd((widths[column] ?? 0) + 2);
  return [
    palette.dim(head.map(pad).join('')),
    ...cells.map((row) =>
      row
        .map(({ text, paint }, column) =>
          paint === undefined ? pad(text, column) : palette[paint](pad(text, column)),
        )
        .join('')
        .trimEnd(),
    ),
  ].join('\n');
}
