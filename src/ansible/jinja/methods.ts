import { equals } from './compare.ts';
import { DateTime, TimeDelta } from './date-time.ts';
import { encodeText } from './encodings.ts';
import { TemplateError } from './error.ts';
import { formatBraces, limitWidth } from './format.ts';
import { toText } from './python-text.ts';
import { checkCall } from './signatures.ts';
import { joinText, limitLength, limitText } from './text-limit.ts';
import { formatDateTime } from './time-format.ts';
import {
  type Callable,
  type Dict,
  defined,
  dictEntries,
  dictGet,
  dictHas,
  dictKeys,
  isMapping,
  isNumber,
  isTrue,
  iterate,
  makeFloat,
  needNumber,
  numberOf,
  tupleOf,
  typeName,
  type WholeFloat,
} from './value.ts';
import { limitItems, MAX_ITEMS } from './value-limit.ts';

type Methods<T> = Readonly<
  Record<string, (value: T, args: readonly unknown[], named: ReadonlyMap<string, unknown>) => unknown>
>;

/** The method of Python's type with this name, bound to the value; `undefined` if there is none. */
export function methodOf(value: unknown, name: string): Callable | undefined {
  const methods = methodsOf(value);
  const method = Object.hasOwn(methods, name) ? methods[name] : undefined;
  if (method === undefined) return undefined;
  return (args, named) => {
    checkCall('method', name, args, named);
    if (name !== 'get') args.forEach(defined);
    return method(value as never, args, named);
  };
}

/** Whether any type has a method of this name. */
export function isMethodName(name: string): boolean {
  return [TEXT, LIST, DICT, DATE, TIMEDELTA, NUMBER].some((methods) => Object.hasOwn(methods, name));
}

function methodsOf(value: unknown): Methods<never> {
  if (typeof value === 'string') return TEXT;
  if (Array.isArray(value)) return LIST;
  if (isMapping(value)) return DICT;
  if (value instanceof DateTime) return DATE;
  if (value instanceof TimeDelta) return TIMEDELTA;
  return isNumber(value) ? NUMBER : {};
}

/** @throws TemplateError for a value that is not text */
export function text(value: unknown, fallback?: string): string {
  const given = value === undefined ? fallback : value;
  if (typeof given === 'string') return given;
  throw new TemplateError(
    'failed',
    `expected text, not ${given === undefined ? 'nothing' : typeName(given)}`,
  );
}

function whole(value: unknown, fallback: number): number {
  return needNumber(value ?? fallback);
}

/** Python's strip: white space by default, otherwise any of the given characters. */
export function stripText(value: string, characters: unknown, side: 'both' | 'left' | 'right'): string {
  if (characters === undefined || characters === null)
    return { both: value.trim(), left: value.trimStart(), right: value.trimEnd() }[side];
  const set = new Set(text(characters));
  const drop = (letter: string): boolean => set.has(letter);
  const letters = [...value];
  const start = side === 'right' ? 0 : letters.findIndex((letter) => !drop(letter));
  const end = side === 'left' ? letters.length : letters.findLastIndex((letter) => !drop(letter)) + 1;
  return start < 0 ? '' : letters.slice(start, end).join('');
}

/** Python's split and rsplit: at white space when no separator is given. `limit` caps the number of splits, unless it is negative. */
export function splitText(value: string, separator: unknown, limit: number, fromRight = false): string[] {
  const delimiter = separator === undefined || separator === null ? undefined : text(separator);
  if (delimiter === '') throw new TemplateError('failed', 'cannot split at an empty separator');
  const parts =
    delimiter === undefined
      ? value
          .trim()
          .split(/\s+/, MAX_ITEMS + 1)
          .filter((word) => word !== '')
      : value.split(delimiter, MAX_ITEMS + 1);
  limitItems(parts.length);
  if (limit < 0 || parts.length <= limit + 1) return parts;
  if (fromRight) {
    const end = parts.length - limit;
    return [parts.slice(0, end).join(delimiter ?? ' '), ...parts.slice(end)];
  }
  const rest =
    delimiter === undefined
      ? value.replace(new RegExp(`^\\s*(?:\\S+\\s+){${limit}}`), '')
      : parts.slice(limit).join(delimiter);
  return [...parts.slice(0, limit), rest];
}

