import { isDict } from '../../core/dict.ts';
import { WholeFloat } from '../../core/whole-float.ts';
import { type WholeNumber, wholeNumber } from '../../core/whole-number.ts';
import { DateTime, isTime } from './date-time.ts';
import { TemplateError } from './error.ts';
import { limitItems } from './value-limit.ts';

/**
 * A name or key that does not exist. Attributes of it are undefined too (so `a.b.c | default(x)` works), any other use
 * is an error, as with Ansible's strict undefined.
 */
export class Undefined {
  constructor(
    /** The error message, such as `'token' is undefined`. */
    readonly hint: string,
    readonly at?: number,
    /** For the result of an `if` without `else`: it prints as nothing and is false, instead of an error. */
    readonly lenient = false,
    /** See TemplateError. */
    readonly isAboutInterface = false,
  ) {}

  error(): TemplateError {
    return new TemplateError('undefined', this.hint, this.at, this.isAboutInterface);
  }
}

/** Returns the value. @throws TemplateError if it is undefined */
export function defined(value: unknown): unknown {
  if (value instanceof Undefined) throw value.error();
  return value;
}

export { WholeFloat };

/** Unwraps a WholeFloat; other values are returned unchanged. */
export function toPlainNumber(value: unknown): unknown {
  return value instanceof WholeFloat ? value.value : value;
}

/** A Python tuple: a list that prints with parentheses. */
export class Tuple extends Array<unknown> {}

/** An item of `groupby`: a pair whose parts are also called `grouper` and `list`. */
export class Group extends Tuple {}

export function tupleOf(...items: readonly unknown[]): Tuple {
  return Tuple.from(items) as Tuple;
}

/** The items as a tuple if the other list is one, else as a list. */
export function likeList(other: readonly unknown[], items: unknown[]): unknown[] {
  return other instanceof Tuple ? Tuple.from(items) : items;
}

/** A mapping whose values are computed when they are read, such as `hostvars`. */
export abstract class LazyMap {
  abstract keys(): readonly string[];
  abstract has(key: string): boolean;
  /** The value, or `undefined` for an unknown key. */
  abstract get(key: string): unknown;
}

/** Something a template can call: a macro, `range`, `lookup`. */
export type Callable = (args: readonly unknown[], named: ReadonlyMap<string, unknown>) => unknown;

export function isCallable(value: unknown): value is Callable {
  return typeof value === 'function';
}

/** The value of `namespace()`, the only one with attributes that a template can set. */
export class Namespace {
  constructor(readonly values: Map<unknown, unknown>) {}
}

/** A dictionary from YAML, from a literal, or with lazy values. */
export type Dict = Map<unknown, unknown> | LazyMap | Readonly<Record<string, unknown>>;

export function makeFloat(value: number): number | WholeFloat {
  return Number.isInteger(value) ? new WholeFloat(value) : value;
}

/** The number of a literal in a template or in Python, without underscores: `0x1f`, `1.0`, `12`. */
export function readNumber(text: string): WholeNumber | WholeFloat {
  return !/^0[xob]/i.test(text) && /[.eE]/.test(text) ? makeFloat(Number(text)) : wholeNumber(text);
}

export function isNumber(value: unknown): value is WholeNumber | WholeFloat {
  return typeof value === 'number' || typeof value === 'bigint' || value instanceof WholeFloat;
}

export function isFloat(value: unknown): boolean {
  return value instanceof WholeFloat || (typeof value === 'number' && !Number.isInteger(value));
}

/** Jinja's test `mapping`: a dict of plain data, or one of the maps that only templates have. */
export function isMapping(value: unknown): value is Dict {
  return isDict(value) || value instanceof Map || value instanceof LazyMap;
}

export function dictKeys(dict: Dict): readonly unknown[] {
  if (dict instanceof Map) return [...dict.keys()];
  return dict instanceof LazyMap ? dict.keys() : Object.keys(dict);
}

