import { ExpressionParser } from './expression-parser.ts';
import type { Expression, Parameter, Target } from './syntax.ts';

/** Parses the syntax specific to tags (`{% … %}`): assignment targets, macro parameters, filters without a value. */
export class TagParser extends ExpressionParser {
  target(): Target {
    const targets: Target[] = [];
    let several = false;
    const parenthesised = this.accept('(');
    do {
      if (this.is('in') || this.is(')') || this.is('=')) break;
      targets.push(this.is('(') ? this.deeper(() => this.target()) : this.#singleTarget());
      if (!this.is(',')) break;
      several = true;
    } while (this.accept(','));
    if (parenthesised) this.expect(')');
    const [only] = targets;
    if (only === undefined) throw this.unexpected('a name');
    return several ? { kind: 'names', targets } : only;
  }

  #singleTarget(): Target {
    const name = this.takeName('a name');
    if (this.accept('.')) return { kind: 'attribute', of: name, name: this.takeName('a name') };
    return { kind: 'name', name };
  }

  parameters(): readonly Parameter[] {
    const parameters: Parameter[] = [];
    this.expect('(');
    while (!this.accept(')')) {
      if (parameters.length > 0) this.expect(',');
      const name = this.takeName('a parameter');
      parameters.push({ name, fallback: this.accept('=') ? this.expression() : undefined });
    }
    return parameters;
  }

  /** `| a | b(1)`; with `bare` the first filter has no bar, as in `{% filter upper %}`. */
  filters(bare = false): readonly Expression[] {
    const filters: Expression[] = [];
    while (this.accept('|') || (bare && filters.length === 0)) filters.push(this.filterCall(undefined));
    return filters;
  }
}
