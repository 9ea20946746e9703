import type { Budget } from './budget.ts';
import type { ControlMachine } from './control-machine.ts';
import { isTime } from './date-time.ts';
import { locate, TemplateError } from './error.ts';
import { Frame } from './frame.ts';
import { RecursiveLoop } from './loop.ts';
import { methodOf } from './methods.ts';
import { missingAddress, missingInterface } from './missing-interface.ts';
import { holds, operate, signed, slice } from './operators.ts';
import { toText } from './python-text.ts';
import { checkCall } from './signatures.ts';
import type { Arguments, Block, Expression } from './syntax.ts';
import { limitLength, limitText } from './text-limit.ts';
import {
  type Callable,
  defined,
  dictEntries,
  dictGet,
  dictHas,
  Group,
  hashKey,
  isCallable,
  isMapping,
  isTrue,
  iterate,
  Namespace,
  tupleOf,
  typeName,
  Undefined,
} from './value.ts';

export type NamedArguments = ReadonlyMap<string, unknown>;

/** A filter or a test. Undefined values are errors, unless `seesUndefined` is set. */
export interface Operation<Result = unknown> {
  /** Whether it accepts undefined values, as `default` does. */
  readonly seesUndefined?: boolean;
  readonly apply: (
    value: unknown,
    args: readonly unknown[],
    named: NamedArguments,
    evaluator: Evaluator,
  ) => Result;
}
export type Filter = Operation;
export type Test = Operation<boolean>;

/** The filters and tests by name. */
export type Vocabulary = Readonly<Record<'filter' | 'test', ReadonlyMap<string, Operation>>>;

/** The context of an evaluation: names, filters, tests and limits. */
export interface EvaluationContext {
  /** The value of a variable, `Undefined` if there is none. Secrets are revealed. */
  name(name: string, at: number): unknown;
  /** Like `name`, but resolves only global functions. */
  global(name: string, at: number): unknown;
  /** The first of these template files that exists, for `include` and `import`. */
  included(names: readonly string[]): { readonly path: string; readonly block: Block } | undefined;
  /** Results that stay text even if they look like a list or dict. */
  readonly texts: Set<unknown>;
  /** Runs an existence check. Secrets that it reads do not mark the result as secret. */
  withoutTainting<T>(check: () => T): T;
  readonly vocabulary: Vocabulary;
  readonly budget: Budget;
  /** The files of the control machine, if the template may check them. */
  readonly control?: ControlMachine;
}

/** A filter reads this much text in the time of one evaluation step. */
const CHARACTERS_PER_STEP = 32;

/** Ansible's STRING_TYPE_FILTERS. */
const STRING_FILTERS = /^(?:string|to_json|to_nice_json|to_yaml|to_nice_yaml|tojson|ppretty)$/;

/** Evaluates the expressions of one rendering. */
export class Evaluator {
  constructor(readonly context: EvaluationContext) {}

  /** Applies a filter or test by name, as `map('upper')` does. @throws TemplateError for an unknown one */
  apply(
    kind: keyof Vocabulary,
    name: string,
    value: unknown,
    args: readonly unknown[],
    named: NamedArguments = new Map(),
    at?: number,
  ): unknown {
    const found = this.context.vocabulary[kind].get(name);
    if (found === undefined) throw new TemplateError('failed', `there is no ${kind} "${name}"`, at);
    this.context.budget.spend(1, at);
    if (found.seesUndefined !== true) [value, ...args].forEach(defined);
    const result = locate(at, () => {
      checkCall(kind, name, args, named);
      return found.apply(value, args, named, this);
    });
    this.#count(result, [value, ...args], at);
    if (kind === 'filter' && STRING_FILTERS.test(name)) this.context.texts.add(result);
    return result;
  }

