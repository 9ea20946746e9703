import { type WholeNumber, wholeNumber } from '../../core/whole-number.ts';
import type { Budget } from './budget.ts';
import { compare, equals } from './compare.ts';
import { timeArithmetic } from './date-time.ts';
import { TemplateError } from './error.ts';
import { formatPercent } from './format.ts';
import type { BinaryOperator, CompareOperator } from './syntax.ts';
import { limitLength, limitText } from './text-limit.ts';
import {
  defined,
  dictHas,
  hasSingleUnits,
  isFloat,
  isMapping,
  isNumber,
  likeList,
  makeFloat,
  plainNumber,
  Tuple,
  typeName,
  WholeFloat,
} from './value.ts';
import { limitItems } from './value-limit.ts';

/** Python refuses to print integers of more than 4300 digits. */
const MAX_BITS = 14_000;

/** Compares as Python does. @throws TemplateError for undefined values, and for values without an order */
export function holds(operator: CompareOperator, left: unknown, right: unknown): boolean {
  [left, right].forEach(defined);
  if (operator === '==') return equals(left, right);
  if (operator === '!=') return !equals(left, right);
  if (operator === 'in') return contains(right, left);
  if (operator === 'not in') return !contains(right, left);
  const order = compare(left, right);
  if (operator === '<') return order < 0;
  if (operator === '<=') return order <= 0;
  return operator === '>' ? order > 0 : order >= 0;
}

/** Python's `item in container`. */
export function contains(container: unknown, item: unknown): boolean {
  if (typeof container === 'string') {
    if (typeof item !== 'string') {
      throw new TemplateError(
        'failed',
        `"in" with a string on the right needs a string on the left, not ${typeName(item)}`,
      );
    }
    return container.includes(item);
  }
  if (isMapping(container)) return dictHas(container, item);
  if (Array.isArray(container)) return container.some((other) => equals(other, item));
  throw new TemplateError('failed', `cannot use "in" on a ${typeName(container)}`);
}

/** `-value` or `+value`. */
export function signed(operator: '-' | '+', value: unknown, at: number): unknown {
  const number = plainNumber(defined(value));
  if (typeof number === 'bigint') return operator === '-' ? wholeNumber(-number) : number;
  if (typeof number !== 'number') {
    throw new TemplateError('failed', `"${operator}" needs a number, not ${typeName(value)}`, at);
  }
  const result = operator === '-' ? -number || 0 : number;
  return isFloat(value) ? makeFloat(result) : result;
}

/**
 * Applies an arithmetic operator as Python does, also to texts, lists and dates.
 * @throws TemplateError for operands that do not fit
 */
export function operate(operator: BinaryOperator, left: unknown, right: unknown, budget: Budget): unknown {
  [left, right].forEach(defined);
  if (operator === '+' && typeof left === 'string' && typeof right === 'string')
    return limitText(left + right);
  const areLists = Array.isArray(left) && Array.isArray(right);
  if (operator === '+' && areLists && left instanceof Tuple === right instanceof Tuple) {
    limitItems(left.length + right.length);
    budget.spend(left.length + right.length);
    return likeList(left, [...left, ...right]);
  }
  if (operator === '%' && typeof left === 'string') return limitText(formatPercent(left, right));
  if (operator === '*') {
    const repeated = repeat(left, right) ?? repeat(right, left);
    if (repeated !== undefined) {
      budget.created(repeated);
      return repeated;
    }
  }
  const time = timeArithmetic(operator, left, right);
  if (time !== undefined) return time;
  const [a, b] = [plainNumber(left), plainNumber(right)];
  if (isNumber(a) && isNumber(b)) {
    const isWhole = !isFloat(left) && !isFloat(right);
    const exact = isWhole ? wholeArithmetic(operator, a, b) : undefined;
    return exact ?? arithmetic(operator, Number(a), Number(b), !isWhole);
  }
  throw new TemplateError(
    'failed',
    `"${operator}" does not work between ${typeName(left)} and ${typeName(right)}`,
  );
}

