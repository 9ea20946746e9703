import { isDict } from '../../../core/dict.ts';
import { orElse } from '../../../core/or-else.ts';
import { splitWords } from '../../../core/words.ts';
import type { Values } from '../../inventory/charts/merged-values.ts';

/*
 * Helm's syntax of --set, --set-string and --set-json. fleet applies it itself, because the process list would show these options.
 * https://helm.sh/docs/intro/using_helm/#the-format-and-limitations-of---set
 */

export type ValueType = 'raw' | 'string' | 'json';

type Assignment = readonly [key: string, value: unknown];

/** The values after the assignments in `text`; `undefined` if it is not valid. */
export function withSetValues(values: Values, text: string, type: ValueType): Values | undefined {
  const assignments = type === 'json' ? jsonAssignment(text) : assignmentsIn(text, type);
  return assignments?.reduce(
    (result, [key, value]) => withValue(result, pathOf(key), value) as Values,
    values,
  );
}

function jsonAssignment(text: string): readonly Assignment[] | undefined {
  const [, key, json = ''] = /^((?:\\.|[^=\\])+)=(.*)$/s.exec(text) ?? [];
  return key === undefined ? undefined : orElse(() => [[key, JSON.parse(json)] as const], undefined);
}

/** `a=b,c={d,e}`; a backslash escapes the next character. */
const ASSIGNMENT = /((?:\\.|[^=,\\])+)=(?:\{((?:\\.|[^}\\])*)\}|((?:\\.|[^,\\])*))(?:,|$)/gsy;

function assignmentsIn(written: string, type: 'raw' | 'string'): readonly Assignment[] | undefined {
  // Ansible puts a raw value on the command line without quotes, so playbooks quote it as for a shell.
  const [text, ...more] = (type === 'raw' ? splitWords(written, 'python') : [written]) ?? [];
  const matches = [...(text ?? '').matchAll(ASSIGNMENT)];
  if (more.length > 0 || matches.map(([whole]) => whole).join('') !== text) return undefined;
  const read = (word: string): unknown => (type === 'raw' ? typed(unescaped(word)) : unescaped(word));
  return matches.map(([, key = '', items, single = '']) => [
    key,
    items === undefined ? read(single) : splitAt(',', items).map(read),
  ]);
}

function typed(word: string): unknown {
  if (/^(?:true|false|null)$/i.test(word)) return JSON.parse(word.toLowerCase());
  return /^(?:0|-?[1-9]\d*)$/.test(word) && Number.isSafeInteger(Number(word)) ? Number(word) : word;
}

/** `a.b[0]` is `['a', 'b', 0]`. */
function pathOf(key: string): readonly (string | number)[] {
  return splitAt('.', key).flatMap((part) => {
    const [, name = '', indexes = ''] = /^(.*?)((?:\[\d{1,4}\])*)$/s.exec(part) ?? [];
    return [unescaped(name), ...(indexes.match(/\d+/g) ?? []).map(Number)];
  });
}

/** Splits at the separators that are not escaped. */
function splitAt(separator: ',' | '.', text: string): readonly string[] {
  return text.split(new RegExp(String.raw`(?<=(?<!\\)(?:\\\\)*)[${separator}]`));
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/gs, '$1');
}

function withValue(parent: unknown, [key, ...rest]: readonly (string | number)[], value: unknown): unknown {
  if (key === undefined) return value;
  if (typeof key === 'string') {
    const dict = isDict(parent) ? parent : {};
    return { ...dict, [key]: withValue(dict[key], rest, value) };
  }
  const items: readonly unknown[] = Array.isArray(parent) ? parent : [];
  return Array.from({ length: Math.max(items.length, key + 1) }, (_, index) =>
    index === key ? withValue(items[key], rest, value) : (items[index] ?? null),
  );
}
