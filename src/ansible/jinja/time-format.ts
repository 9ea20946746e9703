import { type DateTime, padded } from './date-time.ts';

export const DAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');

export const MONTHS =
  'January February March April May June July August September October November December'.split(' ');

export const short = (name: string): string => name.slice(0, 3);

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
export function simpleFormat(format: string): string {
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
export function formatTime(format: string, time: DateTime, offsetMinutes = 0, zone = 'UTC'): string {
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
