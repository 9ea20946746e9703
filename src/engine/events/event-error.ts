import type { Problem } from '../../core/errors.ts';
import type { StampedEvent } from '../event.ts';

/** The fields of an error that are shown and appear in events. */
export type ShownProblem = Omit<Problem, 'blame'>;

/** The error that an event reports, if it counts as a failure of the run: one that is rescued does not. */
export function problemIn(event: StampedEvent): ShownProblem | undefined {
  if (event.kind === 'run-failed') return event.error;
  if (event.kind === 'host-failed') return { host: event.host, ...event.error };
  if (event.kind !== 'task-finished' || event.status !== 'failed' || event.rescued === true) return undefined;
  return event.error && { ...event.error, host: event.host, step: event.task };
}
