import { isDict } from '../core/dict.ts';
import { plainValueConverted } from './error-codes.ts';
import { FleetError } from './fleet-error.ts';
import { objectLimits } from './object-limits.ts';

/** A value whose strings are not templates. Only `loadCluster` reads it. */
export class PlainValue {
  readonly #value: unknown;
  readonly #isMember: boolean;

  /** @param isMember whether its key is plain text too, because the object around it was marked */
  constructor(value: unknown, isMember: boolean) {
    this.#value = value;
    this.#isMember = isMember;
  }

  static contentOf(marked: PlainValue): { readonly value: unknown; readonly isMember: boolean } {
    return { value: marked.#value, isMember: marked.#isMember };
  }

  /** As Ansible writes such text, so that it stays plain in a JSON inventory. */
  toJSON(): unknown {
    const value = this.#value;
    if (typeof value === 'string') return { __ansible_unsafe: value };
    if (value instanceof PlainValue) return value.toJSON();
    return Array.isArray(value) || isDict(value) ? plain(value) : value;
  }

  /** Joined with another string, it would silently become `[object Object]`. */
  [Symbol.toPrimitive](): never {
    const { code, message, fix } = plainValueConverted();
    throw new FleetError([{ code, message, fix }]);
  }
}

/** The result of `plain`. Objects and arrays keep their shape, so that they can be spread. */
export type Plain<Value> = Value extends readonly unknown[]
  ? readonly PlainValue[]
  : Value extends object
    ? { readonly [Key in keyof Value]: PlainValue }
    : PlainValue;

/**
 * Marks a string, or all strings in an object or array, as plain text for `loadCluster`. Other strings are Jinja templates, which can
 * read files and environment variables.
 */
export function plain<Value>(value: Value): Plain<Value>;
export function plain(value: unknown): unknown {
  // Only one level is copied here. `loadCluster` reads the rest, within its limits.
  if (Array.isArray(value) && value.length <= objectLimits.values)
    return Array.from(value, (item) => new PlainValue(item, false));
  if (!isDict(value)) return new PlainValue(value, false);
  return Object.fromEntries(Object.keys(value).map((key) => [key, new PlainValue(value[key], true)]));
}
