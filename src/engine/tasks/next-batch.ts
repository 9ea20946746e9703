import { kept } from '../../core/once-per.ts';
import { type Fact, isShellFact, touches } from '../fact.ts';
import type { Guard } from '../facts/guard.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { AnyChange, Unchanged } from '../step.ts';
import type { Decider, Decision } from './decide.ts';
import type { ReadyTask } from './prepare.ts';

/** A change of a queued task, predicted from the last known facts. */
export interface PredictedChange {
  /** Its task's place in the queue. */
  readonly index: number;
  readonly change: AnyChange;
  /** The verdicts of the tasks between the previous change and this one. */
  readonly unchangedBefore: readonly Unchanged[];
  /** The facts of those tasks and of this one. If they are unchanged just before the change, all these verdicts are right. */
  readonly guards: readonly Guard[];
}

/** The changes and queries of one round trip, for the first tasks of a queue. */
export interface NextBatch {
  readonly changes: readonly PredictedChange[];
  /** Facts of the tasks after the last change, to query in the same round trip. */
  readonly queries: readonly Fact<unknown>[];
  /** Whether the changes and queries cover all queued tasks. */
  readonly isWhole: boolean;
}

/** Guards run one by one, while queries of one kind share a process: with more guards than this before a change, another round trip is quicker. */
const maxGuards = 24;

/**
 * Predicts the verdicts of queued tasks, as far as a guard can check them on the host.
 * @param first the decision of the first task, if it was made on current facts
 */
export async function nextBatch(
  queue: readonly ReadyTask[],
  decider: Decider,
  maxChanges: number,
  first?: Decision<AnyChange>,
): Promise<NextBatch> {
  const changes: PredictedChange[] = [];
  const queries = new Map<string, Fact<unknown>>();
  const guards = new Map<string, Guard>();
  let unchangedBefore: Unchanged[] = [];
  /** Keys that the changes so far are known to alter. Only a hint, which avoids a guard that would fail. */
  const altered: string[] = [];
  let session: HostSession | undefined;
  /** Whether guards cover all tasks so far. After that, only the queries for the tasks up to the next change are collected. */
  let isOpen = true;
  const upTo = (isWhole: boolean): NextBatch => ({ changes, queries: [...queries.values()], isWhole });
  for (const [index, ready] of queue.entries()) {
    session ??= decider.sessionFor(ready);
    if (decider.sessionFor(ready) !== session) return upTo(false);
    const facts = decider.ownFacts(ready);
    // A volatile fact would be outdated by the next action on any host, before its task's turn.
    for (const fact of facts.filter(isShellFact))
      if (fact.volatile === undefined) queries.set(fact.key, fact);
    if (facts.some(({ key }) => touches(altered, key))) return upTo(false);
    const isDecided = index === 0 && first !== undefined;
    const decision = isDecided ? first : await decider.predict(ready);
    if (decision === undefined) {
      isOpen = false;
      continue;
    }
    const { plan } = decision;
    if (plan.verdict === 'refuse' || (plan.verdict === 'unchanged' && plan.result?.failed === true))
      return upTo(false);
    const checks = decision.guards();
    // Impact checks run only when their task's turn has come.
    if ((!checks.isWhole || plan.impact !== undefined) && !isDecided) isOpen = false;
    for (const guard of checks.guards) {
      // Another host may have queried the fact between two predictions. One guard cannot check both values.
      if (kept(guards, guard.fact.key, () => guard).known !== guard.known) isOpen = false;
    }
    if (plan.verdict === 'unchanged') {
      unchangedBefore.push(plan);
      continue;
    }
    const isLong = unchangedBefore.length > 0 && guards.size > maxGuards;
    if (!isOpen || isLong || changes.length >= maxChanges) return upTo(false);
    changes.push({ index, change: plan, unchangedBefore, guards: [...guards.values()] });
    altered.push(...decider.keysAlteredBy(ready, plan));
    unchangedBefore = [];
    guards.clear();
    queries.clear();
    // Whether such a change has failed is decided here, from its output: the host would not stop.
    if (plan.actions.some((action) => action.kind === 'run' && action.anyExit === true)) isOpen = false;
  }
  return upTo(true);
}
