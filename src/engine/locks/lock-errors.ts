import { FleetError } from '../../core/errors.ts';
import { visible } from '../../core/terminal-text.ts';
import { staleAfterSeconds } from './lease-duration.ts';
import { lockDirectory } from './lock-files.ts';

export function locked(host: string, owner: string): FleetError {
  return new FleetError({
    code: 'LOCKED',
    message: `another run holds the lock on ${host}: ${visible(owner)}`,
    host,
    fix: `Wait until it has ended. The lock of a run that crashed expires after ${staleAfterSeconds} s.`,
  });
}

/** The same code as for a run that comes a moment earlier: trying again is right for both. */
export function overtaken(host: string, owner: string): FleetError {
  return new FleetError({
    code: 'LOCKED',
    message: `another run has held the lock on ${host} since this run observed the host, so its plan is out of date: ${visible(owner)}`,
    host,
    fix: 'Check that your inventory has the changes of the other run, then run the same command again.',
  });
}

export function isLocked(thrown: unknown): boolean {
  return thrown instanceof FleetError && thrown.code === 'LOCKED';
}

export function lockLost(host: string, owner: string | undefined): FleetError {
  const successor =
    owner === undefined ? 'an earlier release of fleet, or somebody has removed the lock' : visible(owner);
  return new FleetError({
    code: 'LOCK_LOST',
    message: `another run has taken over the lock on ${host}, so this run changes nothing more: ${successor}`,
    host,
    fix: 'See what the other run applied (fleet history), update your inventory, and make a new plan.',
  });
}

export function lockUnconfirmed(hosts: readonly string[], reason: string): FleetError {
  return new FleetError({
    code: 'LOCK_UNCONFIRMED',
    message: `cannot confirm that this run still holds the lock on ${hosts.join(', ')}, so it changes nothing more: ${reason}`,
    fix: `Check the connection, and that ${lockDirectory} can be written. Then run the same command again: it continues where it stopped.`,
  });
}
