import { MAX_LOOP_ITEMS } from '../../engine/tasks/loop.ts';
import { combinations, flatten, subelementsOf } from './combinations.ts';
import { TemplateError } from './error.ts';
import { formatPercent } from './format.ts';
import { parseFreeForm } from './free-form.ts';
import { toText } from './python-text.ts';
import { unrepeatable } from './unrepeatable.ts';
import { dictEntries, dictGet, isMapping, typeName } from './value.ts';

type ItemLookup = (terms: readonly unknown[]) => readonly unknown[];

/** Lookups that depend only on their terms: for `lookup('sequence', …)` and for loops such as `with_sequence`. */
export const ITEM_LOOKUPS: ReadonlyMap<string, ItemLookup> = new Map<string, ItemLookup>([
  ['items', (terms) => terms.flat()],
  ['list', (terms) => terms],
  ['flattened', (terms) => flatten(terms)],
  ['dict', (terms) => terms.flatMap(pairsOf)],
  ['indexed_items', (terms) => terms.flat().map((item, index) => [index, item])],
  [
    'together',
    (terms) => {
      const columns = terms.map(listOf);
      const length = Math.max(0, ...columns.map((column) => column.length));
      return Array.from({ length }, (_, row) => columns.map((column) => column[row] ?? null));
    },
  ],
  ['nested', nested],
  ['cartesian', nested],
  ['subelements', subelements],
  ['sequence', (terms) => terms.flatMap(sequence)],
  [
    'random_choice',
    (terms) => (terms.length === 0 ? [] : [terms[Math.floor(unrepeatable(Math.random()) * terms.length)]]),
  ],
]);

function listOf(term: unknown): readonly unknown[] {
  return Array.isArray(term) ? term : [term];
}

function failed(message: string): TemplateError {
  return new TemplateError('failed', message);
}

function pairsOf(term: unknown): readonly unknown[] {
  if (!isMapping(term)) throw failed(`needs a dict, not a ${typeName(term)}`);
  return dictEntries(term).map(([key, value]) => ({ key, value }));
}

function nested(terms: readonly unknown[]): readonly unknown[] {
  return terms.length === 0 ? [] : combinations(terms.map(listOf));
}

/** `[items, 'key.of.a.list', {skip_missing: true}]`: pairs of an item, without that list, and an element of the list. */
function subelements([over, key, options]: readonly unknown[]): readonly unknown[] {
  if (key === undefined) throw failed('needs a list of items and the name of a list inside them');
  const path = toText(key).split('.');
  const skipMissing = isMapping(options) && dictGet(options, 'skip_missing') === true;
  return subelementsOf(over, path, skipMissing).map(([item, element]) => [without(item, path), element]);
}

function without(value: unknown, [first, ...path]: readonly string[]): unknown {
  if (!isMapping(value) || first === undefined) return value;
  const entries = dictEntries(value).map(([key, item]) => [toText(key), item] as const);
  return Object.fromEntries(
    path.length === 0
      ? entries.filter(([key]) => key !== first)
      : entries.map(([key, item]) => [key, key === first ? without(item, path) : item]),
  );
}

/** `start=1 end=5 stride=2 format=%02x`, `count=4`, or `5`, `2-8`, `2-8/2:host%02d`. */
function sequence(term: unknown): readonly string[] {
  const options = sequenceOptions(term);
  const number = (name: string): number | undefined => {
    const text = options[name];
    if (text === undefined) return undefined;
    const parsed = /^0x/i.test(text) ? Number.parseInt(text, 16) : Number(text);
    if (!Number.isInteger(parsed)) throw failed(`needs whole numbers; ${name} is '${text}'`);
    return parsed;
  };
  const start = number('start') ?? 1;
  const count = number('count');
  const end = number('end');
  if (count === undefined && end === undefined) throw failed('needs end or count');
  if (count !== undefined && end !== undefined) throw failed('takes end or count, not both');
  if (count === 0) return [];
  const stride = number('stride') ?? 1;
  const last = end ?? start + ((count ?? 1) - 1) * stride;
  if (stride === 0) throw failed('cannot have a stride of 0');
  if (stride > 0 && last < start) throw failed('counts down only with a negative stride');
  if (stride < 0 && last > start) throw failed('counts up only with a positive stride');
  const length = Math.floor((last - start) / stride) + 1;
  if (length > MAX_LOOP_ITEMS) throw failed(`has ${length} items; the maximum is ${MAX_LOOP_ITEMS}`);
  const format = options.format ?? '%d';
  if (!/^(?:[^%]|%%)*%0?\d{0,2}[dxXo](?:[^%]|%%)*$/.test(format))
    throw failed(`cannot use the format '${format}': it needs one of %d, %02d, %x, %o`);
  return Array.from({ length }, (_, index) => formatPercent(format, start + index * stride));
}

function sequenceOptions(term: unknown): Readonly<Record<string, string | undefined>> {
  if (isMapping(term))
    return Object.fromEntries(dictEntries(term).map(([key, item]) => [toText(key), toText(item)]));
  const text = toText(term).trim();
  const short = /^(?:(0x[0-9a-f]+|\d+)-)?(0x[0-9a-f]+|\d+)(?:\/(-?\d+))?(?::(.+))?$/i.exec(text);
  if (short !== null) {
    const [, start, end, stride, format] = short;
    return { start, end, stride, format };
  }
  const { pairs, rest } = parseFreeForm(text);
  const known = ['start', 'end', 'count', 'stride', 'format'];
  const unknown = Object.keys(pairs).find((key) => !known.includes(key));
  if (rest !== '' || unknown !== undefined) throw failed(`does not understand '${unknown ?? rest}'`);
  return pairs;
}
