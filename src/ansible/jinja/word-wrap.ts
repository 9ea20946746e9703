import { TemplateError } from './error.ts';

interface Wrapping {
  readonly width: number;
  /** Whether a word that is longer than a line is cut. */
  readonly breaksWords: boolean;
  readonly breaksAtHyphens: boolean;
}

/** The lines of Jinja's `wordwrap`. */
export function wordWrap(text: string, wrapping: Wrapping): readonly string[] {
  if (wrapping.width < 1) throw new TemplateError('failed', 'wordwrap needs a width above 0');
  const paragraphs = text.replace(/\r?\n$/, '').split(/\r?\n/);
  return paragraphs.flatMap((paragraph) => linesOf(paragraph, wrapping));
}

const AT_BLANKS = /(\s+)/;
const AT_HYPHENS = /(?<=\p{L}{2}-|\p{L}-\p{L}-)(?=\p{L}-?\p{L})/u;

function linesOf(paragraph: string, { width, breaksWords, breaksAtHyphens }: Wrapping): readonly string[] {
  const words = paragraph
    .split(AT_BLANKS)
    .flatMap((word) => (breaksAtHyphens ? word.split(AT_HYPHENS) : word));
  const lines: string[] = [];
  let line = '';
  const endLine = (): void => {
    if (line.trim() !== '') lines.push(line.trimEnd());
    line = '';
  };
  for (let word of words) {
    const isBlank = word.trim() === '';
    while (breaksWords && !isBlank && word.length > width) {
      const room = Math.max(0, width - line.length);
      const hyphen = breaksAtHyphens ? word.slice(0, room).lastIndexOf('-') : -1;
      const end = hyphen > 0 ? hyphen + 1 : room;
      line += word.slice(0, end);
      word = word.slice(end);
      endLine();
    }
    if (line.length + word.length > width) endLine();
    if (!isBlank || line !== '' || lines.length === 0) line += word;
  }
  endLine();
  return lines.length === 0 ? [''] : lines;
}