function repeat(value: unknown, times: unknown): string | readonly unknown[] | undefined {
  if (typeof times !== 'number' && typeof times !== 'boolean') return undefined;
  const count = Math.max(0, Number(times));
  if (typeof value === 'string') {
    limitLength(value.length * count);
    return value.repeat(count);
  }
  if (!Array.isArray(value)) return undefined;
  const length = value.length * Math.trunc(count);
  limitItems(length);
  return likeList(
    value,
    Array.from({ length }, (_item, index): unknown => value[index % value.length]),
  );
}

/** Computes with bigint where a float would lose precision; `undefined` otherwise, and for fractions. */
function wholeArithmetic(
  operator: BinaryOperator,
  a: WholeNumber | WholeFloat,
  b: WholeNumber | WholeFloat,
): WholeNumber | undefined {
  if (a instanceof WholeFloat || b instanceof WholeFloat) return undefined;
  if (typeof a === 'number' && typeof b === 'number') {
    const fast = { '+': a + b, '-': a - b, '*': a * b, '**': a ** b }[operator as string] ?? 0;
    if (Number.isSafeInteger(a) && Number.isSafeInteger(b) && Math.abs(fast) <= Number.MAX_SAFE_INTEGER)
      return undefined;
  }
  const [left, right] = [BigInt(a), BigInt(b)];
  if (operator === '+') return wholeNumber(left + right);
  if (operator === '-') return wholeNumber(left - right);
  if (operator === '*') {
    limitBits(bitsOf(left) + bitsOf(right));
    return wholeNumber(left * right);
  }
  if (operator === '**' && right >= 0n) {
    limitBits(Math.log2(Math.abs(Number(left))) * Number(right));
    return wholeNumber(left ** right);
  }
  if (right === 0n || (operator !== '//' && operator !== '%')) return undefined;
  const rest = left % right;
  // Python rounds down, and the remainder has the sign of the divisor.
  const isBelow = rest !== 0n && rest < 0n !== right < 0n;
  if (operator === '//') return wholeNumber(left / right - (isBelow ? 1n : 0n));
  return wholeNumber(isBelow ? rest + right : rest);
}

function bitsOf(number: bigint): number {
  return number.toString(2).length;
}

function limitBits(bits: number): void {
  if (bits > MAX_BITS)
    throw new TemplateError('limit', `the template creates a number of more than ${MAX_BITS} bits`);
}

function arithmetic(operator: string, a: number, b: number, float: boolean): unknown {
  const result = (value: number): unknown => (float ? makeFloat(value) : value);
  if (operator === '+') return result(a + b);
  if (operator === '-') return result(a - b);
  if (operator === '*') return result(a * b);
  if (operator === '**') return b < 0 && !float ? makeFloat(a ** b) : result(a ** b);
  if (b === 0) throw new TemplateError('failed', 'division by zero');
  if (operator === '/') return makeFloat(a / b);
  if (operator === '//') return result(Math.floor(a / b) || 0);
  return result(a - b * Math.floor(a / b));
}

/** `value[from:to:step]` of a text, a list or a tuple. */
export function slice(
  value: unknown,
  from: number | undefined,
  to: number | undefined,
  step: number,
  at: number,
): unknown {
  if (typeof value === 'string' && step === 1 && hasSingleUnits(value)) return value.slice(from, to);
  if (typeof value === 'string') return sliceItems([...value], from, to, step).join('');
  if (Array.isArray(value)) {
    return likeList(value, sliceItems(value, from, to, step));
  }
  throw new TemplateError('failed', `cannot slice a ${typeName(value)}`, at);
}

function sliceItems<T>(
  items: readonly T[],
  from: number | undefined,
  to: number | undefined,
  step: number,
): T[] {
  if (step === 0) throw new TemplateError('failed', 'the step of a slice cannot be zero');
  const { length } = items;
  const clamp = (bound: number | undefined, fallback: number): number => {
    if (bound === undefined) return fallback;
    const place = bound < 0 ? length + bound : bound;
    return step > 0 ? Math.min(Math.max(place, 0), length) : Math.min(Math.max(place, -1), length - 1);
  };
  const start = clamp(from, step > 0 ? 0 : length - 1);
  const end = clamp(to, step > 0 ? length : -1);
  const taken: T[] = [];
  for (let index = start; step > 0 ? index < end : index > end; index += step) taken.push(items[index] as T);
  return taken;
}
