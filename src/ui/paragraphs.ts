import type { Palette } from './color.ts';
import { wrapLine } from './wrap.ts';

/** The width of help and other fixed texts: the default of terminals. */
const columns = 80;

/** Breaks plain text into lines that begin with `margin`, also in a pipe. */
export function paragraph(text: string, margin = ''): string[] {
  const words = text.trim().replace(/\s+/g, ' ');
  return words === '' ? [] : wrapLine(margin + words, margin, columns);
}

/** Indented names, each with its text beside it. @param width of the names; the text of a longer name begins on the next line */
export function wrappedDefinitions(
  rows: readonly (readonly [name: string, text: string])[],
  palette: Palette,
  width = Math.max(...rows.map(([name]) => name.length)),
): string[] {
  return rows.flatMap(([name, text]) => {
    const head = `  ${palette.cyan(name)}`;
    const [first = '', ...more] = paragraph(text, ' '.repeat(width + 4));
    return name.length > width ? [head, first, ...more] : [head + first.slice(name.length + 2), ...more];
  });
}
