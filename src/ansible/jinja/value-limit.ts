import { isDict } from '../../core/dict.ts';
import { TemplateError } from './error.ts';

const MAX_ITEMS = 1_000_000;
/** For all strings in one list or dict, such as the registered results of a loop. */
const MAX_CHARACTERS = 64 * 1024 * 1024;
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

  /** Lazy mappings, such as `hostvars`, are not read. @throws TemplateError `limit` */
  add(value: unknown, depth = 0): void {
    if (typeof value === 'string') {
      this.#characters += value.length;
      if (this.#characters > MAX_CHARACTERS)
        throw new TemplateError('limit', 'the value has more than 64 MiB of text');
    }
    if (typeof value !== 'object' || value === null || depth > COUNTED_DEPTH) return;
    const items = itemsIn(value);
    this.#items += items.length;
    limitItems(this.#items);
    for (const item of items) this.add(item, depth + 1);
  }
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
