import type { Secret } from '../../core/secrets/secret.ts';
import { DEFAULT_WHITESPACE, type Whitespace } from './lexer.ts';

/** A Jinja file of the control node. Unlike a value, it always renders to text, and its strings have Python's escapes. */
export class TemplateFile {
  /** With `\n` for every line end, as in Jinja. */
  readonly text: string;

  constructor(
    readonly path: string,
    text: string,
    /** The directories that `include` and `import` search before the file's directory. */
    readonly searchPath: readonly string[],
    readonly whitespace: Whitespace = DEFAULT_WHITESPACE,
  ) {
    this.text = text.replace(/\r\n?/g, '\n');
  }
}

export interface TemplateFiles {
  /** The first of these files that exists, for `include` and `import` in a file or, without one, in a value. */
  included(names: readonly string[], from: TemplateFile | undefined): TemplateFile | undefined;
  /** `lookup('template', name)`, with more variables. @throws TemplateError */
  render(name: string, variables: Readonly<Record<string, unknown>>): string | Secret;
}
