import { isTurnDue, turnEventLoop } from '../../core/event-loop.ts';
import { type AnyFact, type Fact, isShellFact } from '../fact.ts';
import type { HostSession } from '../hosts/host-session.ts';

/** A later task of a host, or one item of its loop, as far as the present variables determine it. */
export interface ForeseenTask {
  readonly session: HostSession;
  readonly facts: readonly AnyFact<unknown>[];
  /** Whether it would act on the last known facts. */
  readonly wouldAct: () => Promise<boolean>;
}

/** What one host has ahead: for the current task and each later one, its items. `undefined` stands for one that cannot be foreseen. */
export type Outlook = () => Iterator<Iterable<ForeseenTask | undefined>>;

type Queries = ReadonlyMap<HostSession, ReadonlyMap<string, Fact<unknown>>>;

/**
 * The queries that the round trips of a task take along, when hosts go in lockstep: those of the following tasks, up to the first on which
 * any host is expected to act. They only fill the store of facts, so a wrong expectation costs time and changes no result.
 */
export class UpcomingQueries {
  #withQueries: Promise<Queries> | undefined;
  #withChange: Promise<Queries> | undefined;
  readonly #served = new Set<HostSession>();

  constructor(private readonly outlooks: readonly Outlook[]) {}

  /** For a round trip that only queries. The further ones of a loop take nothing along. */
  async besideQueries(session: HostSession): Promise<readonly Fact<unknown>[]> {
    if (this.#served.has(session)) return [];
    this.#served.add(session);
    this.#withQueries ??= this.#collect('queries');
    return [...((await this.#withQueries).get(session)?.values() ?? [])];
  }

  /** For the round trip of a task's last change. If other hosts act too, the results serve as predictions that a guard checks. */
  async afterChange(session: HostSession): Promise<readonly Fact<unknown>[]> {
    this.#withChange ??= this.#collect('change');
    return [...((await this.#withChange).get(session)?.values() ?? [])];
  }

  async #collect(beside: 'queries' | 'change'): Promise<Queries> {
    const queries = new Map<HostSession, Map<string, Fact<unknown>>>();
    const outlooks = this.outlooks.map((outlook) => outlook());
    if (beside === 'change') for (const outlook of outlooks) outlook.next();
    /** @returns whether the facts of later tasks would be outdated before their turn */
    const add = async (items: Iterable<ForeseenTask | undefined>): Promise<boolean> => {
      for (const task of items) {
        if (isTurnDue()) await turnEventLoop();
        // After a change such a task mostly reads its result, and acts on it. Looking past it each time would take quadratic time.
        if (task === undefined && beside === 'change') return true;
        if (task === undefined) continue;
        const ofSession = queries.get(task.session) ?? new Map<string, Fact<unknown>>();
        queries.set(task.session, ofSession);
        // A volatile fact would be outdated by the next action on any host.
        for (const fact of task.facts.filter(isShellFact))
          if (fact.volatile === undefined) ofSession.set(fact.key, fact);
        if (await task.wouldAct()) return true;
      }
      return false;
    };
    for (let isOpen = true; isOpen; ) {
      const steps = outlooks.map((outlook) => outlook.next()).filter(({ done }) => done !== true);
      isOpen = steps.length > 0;
      for (const { value } of steps) if (await add(value)) isOpen = false;
    }
    return queries;
  }
}
