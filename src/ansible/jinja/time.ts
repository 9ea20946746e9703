import { type FilterArguments, onValue } from './arguments.ts';
import { DateTime, localTime } from './date-time.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { toText } from './python-text.ts';
import { DAYS, formatTime, MONTHS, short, simpleFormat } from './time-format.ts';
import { unrepeatable } from './unrepeatable.ts';
import { isNumber, numberOf } from './value.ts';

function strftime(format: string, args: FilterArguments): string {
  const second = args.get(0, 'second') ?? undefined;
  const text = second === undefined ? undefined : toText(second);
  if (text !== undefined && !/^[-+]?\d+(?:\.\d*)?$/.test(text.trim()))
    throw new TemplateError('failed', `strftime needs seconds since 1970, not "${text}"`);
  const at = new Date(text === undefined ? unrepeatable(Date.now()) : Number(text) * 1000);
  if (Number.isNaN(at.getTime())) throw new TemplateError('failed', 'strftime: the time is out of range');
  if (args.flag(1, 'utc', false)) return formatTime(format, new DateTime(at.getTime() * 1000));
  const offset = -at.getTimezoneOffset();
  const zone =
    new Intl.DateTimeFormat('en', { timeZoneName: 'short' })
      .formatToParts(at)
      .find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return formatTime(format, localTime(at), offset, zone);
}

/** The pattern of each code of strptime(3). */
const STRPTIME_PATTERNS: Readonly<Record<string, string>> = {
  Y: '(?<Y>\\d{4})',
  y: '(?<y>\\d{2})',
  m: '(?<m>1[0-2]|0?[1-9])',
  d: '(?<d>3[01]|[12]\\d|0?[1-9]| [1-9])',
  H: '(?<H>2[0-3]|[01]?\\d)',
  I: '(?<I>1[0-2]|0?[1-9])',
  M: '(?<M>[0-5]?\\d)',
  S: '(?<S>6[01]|[0-5]?\\d)',
  f: '(?<f>\\d{1,6})',
  p: '(?<p>[AaPp][Mm])',
  b: `(?<b>${MONTHS.map(short).join('|')})`,
  B: `(?<B>${MONTHS.join('|')})`,
  a: `(?:${DAYS.map(short).join('|')})`,
  A: `(?:${DAYS.join('|')})`,
  j: '(?<j>36[0-6]|3[0-5]\\d|[12]\\d\\d|0?\\d?\\d)',
  '%': '%',
};

function toDatetime(text: string, format: string): DateTime {
  const source = simpleFormat(format).replace(
    /%([a-zA-Z%])|\s+|[\\^$.*+?()[\]{}|/]/g,
    (token, code: string | undefined) => {
      if (code === undefined) return /^\s/.test(token) ? '\\s+' : `\\${token}`;
      const pattern = STRPTIME_PATTERNS[code];
      if (pattern === undefined) throw new TemplateError('failed', `to_datetime does not support "%${code}"`);
      return pattern;
    },
  );
  let match: RegExpExecArray | null;
  try {
    match = new RegExp(`^${source}$`, 'i').exec(text);
  } catch {
    throw new TemplateError('failed', `to_datetime cannot use the format "${format}"`);
  }
  if (match === null) throw new TemplateError('failed', `"${text}" does not match the format "${format}"`);
  const found: Readonly<Record<string, string | undefined>> = match.groups ?? {};
  const number = (code: string, otherwise: number): number => Number(found[code] ?? otherwise);
  const decade = number('y', 0);
  const year = number('Y', found.y === undefined ? 1900 : decade < 69 ? 2000 + decade : 1900 + decade);
  const named = (found.b ?? found.B)?.slice(0, 3).toLowerCase();
  const month =
    named === undefined
      ? number('m', 1) - 1
      : MONTHS.findIndex((name) => short(name).toLowerCase() === named);
  const isAfternoon = found.p?.toLowerCase() === 'pm';
  const hour = found.I === undefined ? number('H', 0) : (number('I', 12) % 12) + (isAfternoon ? 12 : 0);
  const day = found.j === undefined ? number('d', 1) : number('j', 1);
  const date = new Date(0);
  date.setUTCFullYear(year, found.j === undefined ? month : 0, day);
  if (found.j === undefined && date.getUTCDate() !== day)
    throw new TemplateError('failed', `"${text}" is not a valid date`);
  date.setUTCHours(hour, number('M', 0), number('S', 0));
  return new DateTime(date.getTime() * 1000 + Number((found.f ?? '').padEnd(6, '0')));
}

/** Ansible's filters of dates. */
export const TIME_FILTERS: Readonly<Record<string, Filter>> = {
  strftime: onValue((value, args) => strftime(toText(value), args)),
  to_datetime: onValue((value, args) => {
    if (value instanceof DateTime) return value;
    const text = isNumber(value) ? String(numberOf(value)) : toText(value);
    return toDatetime(text, args.text(0, 'format', '%Y-%m-%d %H:%M:%S'));
  }),
};
