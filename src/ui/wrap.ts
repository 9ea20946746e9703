import { stripVTControlCharacters } from 'node:util';
import { eastAsianWidth } from 'get-east-asian-width';
import { unbreakablePieces } from './unbreakable.ts';

/** A pseudo-terminal whose size was never set has 0 columns. */
const MIN_COLUMNS = 20;
/** In fewer columns than this, a wrapped cell would have a line for each word. */
export const MIN_CELL_COLUMNS = 30;
/** The indentation of a continued line that has no margin to follow. */
const HANGING = 4;

/** Indented YAML in a fix, which a line break could make invalid. */
const yamlLine = /^ {9,}(?:- |[\w+-]+: )/;

/** The width to fit, if output goes to a terminal. Files and pipes get whole lines. */
export function terminalColumns(stream: {
  readonly isTTY?: boolean;
  readonly columns?: number;
}): number | undefined {
  return stream.isTTY === true && (stream.columns ?? 0) >= MIN_COLUMNS ? stream.columns : undefined;
}

/** Breaks long lines between words. A word, path or command that is longer than a line overflows whole, so that it can be copied. */
export function wrapProse(text: string, columns: number | undefined): string {
  if (columns === undefined || columns < MIN_COLUMNS) return text;
  let isInFix = false;
  return text
    .split('\n')
    .flatMap((line) => {
      isInFix = (isInFix ? /^ {7}/ : /^ {2}fix: /).test(stripVTControlCharacters(line));
      const isWhole = widthOf(line) <= columns || (isInFix && yamlLine.test(line));
      return isWhole ? line : wrapLine(line, marginOf(line, columns), columns);
    })
    .join('\n');
}

/** The lines into which one line breaks. All but the first begin with `margin`. */
export function wrapLine(line: string, margin: string, columns: number): string[] {
  const [first = { space: '', text: '' }, ...pieces] = unbreakablePieces(line);
  const lines: string[] = [];
  let current = first.space + first.text;
  let width = widthOf(current);
  for (const { space, text } of pieces) {
    const longer = width + widthOf(space + text);
    if (longer <= columns || (lines.length === 0 && widthOf(text) > columns && isLabel(current))) {
      current += space + text;
      width = longer;
    } else {
      lines.push(current);
      current = margin + text;
      width = widthOf(current);
    }
  }
  return [...lines, current].map((each, index) => (index === 0 ? each : outdented(each, margin, columns)));
}

function isLabel(text: string): boolean {
  return /^ *(?:\w+:|[-+~!|])$/.test(stripVTControlCharacters(text));
}

/** A command that fits the terminal, but not beside the margin, begins further left. */
function outdented(line: string, margin: string, columns: number): string {
  const excess = widthOf(line) - columns;
  return excess > 0 && excess <= margin.length && margin.trim() === '' ? line.slice(excess) : line;
}

/** Continued lines begin below a cell of a row, below the text after a label, or further in than the line. */
function marginOf(line: string, columns: number): string {
  const plain = stripVTControlCharacters(line);
  const [quoted] = /^ *\| /.exec(plain) ?? [];
  if (quoted !== undefined) return `${quoted}  `;
  const [label] = /^ *(?:(?:fix|next|does|notice): |! )/.exec(plain) ?? [];
  // Deeper than the text of a diff, whose unchanged lines have no marker either.
  const [lead = ''] = /^ *(?:[-+~] +)?/.exec(plain) ?? [];
  const width = label?.length ?? cellMargin(plain, columns) ?? (lead === '' ? HANGING : lead.length + 2);
  return ' '.repeat(Math.min(width, Math.max(columns - MIN_CELL_COLUMNS, columns / 2)));
}

/** The start of the last cell, if its words fit there; for a row with more cells, a little inside the last one that has room. */
function cellMargin(plain: string, columns: number): number | undefined {
  const starts = [...plain.matchAll(/\S {2,}(?=\S)/g)].map(({ 0: gap, index }) => index + gap.length);
  const start = starts.findLast((at) => at <= columns - MIN_CELL_COLUMNS);
  if (start === undefined) return undefined;
  const margin = widthOf(plain.slice(0, start)) + (start === starts.at(-1) ? 0 : 2);
  const fits = unbreakablePieces(plain.slice(start)).every(({ text }) => margin + widthOf(text) <= columns);
  return fits ? margin : undefined;
}

/** The columns that text takes on a terminal: none for colours and combining marks, two for East Asian characters and emoji. */
export function widthOf(text: string): number {
  const plain = stripVTControlCharacters(text);
  if (/^[ -~]*$/.test(plain)) return plain.length;
  let width = 0;
  for (const character of plain) {
    // Terminals have a tab stop every eight columns.
    if (character === '\t') width += 8 - (width % 8);
    else if (!/[\p{Mn}\p{Me}\p{Cf}]/u.test(character)) width += eastAsianWidth(character.codePointAt(0) ?? 0);
  }
  return width;
}