  /** Counts the result of a filter, test or method against the limits, unless it is one of the inputs. */
  #count<Result>(result: Result, inputs: readonly unknown[], at: number | undefined): Result {
    if (inputs.includes(result)) return result;
    const [input] = inputs;
    if (typeof input === 'string')
      this.context.budget.spend(Math.trunc(input.length / CHARACTERS_PER_STEP), at);
    if (typeof result !== 'string' && !Array.isArray(result)) return result;
    if (typeof result === 'string' && (typeof input !== 'string' || result.length > input.length))
      locate(at, () => limitLength(result.length));
    this.context.budget.created(result, at);
    return result;
  }

  /** The value of an expression, with the local names around it. */
  value(expression: Expression, frame = new Frame()): unknown {
    this.context.budget.spend(1);
    switch (expression.kind) {
      case 'literal':
        return expression.value;
      case 'name': {
        const local = frame.find(expression.name);
        if (local !== undefined) return local.value;
        return this.context[frame.hasContext ? 'name' : 'global'](expression.name, expression.at);
      }
      case 'list':
        return expression.items.map((item) => this.value(item, frame));
      case 'tuple':
        return tupleOf(...expression.items.map((item) => this.value(item, frame)));
      case 'dict':
        return new Map(
          expression.entries.map(([key, value]) => [
            hashKey(this.value(key, frame)),
            this.value(value, frame),
          ]),
        );
      case 'attribute':
        return this.#attribute(this.value(expression.of, frame), expression.name, expression.at);
      case 'index': {
        const of = this.value(expression.of, frame);
        return this.attribute(of, this.value(expression.index, frame), expression.at);
      }
      case 'slice':
        return this.#slice(expression, frame);
      case 'call':
        return this.call(expression.callee, expression.args, frame, expression.at);
      case 'filter':
        if (expression.of === undefined)
          throw new TemplateError('syntax', 'a filter without a value', expression.at);
        return this.filterWith(expression, this.value(expression.of, frame), frame);
      case 'test':
        return this.#testOn(expression, frame);
      case 'unary': {
        const value = this.value(expression.of, frame);
        if (expression.operator === 'not') return !isTrue(value);
        return signed(expression.operator, value, expression.at);
      }
      case 'binary': {
        const left = this.value(expression.left, frame);
        return locate(expression.at, () =>
          operate(expression.operator, left, this.value(expression.right, frame), this.context.budget),
        );
      }
      case 'logic':
        return this.#logic(expression, frame);
      case 'compare':
        return this.#compare(expression, frame);
      case 'concat':
        return expression.parts.reduce((text, part) => limitText(text + toText(this.value(part, frame))), '');
      case 'choice': {
        if (isTrue(this.value(expression.condition, frame))) return this.value(expression.yes, frame);
        if (expression.no !== undefined) return this.value(expression.no, frame);
        return new Undefined('the condition is false and there is no else', expression.at, true);
      }
    }
  }

  #logic(expression: Extract<Expression, { kind: 'logic' }>, frame: Frame): unknown {
    let value: unknown = null;
    for (const operand of expression.operands) {
      value = this.value(operand, frame);
      if (operand === expression.operands.at(-1)) break;
      if (isTrue(value) === (expression.operator === 'or')) break;
    }
    return value;
  }

  #compare(expression: Extract<Expression, { kind: 'compare' }>, frame: Frame): boolean {
    let left = this.value(expression.first, frame);
    for (const { operator, right } of expression.rest) {
      const value = this.value(right, frame);
      if (!locate(expression.at, () => holds(operator, left, value))) return false;
      left = value;
    }
    return true;
  }

  /** Applies the filter of `{% filter upper %}` to a value. */
  filterWith(expression: Expression, value: unknown, frame: Frame): unknown {
    if (expression.kind !== 'filter') throw new TemplateError('syntax', 'expected a filter');
    const { args, named } = this.#arguments(expression.args, frame);
    return this.apply('filter', expression.name, value, args, named, expression.at);
  }

  #testOn(expression: Extract<Expression, { kind: 'test' }>, frame: Frame): boolean {
    const checksExistence = expression.name === 'defined' || expression.name === 'undefined';
    const value = checksExistence
      ? this.context.withoutTainting(() => this.value(expression.of, frame))
      : this.value(expression.of, frame);
    const { args, named } = this.#arguments(expression.args, frame);
    return this.apply('test', expression.name, value, args, named, expression.at) !== expression.negated;
  }

  #attribute(value: unknown, name: string, at: number): unknown {
    if (value instanceof RecursiveLoop) return this.#attribute(value.values, name, at);
    // As in Jinja, `x.items` is the method of Python even if there is such a key.
    const method = methodOf(value, name);
    if (method === undefined) return this.attribute(value, name, at);
    return (args: readonly unknown[], named: NamedArguments) => {
      this.context.budget.spend(1, at);
      // `get` returns a value that exists already.
      return name === 'get' ? method(args, named) : this.#count(method(args, named), [value], at);
    };
  }

  /** `value.name` or `value[name]`, whichever exists. */
  attribute(value: unknown, index: unknown, at?: number): unknown {
    if (value instanceof Undefined) return value;
    defined(index);
    if (isTime(value)) return this.attribute(value.fields(), index, at);
    if (value instanceof Group && (index === 'grouper' || index === 'list'))
      return value[index === 'list' ? 1 : 0];
    const holder = value instanceof Namespace ? value.values : value;
    if (isMapping(holder)) {
      const found = dictGet(holder, index);
      if (found !== undefined || dictHas(holder, index)) return found ?? null;
      const key = toText(index);
      const hint = missingInterface(key, (other) => dictGet(holder, other)) ?? missingAddress(key, holder);
      return new Undefined(
        `there is no key '${key}'${hint === undefined ? '' : `: ${hint}`}`,
        at,
        false,
        hint !== undefined,
      );
    }
    if (typeof index === 'number' && (Array.isArray(value) || typeof value === 'string')) {
      const items = typeof value === 'string' ? [...value] : value;
      const place = index < 0 ? items.length + index : index;
      if (place in items) return items[place] ?? null;
      return new Undefined(`there is no item ${index} in a ${typeName(value)} of ${items.length}`, at);
    }
    return new Undefined(`a ${typeName(value)} has no '${toText(index)}'`, at);
  }

  #slice(expression: Extract<Expression, { kind: 'slice' }>, frame: Frame): unknown {
    const value = defined(this.value(expression.of, frame));
    const bound = (part: Expression | undefined): number | undefined => {
      const number = part === undefined ? null : defined(this.value(part, frame));
      if (number === null) return undefined;
      if (typeof number === 'number') return number;
      throw new TemplateError('failed', 'a slice needs whole numbers', expression.at);
    };
    const [from, to, step] = [bound(expression.from), bound(expression.to), bound(expression.step) ?? 1];
    const part = slice(value, from, to, step, expression.at);
    if (Array.isArray(part)) this.context.budget.created(part, expression.at);
    return part;
  }

  #arguments(given: Arguments, frame: Frame): { args: unknown[]; named: Map<string, unknown> } {
    const args: unknown[] = [];
    for (const { value, spread } of given.positional) {
      const item = this.value(value, frame);
      if (spread) args.push(...iterate(item));
      else args.push(item);
    }
    const named = new Map<string, unknown>();
    for (const { name, value } of given.named) {
      const item = this.value(value, frame);
      if (name !== undefined) named.set(name, item);
      else if (isMapping(item)) for (const [key, inner] of dictEntries(item)) named.set(toText(key), inner);
      else throw new TemplateError('failed', '"**" needs a dict');
    }
    return { args, named };
  }

  /** Calls a function. `caller` has the content of `{% call %}`. */
  call(callee: Expression, given: Arguments, frame: Frame, at: number, caller?: Callable): unknown {
    const found = this.value(callee, frame);
    // An inventory variable named `lookup` must not break fleet's own playbooks, which call the function.
    const isHidden = callee.kind === 'name' && callee.name === 'lookup' && !isCallable(found);
    const target = isHidden ? this.context.global(callee.name, at) : found;
    const { args, named } = this.#arguments(given, frame);
    if (caller !== undefined) named.set('caller', caller);
    const callable = target instanceof RecursiveLoop ? target.again : defined(target);
    if (isCallable(callable)) return locate(at, () => callable(args, named));
    throw new TemplateError('failed', `a ${typeName(callable)} cannot be called`, at);
  }
}
