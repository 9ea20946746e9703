import { TemplateError } from './error.ts';
import type { TemplateToken } from './lexer.ts';

const END: TemplateToken = { kind: 'end', text: '', at: 0 };

/** Reads the tokens of one expression or tag in order. The `expect` methods throw `syntax` errors. */
export class TokenReader {
  readonly #tokens: readonly TemplateToken[];
  #next = 0;

  constructor(tokens: readonly TemplateToken[]) {
    this.#tokens = tokens;
  }

  protected get token(): TemplateToken {
    return this.#tokens[this.#next] ?? this.#tokens.at(-1) ?? END;
  }

  /** The token after the next one. */
  protected get following(): TemplateToken | undefined {
    return this.#tokens[this.#next + 1];
  }

  protected skip(tokens = 1): void {
    this.#next += tokens;
  }

  atEnd(): boolean {
    return this.token.kind === 'end';
  }

  expectEnd(): void {
    if (!this.atEnd()) throw this.unexpected();
  }

  /** Whether the next token is this operator or word. */
  is(text: string): boolean {
    const { token } = this;
    return (token.kind === 'operator' || token.kind === 'name') && token.text === text;
  }

  accept(text: string): boolean {
    const isNext = this.is(text);
    if (isNext) this.skip();
    return isNext;
  }

  expect(text: string): void {
    if (!this.accept(text)) throw this.unexpected(`"${text}"`);
  }

  tryName(): string | undefined {
    if (this.token.kind !== 'name') return undefined;
    const { text } = this.token;
    this.skip();
    return text;
  }

  takeName(expected: string): string {
    const name = this.tryName();
    if (name === undefined) throw this.unexpected(expected);
    return name;
  }

  /** The error for a next token that is not allowed. */
  protected unexpected(expected?: string): TemplateError {
    const token = this.token;
    const found = token.kind === 'end' ? 'the end' : JSON.stringify(token.text);
    return new TemplateError(
      'syntax',
      expected === undefined ? `unexpected: ${found}` : `expected ${expected}, found ${found}`,
      token.at,
    );
  }
}
