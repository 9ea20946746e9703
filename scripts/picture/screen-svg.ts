/** Draws the screen of a terminal as an SVG. It has its own background, so it reads the same on light and dark pages. */
import type xterm from '@xterm/headless';

/** In pixels. Monospace fonts are about 0.6 times as wide as their size. */
const FONT_SIZE = 14;
const CELL_WIDTH = 8.4;
const LINE_HEIGHT = 19;
const MARGIN = 16;

const BACKGROUND = '#161b22';
const FOREGROUND = '#e6edf3';
const DIM = '#9198a1';
/** By ANSI number: red, green, yellow and cyan, the colours of `src/ui/color.ts`. */
const colors: Readonly<Record<number, string>> = { 1: '#ff7b72', 2: '#56d364', 3: '#e3b341', 6: '#56d4dd' };

/** Neighbouring cells of one style. */
interface Span {
  readonly column: number;
  readonly style: string;
  text: string;
}

/** The visible rows, without the empty ones at the end. */
export function screenSvg(terminal: xterm.Terminal, title: string): string {
  const { active } = terminal.buffer;
  const rows = Array.from({ length: terminal.rows }, (_, row) => spansOf(active.getLine(active.baseY + row)));
  const used = rows.slice(0, rows.findLastIndex((spans) => spans.length > 0) + 1);
  const width = pixels(terminal.cols) + 2 * MARGIN;
  const height = used.length * LINE_HEIGHT + 2 * MARGIN;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<rect width="${width}" height="${height}" rx="6" fill="${BACKGROUND}"/>`,
    `<g transform="translate(${MARGIN} ${MARGIN})" fill="${FOREGROUND}" font-size="${FONT_SIZE}" font-family="Menlo, 'DejaVu Sans Mono', 'Liberation Mono', Consolas, monospace">`,
    ...used.flatMap((spans, row) =>
      spans.length === 0 ? [] : spans.map((span) => textOf(span, row)).join(''),
    ),
    '</g>',
    '</svg>\n',
  ].join('\n');
}

/**
 * Each span is placed by its column, so that the layout does not depend on the reader's font. A symbol may come from another font with
 * another width, and SVG collapses blanks: both end a span.
 */
function spansOf(line: xterm.IBufferLine | undefined): readonly Span[] {
  const spans: Span[] = [];
  for (let column = 0; column < (line?.length ?? 0); column++) {
    const cell = line?.getCell(column);
    const text = cell?.getChars().trim() ?? '';
    if (cell === undefined || text === '') continue;
    const style = styleOf(cell);
    const last = spans.at(-1);
    const gap = last === undefined ? 0 : column - last.column - last.text.length;
    if (last?.style === style && gap <= 1 && /^[ -~]+$/.test(last.text + text))
      last.text += ' '.repeat(gap) + text;
    else spans.push({ column, style, text });
  }
  return spans;
}

function styleOf(cell: xterm.IBufferCell): string {
  const color = colors[cell.getFgColor()] ?? (cell.isDim() ? DIM : undefined);
  return (color === undefined ? '' : ` fill="${color}"`) + (cell.isBold() ? ' font-weight="bold"' : '');
}

function textOf({ column, style, text }: Span, row: number): string {
  const length = text.length > 1 ? ` textLength="${pixels(text.length)}"` : '';
  return `<text x="${pixels(column)}" y="${row * LINE_HEIGHT + FONT_SIZE}"${length}${style}>${escaped(text)}</text>`;
}

const pixels = (columns: number): number => Math.round(columns * CELL_WIDTH * 10) / 10;

const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
