import { TemplateError } from './error.ts';
import { ExpressionParser } from './expression-parser.ts';
import { lexExpression, lexTemplate, type TemplatePiece, type Whitespace } from './lexer.ts';
import type { Block, Expression, Imported, Statement, Target } from './syntax.ts';
import { TagParser } from './tag-parser.ts';

/** Deeper blocks are refused, so that hostile input cannot exhaust the stack. */
const MAX_DEPTH = 100;

const INHERITANCE_TAGS = new Set(['extends', 'block']);

/**
 * Parses a template into statements, by the grammar of Jinja 3.
 * @param file the settings of a template file; none for a value of a playbook or an inventory
 * @throws TemplateError (`syntax`, or `limit` for one that is nested too deeply).
 */
export function parseTemplate(source: string, file?: Whitespace): Block {
  return new BlockReader(lexTemplate(source, file)).readUntil([]).body;
}

/** Parses an expression without braces, as in `when` and `until`. @throws TemplateError (`syntax`). */
export function parseExpression(source: string): Expression {
  const parser = new ExpressionParser(lexExpression(source));
  const expression = parser.tuple();
  parser.expectEnd();
  return expression;
}

/** Parses statements (`{% … %}`) up to the tags that end them. */
class BlockReader {
  #next = 0;
  #depth = 0;

  constructor(readonly pieces: readonly TemplatePiece[]) {}

  /** Statements up to one of the given tags. The returned parser continues after the name of that tag. */
  readUntil(ends: readonly string[], openedAt?: number): { body: Block; end: string; parser: TagParser } {
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH) throw new TemplateError('limit', 'blocks are nested too deeply', openedAt);
    const body: Statement[] = [];
    for (;;) {
      const piece = this.pieces[this.#next];
      this.#next += 1;
      if (piece === undefined) {
        if (ends.length > 0) throw new TemplateError('syntax', `missing {% ${ends.at(-1)} %}`, openedAt);
        return { body, end: '', parser: new TagParser([]) };
      }
      if (piece.kind === 'text') {
        body.push(piece);
        continue;
      }
      const parser = new TagParser(piece.tokens);
      if (piece.kind === 'print') {
        const value = parser.tuple();
        parser.expectEnd();
        body.push({ kind: 'print', value, at: piece.at });
        continue;
      }
      const tag = parser.takeName('a tag');
      if (ends.includes(tag)) {
        this.#depth -= 1;
        return { body, end: tag, parser };
      }
      body.push(this.#statement(tag, parser, piece.at));
    }
  }

  #statement(tag: string, parser: TagParser, at: number): Statement {
    if (tag === 'if') return this.#if(parser, at);
    if (tag === 'for') return this.#for(parser, at);
    if (tag === 'set') return this.#set(parser, at);
    if (tag === 'with') return this.#with(parser, at);
    if (tag === 'filter') return this.#filter(parser, at);
    if (tag === 'macro') return this.#macro(parser, at);
    if (tag === 'call') return this.#call(parser, at);
    if (tag === 'include') return includeOf(parser, at);
    if (tag === 'import' || tag === 'from') return importOf(parser, tag, at);
    const why = INHERITANCE_TAGS.has(tag)
      ? `{% ${tag} %} is not supported; use {% include %} or a macro`
      : `unknown tag {% ${tag} %}`;
    throw new TemplateError('syntax', why, at);
  }

  #body(end: string, at: number): Block {
    const { body, parser } = this.readUntil([end], at);
    // `{% endmacro name %}` and `{% endblock name %}` may repeat the name.
    parser.tryName();
    parser.expectEnd();
    return body;
  }

  #if(parser: TagParser, at: number): Statement {
    const branches: { condition: Expression; body: Block }[] = [];
    let condition = parser.tuple();
    parser.expectEnd();
    for (;;) {
      const read = this.readUntil(['elif', 'else', 'endif'], at);
      branches.push({ condition, body: read.body });
      if (read.end === 'elif') {
        condition = read.parser.tuple();
        read.parser.expectEnd();
        continue;
      }
      read.parser.expectEnd();
      const otherwise = read.end === 'else' ? this.#body('endif', at) : undefined;
      return { kind: 'if', branches, otherwise, at };
    }
  }

  #for(parser: TagParser, at: number): Statement {
    const target = parser.target();
    parser.expect('in');
    const over = parser.tuple({ choices: false });
    const filter = parser.accept('if') ? parser.expression() : undefined;
    const recursive = parser.accept('recursive');
    parser.expectEnd();
    const read = this.readUntil(['else', 'endfor'], at);
    read.parser.expectEnd();
    const otherwise = read.end === 'else' ? this.#body('endfor', at) : undefined;
    return { kind: 'for', target, over, filter, recursive, body: read.body, otherwise, at };
  }

  #set(parser: TagParser, at: number): Statement {
    const target = parser.target();
    if (parser.accept('=')) {
      const value = parser.tuple();
      parser.expectEnd();
      return { kind: 'set', target, value, at };
    }
    const filters = parser.filters();
    parser.expectEnd();
    return { kind: 'setBlock', target, filters, body: this.#body('endset', at) };
  }

  #with(parser: TagParser, at: number): Statement {
    const bindings: { target: Target; value: Expression }[] = [];
    while (!parser.atEnd()) {
      if (bindings.length > 0) parser.expect(',');
      const target = parser.target();
      parser.expect('=');
      bindings.push({ target, value: parser.expression() });
    }
    return { kind: 'with', bindings, body: this.#body('endwith', at) };
  }

  #filter(parser: TagParser, at: number): Statement {
    const filters = parser.filters(true);
    parser.expectEnd();
    return { kind: 'filterBlock', filters, body: this.#body('endfilter', at) };
  }

  #macro(parser: TagParser, at: number): Statement {
    const name = parser.takeName("a macro's name");
    const parameters = parser.parameters();
    parser.expectEnd();
    return { kind: 'macro', name, parameters, body: this.#body('endmacro', at) };
  }

  #call(parser: TagParser, at: number): Statement {
    const parameters = parser.is('(') ? parser.parameters() : [];
    const call = parser.expression();
    parser.expectEnd();
    return { kind: 'callBlock', parameters, call, body: this.#body('endcall', at), at };
  }
}

function includeOf(parser: TagParser, at: number): Statement {
  const file = parser.expression();
  const mayBeMissing = parser.accept('ignore');
  if (mayBeMissing) parser.expect('missing');
  return { kind: 'include', file, mayBeMissing, hasContext: contextOf(parser) ?? true, at };
}

function importOf(parser: TagParser, tag: 'import' | 'from', at: number): Statement {
  const file = parser.expression();
  const names: Imported[] = [];
  if (tag === 'import') {
    parser.expect('as');
    names.push({ as: parser.takeName('a name') });
  } else {
    parser.expect('import');
    do {
      if (parser.is('with') || parser.is('without')) break;
      const name = parser.takeName('a name');
      names.push({ name, as: parser.accept('as') ? parser.takeName('a name') : name });
    } while (parser.accept(','));
  }
  return { kind: 'import', file, names, hasContext: contextOf(parser) ?? false, at };
}

/** Reads the end of a tag: `with context`, `without context` or nothing. */
function contextOf(parser: TagParser): boolean | undefined {
  const hasContext = parser.accept('with') ? true : parser.accept('without') ? false : undefined;
  if (hasContext !== undefined) parser.expect('context');
  parser.expectEnd();
  return hasContext;
}
