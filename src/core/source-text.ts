import type { Place } from './errors.ts';

/** The text of a file, which maps offsets to lines and columns. */
export class SourceText {
  #lineStarts: readonly number[] | undefined;

  constructor(
    /** The path as the user gave it, or derived from such a path. */
    readonly file: string,
    readonly text: string,
    /** How many lines precede the text, if it is part of a longer file. */
    readonly linesBefore = 0,
  ) {}

  /** Lines and columns count from 1. */
  place(offset: number): Place {
    this.#lineStarts ??= lineStartsOf(this.text);
    const starts = this.#lineStarts;
    let low = 0;
    let high = starts.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((starts[middle] ?? 0) <= offset) low = middle;
      else high = middle - 1;
    }
    return { file: this.file, line: this.linesBefore + low + 1, column: offset - (starts[low] ?? 0) + 1 };
  }
}

function lineStartsOf(text: string): readonly number[] {
  const starts = [0];
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) starts.push(at + 1);
  return starts;
}
