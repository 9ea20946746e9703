/** A Python float without a fraction, which prints as `1.0`. JavaScript has no such number. */
export class WholeFloat {
  constructor(readonly value: number) {}

  toString(): string {
    return Object.is(this.value, -0) ? '-0.0' : `${this.value}.0`;
  }

  toJSON(): number {
    return this.value;
  }
}

type Container = readonly unknown[] | Readonly<Record<string, unknown>>;

/**
 * For a list or dict of plain data, in which `1.0` is the number 1: the keys of values that were written as floats without a fraction,
 * and of nested lists and dicts that contain such floats.
 */
const floatKeys = new WeakMap<object, Set<string>>();
const boxed = new WeakMap<object, unknown>();

/** Records that the value at a key is a whole float, or contains one. */
export function noteFloat(container: object, key: string | number): void {
  const known = floatKeys.get(container);
  if (known === undefined) floatKeys.set(container, new Set([String(key)]));
  else known.add(String(key));
}

/** Whether a value is a list or dict that contains whole floats. */
export function holdsFloats(value: unknown): boolean {
  return value !== null && typeof value === 'object' && floatKeys.has(value);
}

/** Whether the value at a key is a whole float or contains one. */
export function isFloatAt(container: object, key: string | number): boolean {
  return floatKeys.get(container)?.has(String(key)) === true;
}

/** The value at a key, as a WholeFloat if it was written like `1.0`. */
export function floatAt(container: object, key: string | number, value: unknown): unknown {
  return typeof value === 'number' && isFloatAt(container, key) ? new WholeFloat(value) : value;
}

/** Carries the record of whole floats over to a copy of a list or dict. */
export function keepingFloats<Copy extends object>(original: object, copy: Copy): Copy {
  const known = floatKeys.get(original);
  if (known !== undefined) floatKeys.set(copy, new Set(known));
  return copy;
}

/** Merges dicts and keeps the record of whole floats. The last value of a key wins. */
export function joinedDicts(...parts: readonly (object | undefined)[]): Record<string, unknown> {
  const joined = Object.assign({}, ...parts) as Record<string, unknown>;
  for (const key of Object.keys(joined)) {
    const owner = parts.findLast((part) => part !== undefined && Object.hasOwn(part, key));
    if (owner !== undefined && isFloatAt(owner, key)) noteFloat(joined, key);
  }
  return joined;
}

/** Plain data as templates see it: with a WholeFloat for each value written like `1.0`. */
export function withFloats(value: unknown): unknown {
  if (!holdsFloats(value)) return value;
  const container = value as Container;
  const known = boxed.get(container);
  if (known !== undefined) return known;
  const read = (key: string | number, item: unknown): unknown => withFloats(floatAt(container, key, item));
  const copy = Array.isArray(container)
    ? container.map((item, index) => read(index, item))
    : Object.fromEntries(Object.entries(container).map(([key, item]) => [key, read(key, item)]));
  boxed.set(container, copy);
  return copy;
}
