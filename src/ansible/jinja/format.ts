import type { WholeNumber } from '../../core/whole-number.ts';
import { TemplateError } from './error.ts';
import { exponential, repr, toText } from './python-text.ts';
import { lengthCounter } from './text-limit.ts';
import { dictGet, isFloat, isMapping, isNumber, needNumber, plainNumber, Tuple, typeName } from './value.ts';

const PERCENT = /%(?:\(([^)]*)\))?([-+ 0#]*)(\*|\d+)?(?:\.(\*|\d+))?[hlL]?([diouxXeEfFgGcrsa%])/g;
const MAX_WIDTH = 100_000;

/** For the width and the precision of a padded field. @throws TemplateError `limit` */
export function limitWidth(width: number): void {
  if (width > MAX_WIDTH) throw new TemplateError('limit', `a field is wider than ${MAX_WIDTH} characters`);
}

/** Python's `template % values`. @throws TemplateError for values that do not fit */
export function formatPercent(template: string, values: unknown): string {
  const list = values instanceof Tuple ? [...values] : [values];
  let next = 0;
  const take = (): unknown => {
    if (next >= list.length) throw new TemplateError('failed', 'not enough values for the format');
    next += 1;
    return list[next - 1];
  };
  let byName = false;
  const counted = lengthCounter();
  const text = template.replace(
    PERCENT,
    (
      _whole,
      name: string | undefined,
      flags: string,
      width: string | undefined,
      precision: string | undefined,
      type: string,
    ) => {
      if (type === '%') return '%';
      const size = width === '*' ? Number(take()) : Number(width ?? 0);
      const digits = precision === '*' ? Number(take()) : maybeNumber(precision);
      let value: unknown;
      if (name === undefined) {
        value = take();
      } else {
        byName = true;
        if (!isMapping(values)) throw new TemplateError('failed', 'the format needs a dict');
        value = dictGet(values, name);
        if (value === undefined) throw new TemplateError('failed', `the format needs a key '${name}'`);
      }
      const body = type === 'r' || type === 'a' ? repr(value) : type === 's' ? toText(value) : undefined;
      return counted(
        pad(
          body === undefined ? formatNumber(value, type, digits, flags) : body.slice(0, digits),
          size,
          flags.includes('-') ? '<' : '>',
          flags.includes('0') && !flags.includes('-') && body === undefined ? '0' : ' ',
        ),
      );
    },
  );
  if (!byName && next < list.length && !isMapping(values)) {
    throw new TemplateError('failed', 'too many values for the format');
  }
  return text;
}

function formatNumber(value: unknown, type: string, digits: number | undefined, flags = ''): string {
  if (type === 'c') return typeof value === 'number' ? String.fromCodePoint(value) : toText(value);
  const number = plainNumber(value);
  if (typeof number !== 'number' && typeof number !== 'bigint')
    throw new TemplateError('failed', `the format needs a number, not ${typeName(value)}`);
  const sign = number < 0 ? '-' : flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : '';
  const text = digitsOf(number < 0 ? -number : number, type.toLowerCase(), digits, flags.includes('#'));
  return sign + (/[A-Z]/.test(type) ? text.toUpperCase() : text);
}

const RADIX: Readonly<Record<string, number>> = { x: 16, o: 8, b: 2 };

function digitsOf(number: WholeNumber, type: string, digits: number | undefined, alternate: boolean): string {
  const precision = Math.min(digits ?? 6, 100);
  const radix = RADIX[type] ?? 10;
  if (radix !== 10 || !'feg'.includes(type)) {
    if (!Number.isFinite(Number(number)))
      throw new TemplateError('failed', 'the format needs a whole number');
    const whole = typeof number === 'number' ? BigInt(Math.trunc(number)) : number;
    limitWidth(digits ?? 0);
    const prefix = alternate && radix !== 10 ? `0${type}` : '';
    return prefix + whole.toString(radix).padStart(digits ?? 0, '0');
  }
  const size = Number(number);
  if (type === 'f') return size.toFixed(precision);
  if (type === 'g') {
    const significant = Math.max(precision, 1);
    const exponent = size === 0 ? 0 : Math.floor(Math.log10(size));
    return exponent < -4 || exponent >= significant
      ? exponential(size, significant - 1).replace(/\.?0+e/, 'e')
      : size
          .toPrecision(significant)
          .replace(/(\.\d*?)0+$/, '$1')
          .replace(/\.$/, '');
  }
  return exponential(size, precision);
}

function maybeNumber(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number(text);
}

function pad(text: string, width: number, align: string, fill: string): string {
  limitWidth(width);
  const missing = width === 0 ? 0 : width - [...text].length;
  if (missing <= 0) return text;
  if (align === '<') return text + fill.repeat(missing);
  if (align === '^') return fill.repeat(Math.floor(missing / 2)) + text + fill.repeat(Math.ceil(missing / 2));
  const sign = fill === '0' ? (/^[-+ ]/.exec(text)?.[0] ?? '') : '';
  return sign + fill.repeat(missing) + text.slice(sign.length);
}

const FIELD = /\{\{|\}\}|\{([^{}!:]*)(?:!([rsa]))?(?::([^{}]*))?\}/g;
const SPEC = /^(?:(.)?([<>=^]))?([-+ ])?(#)?(0)?(\d+)?([,_])?(?:\.(\d+))?([bcdeEfFgGnosxX%])?$/u;

/** Python's `template.format(…)`. @throws TemplateError for values that do not fit */
export function formatBraces(
  template: string,
  args: readonly unknown[],
  named: ReadonlyMap<string, unknown>,
): string {
  let next = 0;
  const counted = lengthCounter();
  return template.replace(
    FIELD,
    (whole, path: string | undefined, conversion: string | undefined, spec: string | undefined) => {
      if (whole === '{{') return '{';
      if (whole === '}}') return '}';
      const [head = '', ...rest] = (path ?? '').split(/[.[]/).map((part) => part.replace(/\]$/, ''));
      let value: unknown;
      if (head === '') {
        value = args[next];
        next += 1;
      } else {
        value = /^\d+$/.test(head) ? args[Number(head)] : named.get(head);
      }
      for (const key of rest) {
        if (Array.isArray(value)) value = value[Number(key)];
        else value = isMapping(value) ? dictGet(value, key) : undefined;
      }
      if (value === undefined) throw new TemplateError('failed', `format() was not given "${path ?? ''}"`);
      return counted(applySpec(conversion === 'r' || conversion === 'a' ? repr(value) : value, spec ?? ''));
    },
  );
}

function applySpec(value: unknown, spec: string): string {
  if (spec === '') return toText(value);
  const match = SPEC.exec(spec);
  if (match === null)
    throw new TemplateError('failed', `format() does not support the format spec "${spec}"`);
  const [, fill, align, sign = '', alternate, zero, width, group, precision, type] = match;
  const numeric = isNumber(plainNumber(value));
  const digits = maybeNumber(precision);
  let text: string;
  if (!numeric) {
    text = toText(value).slice(0, digits);
  } else if (type === '%') {
    text = `${formatNumber(needNumber(value) * 100, 'f', digits ?? 6, sign)}%`;
  } else if (type === undefined && isFloat(value) && precision === undefined) {
    text = toText(value);
  } else {
    const form = type === undefined || type === 'n' ? (isFloat(value) ? 'g' : 'd') : type;
    text = formatNumber(value, form, digits, sign + (alternate ?? ''));
  }
  if (group !== undefined) text = text.replace(/\d+/, (digits) => digits.replace(/\B(?=(\d{3})+$)/g, group));
  const side = align === '=' ? '>' : (align ?? (numeric ? '>' : '<'));
  return pad(text, Number(width ?? 0), side, fill ?? (zero !== undefined ? '0' : ' '));
}
