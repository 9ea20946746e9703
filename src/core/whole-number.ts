import { mapLeaves } from './dict.ts';
import { isFloatAt, WholeFloat } from './whole-float.ts';

/** An integer. JavaScript's numbers are exact up to 2^53; a bigint is used only for larger ones. */
export type WholeNumber = number | bigint;

/** The integer of a text such as `12`, `-0x1f` or `+0o17`, or of a bigint. @throws SyntaxError for any other text */
export function wholeNumber(written: string | bigint): WholeNumber {
  const exact = typeof written === 'bigint' ? written : exactOf(written);
  const number = Number(exact);
  return Number.isSafeInteger(number) ? number : exact;
}

function exactOf(text: string): bigint {
  // BigInt takes no sign before 0x.
  const size = BigInt(text.replace(/^[-+]/, ''));
  return text.startsWith('-') ? -size : size;
}

/** Prefix that marks a number while it passes through JSON as a string. */
const MARK = `whole number ${Math.random()}: `;
const MARKED = new RegExp(`"${MARK.replace('.', '\\.')}(-?\\d[\\d.e+]*)"`, 'g');

/** Like JSON.stringify, but writes bigints exactly instead of throwing, and keeps floats as floats: `1.0`, `1e+22`. */
export function jsonText(value: unknown, space?: number): string {
  let hasMarks = false;
  const text = JSON.stringify(
    value,
    function (this: Readonly<Record<string, unknown>>, key, item: unknown) {
      const given = this[key];
      const isFloat = Number.isInteger(item) && (given instanceof WholeFloat || isFloatAt(this, key));
      // A number beyond 2^53 is a float, as an integer would be a bigint.
      const isLarge = Number.isInteger(item) && !Number.isSafeInteger(item);
      if (typeof given !== 'bigint' && !isFloat && !isLarge) return item;
      hasMarks = true;
      if (isLarge) return MARK + Number(item).toExponential();
      return MARK + (isFloat ? String(new WholeFloat(Number(item))) : String(given));
    },
    space,
  );
  return hasMarks ? text.replace(MARKED, '$1') : text;
}

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d{16,}(?![\d.eE])/g;

/** Like JSON.parse, but reads large integers exactly. @throws SyntaxError */
export function readJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text) as unknown;
  // Checked first, so that a syntax error quotes the original text.
  JSON.parse(text);
  const marked = text.replace(TOKEN, (token) => (token.startsWith('"') ? token : `"${MARK}${token}"`));
  return JSON.parse(marked, (_key, value: unknown) =>
    typeof value === 'string' && value.startsWith(MARK) ? wholeNumber(value.slice(MARK.length)) : value,
  ) as unknown;
}

/** Replaces the bigints in plain data with strings. */
export function withBigintsAsStrings(value: unknown): unknown {
  return mapLeaves(value, (leaf) => (typeof leaf === 'bigint' ? String(leaf) : leaf));
}
