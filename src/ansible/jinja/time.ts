import { type FilterArguments, onValue } from './arguments.ts';
import { DateTime, padded } from './date-time.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { toText } from './python-text.ts';
import { isNumber, numberOf } from './value.ts';

const DAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const MONTHS = 'January February March April May June July August September October November December'.split(
  ' ',
);
const short = (name: string): string => name.slice(0, 3);

/** The codes that stand for several others. */
const COMPOSED: Readonly<Record<string, string>> = {
  c: '%a %b %e %H:%M:%S %Y',
  D: '%m/%d/%y',
  F: '%Y-%m-%d',
  h: '%b',
  r: '%I:%M:%S %p',
  R: '%H:%M',
  T: '%H:%M:%S',
  x: '%m/%d/%y',
  X: '%H:%M:%S',
};

/** A format of strftime(3) without composed codes. A flag (`%^c`) is passed on to each part. */
function simpleFormat(format: string): string {
  return format.replace(/%([-_0^#]?)([a-zA-Z%])/g, (whole, flag: string, code: string) =>
    Object.hasOwn(COMPOSED, code) ? (COMPOSED[code] ?? '').replaceAll('%', `%${flag}`) : whole,
  );
}

/** Python's `strftime` of a date without a time zone: `%z` and `%Z` are empty, and `%s` takes it for local time. */
export function formatDateTime(format: string, time: DateTime): string {
  const withoutZone = format.replace(/%[%zZ]/g, (code) => (code === '%%' ? code : ''));
  return formatTime(withoutZone, time, -time.date.getTimezoneOffset());
}

/** strftime(3) in the C locale. */
function formatTime(format: string, time: DateTime, offsetMinutes = 0, zone = 'UTC'): string {
  const { date } = time;
  const { year, month, day, hour, minute, second, microsecond } = time.fields();
  const weekday = date.getUTCDay();
  const dayOfYear = Math.floor((Date.UTC(year, month - 1, day) - Date.UTC(year, 0, 1)) / 86_400_000);
  const offset = `${offsetMinutes < 0 ? '-' : '+'}${padded(Math.abs(offsetMinutes) / 60, 2)}${padded(Math.abs(offsetMinutes) % 60, 2)}`;
  const iso = isoWeek(date);
  const codes: Readonly<Record<string, string>> = {
    a: short(DAYS[weekday] ?? ''),
    A: DAYS[weekday] ?? '',
    b: short(MONTHS[month - 1] ?? ''),
    B: MONTHS[month - 1] ?? '',
    C: padded(year / 100, 2),
    d: padded(day, 2),
    e: String(day).padStart(2),
    f: padded(microsecond, 6),
    g: padded(iso.year % 100, 2),
    G: String(iso.year),
    H: padded(hour, 2),
    I: padded(hour % 12 || 12, 2),
    j: padded(dayOfYear + 1, 3),
    k: String(hour).padStart(2),
    l: String(hour % 12 || 12).padStart(2),
    m: padded(month, 2),
    M: padded(minute, 2),
    n: '\n',
    p: hour < 12 ? 'AM' : 'PM',
    P: hour < 12 ? 'am' : 'pm',
    s: String(Math.floor(date.getTime() / 1000) - offsetMinutes * 60),
    S: padded(second, 2),
    t: '\t',
    u: String(weekday || 7),
    U: padded((dayOfYear + 7 - weekday) / 7, 2),
    V: padded(iso.week, 2),
    w: String(weekday),
    W: padded((dayOfYear + 7 - ((weekday + 6) % 7)) / 7, 2),
    y: padded(year % 100, 2),
    Y: String(year),
    z: offset,
    Z: zone,
    '%': '%',
  };
  return simpleFormat(format).replace(/%([-_0^#]?)([a-zA-Z%])/g, (whole, flag: string, code: string) => {
    const text = Object.hasOwn(codes, code) ? codes[code] : undefined;
    if (text === undefined) return whole;
    if (flag === '-') return text.replace(/^[0 ]+(?=.)/, '');
    if (flag === '_') return text.replace(/^0+(?=.)/, (zeros) => ' '.repeat(zeros.length));
    return flag === '^' ? text.toUpperCase() : text;
  });
}

/** ISO 8601: weeks begin on Monday, and the first has the first Thursday of the year. */
function isoWeek(date: Date): { readonly year: number; readonly week: number } {
  const thursday = new Date(date.getTime());
  thursday.setUTCDate(date.getUTCDate() + 3 - ((date.getUTCDay() + 6) % 7));
  const year = thursday.getUTCFullYear();
  return { year, week: 1 + Math.floor((thursday.getTime() - Date.UTC(year, 0, 1)) / 604_800_000) };
}

function strftime(format: string, args: FilterArguments): string {
  const second = args.get(0, 'second') ?? undefined;
  const text = second === undefined ? undefined : toText(second);
  if (text !== undefined && !/^[-+]?\d+(?:\.\d*)?$/.test(text.trim()))
    throw new TemplateError('failed', `strftime needs seconds since 1970, not "${text}"`);
  const at = new Date(text === undefined ? Date.now() : Number(text) * 1000);
  if (Number.isNaN(at.getTime())) throw new TemplateError('failed', 'strftime: the time is out of range');
  if (args.flag(1, 'utc', false)) return formatTime(format, new DateTime(at.getTime() * 1000));
  const offset = -at.getTimezoneOffset();
  const zone =
    new Intl.DateTimeFormat('en', { timeZoneName: 'short' })
      .formatToParts(at)
      .find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return formatTime(format, new DateTime((at.getTime() + offset * 60_000) * 1000), offset, zone);
}

/** The pattern of each code of strptime(3). */
const READS: Readonly<Record<string, string>> = {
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
      const pattern = READS[code];
      if (pattern === undefined) throw new TemplateError('failed', `to_datetime does not know "%${code}"`);
      return pattern;
    },
  );
  let match: RegExpExecArray | null;
  try {
    match = new RegExp(`^${source}$`, 'i').exec(text);
  } catch {
    throw new TemplateError('failed', `to_datetime cannot use the format "${format}"`);
  }
  if (match === null) throw new TemplateError('failed', `"${text}" is not of the form "${format}"`);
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
    throw new TemplateError('failed', `"${text}" is a day that does not exist`);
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
