/**
 * Migrates the events of a saved plan or a job of format 1, which had only sentences for some of today's fields. The texts below are those
 * of that format, not today's wording. Its dangers have no subject and its changes no identity, so these are compared by their text: after
 * a rewording such a plan is stale.
 */
import { orElse } from '../../core/or-else.ts';
import type { EventOf, StampedEvent } from '../../engine/event.ts';

type Task = EventOf<'task-finished'>;
type Wave = EventOf<'waves-planned'>['waves'][number];

const undecidedRemoval = ': this may remove something, which is decided only after an earlier change';

export function migrateEvents(events: readonly StampedEvent[]): StampedEvent[] {
  return events.map((event) => {
    if (event.kind === 'waves-planned') return { ...event, waves: event.waves.map(migrateWave) };
    return event.kind === 'task-finished' ? { ...event, ...taskFields(event) } : event;
  });
}

function taskFields({ actions = [], dangers, knownAfterApply }: Task): Partial<Task> {
  const isNamed = (action: string): boolean => dangers?.some(({ what }) => action.startsWith(what)) === true;
  return {
    dangers: dangers?.map(({ kind, what, ...more }) => ({
      ...more,
      kind,
      what: withVerb(kind, what),
      plural: pluralOf(what),
      undecided: (knownAfterApply === true && what.endsWith(undecidedRemoval)) || undefined,
    })),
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

/** A key of a job's `approval`: the kind, the text of a danger or the name of a play, and more. */
export function migrateApprovalKey(key: string): string {
  const parts = orElse((): unknown => JSON.parse(key), undefined);
  if (!Array.isArray(parts) || parts.length !== 3) return key;
  const [kind, what, host] = parts as readonly unknown[];
  return typeof what === 'string' ? JSON.stringify([kind, withVerb(kind, what), host]) : key;
}

/** The downgrade of a chart had no verb. */
function withVerb(kind: unknown, what: string): string {
  return kind === 'downgrades' && /^\S+ from \S+ to \S+$/.test(what) ? `downgrade ${what}` : what;
}

function pluralOf(what: string): string | undefined {
  const plural = what
    .replace(/^delete the node (\S+) and its node password$/, 'delete the nodes $1 and their node passwords')
    .replace(/^delete the Node of /, 'delete the Nodes of ');
  return plural === what ? undefined : plural;
}
