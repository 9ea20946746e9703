const SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 };

/** A number with a unit: `30s`, `5 min`, `1.5 hours`. */
const PART = /(\d+(?:\.\d+)?)\s*(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?)(?![a-z])/y;

/** The seconds of a duration such as `30s`, `5 m`, `1h30m` or `300`; `undefined` for any other text. */
export function secondsIn(text: string): number | undefined {
  const written = text.trim().toLowerCase();
  if (/^\d+$/.test(written)) return Number(written);
  let seconds = 0;
  let at = 0;
  while (at < written.length) {
    PART.lastIndex = at;
    const [part, amount, unit = ''] = PART.exec(written) ?? [];
    if (part === undefined) return undefined;
    seconds += Number(amount) * (SECONDS[unit.charAt(0)] ?? Number.NaN);
    at += part.length;
    while (written.charAt(at) === ' ') at += 1;
  }
  return at === 0 ? undefined : seconds;
}
