import type { FleetError } from '../../core/errors.ts';
import type { EventOf } from '../event.ts';
import type { HostState } from '../tasks/run-context.ts';

export interface RunResult {
  readonly status: EventOf<'run-finished'>['status'];
  readonly changed: number;
  readonly failed: ReadonlyMap<string, FleetError>;
}

/** @param isLeftOut whether the run continues without a host, so that its failure does not count */
export function resultOf(
  states: ReadonlyMap<string, HostState>,
  isLeftOut: (host: string) => boolean,
  mode: 'plan' | 'apply',
  signal: AbortSignal,
): RunResult {
  const failed = new Map<string, FleetError>();
  let changed = 0;
  for (const [host, state] of states) {
    if (state.failed !== undefined && !isLeftOut(host)) failed.set(host, state.failed);
    changed += state.counts.changed;
  }
  const done = mode === 'plan' ? 'would-change' : 'changed';
  const hasWork = changed > 0 || [...states.values()].some(({ needsStart }) => needsStart);
  const status = failed.size > 0 ? 'failed' : hasWork ? done : 'unchanged';
  return { status: signal.aborted ? 'interrupted' : status, changed, failed };
}

/** Task counts by host. Hosts outside the plays are listed only if something was done there. */
export function hostCounts(
  states: ReadonlyMap<string, HostState>,
  isInPlays: (host: string) => boolean,
  roundTripsOf: (host: string) => number,
): EventOf<'run-finished'>['hosts'] {
  const shown = [...states].filter(([host, { failed, counts }]) => {
    const hasActivity = failed !== undefined || Object.values(counts).some((count) => count > 0);
    return host !== '' && (isInPlays(host) || hasActivity);
  });
  return Object.fromEntries(
    shown.map(([host, { counts }]) => [host, { ...counts, roundTrips: roundTripsOf(host) }]),
  );
}
