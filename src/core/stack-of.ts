import { FleetError, FleetErrors } from './errors.ts';

/** For FLEET_DEBUG: where an error comes from, with its causes. */
export function stackOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const cause = thrown.cause === undefined ? '' : `\ncaused by: ${stackOf(thrown.cause)}`;
  const stack = thrown.stack ?? thrown.message;
  // Errors for users have been printed, without the secrets that their message may quote.
  const isPrinted = thrown instanceof FleetError || thrown instanceof FleetErrors;
  return `${isPrinted ? thrown.name + stack.slice(stack.indexOf('\n    at ')) : stack}${cause}`;
}
