import type { Secret } from '../../core/secret.ts';
import { USUAL_WHITESPACE, type Whitespace } from './lexer.ts';

/** A Jinja file of the control node. Unlike a value, it always renders to text, and its strings have Python's escapes. */
export class TemplateFile {
  /** With `\n` for every line end, as in Jinja. */
  readonly text: string;

  constructor(
    readonly path: string,
    text: string,
    /** Where `include` and `import` look, before the directory of the file. */
    readonly searchPath: readonly string[],
    readonly whitespace: Whitespace = USUAL_WHITESPACE,
  ) {
    this.text = text.replace(/\r\n?/g, '\n');
  }
}

/** How templates reach template files. */
export interface TemplateFiles {
  /** The first of these files that exists, for `include` and `import` in a file or, without one, in a value. */
  included(names: readonly string[], from: TemplateFile | undefined): TemplateFile | undefined;
  /** `lookup('template', name)`, with more variables. @throws TemplateError */
  render(name: string, variables: Readonly<Record<string, unknown>>): string | Secret;
}
