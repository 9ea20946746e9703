import { type FilterArguments, onValue } from './arguments.ts';
import { arrange, combinations, flatten, subelementsOf, zip } from './combinations.ts';
import { compare, equals } from './compare.ts';
import { TemplateError } from './error.ts';
import type { Evaluator, Filter } from './evaluator.ts';
import { operate } from './operators.ts';
import { repr, toText } from './python-text.ts';
import { PythonRandom } from './random.ts';
import { withoutCollection } from './signatures.ts';
import { joinText } from './text-limit.ts';
import { unrepeatable } from './unrepeatable.ts';
import {
  Group,
  hasSingleUnits,
  isMapping,
  isNumber,
  isTrue,
  iterate,
  needNumber,
  numberOf,
  plainNumber,
  tupleOf,
  typeName,
  Undefined,
} from './value.ts';
import { limitItems } from './value-limit.ts';

/** A filter over the items of a list, of a dict's keys or of a string's characters. */
export function onItems(
  apply: (items: readonly unknown[], args: FilterArguments, evaluator: Evaluator) => unknown,
): Filter {
  return onValue((value, args, evaluator) => {
    const items = iterate(value);
    evaluator.context.budget.spend(items.length);
    return apply(items, args, evaluator);
  });
}

type Read = (item: unknown) => unknown;

/** Reads `a.b.0` out of an item, as Jinja's `attribute=` arguments do. Without a path it is the item itself. */
function readerOf(path: unknown, evaluator: Evaluator, fallback?: unknown): Read {
  if (path === undefined || path === null) return (item) => item;
  const keys = typeof path === 'string' ? path.split('.') : [path];
  const next = (value: unknown, key: unknown): unknown => {
    const isIndex = typeof key === 'string' && /^\d+$/.test(key) && !isMapping(value);
    return evaluator.attribute(value, isIndex ? Number(key) : key);
  };
  return (item) => {
    const found = keys.reduce(next, item);
    return found instanceof Undefined && fallback !== undefined ? fallback : found;
  };
}

/** The value to sort by: text in lower case, unless `case_sensitive` is set. */
export function sortKey(value: unknown, caseSensitive = false): unknown {
  return !caseSensitive && typeof value === 'string' ? value.toLowerCase() : value;
}

export function sorted(items: readonly unknown[], key: Read, reverse = false): unknown[] {
  const keyed = items.map((item) => ({ item, key: key(item) }));
  keyed.sort((a, b) => (reverse ? compare(b.key, a.key) : compare(a.key, b.key)));
  return keyed.map(({ item }) => item);
}

/** A key that equal values have in common. */
function identity(value: unknown): unknown {
  const plain = plainNumber(value);
  if (typeof plain === 'number') return plain;
  return typeof plain === 'string' ? `s${plain}` : `r${repr(plain)}`;
}

/** The first item of each key. */
function distinct(items: readonly unknown[], key: Read = (item) => item): unknown[] {
  const first = new Map<unknown, unknown>();
  for (const item of items) {
    const id = identity(key(item));
    if (!first.has(id)) first.set(id, item);
  }
  return [...first.values()];
}

function membership(items: unknown): Set<unknown> {
  return new Set(iterate(items).map(identity));
}

/** `intersect` if `keep` is set, else `difference`. */
function byMembership(keep: boolean): Filter {
  return onItems((items, args) => {
    const other = membership(args.get(0, 'b'));
    return distinct(items.filter((item) => other.has(identity(item)) === keep));
  });
}

/** `select`, `reject`, `selectattr` and `rejectattr`. */
function selectFilter(keep: boolean, byAttribute: boolean): Filter {
  return onValue((value, { positional, named }, evaluator) => {
    const read = readerOf(byAttribute ? positional[0] : undefined, evaluator);
    const [name, ...rest] = byAttribute ? positional.slice(1) : positional;
    const test = name === undefined ? undefined : withoutCollection(toText(name));
    const holds = (subject: unknown): boolean =>
      test === undefined ? isTrue(subject) : evaluator.apply('test', test, subject, rest, named) === true;
    return iterate(value).filter((item) => holds(read(item)) === keep);
  });
}

