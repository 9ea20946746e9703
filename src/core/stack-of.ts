import { FleetError, FleetErrors } from './errors.ts';

/** For FLEET_DEBUG: the stack trace of an error and its causes. */
export function stackOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const cause = thrown.cause === undefined ? '' : `\ncaused by: ${stackOf(thrown.cause)}`;
  const stack = thrown.stack ?? thrown.message;
  // The message of a FleetError may quote secrets, and was already printed with them masked.
  const isPrinted = thrown instanceof FleetError || thrown instanceof FleetErrors;
  return `${isPrinted ? thrown.name + stack.slice(stack.indexOf('\n    at ')) : stack}${cause}`;
}
