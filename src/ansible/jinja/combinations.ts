import { TemplateError } from './error.ts';
import { toText } from './python-text.ts';
import { dictEntries, dictGet, dictHas, isMapping, iterate, tupleOf } from './value.ts';

const MAX_COMBINATIONS = 100_000;

/** The items of a list, or the values of a dict. */
export function rowsOf(value: unknown): readonly unknown[] {
  return isMapping(value) ? dictEntries(value).map(([, item]) => item) : iterate(value);
}

export function flatten(
  items: readonly unknown[],
  levels = Number.POSITIVE_INFINITY,
  skipNulls = false,
  depth = 0,
): unknown[] {
  if (depth > 60) throw new TemplateError('limit', 'lists are nested too deeply to flatten');
  return [...items].flatMap((item) => {
    if (skipNulls && (item === null || item === 'None' || item === 'null')) return [];
    return Array.isArray(item) && levels >= 1 ? flatten(item, levels - 1, skipNulls, depth + 1) : [item];
  });
}

/** Tuples of the items at each index, with `fill` where a list is too short. */
export function zip(lists: readonly (readonly unknown[])[], length: number, fill: unknown): unknown[] {
  return Array.from({ length }, (_item, index) =>
    tupleOf(...lists.map((list) => (index < list.length ? list[index] : fill))),
  );
}

/** Every combination of one item of each list. */
export function combinations(lists: readonly (readonly unknown[])[]): readonly (readonly unknown[])[] {
  if (lists.reduce((size, list) => size * list.length, 1) > MAX_COMBINATIONS) {
    throw new TemplateError('limit', 'there are too many combinations');
  }
  return lists.reduce<unknown[][]>(
    (rows, list) => rows.flatMap((row) => list.map((item) => [...row, item])),
    [[]],
  );
}

/** All combinations of `size` items, or all permutations if `ordered`. */
export function arrange(items: readonly unknown[], size: number, ordered: boolean): unknown[] {
  const rows: unknown[] = [];
  const walk = (taken: readonly number[]): void => {
    if (rows.length > MAX_COMBINATIONS) throw new TemplateError('limit', 'there are too many combinations');
    if (taken.length === size) {
      rows.push(tupleOf(...taken.map((index) => items[index])));
      return;
    }
    items.forEach((_item, index) => {
      if (ordered ? !taken.includes(index) : index > (taken.at(-1) ?? -1)) walk([...taken, index]);
    });
  };
  walk([]);
  return rows;
}

/** Pairs of each item and each element of a list inside it. */
export function subelementsOf(
  value: unknown,
  path: readonly unknown[],
  skipMissing: boolean,
): readonly (readonly [unknown, unknown])[] {
  return rowsOf(value).flatMap((element) => {
    let inner: unknown = element;
    for (const key of path) {
      if (!isMapping(inner) || !dictHas(inner, key)) {
        if (skipMissing) return [];
        throw new TemplateError('failed', `there is no key '${toText(key)}' in an item of subelements`);
      }
      inner = dictGet(inner, key);
    }
    return iterate(inner).map((item) => [element, item] as const);
  });
}