/** Python's replace; `limit` caps the number of replacements, unless it is negative. */
export function replaceText(value: string, from: string, to: string, limit: number): string {
  const pieces =
    limit < 0 && from === '' ? ['', ...iterate(value).map(String), ''] : splitText(value, from, limit);
  return joinText(pieces, to);
}

export function capitalizeText(value: string): string {
  const [first = '', ...rest] = value;
  return first.toUpperCase() + rest.join('').toLowerCase();
}

/** Python's title: a capital at the start of each word. */
function titleText(value: string): string {
  return value.replace(/\p{L}+/gu, capitalizeText);
}

/** Whether `startswith(affixes, start, end)` or `endswith(…)` matches any of the affixes. */
function anyAffix(
  value: string,
  [affixes, start, end]: readonly unknown[],
  holds: (part: string, affix: string) => boolean,
): boolean {
  const part = value.slice(whole(start, 0), whole(end, value.length));
  return [affixes].flat().some((affix) => holds(part, text(affix)));
}

/** The index of a match between the arguments `start` and `end`; -1 if there is none. */
function indexWithin<Items extends string | readonly unknown[]>(
  items: Items,
  [, start, end]: readonly unknown[],
  find: (part: Items) => number,
): number {
  const from = whole(start, 0);
  const place = find(items.slice(from, whole(end, items.length)) as Items);
  return place < 0 ? -1 : place + (from < 0 ? Math.max(0, items.length + from) : from);
}

/** Pads a text to a width. With `left` the padding is on the left. */
export function fillTo(value: string, width: number, fill: string, side: 'left' | 'right' | 'both'): string {
  limitWidth(width);
  const missing = Math.max(0, width - [...value].length);
  limitLength(missing * fill.length);
  if (side === 'right') return value + fill.repeat(missing);
  if (side === 'left') return fill.repeat(missing) + value;
  const left = Math.floor(missing / 2) + (missing & width & 1);
  return fill.repeat(left) + value + fill.repeat(missing - left);
}

/** Splits at a separator: `a=b=c` into `a`, `=` and `b=c`. `undefined` if the separator was not found. */
function cutAt(value: string, delimiter: string, place: number): readonly unknown[] | undefined {
  return place < 0
    ? undefined
    : tupleOf(value.slice(0, place), delimiter, value.slice(place + delimiter.length));
}

