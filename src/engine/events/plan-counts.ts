import type { EventOf, StampedEvent } from '../event.ts';

type TaskEnd = Extract<StampedEvent, { readonly kind: 'task-finished' }>;

export interface PlanCounts {
  readonly toChange: number;
  /** Includes hosts that have only undecided tasks. */
  readonly hostsToChange: number;
  /** Tasks that are decided only after the changes before them, on this host or another one. */
  readonly undecided: number;
  readonly unchanged: number;
  readonly failed: number;
  /** Hosts that are not ready, and that the run starts or only waits for. */
  readonly awaited: readonly string[];
}

export function hasWork({ toChange, undecided, awaited, failed }: PlanCounts): boolean {
  return toChange + undecided > 0 || (awaited.length > 0 && failed === 0);
}

/** The number of changes by host, without those that are only known after apply. */
export function changesByHost(events: readonly StampedEvent[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const event of events)
    if (isDecidedChange(event)) counts.set(event.host, (counts.get(event.host) ?? 0) + 1);
  return counts;
}

function isChange(event: StampedEvent): event is TaskEnd {
  return event.kind === 'task-finished' && (event.status === 'would-change' || event.status === 'changed');
}

function isDecidedChange(event: StampedEvent): event is TaskEnd {
  return isChange(event) && event.knownAfterApply !== true;
}

export function stagesIn(events: readonly StampedEvent[]): EventOf<'stages-planned'>['stages'] {
  return events.flatMap((event) => (event.kind === 'stages-planned' ? event.stages : []));
}

export function countPlan(events: readonly StampedEvent[]): PlanCounts {
  const ends = events.filter((event) => event.kind === 'task-finished');
  const changes = ends.filter(isChange);
  const decided = changes.filter(isDecidedChange);
  const stages = stagesIn(events);
  return {
    toChange: decided.length + stages.length,
    hostsToChange: new Set([...changes, ...stages].map(({ host }) => host)).size,
    undecided: changes.length - decided.length,
    unchanged: ends.filter(({ status }) => status === 'unchanged').length,
    failed: new Set(
      events.flatMap((event) =>
        event.kind === 'host-failed'
          ? event.host
          : event.kind === 'run-failed'
            ? (event.error.host ?? '')
            : [],
      ),
    ).size,
    awaited: events.flatMap((event) =>
      event.kind === 'waves-planned'
        ? event.waves.flatMap(({ wave, hosts }) => (wave === 'start' ? hosts : []))
        : [],
    ),
  };
}
