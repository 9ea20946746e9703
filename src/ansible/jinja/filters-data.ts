import { search } from 'jmespath';
import { takesTooLong, timedSearch } from '../../core/slow-regex.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { type FilterArguments, onValue } from './arguments.ts';
import { flatten, rowsOf } from './combinations.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { onItems, sorted, sortKey } from './filters-list.ts';
import { contains } from './operators.ts';
import { toPlain } from './plain.ts';
import { repr, toText } from './python-text.ts';
import {
  type Dict,
  defined,
  dictEntries,
  dictGet,
  dictHas,
  hashKey,
  isMapping,
  isTrue,
  tupleOf,
  typeName,
  Undefined,
} from './value.ts';
import { limitItems, limitValue } from './value-limit.ts';

const MAX_UNTIMED_COMMAS = 6;

function needDict(value: unknown): Dict {
  if (isMapping(value)) return value;
  throw new TemplateError('failed', `expected a dict, not ${typeName(value)}`);
}

function mergeDicts(
  low: Dict,
  high: Dict,
  recursive: boolean,
  lists: string,
  depth = 0,
): Map<unknown, unknown> {
  if (depth > 60) throw new TemplateError('limit', 'dicts are nested too deeply to combine');
  const result = new Map(dictEntries(low));
  for (const [key, value] of dictEntries(high)) {
    const before = result.get(key);
    if (recursive && isMapping(before) && isMapping(value)) {
      result.set(key, mergeDicts(before, value, recursive, lists, depth + 1));
    } else if (lists !== 'replace' && Array.isArray(before) && Array.isArray(value)) {
      result.set(key, mergeLists(before, value, lists));
    } else {
      result.set(key, value);
    }
  }
  return result;
}

function mergeLists(low: readonly unknown[], high: readonly unknown[], how: string): unknown[] {
  limitItems(low.length + high.length);
  const without = (items: readonly unknown[], others: readonly unknown[]): unknown[] =>
    items.filter((item) => !contains(others, item));
  if (how === 'keep') return [...low];
  if (how === 'append') return [...low, ...high];
  if (how === 'prepend') return [...high, ...low];
  if (how === 'append_rp') return [...without(low, high), ...high];
  if (how === 'prepend_rp') return [...high, ...without(low, high)];
  throw new TemplateError('failed', `combine has no list_merge '${how}'`);
}

/** The `key_name` and `value_name` arguments of `dict2items` and `items2dict`. */
function entryNames(args: FilterArguments): readonly [string, string] {
  return [args.text(0, 'key_name', 'key'), args.text(1, 'value_name', 'value')];
}

/** Filters over dicts, and over values of any kind. A key lists all names of a filter. */
export const DATA_FILTERS: Readonly<Record<string, Filter>> = {
  'default d': {
    seesUndefined: true,
    apply: (value, args, named) => {
      const fallback =
        args.length > 0 ? args[0] : named.has('default_value') ? named.get('default_value') : '';
      const wide = args.length > 1 ? args[1] : (named.get('boolean') ?? false);
      return value instanceof Undefined || (isTrue(wide) && !isTrue(value)) ? fallback : value;
    },
  },
  mandatory: {
    seesUndefined: true,
    apply: (value, args, named) => {
      const message = args[0] ?? named.get('msg');
      if (value instanceof Undefined && typeof message === 'string')
        throw new TemplateError('undefined', message);
      return defined(value);
    },
  },
  ternary: onValue((value, args) => {
    const none = args.get(2, 'none_val');
    if (value === null && none !== undefined && none !== null) return none;
    return isTrue(value) ? args.get(0, 'true_val') : args.get(1, 'false_val');
  }),
  json_query: onValue((value, args) => {
    const expression = args.text(0, 'expr');
    try {
      const data = toPlain(value);
      const query = (): unknown => search(data, expression);
      // Each comma of a multiselect can double the result.
      if (expression.split(',').length <= MAX_UNTIMED_COMMAS + 1) return query();
      return timedSearch(query, () => new TemplateError('limit', `json_query ${takesTooLong}`));
    } catch (error) {
      if (error instanceof TemplateError || error instanceof RangeError) throw error;
      throw new TemplateError('failed', `json_query cannot use "${expression}": ${whyFailed(error)}`);
    }
  }),
  combine: onValue((value, { positional, named }) => {
    const recursive = named.has('recursive') && isTrue(named.get('recursive'));
    const lists = toText(named.get('list_merge') ?? 'replace');
    const [first = new Map(), ...rest] = flatten([value, ...positional], 1, true).map(needDict);
    if (recursive) limitValue(rest);
    return rest.reduce<Dict>((low, high) => mergeDicts(low, high, recursive, lists), first);
  }),
  dict2items: onValue((value, args) => {
    const [keyName, valueName] = entryNames(args);
    return dictEntries(needDict(value)).map(([key, item]) => ({ [keyName]: key, [valueName]: item }));
  }),
  items2dict: onItems((items, args) => {
    const [keyName, valueName] = entryNames(args);
    return new Map(
      items.map((item) => {
        const dict = needDict(item);
        if (!dictHas(dict, keyName) || !dictHas(dict, valueName)) {
          throw new TemplateError('failed', `items2dict needs '${keyName}' and '${valueName}' in every item`);
        }
        return [hashKey(dictGet(dict, keyName)), dictGet(dict, valueName)];
      }),
    );
  }),
  items: onValue((value) => dictEntries(needDict(value)).map((entry) => tupleOf(...entry))),
  dictsort: onValue((value, args) => {
    const caseSensitive = args.flag(0, 'case_sensitive', false);
    const at = args.text(1, 'by', 'key') === 'key' ? 0 : 1;
    const key = (row: unknown): unknown => sortKey((row as unknown[])[at], caseSensitive);
    return sorted(
      dictEntries(needDict(value)).map((entry) => tupleOf(...entry)),
      key,
      args.flag(2, 'reverse', false),
    );
  }),
  rekey_on_member: onValue((value, args) => {
    const key = args.text(0, 'key');
    const duplicates = args.text(1, 'duplicates', 'error');
    if (duplicates !== 'error' && duplicates !== 'overwrite')
      throw new TemplateError('failed', `duplicates must be "error" or "overwrite", not "${duplicates}"`);
    const rows = rowsOf(value);
    const keyed = new Map(rows.map((row) => [hashKey(dictGet(needDict(row), key)), row]));
    if (keyed.has(undefined))
      throw new TemplateError('failed', `rekey_on_member needs '${key}' in every item`);
    if (duplicates === 'error' && keyed.size < rows.length)
      throw new TemplateError('failed', `'${key}' is not unique; duplicates='overwrite' keeps the last item`);
    return keyed;
  }),
  extract: onValue((value, args, evaluator) => {
    const keys = [value, args.get(1, 'morekeys') ?? []].flat();
    return keys.reduce((inner, key) => evaluator.attribute(inner, key), args.get(0, 'container'));
  }),
  attr: onValue((value, args, evaluator) => evaluator.attribute(value, args.text(0, 'name'))),
  pprint: onValue((value) => repr(value)),
};
