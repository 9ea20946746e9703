import { Secret } from '../../core/secrets/secret.ts';
import { compareTimes } from './date-time.ts';
import { TemplateError } from './error.ts';
import {
  defined,
  dictGet,
  dictHas,
  dictKeys,
  isMapping,
  isNumber,
  plainNumber,
  Tuple,
  typeName,
  Undefined,
} from './value.ts';
import { limitItems } from './value-limit.ts';

/** Python's `a == b`: numbers by value, booleans are numbers, lists and dicts by content. */
export function equals(a: unknown, b: unknown): boolean {
  return equalsWithin(a, b, 0, { items: 0 });
}

function equalsWithin(a: unknown, b: unknown, depth: number, compared: { items: number }): boolean {
  limitItems(compared.items++);
  if (depth > 60) throw new TemplateError('limit', 'values are nested too deeply to compare');
  if (a instanceof Undefined || b instanceof Undefined)
    return a instanceof Undefined && b instanceof Undefined;
  const [left, right] = [plainNumber(a), plainNumber(b)];
  if (left === right || (isNumber(left) && isNumber(right) && left <= right && left >= right)) return true;
  if (left instanceof Secret || right instanceof Secret) return false;
  if (compareTimes(left, right) === 0) return true;
  if (Array.isArray(left) && Array.isArray(right)) {
    return (
      left instanceof Tuple === right instanceof Tuple &&
      left.length === right.length &&
      left.every((item, index) => equalsWithin(item, right[index], depth + 1, compared))
    );
  }
  if (isMapping(left) && isMapping(right)) {
    const keys = dictKeys(left);
    return (
      keys.length === dictKeys(right).length &&
      keys.every(
        (key) =>
          dictHas(right, key) && equalsWithin(dictGet(left, key), dictGet(right, key), depth + 1, compared),
      )
    );
  }
  return false;
}

/** Python's ordering: numbers with numbers, strings with strings, lists item by item. @throws TemplateError for a mix. */
export function compare(a: unknown, b: unknown): number {
  const [left, right] = [plainNumber(defined(a)), plainNumber(defined(b))];
  if (isNumber(left) && isNumber(right)) return left < right ? -1 : left > right ? 1 : 0;
  if (typeof left === 'string' && typeof right === 'string') return compareText(left, right);
  if (Array.isArray(left) && Array.isArray(right)) {
    for (let index = 0; index < Math.min(left.length, right.length); index += 1) {
      if (!equals(left[index], right[index])) return compare(left[index], right[index]);
    }
    return left.length - right.length;
  }
  const times = compareTimes(left, right);
  if (times !== undefined) return times;
  throw new TemplateError('failed', `cannot order ${typeName(a)} and ${typeName(b)}`);
}

/** Compares by code point as Python does, not by UTF-16 unit as JavaScript does. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  for (let index = 0; index < length; index += 1) {
    const left = a.charCodeAt(index);
    const right = b.charCodeAt(index);
    if (left !== right) {
      const surrogates = Number(left >= 0xd800 && left < 0xe000) - Number(right >= 0xd800 && right < 0xe000);
      return surrogates !== 0 ? surrogates : left - right;
    }
  }
  return a.length - b.length;
}