/** The name of a key in a plain object; `undefined` for a key that it cannot have. */
function nameOf(key: unknown): string | undefined {
  return typeof key === 'string' || typeof key === 'bigint'
    ? String(key)
    : isNumber(key)
      ? String(numberOf(key))
      : undefined;
}

export function dictGet(dict: Dict, key: unknown): unknown {
  if (dict instanceof Map) return dict.get(hashKey(key));
  const name = nameOf(key);
  if (name === undefined || !dictHas(dict, name)) return undefined;
  return dict instanceof LazyMap ? dict.get(name) : dict[name];
}

export function dictHas(dict: Dict, key: unknown): boolean {
  if (dict instanceof Map) return dict.has(hashKey(key));
  const name = nameOf(key);
  if (name === undefined) return false;
  return dict instanceof LazyMap ? dict.has(name) : Object.hasOwn(dict, name);
}

export function dictEntries(dict: Dict): [unknown, unknown][] {
  return dictKeys(dict).map((key) => [key, dictGet(dict, key)]);
}

/** The key for a Map, in which 1 and 1.0 are the same. */
export function hashKey(key: unknown): unknown {
  if (key instanceof WholeFloat) return key.value;
  if (Array.isArray(key) || isMapping(key))
    throw new TemplateError('failed', 'a list or dict cannot be a key');
  return key;
}

/** The nearest number that JavaScript has. */
export function numberOf(value: WholeNumber | WholeFloat): number {
  return value instanceof WholeFloat ? value.value : Number(value);
}

/** Unwraps a WholeFloat and, as Python does, treats a boolean as a number. Other values are returned unchanged. */
export function plainNumber(value: unknown): unknown {
  if (typeof value === 'boolean') return Number(value);
  return value instanceof WholeFloat ? value.value : value;
}

/** The number of a value, also of a boolean. @throws TemplateError for other values */
export function needNumber(value: unknown): number {
  const number = plainNumber(value);
  if (isNumber(number)) return numberOf(number);
  throw new TemplateError('failed', `expected a number, not ${typeName(value)}`);
}

/** Python's `bool(value)`. */
export function isTrue(value: unknown): boolean {
  if (value instanceof Undefined) {
    if (value.lenient) return false;
    throw value.error();
  }
  if (value === null || value === undefined) return false;
  if (typeof value === 'boolean') return value;
  if (isNumber(value)) return numberOf(value) !== 0;
  if (typeof value === 'string') return value !== '';
  if (Array.isArray(value)) return value.length > 0;
  if (isMapping(value)) return dictKeys(value).length > 0;
  return true;
}

export function typeName(value: unknown): string {
  if (value === null) return 'NoneType';
  if (value instanceof Undefined) return 'Undefined';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'string') return 'str';
  if (isNumber(value)) return isFloat(value) ? 'float' : 'int';
  if (value instanceof Tuple) return 'tuple';
  if (Array.isArray(value)) return 'list';
  if (isMapping(value)) return 'dict';
  if (isTime(value)) return value instanceof DateTime ? 'datetime' : 'timedelta';
  return 'object';
}

/** Whether each character of a text is one UTF-16 unit, so that JavaScript counts as Python does. */
export function hasSingleUnits(text: string): boolean {
  return !/[\ud800-\udbff]/.test(text);
}

/** The items for a `for` loop: of a list, the keys of a dict, or the characters of a text. @throws TemplateError */
export function iterate(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  if (typeof value === 'string') {
    limitItems(value.length);
    return [...value];
  }
  if (isMapping(value)) return dictKeys(value);
  if (value instanceof Undefined) {
    if (value.lenient) return [];
    throw value.error();
  }
  throw new TemplateError('failed', `'${typeName(value)}' is not a list`);
}

/** Sets a key even when it is `__proto__`. */
export function setOwn(target: Record<string, unknown>, key: string, value: unknown): void {
  if (key === '__proto__') {
    Object.defineProperty(target, key, { value, enumerable: true, configurable: true, writable: true });
  } else {
    target[key] = value;
  }
}
