/** A schedule in the formats of systemd timers and of cron. */
export interface CronSchedule {
  /** The `[Timer]` settings of systemd. */
  readonly timer: readonly string[];
  /** The five fields of a crontab; `undefined` if cron cannot express it. */
  readonly crontab: string | undefined;
  /** No two runs are further apart, in any time zone. Infinite if it names months. */
  readonly longestGapS: number;
}

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const days = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];
const bounds = [
  { least: 0, most: 59, names: [] },
  { least: 0, most: 23, names: [] },
  { least: 1, most: 31, names: [] },
  { least: 1, most: 12, names: months },
  { least: 0, most: 6, names: days },
] as const;

const named: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};

/**
 * Reads `etcd-snapshot-schedule-cron` as k3s does: five fields, a name such as `@daily`, or `@every 6h`, with an optional `TZ=…` prefix.
 * `undefined` if k3s would refuse it.
 * @see https://pkg.go.dev/github.com/robfig/cron/v3#hdr-CRON_Expression_Format
 */
export function cronSchedule(text: string): CronSchedule | undefined {
  const [, zone, spec = ''] = /^(?:(?:CRON_)?TZ=(\S+)\s+)?(.*)$/s.exec(text.trim()) ?? [];
  if (spec.startsWith('@every ')) {
    const seconds = secondsOf(spec.slice('@every '.length).trim());
    if (seconds === undefined) return undefined;
    return {
      timer: [`OnActiveSec=${seconds}`, `OnUnitActiveSec=${seconds}`],
      crontab: undefined,
      longestGapS: seconds,
    };
  }
  const words = (named[spec] ?? spec).split(/\s+/);
  const fields = bounds.map((bound, at) => fieldOf(words[at] ?? '', bound));
  const [minute, hour, day, month, weekday] = fields;
  if (words.length !== bounds.length || !minute || !hour || !day || !month || !weekday) return undefined;
  const on = (inMonth: string, inWeek: string): string =>
    `OnCalendar=${inWeek}*-${month}-${inMonth} ${hour}:${minute}:00${zone === undefined ? '' : ` ${zone}`}`;
  const inWeek = `${weekday
    .split(',')
    .map((one) => days[Number(one)])
    .join(',')} `;
  const timer =
    weekday === '*'
      ? [on(day, '')]
      : day === '*'
        ? [on('*', inWeek)]
        : // cron runs on days that match one of the two, and systemd on those that match both.
          [on(day, ''), on('*', inWeek)];
  // Not every month has a 31st.
  const daysApart = month !== '*' ? Infinity : weekday !== '*' ? 7 : day !== '*' ? 62 : 0;
  const longestGapS =
    daysApart * 86_400 || (hour === '*' ? longestGap(minute, 60) * 60 : longestGap(hour, 24) * 3600);
  return { timer, crontab: zone === undefined ? fields.join(' ') : undefined, longestGapS };
}

/** @param size the field begins again after so many */
function longestGap(field: string, size: number): number {
  if (field === '*') return 1;
  const [first = 0, ...rest] = field.split(',').map(Number);
  return Math.max(...[...rest, first + size].map((one, at) => one - (rest[at - 1] ?? first)));
}

/** A list of numbers, or `*`; `undefined` for a field that k3s refuses. */
function fieldOf(text: string, { least, most, names }: (typeof bounds)[number]): string | undefined {
  const number = (word: string): number => {
    const at = (names as readonly string[]).indexOf(word.toLowerCase());
    return at >= 0 ? at + least : /^\d+$/.test(word) ? Number(word) : Number.NaN;
  };
  const found = new Set<number>();
  let isAny = false;
  for (const part of text.split(',')) {
    const [, first = '', last, step = '1'] = /^([^-/]+)(?:-([^-/]+))?(?:\/(\d+))?$/.exec(part) ?? [];
    const isStar = first === '*' || first === '?';
    const from = isStar ? least : number(first);
    const to = isStar || (last === undefined && part.includes('/')) ? most : number(last ?? first);
    if (!(from >= least && to <= most && from <= to && Number(step) > 0)) return undefined;
    isAny ||= isStar && Number(step) === 1;
    for (let one = from; one <= to; one += Number(step)) found.add(one);
  }
  return isAny ? '*' : [...found].sort((a, b) => a - b).join(',');
}

/** A Go duration in whole hours, minutes and seconds: `1h30m`. */
function secondsOf(duration: string): number | undefined {
  const match = /^(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?$/.exec(duration);
  const [hours = 0, minutes = 0, seconds = 0] = (match?.slice(1) ?? []).map((part) => Number(part ?? 0));
  const total = hours * 3600 + minutes * 60 + seconds;
  return total > 0 ? total : undefined;
}
