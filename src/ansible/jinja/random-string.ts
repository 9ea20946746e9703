import { randomInt } from 'node:crypto';
import { truthOf } from '../../core/truth.ts';
import { TemplateError } from './error.ts';
import type { NamedArguments } from './evaluator.ts';
import { toText } from './python-text.ts';
import { defined } from './value.ts';

const MAX_LENGTH = 100_000;

/** Each kind of character: the option that allows it, the option for its minimum, and the characters. */
const KINDS = [
  ['numbers', 'min_numeric', '0123456789'],
  ['lower', 'min_lower', 'abcdefghijklmnopqrstuvwxyz'],
  ['upper', 'min_upper', 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'],
  ['special', 'min_special', '!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~'],
] as const;

/** `lookup('community.general.random_string')`. It is used for passwords, so the generator is the cryptographic one. */
export function randomString(options: NamedArguments): string {
  const value = (name: string): unknown => defined(options.get(name)) ?? undefined;
  const flag = (name: string, usual: boolean): boolean => truthOf(value(name) ?? usual) === true;
  const characters = (name: string, usual = ''): readonly string[] => [...toText(value(name) ?? usual)];
  const count = (name: string, usual: number): number => {
    const text = toText(value(name) ?? usual);
    if (/^\s*\d+(?:\.0)?\s*$/.test(text) && Number(text) <= MAX_LENGTH) return Number(text);
    throw failed(`takes a whole number from 0 to ${MAX_LENGTH} as ${name}, not '${text}'`);
  };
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

function drawn(pool: readonly string[], length: number): readonly string[] {
  if (pool.length === 0) throw failed('has no characters to choose from with these options');
  return Array.from({ length }, () => pool[randomInt(pool.length)] ?? '');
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

function failed(message: string): TemplateError {
  return new TemplateError('failed', `lookup('random_string') ${message}`);
}