const TEXT: Methods<string> = {
  upper: (value) => value.toUpperCase(),
  lower: (value) => value.toLowerCase(),
  casefold: (value) => value.toLowerCase(),
  title: titleText,
  capitalize: capitalizeText,
  swapcase: (value) =>
    [...value].map((one) => (one === one.toUpperCase() ? one.toLowerCase() : one.toUpperCase())).join(''),
  strip: (value, [characters]) => stripText(value, characters, 'both'),
  lstrip: (value, [characters]) => stripText(value, characters, 'left'),
  rstrip: (value, [characters]) => stripText(value, characters, 'right'),
  split: (value, [separator, limit], named) =>
    splitText(value, separator ?? named.get('sep'), whole(limit ?? named.get('maxsplit'), -1)),
  rsplit: (value, [separator, limit], named) =>
    splitText(value, separator ?? named.get('sep'), whole(limit ?? named.get('maxsplit'), -1), true),
  splitlines: (value, [keep], named) => {
    const rows = value.split(isTrue(keep ?? named.get('keepends')) ? /(?<=\n|\r(?!\n))/ : /\r\n|\r|\n/);
    if (rows.at(-1) === '') rows.pop();
    return rows;
  },
  join: (value, [items]) => {
    const parts = iterate(items).map((item) => text(item));
    return joinText(parts, value);
  },
  replace: (value, [from, to, limit]) => replaceText(value, text(from), text(to), whole(limit, -1)),
  startswith: (value, args) => anyAffix(value, args, (part, affix) => part.startsWith(affix)),
  endswith: (value, args) => anyAffix(value, args, (part, affix) => part.endsWith(affix)),
  removeprefix: (value, [prefix]) =>
    value.startsWith(text(prefix)) ? value.slice(text(prefix).length) : value,
  removesuffix: (value, [suffix]) =>
    value.endsWith(text(suffix)) ? value.slice(0, value.length - text(suffix).length) : value,
  find: (value, args) => indexWithin(value, args, (part) => part.indexOf(text(args[0]))),
  rfind: (value, args) => indexWithin(value, args, (part) => part.lastIndexOf(text(args[0]))),
  index: (value, args) => {
    const place = indexWithin(value, args, (part) => part.indexOf(text(args[0])));
    if (place < 0) throw new TemplateError('failed', `"${text(args[0])}" is not in the text`);
    return place;
  },
  count: (value, [delimiter, start, end]) => {
    const part = value.slice(whole(start, 0), whole(end, value.length));
    return text(delimiter) === '' ? [...part].length + 1 : part.split(text(delimiter)).length - 1;
  },
  format: (value, args, named) => limitText(formatBraces(value, args, named)),
  format_map: (value, [map]) => {
    const entries = isMapping(map) ? dictEntries(map) : [];
    return formatBraces(value, [], new Map(entries.map(([key, item]) => [toText(key), item])));
  },
  zfill: (value, [width]) => {
    const sign = /^[-+]/.exec(value)?.[0] ?? '';
    const size = whole(width, 0);
    limitWidth(size);
    return sign + value.slice(sign.length).padStart(size - sign.length, '0');
  },
  ljust: (value, [width, fill]) => fillTo(value, whole(width, 0), text(fill, ' '), 'right'),
  rjust: (value, [width, fill]) => fillTo(value, whole(width, 0), text(fill, ' '), 'left'),
  center: (value, [width, fill]) => fillTo(value, whole(width, 0), text(fill, ' '), 'both'),
  partition: (value, [delimiter]) =>
    cutAt(value, text(delimiter), value.indexOf(text(delimiter))) ?? tupleOf(value, '', ''),
  rpartition: (value, [delimiter]) =>
    cutAt(value, text(delimiter), value.lastIndexOf(text(delimiter))) ?? tupleOf('', '', value),
  isdigit: (value) => /^\p{Nd}+$/u.test(value),
  isnumeric: (value) => /^\p{N}+$/u.test(value),
  isdecimal: (value) => /^\p{Nd}+$/u.test(value),
  isalpha: (value) => /^\p{L}+$/u.test(value),
  isalnum: (value) => /^[\p{L}\p{N}]+$/u.test(value),
  isspace: (value) => /^\s+$/.test(value),
  isupper: (value) => value === value.toUpperCase() && value !== value.toLowerCase(),
  islower: (value) => value === value.toLowerCase() && value !== value.toUpperCase(),
  istitle: (value) => value !== '' && value === titleText(value),
  isidentifier: (value) => /^[\p{L}_][\p{L}\p{N}_]*$/u.test(value),
  encode: (value, [encoding], named) => {
    const name = text(encoding ?? named.get('encoding'), 'utf-8');
    if (encodeText(value, name).equals(Buffer.from(value))) return value;
    throw new TemplateError('failed', `templates have no bytes in ${name}; use b64encode(encoding=…)`);
  },
  expandtabs: (value, [size], named) => {
    const width = Math.min(whole(size ?? named.get('tabsize'), 8), 1000);
    limitLength((value.split('\t').length - 1) * width);
    const expanded = (_all: string, before: string): string =>
      before + (width > 0 ? ' '.repeat(width - (before.length % width)) : '');
    return limitText(value.replace(/(?<![^\t\n\r])([^\t\n\r]*)\t/g, expanded));
  },
};

