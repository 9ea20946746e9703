import { isDict } from '../../core/dict.ts';
import { secondsIn } from '../../core/duration.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { truthOf } from '../../core/truth.ts';
import { switches } from '../rules/read-flags.ts';
import { splitAssignment } from '../systemd/env-file.ts';
import { variableNamed } from './variables.ts';

/** The schema fields that allow alternative spellings of a value. */
interface Spelling {
  readonly scope?: string;
  readonly reading?: 'seconds' | 'words' | 'assignments' | 'dict';
  readonly anyOf?: readonly Readonly<{ type?: string; enum?: readonly string[]; pattern?: string }>[];
}

/**
 * Normalizes the value of a fleet variable if its meaning is unambiguous: `"6443 "`, `Limited`,
 * `5 m`, `25 %`, a dict in place of a list of NAME=value. Other values are left to inventory validation.
 */
export function normalizeValue(name: string, value: unknown): unknown {
  const schema = variableNamed(name)?.schema as Spelling | undefined;
  if (schema === undefined || value === undefined || value === null || value === '') return value;
  if (schema.reading === 'assignments') return assignmentsIn(value);
  if (schema.reading === 'dict') return dictIn(value);
  if (schema.reading === 'words' && Array.isArray(value))
    return value.flatMap((item: unknown): readonly unknown[] =>
      typeof item === 'string' ? wordsIn(item) : [item],
    );
  if (typeof value !== 'string') return value;
  if (/^extra_(?:server|agent)_args$/.test(name)) return withCurrentFlags(value);
  if (schema.reading === 'seconds') return /[a-z]/i.test(value) ? (secondsIn(value) ?? value) : value.trim();
  return schema.reading === 'words' ? wordsIn(value).join(',') : normalizedScalar(value, schema);
}

/**
 * `--etcd-expose-metrics true`: k3s would take the second word for the end of its flags, and ignore all that follow. At the end of the
 * string nothing follows, so it is left alone: nodes that run with it keep their arguments. `--no-deploy` is the name that `--disable` had
 * until v1.25. The length is preserved, so that error positions stay valid.
 */
function withCurrentFlags(text: string): string {
  return text
    .replaceAll(/(?<!\S)--no-deploy(?=[\s=])/g, '  --disable')
    .replace(
      /(?<!\S)(--?([a-z][\w-]*))(\s+)(true|false)(?=\s+\S)/g,
      (all, flag: string, name: string, spaces: string, word: string) =>
        switches.has(name) ? `${flag}=${word}${' '.repeat(spaces.length - 1)}` : all,
    );
}

/** Names and addresses contain no spaces, so spaces separate them as commas do. */
function wordsIn(text: string): readonly string[] {
  return text.split(/[\s,;'"[\]]+/).filter((word) => word !== '');
}

function normalizedScalar(value: string, { scope, anyOf = [] }: Spelling): unknown {
  const text = value.trim();
  const types = new Set(anyOf.map(({ type }) => type));
  // Ansible reads connection variables too, and accepts only their exact spelling.
  const words = scope === 'connection' ? [] : anyOf.flatMap((form) => form.enum ?? []);
  const word = words.find((one) => one.toLowerCase() === text.toLowerCase());
  if (word !== undefined) return word;
  if (types.has('boolean') && !anyOf.some(({ pattern }) => pattern !== undefined && matches(pattern, value)))
    return truthOf(text) ?? value;
  if (!types.has('integer')) return value;
  const [, digits, percent] = /^(\d+)\s*(%|percent)?$/i.exec(text) ?? [];
  if (digits === undefined) return value;
  return percent === undefined ? (text === value ? value : Number(digits)) : `${digits}%`;
}

function matches(pattern: string, text: string): boolean {
  return new RegExp(pattern, 'u').test(text);
}

/** `NAME=value` strings. A comma or space ends a value only if another name follows: `NO_PROXY=10.0.0.0/8,127.0.0.1`. */
function assignmentsIn(value: unknown): unknown {
  if (typeof value === 'string')
    return value
      .trim()
      .split(/(?:\s*,\s*|\s+)(?=[A-Za-z_]\w*=)/)
      .map(withEquals);
  if (value instanceof Secret) {
    const parts = assignmentsIn(value.reveal());
    return Array.isArray(parts) && parts.length > 1 ? parts.map((part) => new Secret(String(part))) : [value];
  }
  if (Array.isArray(value))
    return value.flatMap((item: unknown) =>
      isDict(item) ? assignmentsIn(item) : [typeof item === 'string' ? withEquals(item) : item],
    );
  if (!isDict(value)) return value;
  return Object.entries(value).map(([name, item]) => {
    if (!(item instanceof Secret))
      return typeof item === 'object' && item !== null ? item : `${name}=${item ?? ''}`;
    return new Secret(`${name}=${item.reveal()}`, { shown: `${name}=${String(item)}`, parts: item.parts });
  });
}

/** Accepts `NAME: value`, a quoted YAML pair. */
function withEquals(text: string): string {
  return text.replace(/^([A-Za-z_]\w*):\s+/, '$1=');
}

/** A dict that is written as a list of dicts, or as `NAME=value` strings. */
function dictIn(value: unknown): unknown {
  if (isDict(value)) return value;
  const items = [assignmentsIn(value)].flat();
  const pairs = items.map((item) => {
    const pair = splitAssignment(item instanceof Secret ? item.reveal() : String(item));
    return pair !== undefined && item instanceof Secret ? ([pair[0], new Secret(pair[1])] as const) : pair;
  });
  return pairs.length > 0 && pairs.every((pair) => pair !== undefined) ? Object.fromEntries(pairs) : value;
}
