import type { Budget } from './budget.ts';
import { locate, TemplateError } from './error.ts';
import type { Evaluator } from './evaluator.ts';
import { Frame } from './frame.ts';
import { type LoopState, loopVariables, RecursiveLoop } from './loop.ts';
import { printedText, toText } from './python-text.ts';
import { type Block, nodesIn, type Parameter, type Statement, type Target } from './syntax.ts';
import { joinText, limitLength } from './text-limit.ts';
import { type Callable, defined, isTrue, iterate, Namespace, tupleOf, Undefined } from './value.ts';
import { ValueSize } from './value-limit.ts';

const MAX_CALL_DEPTH = 60;
/** In evaluation steps, by the time that they take. */
const ITERATION_COST = 4;
const CALL_COST = 40;

/** Runs the statements of one rendering: text, loops, assignments, macros. */
export class Renderer {
  #calls = 0;
  #written = 0;
  readonly #printedValues = new ValueSize();
  readonly #evaluator: Evaluator;
  readonly #budget: Budget;

  constructor(evaluator: Evaluator) {
    this.#evaluator = evaluator;
    this.#budget = evaluator.context.budget;
  }

  /** Runs a template. @param print receives the output of each top-level statement */
  render(block: Block, print: (statement: Statement, printed: readonly unknown[]) => void): void {
    const frame = new Frame();
    for (const statement of block) {
      const printed: unknown[] = [];
      this.#statement(statement, frame, printed);
      print(statement, printed);
    }
  }