const LIST: Methods<readonly unknown[]> = {
  index: (value, args) => {
    const [item] = args;
    const place = indexWithin(value, args, (part) => part.findIndex((other) => equals(other, item)));
    if (place < 0) throw new TemplateError('failed', `${toText(item)} is not in the list`);
    return place;
  },
  count: (value, [item, ...more]) => {
    if (more.length > 0) throw new TemplateError('failed', 'count of a list takes one argument');
    return value.filter((other) => equals(other, item)).length;
  },
  copy: (value) => [...value],
  // Templates build lists with `{% if list.append(x) %}`. As in Python, it returns None.
  append: (value, [item]) => changed(value, (list) => list.push(item)),
  extend: (value, [items]) => changed(value, (list) => list.push(...iterate(items))),
  insert: (value, [place, item]) => changed(value, (list) => list.splice(whole(place, 0), 0, item)),
  pop: (value, [place, ...more]) => {
    if (more.length > 0) throw new TemplateError('failed', 'pop of a list takes one argument');
    if (value.length === 0) throw new TemplateError('failed', 'cannot pop from an empty list');
    let removed: unknown;
    changed(value, (list) => {
      [removed] = list.splice(whole(place, -1), 1);
    });
    return removed;
  },
};

/** Changes a list. Lists of the inventory are frozen and cannot be changed. */
function changed(list: readonly unknown[], change: (list: unknown[]) => void): null {
  if (Object.isFrozen(list)) throw unchangeable();
  change(list as unknown[]);
  limitItems(list.length);
  return null;
}

function unchangeable(): TemplateError {
  return new TemplateError('failed', 'a variable cannot be changed by a template');
}

/** Only dicts created by the template are mutable, not those from the inventory. */
function mutableDict(value: Dict): Map<unknown, unknown> {
  if (value instanceof Map) return value;
  throw unchangeable();
}

const DICT: Methods<Dict> = {
  get: (value, [key, fallback]) => (dictHas(value, key) ? dictGet(value, key) : fallback) ?? null,
  keys: (value) => [...dictKeys(value)],
  values: (value) => dictKeys(value).map((key) => dictGet(value, key)),
  items: (value) => dictEntries(value).map((entry) => tupleOf(...entry)),
  copy: (value) => new Map(dictEntries(value)),
  update: (value, [more], named) => {
    const dict = mutableDict(value);
    for (const [key, item] of [
      ...(isMapping(more) ? dictEntries(more) : iterate(more ?? []).map(iterate)),
      ...named,
    ])
      dict.set(key, item);
    return null;
  },
  setdefault: (value, [key, fallback]) => {
    if (!dictHas(value, key)) mutableDict(value).set(key, fallback ?? null);
    return dictGet(value, key);
  },
  pop: (value, [key, fallback]) => {
    const dict = mutableDict(value);
    const found = dict.has(key) ? dict.get(key) : fallback;
    dict.delete(key);
    return found ?? null;
  },
};

const NUMBER: Methods<number | WholeFloat> = { is_integer: (value) => Number.isInteger(numberOf(value)) };

const TIMEDELTA: Methods<TimeDelta> = { total_seconds: (value) => makeFloat(value.microseconds / 1_000_000) };

const DATE: Methods<DateTime> = {
  strftime: (value, [format]) => formatDateTime(toText(format ?? ''), value),
  isoformat: (value, [between, precision], named) => {
    const full = value.toString(text(between ?? named.get('sep'), 'T'));
    const timespec = text(precision ?? named.get('timespec'), 'auto');
    if (timespec === 'auto') return full;
    const length = new Map(
      Object.entries({ hours: 13, minutes: 16, seconds: 19, milliseconds: 23, microseconds: 26 }),
    ).get(timespec);
    if (length === undefined) throw new TemplateError('failed', `isoformat has no timespec "${timespec}"`);
    return (full.length > 19 ? full : `${full}.000000`).slice(0, length);
  },
  // Without a time zone, Python takes it for local time, as JavaScript does.
  timestamp: (value) => makeFloat(new Date(value.date.toISOString().replace('Z', '')).getTime() / 1000),
  weekday: ({ date }) => (date.getUTCDay() + 6) % 7,
  isoweekday: ({ date }) => date.getUTCDay() || 7,
  toordinal: ({ date }) => Math.floor(date.getTime() / 86_400_000) + 719_163,
};
