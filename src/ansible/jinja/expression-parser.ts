import { TemplateError } from './error.ts';
import type { Arguments, BinaryOperator, CompareOperator, Comparison, Expression } from './syntax.ts';
import { TokenReader } from './token-reader.ts';
import { readNumber } from './value.ts';

/** Deeper expressions are refused, so that hostile input cannot exhaust the stack. */
const MAX_DEPTH = 100;
/** The longest chain of operators (`a + b + …`, `x | f | …`), whose tree is as deep as the chain is long. */
const MAX_CHAIN_LENGTH = 500;

const COMPARISONS = new Set(['==', '!=', '<', '<=', '>', '>=']);
const RESERVED = new Set(['and', 'or', 'not', 'in', 'is', 'if', 'else']);
const CONSTANTS: ReadonlyMap<string, unknown> = new Map([
  ...['true', 'True'].map((name) => [name, true] as const),
  ...['false', 'False'].map((name) => [name, false] as const),
  ...['none', 'None'].map((name) => [name, null] as const),
]);
const NO_ARGUMENTS: Arguments = { positional: [], named: [] };

/** Parses Jinja 3 expressions by recursive descent: each method calls the one for the next higher precedence. */
export class ExpressionParser extends TokenReader {
  #depth = 0;

  protected deeper<T>(read: () => T): T {
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH)
      throw new TemplateError('limit', 'the expression is nested too deeply', this.token.at);
    const result = read();
    this.#depth -= 1;
    return result;
  }

  #checkChain(length: number): void {
    if (length > MAX_CHAIN_LENGTH)
      throw new TemplateError('limit', 'the expression is too long', this.token.at);
  }

  /** An expression, or a tuple: several expressions with commas between them. */
  tuple(options: { choices: boolean } = { choices: true }): Expression {
    const first = options.choices ? this.expression() : this.#or();
    if (!this.is(',')) return first;
    const items = [first];
    while (this.accept(',')) {
      if (this.atEnd() || this.is(')') || this.is('=')) break;
      items.push(options.choices ? this.expression() : this.#or());
    }
    return { kind: 'tuple', items };
  }

  expression(): Expression {
    return this.deeper(() => {
      let value = this.#or();
      for (let length = 0; this.is('if'); length += 1) {
        this.#checkChain(length);
        const { at } = this.token;
        this.skip();
        const condition = this.#or();
        const no = this.accept('else') ? this.expression() : undefined;
        value = { kind: 'choice', condition, yes: value, no, at };
      }
      return value;
    });
  }

  #or(): Expression {
    return this.#logic('or', () => this.#logic('and', () => this.#not()));
  }

  #logic(operator: 'or' | 'and', operand: () => Expression): Expression {
    const first = operand();
    if (!this.is(operator)) return first;
    const operands = [first];
    while (this.accept(operator)) operands.push(operand());
    return { kind: 'logic', operator, operands };
  }

  #not(): Expression {
    const { at } = this.token;
    if (this.accept('not')) {
      const of = this.deeper(() => this.#not());
      return { kind: 'unary', operator: 'not', of, at };
    }
    return this.#comparison();
  }

  #comparison(): Expression {
    const first = this.#sum();
    const rest: Comparison[] = [];
    const { at } = this.token;
    for (let operator = this.#comparisonOperator(); operator; operator = this.#comparisonOperator())
      rest.push({ operator, right: this.#sum() });
    return rest.length === 0 ? first : { kind: 'compare', first, rest, at };
  }

  #comparisonOperator(): CompareOperator | undefined {
    const token = this.token;
    if (token.kind === 'operator' && COMPARISONS.has(token.text)) {
      this.skip();
      return token.text as CompareOperator;
    }
    if (this.accept('in')) return 'in';
    const following = this.following;
    if (this.is('not') && following?.kind === 'name' && following.text === 'in') {
      this.skip(2);
      return 'not in';
    }
    return undefined;
  }

  #sum(): Expression {
    return this.#binary(['+', '-'], () => this.#concat());
  }

  #concat(): Expression {
    const first = this.#product();
    if (!this.is('~')) return first;
    const parts = [first];
    while (this.accept('~')) parts.push(this.#product());
    return { kind: 'concat', parts };
  }

  #product(): Expression {
    return this.#binary(['*', '/', '//', '%'], () => this.#power());
  }

  /** As in Jinja, `**` binds less tightly than a sign and is grouped from the left. */
  #power(): Expression {
    return this.#binary(['**'], () => this.#unary(true));
  }

  #binary(operators: readonly BinaryOperator[], operand: () => Expression): Expression {
    let left = operand();
    for (let length = 0; ; length += 1) {
      const operator = operators.find((candidate) => this.is(candidate));
      if (operator === undefined) return left;
      this.#checkChain(length);
      const { at } = this.token;
      this.skip();
      left = { kind: 'binary', operator, left, right: operand(), at };
    }
  }

  #unary(withFilters: boolean): Expression {
    const { at } = this.token;
    const operator = (['-', '+'] as const).find((sign) => this.accept(sign));
    const value: Expression =
      operator === undefined
        ? this.#postfix(this.#primary())
        : { kind: 'unary', operator, of: this.deeper(() => this.#unary(false)), at };
    return withFilters ? this.#filtersAndTests(value) : value;
  }

  #filtersAndTests(start: Expression): Expression {
    let value = start;
    for (let length = 0; ; length += 1) {
      this.#checkChain(length);
      if (this.accept('|')) value = this.filterCall(value);
      else if (this.is('is')) value = this.#test(value);
      else if (this.is('(')) value = this.#call(value);
      else return value;
    }
  }

  protected filterCall(of: Expression | undefined): Expression {
    const { at } = this.token;
    const name = this.#dottedName("a filter's name");
    return { kind: 'filter', of, name, args: this.is('(') ? this.#arguments() : NO_ARGUMENTS, at };
  }

  /** The last part of `ansible.utils.ipaddr`: filters are known without their collection. */
  #dottedName(expected: string): string {
    let name = this.takeName(expected);
    while (this.accept('.')) name = this.takeName(expected);
    return name;
  }

  #test(of: Expression): Expression {
    const { at } = this.token;
    this.skip();
    const negated = this.accept('not');
    const name = this.#dottedName("a test's name");
    const token = this.token;
    // The `recursive` of a loop ends the condition of the loop.
    const isWord = token.kind === 'name' && !RESERVED.has(token.text) && token.text !== 'recursive';
    const isValue = token.kind === 'string' || token.kind === 'number';
    let args = NO_ARGUMENTS;
    if (this.is('(')) args = this.#arguments();
    else if (isWord || isValue || this.is('[') || this.is('{'))
      args = { positional: [{ value: this.#postfix(this.#primary()), spread: false }], named: [] };
    return { kind: 'test', of, name, args, negated, at };
  }

  #postfix(start: Expression): Expression {
    let value = start;
    for (let length = 0; ; length += 1) {
      this.#checkChain(length);
      if (this.accept('.')) value = this.#member(value);
      else if (this.is('[')) value = this.#subscript(value);
      else if (this.is('(')) value = this.#call(value);
      else return value;
    }
  }

  /** `.name`, or `.0` for an item of a list. */
  #member(of: Expression): Expression {
    const { kind, text, at } = this.token;
    if (kind !== 'name' && kind !== 'number') throw this.unexpected('a name');
    this.skip();
    if (kind === 'name') return { kind: 'attribute', of, name: text, at };
    return { kind: 'index', of, index: { kind: 'literal', value: Number(text) }, at };
  }

  #call(callee: Expression): Expression {
    const { at } = this.token;
    return { kind: 'call', callee, args: this.#arguments(), at };
  }

  #subscript(of: Expression): Expression {
    const { at } = this.token;
    this.skip();
    const from = this.is(':') ? undefined : this.tuple();
    if (this.accept(']')) {
      if (from === undefined) throw this.unexpected('an index');
      return { kind: 'index', of, index: from, at };
    }
    this.expect(':');
    const to = this.is(':') || this.is(']') ? undefined : this.expression();
    const step = this.accept(':') && !this.is(']') ? this.expression() : undefined;
    this.expect(']');
    return { kind: 'slice', of, from, to, step, at };
  }

  #arguments(): Arguments {
    const positional: { value: Expression; spread: boolean }[] = [];
    const named: { name: string | undefined; value: Expression }[] = [];
    this.expect('(');
    this.deeper(() =>
      this.#list(')', () => {
        const { token, following } = this;
        if (this.accept('**')) named.push({ name: undefined, value: this.expression() });
        else if (this.accept('*')) positional.push({ value: this.expression(), spread: true });
        else if (token.kind === 'name' && following?.kind === 'operator' && following.text === '=') {
          this.skip(2);
          named.push({ name: token.text, value: this.expression() });
        } else {
          if (named.length > 0) throw this.unexpected('a named argument');
          positional.push({ value: this.expression(), spread: false });
        }
      }),
    );
    return { positional, named };
  }

  #primary(): Expression {
    const token = this.token;
    const isReserved = token.kind === 'name' && RESERVED.has(token.text);
    if (token.kind === 'end' || isReserved) throw this.unexpected('an expression');
    if (this.accept('(')) return this.#parenthesised();
    if (this.accept('[')) return { kind: 'list', items: this.#list(']', () => this.expression()) };
    if (this.accept('{')) return { kind: 'dict', entries: this.#list('}', () => this.#pair()) };
    if (token.kind === 'operator') throw this.unexpected('an expression');
    this.skip();
    if (token.kind === 'string') return this.#adjacentStrings(token.text);
    if (token.kind === 'number') return { kind: 'literal', value: readNumber(token.text) };
    if (CONSTANTS.has(token.text)) return { kind: 'literal', value: CONSTANTS.get(token.text) };
    return { kind: 'name', name: token.text, at: token.at };
  }

  #adjacentStrings(first: string): Expression {
    let value = first;
    while (this.token.kind === 'string') {
      value += this.token.text;
      this.skip();
    }
    return { kind: 'literal', value };
  }

  #parenthesised(): Expression {
    if (this.accept(')')) return { kind: 'tuple', items: [] };
    const value = this.deeper(() => this.tuple());
    this.expect(')');
    return value;
  }

  /** Comma-separated items up to a closing bracket. A trailing comma is allowed. */
  #list<T>(close: string, read: () => T): readonly T[] {
    const items: T[] = [];
    while (!this.accept(close)) {
      if (items.length > 0) {
        this.expect(',');
        if (this.accept(close)) break;
      }
      items.push(read());
    }
    return items;
  }

  #pair(): readonly [Expression, Expression] {
    const key = this.expression();
    this.expect(':');
    return [key, this.expression()];
  }
}
