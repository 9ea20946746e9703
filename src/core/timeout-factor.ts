import { invalidTimeoutFactor } from './error-codes.ts';
import { usageError } from './errors.ts';

const largestFactor = 100;
/** The longest delay of a timer in ms; with a longer one it fires at once. */
const longestTimerMs = 2 ** 31 - 1;

/** Appended to the fix of every timeout error. */
export const slowHostAdvice = 'On slow machines, multiply all deadlines: FLEET_TIMEOUT_FACTOR=5, or more.';

/** Suffix for the message of a timeout error that has no `fix` field. */
export const raisedByFactor = '(FLEET_TIMEOUT_FACTOR raises the limit)';

/**
 * Multiplies a deadline, in any unit, by FLEET_TIMEOUT_FACTOR. Call it where a timer starts or a number enters a shell script. A
 * `deadlineMs` of an action or a command stays unscaled: it is scaled when it runs, so that saved plans do not depend on the factor.
 */
export function scaled(deadline: number): number {
  return Math.min(deadline * (parseFactor(process.env.FLEET_TIMEOUT_FACTOR) ?? 1), longestTimerMs);
}

/** Separate from `scaled`, which runs while modules load, before errors can be reported. @throws FleetError TIMEOUT_FACTOR_INVALID */
export function checkTimeoutFactor(text: string | undefined): void {
  if (parseFactor(text) !== undefined) return;
  throw usageError(invalidTimeoutFactor({ value: text, largest: largestFactor }));
}

/** Whole numbers only, because shell arithmetic and the `timeout` of some BusyBox builds take no fractions. */
function parseFactor(text: string | undefined): number | undefined {
  if (text === undefined || text === '') return 1;
  return /^[1-9]\d*$/.test(text) && Number(text) <= largestFactor ? Number(text) : undefined;
}
