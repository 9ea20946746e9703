import type { StampedEvent } from '../../engine/event.ts';

/** How format 1 wrote the danger of a task that is known only after apply. Not today's wording: never change it. */
const undecidedRemoval = ': this may remove something, which is decided only after an earlier change';

/**
 * Migrates the events of a saved plan or a job of format 1. Its dangers have no subject and its changes no identity, so they are compared
 * by their text: after a rewording such a plan is stale.
 */
export function migrateEvents(events: readonly StampedEvent[]): StampedEvent[] {
  return events.map((event) =>
    event.kind === 'task-finished' && event.knownAfterApply === true && event.dangers !== undefined
      ? {
          ...event,
          dangers: event.dangers.map((danger) =>
            danger.what.endsWith(undecidedRemoval) ? { ...danger, undecided: true } : danger,
          ),
        }
      : event,
  );
}
