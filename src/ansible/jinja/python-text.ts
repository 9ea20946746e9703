import { Secret } from '../../core/secrets/secret.ts';
import { isTime } from './date-time.ts';
import { TemplateError } from './error.ts';
import { joinText, limitLength } from './text-limit.ts';
import { defined, dictEntries, isMapping, Tuple, typeName, Undefined, WholeFloat } from './value.ts';
import { limitValue } from './value-limit.ts';

/** How Python prints a value in text: `True`, `None`, `1.0`, `['a', 1]`. */
export function toText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value instanceof Undefined && value.lenient) return '';
  return repr(value);
}

/** The text of `{{ value }}`. As in Ansible, None prints as nothing. */
export function printedText(value: unknown): string {
  return value === null ? '' : toText(value);
}

/** Python's `repr(value)`. @throws TemplateError for undefined or deeply nested values */
export function repr(value: unknown, depth = 0): string {
  if (depth > 60) throw new TemplateError('limit', 'a value is nested too deeply to print');
  if (depth === 0) limitValue(value);
  if (defined(value) === null || value === undefined) return 'None';
  if (value === true) return 'True';
  if (value === false) return 'False';
  if (typeof value === 'string') return reprText(value);
  if (value instanceof WholeFloat) return Object.is(value.value, -0) ? '-0.0' : floatText(value.value);
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return Number.isInteger(value) ? integerText(value) : floatText(value);
  if (Array.isArray(value)) {
    const items = joinText(
      value.map((item) => repr(item, depth + 1)),
      ', ',
    );
    if (value instanceof Tuple) return value.length === 1 ? `(${items},)` : `(${items})`;
    return `[${items}]`;
  }
  if (isMapping(value)) {
    const entries = dictEntries(value).map(([key, item]) => `${repr(key)}: ${repr(item, depth + 1)}`);
    return `{${joinText(entries, ', ')}}`;
  }
  if (value instanceof Secret || isTime(value)) return String(value);
  return `<${typeName(value)}>`;
}

function integerText(value: number): string {
  return Number.isSafeInteger(value) ? String(value) : BigInt(value).toString();
}

function floatText(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  const size = Math.abs(value);
  if (size !== 0 && (size < 1e-4 || size >= 1e16)) {
    return exponential(value);
  }
  const text = String(value);
  return /[.e]/.test(text) ? text : `${text}.0`;
}

/** Python writes at least two digits of the exponent. */
export function exponential(value: number, digits?: number): string {
  return value.toExponential(digits).replace(/e([+-])(\d)$/, 'e$10$2');
}

/** The kind of quotes that does not enclose a text needs no backslash. */
const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  "'": "'",
  '"': '"',
};

function reprText(value: string): string {
  const quote = value.includes("'") && !value.includes('"') ? '"' : "'";
  limitLength(value.length);
  const escaped = value.replace(/[\x00-\x1f\x7f-\xa0\\'"]/g, (character) => {
    if (character === quote) return `\\${character}`;
    return ESCAPES[character] ?? `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  });
  return quote + escaped + quote;
}
