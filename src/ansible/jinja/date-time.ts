import { TemplateError } from './error.ts';

type DateField = 'year' | 'month' | 'day' | 'hour' | 'minute' | 'second' | 'microsecond';

/** Python's naive `datetime`: a date and time without a time zone. */
export class DateTime {
  /** @param microseconds since 1970, as if the time were UTC */
  constructor(readonly microseconds: number) {}

  get date(): Date {
    return new Date(Math.floor(this.microseconds / 1000));
  }

  /** The attributes that templates use. */
  fields(): Readonly<Record<DateField, number>> {
    const { date } = this;
    return {
      year: date.getUTCFullYear(),
      month: date.getUTCMonth() + 1,
      day: date.getUTCDate(),
      hour: date.getUTCHours(),
      minute: date.getUTCMinutes(),
      second: date.getUTCSeconds(),
      microsecond: this.microseconds - Math.floor(this.microseconds / 1_000_000) * 1_000_000,
    };
  }

  /** `2024-05-01 12:00:00`, with microseconds if they are not 0. */
  toString(between = ' '): string {
    const { microsecond } = this.fields();
    const seconds = this.date.toISOString().replace(/\.\d+Z$/, '');
    return `${seconds.replace('T', between)}${microsecond === 0 ? '' : `.${padded(microsecond, 6)}`}`;
  }
}

export function localTime(at: Date): DateTime {
  return new DateTime((at.getTime() - at.getTimezoneOffset() * 60_000) * 1000);
}

/** Python's `timedelta`. */
export class TimeDelta {
  constructor(readonly microseconds: number) {}

  toString(): string {
    const { days, seconds, microseconds } = this.fields();
    const clock = `${Math.floor(seconds / 3600)}:${padded(Math.floor(seconds / 60) % 60, 2)}:${padded(seconds % 60, 2)}`;
    const day = days === 0 ? '' : `${days} day${Math.abs(days) === 1 ? '' : 's'}, `;
    return `${day}${clock}${microseconds === 0 ? '' : `.${padded(microseconds, 6)}`}`;
  }

  /** The attributes that templates use. */
  fields(): Readonly<Record<'days' | 'seconds' | 'microseconds', number>> {
    const days = Math.floor(this.microseconds / 86_400_000_000);
    const rest = this.microseconds - days * 86_400_000_000;
    return { days, seconds: Math.floor(rest / 1_000_000), microseconds: rest % 1_000_000 };
  }
}

export function isTime(value: unknown): value is DateTime | TimeDelta {
  return value instanceof DateTime || value instanceof TimeDelta;
}

/** Compares two datetimes or two timedeltas; `undefined` for other values. */
export function compareTimes(left: unknown, right: unknown): number | undefined {
  const isSameType = isTime(left) && isTime(right) && left.constructor === right.constructor;
  return isSameType ? left.microseconds - right.microseconds : undefined;
}

/** `a - b` and `a + b` of datetimes and timedeltas; `undefined` for other values. @throws TemplateError for a date and a number */
export function timeArithmetic(operator: string, left: unknown, right: unknown): unknown {
  if (!isTime(left) && !isTime(right)) return undefined;
  if (isTime(left) && isTime(right)) {
    const [isDate, isOtherDate] = [left instanceof DateTime, right instanceof DateTime];
    const ResultType = isDate === isOtherDate ? TimeDelta : DateTime;
    if (operator === '-' && (isDate || !isOtherDate))
      return new ResultType(left.microseconds - right.microseconds);
    if (operator === '+' && !(isDate && isOtherDate))
      return new ResultType(left.microseconds + right.microseconds);
  }
  throw new TemplateError('failed', `"${operator}" does not work between these dates and times`);
}

/** Truncates and zero-pads a number. */
export function padded(number: number, width: number): string {
  return String(Math.trunc(number)).padStart(width, '0');
}
