/**
 * How far a clock is ahead of the clock of the machine that runs fleet, in seconds: at least `fromS`, at most `toS`. The width of the
 * interval depends on the round-trip time.
 */
export interface ClockReading {
  readonly fromS: number;
  readonly toS: number;
}

/** The largest difference between clocks that still agree. */
const toleranceS = 2;

/**
 * The time that most clocks agree on. In a tie, the clock of the machine that runs fleet decides.
 * @returns how far that time is ahead of the clock of the machine that runs fleet, in seconds
 */
export function agreedTime(clocks: readonly ClockReading[]): number {
  const voters = [{ fromS: 0, toS: 0 }, ...clocks];
  const votesFor = (time: number): number =>
    voters.reduce((sum, clock) => sum + (agreesWith(clock, time) ? 1 : 0), 0);
  let best = { time: 0, votes: votesFor(0) };
  for (const time of clocks.flatMap(({ fromS, toS }) => [fromS, toS])) {
    if (best.votes === voters.length) break;
    const votes = votesFor(time);
    if (votes > best.votes) best = { time, votes };
  }
  return best.time;
}

/** How far a clock is off; `undefined` if it is within the tolerance. */
export function clockError(clock: ClockReading, agreedS: number): number | undefined {
  return agreesWith(clock, agreedS) ? undefined : (clock.fromS + clock.toS) / 2 - agreedS;
}

function agreesWith({ fromS, toS }: ClockReading, time: number): boolean {
  return fromS - toleranceS <= time && time <= toS + toleranceS;
}

/** `30 s behind`, for a clock offset. */
export function differenceText(offsetS: number): string {
  return `${Math.abs(Math.round(offsetS))} s ${offsetS > 0 ? 'ahead' : 'behind'}`;
}