function extreme(direction: 1 | -1): Filter {
  return onItems((items, args, evaluator) => {
    const read = readerOf(args.get(1, 'attribute'), evaluator);
    const caseSensitive = args.flag(0, 'case_sensitive', false);
    const key = (item: unknown): unknown => sortKey(read(item), caseSensitive);
    if (items.length === 0) return new Undefined('there is no item in an empty list');
    return items.reduce((best, item) =>
      Math.sign(compare(key(item), key(best))) === direction ? item : best,
    );
  });
}

/** Without a seed the numbers differ each time. */
function randomOf(seed: unknown): PythonRandom {
  if (seed === undefined || seed === null)
    return new PythonRandom(Math.floor(unrepeatable(Math.random()) * 2 ** 31));
  return new PythonRandom(isNumber(seed) ? numberOf(seed) : toText(seed));
}

function batch(items: readonly unknown[], size: number, fill: unknown): unknown[] {
  if (!(size >= 1)) throw new TemplateError('failed', 'batch needs a number above 0');
  const rows: unknown[][] = [];
  for (let at = 0; at < items.length; at += size) rows.push(items.slice(at, at + size));
  const last = rows.at(-1);
  if (fill === undefined || fill === null || last === undefined) return rows;
  limitItems(size);
  while (last.length < size) last.push(fill);
  return rows;
}

function slice(items: readonly unknown[], count: number, fill: unknown): unknown[] {
  if (!(count >= 1)) throw new TemplateError('failed', 'slice needs a number above 0');
  limitItems(count);
  const size = Math.floor(items.length / count);
  const more = items.length % count;
  return Array.from({ length: count }, (_row, index) => {
    const start = index * size + Math.min(index, more);
    const row = items.slice(start, start + size + (index < more ? 1 : 0));
    if (fill !== undefined && fill !== null && index >= more && more > 0) row.push(fill);
    return row;
  });
}

