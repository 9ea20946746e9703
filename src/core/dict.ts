import { keepingFloats } from './whole-float.ts';

export type Dict = Readonly<Record<string, unknown>>;

/** Whether a value is a mapping of YAML or JSON: a plain object, not a list or an instance of a class such as `Secret`. */
export function isDict(value: unknown): value is Dict {
  if (value === null || typeof value !== 'object') return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/** The value if it is a dict, else an empty one: for reading fields of data that nobody has validated. */
export function asDict(value: unknown): Dict {
  return isDict(value) ? value : {};
}

/** A deep copy of lists and dicts in which `replace` has been applied to every other value. */
export function mapLeaves(value: unknown, replace: (leaf: unknown) => unknown): unknown {
  if (Array.isArray(value)) {
    const items = value.map((item) => mapLeaves(item, replace));
    return keepingFloats(value, items);
  }
  if (!isDict(value)) return replace(value);
  const entries = Object.entries(value).map(([key, item]) => [key, mapLeaves(item, replace)]);
  return keepingFloats(value, Object.fromEntries(entries));
}