  #block(block: Block, frame: Frame, out: unknown[]): void {
    for (const statement of block) this.#statement(statement, frame, out);
  }

  #text(block: Block, frame: Frame): string {
    const parts: unknown[] = [];
    this.#block(block, frame, parts);
    return joinText(parts.map(printedText), '');
  }

  #print(value: unknown, out: unknown[]): void {
    if (value instanceof Undefined) {
      if (!value.lenient) throw value.error();
      out.push('');
      return;
    }
    if (typeof value === 'string') this.#written += value.length;
    else if (typeof value === 'object') this.#printedValues.add(value);
    limitLength(this.#written);
    out.push(value);
  }

  #statement(statement: Statement, frame: Frame, out: unknown[]): void {
    this.#budget.spend(1);
    switch (statement.kind) {
      case 'text':
        this.#print(statement.text, out);
        return;
      case 'print':
        this.#print(
          locate(statement.at, () => this.#evaluator.value(statement.value, frame)),
          out,
        );
        return;
      case 'if':
        for (const branch of statement.branches) {
          if (isTrue(this.#evaluator.value(branch.condition, frame))) {
            this.#block(branch.body, frame, out);
            return;
          }
        }
        if (statement.otherwise !== undefined) this.#block(statement.otherwise, frame, out);
        return;
      case 'for':
        this.#loop(
          statement,
          locate(statement.at, () => iterate(this.#evaluator.value(statement.over, frame))),
          frame,
          out,
          0,
        );
        return;
      case 'set':
        this.#assign(statement.target, this.#evaluator.value(statement.value, frame), frame);
        return;
      case 'setBlock':
        this.#assign(statement.target, this.#filtered(statement, frame), frame);
        return;
      case 'with': {
        const inner = new Frame(frame);
        for (const { target, value } of statement.bindings)
          this.#assign(target, this.#evaluator.value(value, frame), inner);
        this.#block(statement.body, inner, out);
        return;
      }
      case 'filterBlock':
        this.#print(this.#filtered(statement, frame), out);
        return;
      case 'macro':
        frame.set(statement.name, this.#macro(statement.name, statement, frame));
        return;
      case 'include':
        this.#inFile(statement, frame, out);
        return;
      case 'import': {
        const values = this.#inFile(statement, frame, []);
        for (const { name, as } of statement.names) {
          const missing = new Undefined(`the imported template has no '${name}'`, statement.at);
          frame.set(
            as,
            name === undefined ? new Namespace(values) : values.has(name) ? values.get(name) : missing,
          );
        }
        return;
      }
      case 'callBlock': {
        const caller = this.#macro('caller', statement, frame);
        const { call } = statement;
        if (call.kind !== 'call') throw new TemplateError('syntax', '{% call %} needs a call', statement.at);
        const inner = new Frame(frame);
        inner.set('caller', caller);
        this.#print(this.#evaluator.call(call.callee, call.args, inner, call.at, caller), out);
        return;
      }
    }
  }

  /** Runs another template file. @returns its macros and the names that it sets */
  #inFile(
    statement: Extract<Statement, { file: unknown }>,
    frame: Frame,
    out: unknown[],
  ): Map<unknown, unknown> {
    const { at } = statement;
    this.#budget.spend(CALL_COST, at);
    const names = [defined(this.#evaluator.value(statement.file, frame))].flat().map(toText);
    const file = locate(at, () => this.#evaluator.context.included(names));
    if (file === undefined) {
      if (statement.kind === 'include' && statement.mayBeMissing) return new Map();
      throw new TemplateError(
        'failed',
        `there is no template ${names.join(' or ')} in the playbook or its role`,
        at,
      );
    }
    this.#calls += 1;
    if (this.#calls > MAX_CALL_DEPTH)
      throw new TemplateError('limit', `${file.path} includes itself more than ${MAX_CALL_DEPTH} deep`, at);
    const inner = statement.hasContext ? new Frame(frame) : new Frame(undefined, false);
    this.#block(file.block, inner, out);
    this.#calls -= 1;
    return inner.exported();
  }

  /** The text of a block after its filters. */
  #filtered({ body, filters }: Extract<Statement, { filters: unknown }>, frame: Frame): unknown {
    return filters.reduce<unknown>(
      (value, filter) => this.#evaluator.filterWith(filter, value, frame),
      this.#text(body, new Frame(frame)),
    );
  }

  #loop(
    statement: Extract<Statement, { kind: 'for' }>,
    all: readonly unknown[],
    frame: Frame,
    out: unknown[],
    depth: number,
  ): void {
    if (depth > MAX_CALL_DEPTH)
      throw new TemplateError('limit', `the loop recurses more than ${MAX_CALL_DEPTH} deep`, statement.at);
    const { filter } = statement;
    const items =
      filter === undefined
        ? all
        : all.filter((item) => {
            this.#budget.spend(1, statement.at);
            const inner = new Frame(frame);
            this.#assign(statement.target, item, inner);
            return isTrue(this.#evaluator.value(filter, inner));
          });
    if (items.length === 0) {
      if (statement.otherwise !== undefined) this.#block(statement.otherwise, frame, out);
      return;
    }
    const state: LoopState = {};
    items.forEach((item, index) => {
      this.#budget.spend(ITERATION_COST, statement.at);
      const inner = new Frame(frame);
      this.#assign(statement.target, item, inner);
      const loop = loopVariables(items, index, depth, state);
      const again: Callable = ([items]) => {
        const parts: unknown[] = [];
        this.#loop(statement, iterate(items), frame, parts, depth + 1);
        return parts.map(printedText).join('');
      };
      inner.set('loop', statement.recursive ? new RecursiveLoop(loop, again) : loop);
      this.#block(statement.body, inner, out);
    });
  }

  #macro(
    name: string,
    { parameters, body }: Extract<Statement, { parameters: unknown }>,
    frame: Frame,
  ): Callable {
    return (args, named) => {
      this.#budget.spend(CALL_COST);
      this.#calls += 1;
      if (this.#calls > MAX_CALL_DEPTH)
        throw new TemplateError('limit', `macro "${name}" calls itself more than ${MAX_CALL_DEPTH} deep`);
      const inner = new Frame(frame);
      const argumentFor = (parameter: Parameter, index: number): unknown => {
        if (index < args.length) return args[index];
        if (named.has(parameter.name)) return named.get(parameter.name);
        if (parameter.fallback !== undefined) return this.#evaluator.value(parameter.fallback, inner);
        return new Undefined(`parameter '${parameter.name}' of macro '${name}' was not given`);
      };
      parameters.forEach((parameter, index) => inner.set(parameter.name, argumentFor(parameter, index)));
      inner.set('varargs', tupleOf(...args.slice(parameters.length)));
      const known = ['caller', ...parameters.map((parameter) => parameter.name)];
      const unknown = [...named.keys()].find((key) => !known.includes(key));
      if (unknown !== undefined && !reads(body, 'kwargs'))
        throw new TemplateError('failed', `macro "${name}" has no parameter '${unknown}'`);
      if (args.length > parameters.length && !reads(body, 'varargs'))
        throw new TemplateError('failed', `macro "${name}" takes at most ${parameters.length} arguments`);
      inner.set('kwargs', new Map([...named].filter(([key]) => !known.includes(key))));
      if (named.has('caller')) inner.set('caller', named.get('caller'));
      const text = this.#text(body, inner);
      this.#calls -= 1;
      return text;
    };
  }

  #assign(target: Target, value: unknown, frame: Frame): void {
    if (target.kind === 'name') {
      frame.set(target.name, value);
      return;
    }
    if (target.kind === 'attribute') {
      const holder = frame.find(target.of)?.value;
      const what = `${target.of}.${target.name}`;
      if (!(holder instanceof Namespace))
        throw new TemplateError('failed', `cannot set "${what}": only a namespace() can be changed`);
      holder.values.set(target.name, value);
      return;
    }
    const items = iterate(value);
    const { targets } = target;
    if (items.length !== targets.length)
      throw new TemplateError('failed', `cannot unpack ${items.length} values into ${targets.length} names`);
    targets.forEach((inner, index) => this.#assign(inner, items[index], frame));
  }
}

function reads(body: Block, name: string): boolean {
  return nodesIn(body).some((node) => node.kind === 'name' && node.name === name);
}
