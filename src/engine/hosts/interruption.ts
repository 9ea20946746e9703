import { setTimeout as sleep } from 'node:timers/promises';
import { FleetError } from '../../core/errors.ts';
import { runInterrupted } from './error-codes.ts';

/** @throws FleetError INTERRUPTED when the signal fires first. */
export async function pause(durationMs: number, signal: AbortSignal): Promise<void> {
  await sleep(durationMs, undefined, { signal }).catch(() => {
    throw interrupted();
  });
}

/** The error of a host that Ctrl-C stopped, in a wait or before a task. */
export function interrupted(nextTask?: string): FleetError {
  return new FleetError(runInterrupted({ nextTask }));
}
