import { TemplateError } from './error.ts';
import { toText } from './python-text.ts';
import { dictEntries, dictGet, dictHas, isMapping, iterate, tupleOf } from './value.ts';
import { limitItems, limitValue } from './value-limit.ts';

const MAX_COMBINATIONS = 100_000;

/** Checks the size of a table before it is made. */
function limitCombinations(count: number, size: number): void {
  if (count > MAX_COMBINATIONS)
    throw new TemplateError('limit', `there are more than ${MAX_COMBINATIONS} combinations`);
  limitItems(count * size);
}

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
  if (depth === 0) limitFlattened(items, levels);
  return [...items].flatMap((item) => {
    if (skipNulls && (item === null || item === 'None' || item === 'null')) return [];
    return Array.isArray(item) && levels >= 1 ? flatten(item, levels - 1, skipNulls, depth + 1) : [item];
  });
}

function limitFlattened(items: readonly unknown[], levels: number): void {
  if (levels > 1) limitValue(items);
  else limitItems(items.reduce<number>((count, item) => count + (Array.isArray(item) ? item.length : 1), 0));
}

/** Tuples of the items at each index, with `fill` where a list is too short. */
export function zip(lists: readonly (readonly unknown[])[], length: number, fill: unknown): unknown[] {
  limitItems(length * (lists.length + 1));
  return Array.from({ length }, (_item, index) =>
    tupleOf(...lists.map((list) => (index < list.length ? list[index] : fill))),
  );
}

/** Every combination of one item of each list. */
export function combinations(lists: readonly (readonly unknown[])[]): readonly (readonly unknown[])[] {
  if (lists.some((list) => list.length === 0)) return [];
  limitCombinations(
    lists.reduce((count, list) => count * list.length, 1),
    lists.length,
  );
  return lists.reduce<unknown[][]>(
    (rows, list) => rows.flatMap((row) => list.map((item) => [...row, item])),
    [[]],
  );
}

/** All combinations of `size` items, or all permutations if `ordered`. */
export function arrange(items: readonly unknown[], size: number, ordered: boolean): unknown[] {
  if (size > items.length || size < 0 || !Number.isInteger(size)) return [];
  let count = 1;
  for (let index = 0; index < (ordered ? size : Math.min(size, items.length - size)); index += 1)
    count = (count * (items.length - index)) / (ordered ? 1 : index + 1);
  limitCombinations(count, size);
  const rows: unknown[] = [];
  const walk = (taken: readonly number[]): void => {
    if (taken.length === size) {
      rows.push(tupleOf(...taken.map((index) => items[index])));
      return;
    }
    // A combination must leave enough items for its remaining places.
    const last = items.length - (ordered ? 1 : size - taken.length);
    for (let index = ordered ? 0 : (taken.at(-1) ?? -1) + 1; index <= last; index += 1)
      if (!ordered || !taken.includes(index)) walk([...taken, index]);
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
  let count = 0;
  return rowsOf(value).flatMap((element) => {
    let inner: unknown = element;
    for (const key of path) {
      if (!isMapping(inner) || !dictHas(inner, key)) {
        if (skipMissing) return [];
        throw new TemplateError('failed', `there is no key '${toText(key)}' in an item of subelements`);
      }
      inner = dictGet(inner, key);
    }
    const items = iterate(inner);
    count += items.length;
    limitItems(count * 3);
    return items.map((item) => [element, item] as const);
  });
}
