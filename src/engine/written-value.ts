import type { Place } from '../core/errors.ts';
import type { SourceText } from '../core/source-text.ts';

/** The value of a variable as written, and its position in the source. */
export interface WrittenValue {
  readonly value: unknown;
  /** Whether it is a number such as `1.0`. Templates print it with the fraction. */
  readonly isWholeFloat?: boolean;
  readonly source?: SourceText;
  readonly offset?: number;
  /** For values without a source text. */
  readonly where?: Place;
}

export function placeOf(written: WrittenValue): Place | undefined {
  if (written.where !== undefined) return written.where;
  if (written.source === undefined) return undefined;
  return written.offset === undefined ? { file: written.source.file } : written.source.place(written.offset);
}

/** Text that must not be templated (`!unsafe` in YAML). */
export class UnsafeText {
  constructor(readonly text: string) {}

  toString(): string {
    return this.text;
  }

  /** As `ansible-inventory --list` prints it. */
  toJSON(): unknown {
    return { __ansible_unsafe: this.text };
  }
}
