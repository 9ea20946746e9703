/**
 * Migrates the events of a saved plan or a job of format 1, which had only sentences for some of today's fields. The texts below are those
 * of that format, not today's wording. Its dangers have no subject and its changes no identity, so these are compared by their text: after
 * a rewording such a plan is stale.
 */
import type { EventOf, StampedEvent } from '../../engine/event.ts';

type Task = EventOf<'task-finished'>;
type Wave = EventOf<'waves-planned'>['waves'][number];

export function migrateEvents(events: readonly StampedEvent[]): StampedEvent[] {
  return events.map((event) => {
    if (event.kind === 'waves-planned') return { ...event, waves: event.waves.map(migrateWave) };
    return event.kind === 'task-finished' ? { ...event, ...taskFields(event) } : event;
  });
}

function taskFields({ actions = [], dangers, knownAfterApply }: Task): Partial<Task> {
  const isNamed = (action: string): boolean => dangers?.some(({ what }) => action.startsWith(what)) === true;
  return {
    dangers: dangers?.map((danger) => {
      const { kind, what } = danger;
      if (kind === 'downgrades' && /^\S+ from \S+ to \S+$/.test(what))
        return { ...danger, what: `downgrade ${what}` };
      const isOpen = what.endsWith(
        ': this may remove something, which is decided only after an earlier change',
      );
      return isOpen && knownAfterApply === true ? { ...danger, undecided: true } : danger;
    }),
    allDanger: (actions.length > 0 && actions.every(isNamed)) || undefined,
    writes: actions.flatMap((action) => /^write (.+) \(\d+ \S*\)$/.exec(action)?.[1] ?? []),
  };
}

function migrateWave(wave: Wave): Wave {
  const { what = '', disruption } = wave;
  return {
    ...wave,
    installs: what.startsWith('install ') || undefined,
    harmless: /^(?:none\b|$)/.test(disruption) || undefined,
    versions: Array.from(what.matchAll(/(v\S+) → (v[^\s,]+)/g), ([, from = '', to = '']) => ({ from, to })),
  };
}
