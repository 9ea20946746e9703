import { kept } from '../../core/once-per.ts';
import type { StampedEvent } from '../event.ts';

/** A plan's decision for one task on one host, without explanatory text. */
export interface Decision {
  readonly host: string;
  readonly play: string;
  readonly task: string;
  readonly item?: string;
  /** Identifies the change, as `changeDigests` makes it. Absent if it is only known once an earlier change has been made. */
  readonly digest?: string;
}

/** How a decision differs between two plans: only the second has it, only the first has it, or the task does something else. */
export interface Difference extends Omit<Decision, 'digest'> {
  readonly kind: 'new' | 'gone' | 'other';
}

/** The decisions in the events of a plan that was made with digests. Changes that only write files on the control node are excluded. */
export function decisionsOf(
  events: readonly StampedEvent[],
  by: 'digest' | 'identity' = 'digest',
): readonly Decision[] {
  return events.flatMap((event) => {
    if (event.kind !== 'task-finished' || event.status !== 'would-change') return [];
    const { host, play, task, item, [by]: digest, knownAfterApply } = event;
    if (digest === undefined && knownAfterApply !== true) return [];
    return { host, play, task, ...(item === undefined ? {} : { item }), ...(digest && { digest }) };
  });
}

/** Compares the decisions of two plans whose digests have the same salt and key. */
export function compareDecisions(
  before: readonly Decision[],
  now: readonly Decision[],
): readonly Difference[] {
  const [earlier, later] = [byTask(before), byTask(now)];
  return [...new Set([...earlier.keys(), ...later.keys()])].flatMap((key) => {
    const [first = [], second = []] = [earlier.get(key), later.get(key)];
    const named = first[0] ?? second[0];
    if (named === undefined || digestsOf(first) === digestsOf(second)) return [];
    const { digest: _digest, ...task } = named;
    return { kind: first.length === 0 ? 'new' : second.length === 0 ? 'gone' : 'other', ...task };
  });
}

/** A playbook may have several tasks of one name. */
function byTask(decisions: readonly Decision[]): ReadonlyMap<string, Decision[]> {
  const found = new Map<string, Decision[]>();
  for (const one of decisions)
    kept(found, JSON.stringify([one.host, one.play, one.task, one.item]), () => []).push(one);
  return found;
}

function digestsOf(decisions: readonly Decision[]): string {
  return JSON.stringify(decisions.map(({ digest = '' }) => digest).sort());
}
