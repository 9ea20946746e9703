import { randomInt } from 'node:crypto';
import { truthOf } from '../../core/truth.ts';
import { TemplateError } from './error.ts';
import type { NamedArguments } from './evaluator.ts';
import { parseFreeForm } from './free-form.ts';
import { toText } from './python-text.ts';
import { PythonRandom } from './random.ts';
import { checkCall } from './signatures.ts';
import { unrepeatable } from './unrepeatable.ts';
import { defined } from './value.ts';

const MAX_LENGTH = 100_000;

const DIGITS = '0123456789';
const LOWER = 'abcdefghijklmnopqrstuvwxyz';
const UPPER = LOWER.toUpperCase();
const PUNCTUATION = '!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~';

/** Each kind of character: the option that allows it, the option for its minimum, and the characters. */
const KINDS = [
  ['numbers', 'min_numeric', DIGITS],
  ['lower', 'min_lower', LOWER],
  ['upper', 'min_upper', UPPER],
  ['special', 'min_special', PUNCTUATION],
] as const;

/** The constants of Python's module `string`, which `chars` may name. */
const CHARACTER_SETS: ReadonlyMap<string, string> = new Map([
  ['ascii_letters', LOWER + UPPER],
  ['ascii_lowercase', LOWER],
  ['ascii_uppercase', UPPER],
  ['digits', DIGITS],
  ['hexdigits', `${DIGITS}abcdefABCDEF`],
  ['octdigits', '01234567'],
  ['punctuation', PUNCTUATION],
  ['whitespace', ' \t\n\r\v\f'],
  ['printable', `${DIGITS}${LOWER}${UPPER}${PUNCTUATION} \t\n\r\v\f`],
]);

/** `lookup('community.general.random_string')`. It is used for passwords, so the generator is the cryptographic one. */
export function randomString(options: NamedArguments): string {
  const value = (name: string): unknown => defined(options.get(name)) ?? undefined;
  const flag = (name: string, usual: boolean): boolean => truthOf(value(name) ?? usual) === true;
  const characters = (name: string, usual = ''): readonly string[] => [...toText(value(name) ?? usual)];
  const count = (name: string, usual: number): number => countOf('random_string', name, value(name) ?? usual);
  const similar = flag('ignore_similar_chars', false) ? characters('similar_chars', 'il1LoO0') : [];
  const [all, special] = [characters('override_all'), characters('override_special')];
  const kinds = (all.length > 0 ? [] : KINDS).map(([name, minimum, usual]) => ({
    isAllowed: flag(name, true),
    minimum: count(minimum, 0),
    pool:
      name === 'special' && special.length > 0 ? special : [...usual].filter((one) => !similar.includes(one)),
  }));
  const required = kinds.flatMap(({ pool, minimum }) => (minimum === 0 ? [] : drawn(pool, minimum)));
  const allowed = [...all, ...kinds.flatMap(({ isAllowed, pool }) => (isAllowed ? pool : []))];
  const text = shuffled([...required, ...drawn(allowed, count('length', 8) - required.length)]).join('');
  return flag('base64', false) ? Buffer.from(text).toString('base64') : text;
}

/** `lookup('password', '/dev/null length=8')`. With another path Ansible would store the password, and templates write no files. */
export function unstoredPassword(term: string, named: NamedArguments): string {
  const { pairs, rest } = parseFreeForm(term);
  if (rest !== '/dev/null')
    throw new TemplateError(
      'failed',
      "lookup('password') is supported only for /dev/null: keep the password in a vault, or use lookup('file', …)",
    );
  const options = new Map([...named, ...Object.entries(pairs)]);
  checkCall('lookup', 'password', [], options);
  const value = (name: string): unknown => defined(options.get(name)) ?? undefined;
  const chars = value('chars') ?? ['ascii_letters', 'digits', '.,:-_'];
  // In a string, two commas stand for a comma.
  const sets = Array.isArray(chars)
    ? chars.map(toText)
    : [toText(chars).includes(',,') ? ',' : '', ...toText(chars).split(',')];
  const pool = [
    ...sets
      .map((set) => CHARACTER_SETS.get(set) ?? set)
      .join('')
      .replace(/["']/g, ''),
  ];
  const seeded = value('seed') === undefined ? undefined : new PythonRandom(toText(value('seed')));
  const length = countOf('password', 'length', value('length') ?? 20);
  return drawn(pool, length, seeded && ((limit) => seeded.below(limit))).join('');
}

function countOf(lookup: string, name: string, value: unknown): number {
  const text = toText(value);
  if (/^\s*\d+(?:\.0)?\s*$/.test(text) && Number(text) <= MAX_LENGTH) return Number(text);
  throw new TemplateError(
    'failed',
    `lookup('${lookup}') takes a whole number from 0 to ${MAX_LENGTH} as ${name}, not '${text}'`,
  );
}

function drawn(
  pool: readonly string[],
  length: number,
  below = (limit: number): number => unrepeatable(randomInt(limit)),
): readonly string[] {
  if (pool.length === 0)
    throw new TemplateError('failed', 'the options leave no characters for a random string');
  return Array.from({ length }, () => pool[below(pool.length)] ?? '');
}

function shuffled(items: readonly string[]): readonly string[] {
  const result: string[] = [];
  for (const item of items) {
    const at = randomInt(result.length + 1);
    result.push(result[at] ?? item);
    result[at] = item;
  }
  return result;
}
