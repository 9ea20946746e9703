import { usageError } from '../../core/errors.ts';
import { lockLeaseInvalid } from './error-codes.ts';

/** A lock whose heartbeat is older belongs to a run that crashed or sleeps, and is taken over. */
export const staleAfterSeconds = 90;

/** Heartbeats have whole seconds, so the third of the lease in which a run no longer acts must be at least one. */
const shortestSeconds = 3;

/** How long the locks of this run outlast their last heartbeat. @throws FleetError LOCK_LEASE_INVALID */
export function leaseSeconds(): number {
  const text = process.env.FLEET_LOCK_LEASE ?? '';
  if (text === '') return staleAfterSeconds;
  const seconds = Number(text);
  if (/^\d+$/.test(text) && seconds >= shortestSeconds && seconds <= staleAfterSeconds) return seconds;
  throw usageError(lockLeaseInvalid({ text, shortest: shortestSeconds, longest: staleAfterSeconds }));
}