/** Filters over lists. A key lists all names of a filter. */
export const LIST_FILTERS: Readonly<Record<string, Filter>> = {
  list: onItems((items) => [...items]),
  'length count': onValue((value) => {
    if (typeof value === 'string') return hasSingleUnits(value) ? value.length : [...value].length;
    if (Array.isArray(value) || isMapping(value)) return iterate(value).length;
    throw new TemplateError('failed', `a ${typeName(value)} has no length`);
  }),
  first: onItems((items) =>
    items.length === 0 ? new Undefined('there is no first item in an empty list') : items[0],
  ),
  last: onItems((items) =>
    items.length === 0 ? new Undefined('there is no last item in an empty list') : items.at(-1),
  ),
  join: onItems((items, args, evaluator) => {
    const values = items.map(readerOf(args.get(1, 'attribute'), evaluator));
    return joinText(values.map(toText), toText(args.get(0, 'd') ?? ''));
  }),
  map: onValue((value, { positional, named }, evaluator) => {
    const [name, ...rest] = positional;
    if (positional.length === 0 && named.has('attribute')) {
      const other = [...named.keys()].find((key) => key !== 'attribute' && key !== 'default');
      if (other !== undefined)
        throw new TemplateError('failed', `map(attribute=…) has no argument '${other}'`);
      return iterate(value).map(readerOf(named.get('attribute'), evaluator, named.get('default')));
    }
    if (typeof name !== 'string')
      throw new TemplateError('failed', 'map needs the name of a filter, or attribute=');
    const short = withoutCollection(name);
    return iterate(value).map((item) => evaluator.apply('filter', short, item, rest, named));
  }),
  select: selectFilter(true, false),
  reject: selectFilter(false, false),
  selectattr: selectFilter(true, true),
  rejectattr: selectFilter(false, true),
  sort: onItems((items, args, evaluator) => {
    const attribute = args.get(2, 'attribute');
    const caseSensitive = args.flag(1, 'case_sensitive', false);
    const paths = typeof attribute === 'string' ? attribute.split(',') : [attribute];
    const readers = paths.map((path) => readerOf(path, evaluator));
    const key = (item: unknown): unknown => readers.map((read) => sortKey(read(item), caseSensitive));
    return sorted(items, key, args.flag(0, 'reverse', false));
  }),
  reverse: onValue((value) =>
    typeof value === 'string' ? [...value].reverse().join('') : [...iterate(value)].reverse(),
  ),
  unique: onItems((items, args, evaluator) => {
    const read = readerOf(args.get(1, 'attribute'), evaluator);
    const caseSensitive = args.flag(0, 'case_sensitive', false);
    return distinct(items, (item) => sortKey(read(item), caseSensitive));
  }),
  union: onItems((items, args) => distinct([...items, ...iterate(args.get(0, 'b'))])),
  intersect: byMembership(true),
  difference: byMembership(false),
  symmetric_difference: onItems((items, args) => {
    const others = iterate(args.get(0, 'b'));
    const [mine, theirs] = [membership(items), membership(others)];
    const isInOne = (item: unknown): boolean => mine.has(identity(item)) !== theirs.has(identity(item));
    return distinct([...items, ...others].filter(isInOne));
  }),
  min: extreme(-1),
  max: extreme(1),
  sum: onItems((items, args, evaluator) => {
    const values = items.map(readerOf(args.get(0, 'attribute'), evaluator));
    const start = args.get(1, 'start') ?? 0;
    if (Array.isArray(start)) return flatten([start, ...values.map(iterate)], 1);
    const { budget } = evaluator.context;
    return values.reduce(
      (sum, item) => {
        if (isNumber(plainNumber(item))) return operate('+', sum, item, budget);
        throw new TemplateError('failed', `cannot sum a ${typeName(item)}`);
      },
      isNumber(start) ? start : 0,
    );
  }),
  batch: onItems((items, args) => batch(items, args.number(0, 'linecount'), args.get(1, 'fill_with'))),
  slice: onItems((items, args) => slice(items, args.number(0, 'slices'), args.get(1, 'fill_with'))),
  groupby: onItems((items, args, evaluator) => {
    const keyOf = readerOf(args.get(0, 'attribute'), evaluator, args.get(1, 'default'));
    const groups: { key: unknown; items: unknown[] }[] = [];
    const folded = (key: unknown): unknown => sortKey(key, args.flag(2, 'case_sensitive', false));
    for (const item of sorted(items, (one) => folded(keyOf(one)))) {
      const key = keyOf(item);
      const last = groups.at(-1);
      if (last !== undefined && equals(folded(last.key), folded(key))) last.items.push(item);
      else groups.push({ key, items: [item] });
    }
    return groups.map(({ key, items: members }) => Group.from([key, members]));
  }),
  flatten: onItems((items, args) =>
    flatten(items, args.maybeNumber(0, 'levels'), args.flag(1, 'skip_nulls', true)),
  ),
  zip: onValue((value, { positional, named }) => {
    const lists = [value, ...positional].map(iterate);
    if (isTrue(named.get('strict')) && new Set(lists.map((list) => list.length)).size > 1)
      throw new TemplateError('failed', 'zip(strict=true) needs lists of equal length');
    return zip(lists, Math.min(...lists.map((list) => list.length)), null);
  }),
  zip_longest: onValue((value, { positional, named }) => {
    const lists = [value, ...positional].map(iterate);
    return zip(lists, Math.max(...lists.map((list) => list.length)), named.get('fillvalue') ?? null);
  }),
  product: onValue((value, args) => {
    const lists = [value, ...args.positional].map(iterate);
    const length = args.number(99, 'repeat', 1);
    if (length > 100) throw new TemplateError('limit', 'the repeat of product must be at most 100');
    return combinations(Array.from({ length }, () => lists).flat()).map((row) => tupleOf(...row));
  }),
  permutations: onItems((items, args) => arrange(items, args.number(0, 'r', items.length), true)),
  combinations: onItems((items, args) => arrange(items, args.number(0, 'r'), false)),
  subelements: onValue((value, args) => {
    const path = args.get(0, 'subelements');
    const keys = Array.isArray(path) ? path : toText(path).split('.');
    return subelementsOf(value, keys, args.flag(1, 'skip_missing', false)).map((pair) => tupleOf(...pair));
  }),
  random: onValue((value, args) => {
    const random = randomOf(args.get(2, 'seed'));
    const start = args.number(0, 'start', 0);
    const step = args.number(1, 'step', 1) || 1;
    const items = isNumber(value) ? undefined : iterate(value);
    const count = items?.length ?? Math.ceil((needNumber(value) - start) / step);
    if (count <= 0) throw new TemplateError('failed', 'random has nothing to choose from');
    const place = random.below(count);
    return items === undefined ? start + step * place : items[place];
  }),
  shuffle: onItems((items, args) => {
    const list = [...items];
    randomOf(args.get(0, 'seed')).shuffle(list);
    return list;
  }),
};
