import { type WholeNumber, wholeNumber } from '../../core/whole-number.ts';
import { type FilterArguments, onValue } from './arguments.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { toText } from './python-text.ts';
import { isFloat, isNumber, makeFloat, needNumber, numberOf, plainNumber, typeName } from './value.ts';

/** Python's limit for parsing integers. */
const MAX_DIGITS = 4300;

function toInteger(value: unknown, base: number): WholeNumber | undefined {
  const plain = plainNumber(value);
  if (typeof plain === 'bigint') return plain;
  if (typeof plain === 'number') return wholePart(plain);
  if (typeof plain !== 'string') return undefined;
  const text = plain.trim().replaceAll('_', '');
  return integerIn(text, base) ?? wholePart(floatIn(text));
}

/** Parses an integer in the given base, with an optional `0x`, `0o` or `0b` prefix. */
function integerIn(text: string, base: number): WholeNumber | undefined {
  const [, sign = '', body = ''] = /^([-+]?)([\da-z]+)$/.exec(text.toLowerCase()) ?? [];
  const prefix = { 16: '0x', 8: '0o', 2: '0b' }[base];
  const digits = prefix !== undefined && body.startsWith(prefix) ? body.slice(2) : body;
  if (digits === '' || digits.length > MAX_DIGITS) return undefined;
  if ([...digits].some((digit) => Number.parseInt(digit, 36) >= base)) return undefined;
  if (base === 10) return wholeNumber(sign + digits);
  const radix = BigInt(base);
  const size = [...digits].reduce((sum, digit) => sum * radix + BigInt(Number.parseInt(digit, 36)), 0n);
  return wholeNumber(sign === '-' ? -size : size);
}

function floatIn(text: string): number {
  return /^[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?$/.test(text) ? Number(text) : Number.NaN;
}

function wholePart(number: number): WholeNumber | undefined {
  if (Number.isSafeInteger(number)) return number;
  return Number.isFinite(number) ? wholeNumber(BigInt(Math.trunc(number))) : undefined;
}

function toFloat(value: unknown, fallback: unknown): unknown {
  const plain = plainNumber(value);
  if (isNumber(plain)) return makeFloat(numberOf(plain));
  if (typeof value === 'string' && /^\s*[-+]?(?:\d[\d_]*\.?\d*|\.\d+)(?:[eE][-+]?\d+)?\s*$/.test(value)) {
    return makeFloat(Number(value.replaceAll('_', '')));
  }
  return fallback;
}

function fallbackOf(args: FilterArguments, fallback: unknown): unknown {
  const given = args.get(0, 'default');
  return given === undefined ? fallback : given;
}

const UNITS = 'BKMGTPEZY';

function humanReadable(size: number, bits: boolean, unit: string | undefined): string {
  const requested = unit === undefined ? -1 : UNITS.indexOf(unit.charAt(0).toUpperCase());
  const largest = [...UNITS].findLastIndex((_letter, power) => size >= 1024 ** power);
  const power = Math.max(0, unit === undefined ? largest : requested);
  const suffix = power === 0 ? (bits ? 'bits' : 'Bytes') : UNITS.charAt(power) + (bits ? 'b' : 'B');
  return `${(size / 1024 ** power).toFixed(2)} ${suffix}`;
}

function humanToBytes(value: string, defaultUnit: string | undefined, isBits: boolean): number {
  const match = /^\s*([\d.]+)\s*([a-zA-Z]*)\s*$/.exec(value);
  const unit = (match?.[2] === '' ? undefined : match?.[2]) ?? defaultUnit ?? 'B';
  const power = UNITS.indexOf(unit.charAt(0).toUpperCase());
  if (match === null || power < 0) throw new TemplateError('failed', `"${value}" is not a size`);
  if (unit.length === 2 && unit[1] !== (isBits ? 'b' : 'B'))
    throw new TemplateError('failed', `"${value}" is not a size in ${isBits ? 'bits' : 'bytes'}; see isbits`);
  return Math.round(Number(match[1]) * 1024 ** power);
}

function roundNumber(value: unknown, precision: number, method: string): unknown {
  if (typeof value === 'bigint' && precision >= 0 && method === 'common') return value;
  const number = needNumber(value);
  const scale = 10 ** precision;
  if (method === 'ceil') return makeFloat(Math.ceil(number * scale) / scale);
  if (method === 'floor') return makeFloat(Math.floor(number * scale) / scale);
  if (method !== 'common') throw new TemplateError('failed', `round has no method "${method}"`);
  const scaled = number * scale;
  // Python rounds halves to even.
  const isHalf = Math.abs(scaled % 1) === 0.5;
  const result = (isHalf ? 2 * Math.round(scaled / 2) : Math.round(scaled)) / scale;
  return isFloat(value) ? makeFloat(result) : Math.trunc(result);
}

export const NUMBER_FILTERS: Readonly<Record<string, Filter>> = {
  int: onValue((value, args) => toInteger(value, args.number(1, 'base', 10)) ?? fallbackOf(args, 0)),
  float: onValue((value, args) => toFloat(value, fallbackOf(args, makeFloat(0)))),
  abs: onValue((value) => {
    if (!isNumber(value)) throw new TemplateError('failed', `abs needs a number, not ${typeName(value)}`);
    if (typeof value === 'bigint') return value < 0n ? -value : value;
    const size = Math.abs(numberOf(value));
    return isFloat(value) ? makeFloat(size) : size;
  }),
  round: onValue((value, args) =>
    roundNumber(value, args.number(0, 'precision', 0), args.text(1, 'method', 'common')),
  ),
  pow: onValue((value, args) => makeFloat(needNumber(value) ** args.number(0, 'y'))),
  log: onValue((value, args) => {
    const [number, base] = [needNumber(value), args.number(0, 'base', Math.E)];
    return makeFloat(base === 10 ? Math.log10(number) : Math.log(number) / Math.log(base));
  }),
  root: onValue((value, args) => {
    const base = args.number(0, 'base', 2);
    return makeFloat(base === 2 ? Math.sqrt(needNumber(value)) : needNumber(value) ** (1 / base));
  }),
  filesizeformat: onValue((value, args) => {
    const binary = args.flag(0, 'binary', false);
    const base = binary ? 1024 : 1000;
    const size = needNumber(typeof value === 'string' ? Number(value) : value);
    if (size === 1) return '1 Byte';
    if (size < base) return `${Math.trunc(size)} Bytes`;
    const power = Math.min(Math.floor(Math.log(size) / Math.log(base)), UNITS.length - 1);
    const unit = UNITS.charAt(power) + (binary ? 'iB' : 'B');
    return `${(size / base ** power).toFixed(1)} ${binary ? unit : unit.replace('K', 'k')}`;
  }),
  human_readable: onValue((value, args) =>
    humanReadable(
      needNumber(typeof value === 'string' ? Number(value) : value),
      args.flag(0, 'isbits', false),
      args.maybeText(1, 'unit'),
    ),
  ),
  human_to_bytes: onValue((value, args) =>
    humanToBytes(toText(value), args.maybeText(0, 'default_unit'), args.flag(1, 'isbits', false)),
  ),
};
