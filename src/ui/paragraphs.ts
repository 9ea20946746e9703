import type { Palette } from './color.ts';

/** The width of help and other fixed texts: the default of terminals. */
const columns = 80;

/**
 * Breaks plain text at spaces into lines that begin with `margin`. A word that is longer than a line, such as a URL, stays whole, so that
 * it can be copied. Unlike `wrapProse`, which keeps the commands in an error whole, it holds the width.
 */
export function paragraph(text: string, margin = ''): string[] {
  const lines: string[] = [];
  for (const word of text.split(/\s+/).filter((part) => part !== '')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && longer.length <= columns) lines[lines.length - 1] = longer;
    else lines.push(margin + word);
  }
  return lines;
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
