import { isDict } from '../../core/dict.ts';
import { TemplateError } from './error.ts';

export const MAX_ITEMS = 1_000_000;
/** For all strings in one list or dict, such as the registered results of a loop. */
const MAX_CHARACTERS = 64 * 1024 * 1024;
/** Copying a list or dict takes much longer than copying a string or a number. */
const MAX_COPIES = 100_000;
/** Every function that copies, prints or compares a value refuses a deeper one. */
const COUNTED_DEPTH = 200;

/** Checks the length of a list before it is made. @throws TemplateError `limit` */
export function limitItems(count: number): void {
  if (count > MAX_ITEMS) throw new TemplateError('limit', `the value has more than ${MAX_ITEMS} items`);
}

/** Counts the items and characters of values as if they were written out: `[x, x]` is small, but doubles the size of `x`. */
export class ValueSize {
  #items = 0;
  #characters = 0;
  /** Lists and dicts. */
  #containers = 0;
  #largest = 0;

  /** Lazy mappings, such as `hostvars`, are not read. @throws TemplateError `limit` */
  add(value: unknown): void {
    const before = this.#containers;
    this.#count(value, 0, new Set(), before);
    this.#largest = Math.max(this.#largest, this.#containers - before);
  }

  /** Like `add`, for the result of one of the templates in a list or dict. All but the largest count as copies. */
  addResult(value: unknown): void {
    this.add(value);
    limitCopies(this.#containers - this.#largest);
  }

  /** @param before the number of lists and dicts in the values that were added earlier */
  #count(value: unknown, depth: number, distinct: Set<object>, before: number): void {
    if (typeof value === 'string') {
      this.#characters += value.length;
      if (this.#characters > MAX_CHARACTERS)
        throw new TemplateError('limit', 'the value has more than 64 MiB of text');
    }
    if (typeof value !== 'object' || value === null || depth > COUNTED_DEPTH) return;
    const items = itemsIn(value);
    if (items.length === 0) return;
    this.#items += items.length;
    this.#containers += 1;
    limitItems(this.#items);
    limitCopies(this.#containers - before - distinct.add(value).size);
    for (const item of items) this.#count(item, depth + 1, distinct, before);
  }
}

function limitCopies(count: number): void {
  if (count > MAX_COPIES)
    throw new TemplateError('limit', `the value has more than ${MAX_COPIES} copies of lists and dicts`);
}

function itemsIn(value: object): readonly unknown[] {
  if (Array.isArray(value)) return value;
  if (value instanceof Map) return [...value.values()];
  return isDict(value) ? Object.values(value) : [];
}

/** Call it before a value is copied or written out. @throws TemplateError `limit` */
export function limitValue(value: unknown): void {
  if (typeof value === 'object') new ValueSize().add(value);
}
