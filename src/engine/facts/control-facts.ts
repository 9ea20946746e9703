import { FleetError } from '../../core/errors.ts';
import type { ControlFact } from '../fact.ts';
import { type ActionClock, controlNode, type Stamp } from '../hosts/action-clock.ts';
import { controlFactFailed } from '../hosts/error-codes.ts';
import type { Known } from '../hosts/fact-store.ts';

/** The facts of the control node. Actions on hosts outdate them too, because a host may share a directory with it. */
export class ControlFacts {
  readonly #entries = new Map<string, { readonly stamp: Stamp; readonly known: Promise<Known> }>();

  /** @param oneByOne only the facts that all hosts must agree on are used twice */
  constructor(
    private readonly clock: ActionClock,
    private readonly oneByOne?: true,
  ) {}

  /** @param reader the host whose task needs them */
  async ask(
    facts: readonly ControlFact<unknown>[],
    reader = controlNode,
  ): Promise<ReadonlyMap<string, Known>> {
    const answers = await Promise.all(
      facts.map(async (fact): Promise<[string, Known]> => [fact.key, await this.#current(fact, reader)]),
    );
    return new Map(answers);
  }

  #current(fact: ControlFact<unknown>, reader: string): Promise<Known> {
    const entry = this.#entries.get(fact.key);
    if (entry !== undefined && this.#isCurrent(fact, entry.stamp, reader)) return entry.known;
    const stamp = this.clock.stamp();
    const known = read(fact);
    this.#entries.set(fact.key, { stamp, known });
    return known;
  }

  #isCurrent({ lasts }: ControlFact<unknown>, stamp: Stamp, reader: string): boolean {
    if (lasts === 'run') return true;
    if (this.oneByOne) return false;
    if (lasts === 'until-local-action') return stamp.ownHost >= this.clock.lastActionOn(controlNode);
    return this.clock.isCurrent(stamp, controlNode, reader);
  }

  forget(keys: readonly string[]): void {
    for (const key of keys) this.#entries.delete(key);
  }
}

async function read(fact: ControlFact<unknown>): Promise<Known> {
  try {
    return { value: await fact.read() };
  } catch (thrown) {
    if (thrown instanceof FleetError) return { error: thrown };
    const reason = thrown instanceof Error ? thrown.message : String(thrown);
    return { error: new FleetError({ ...controlFactFailed({ reason }), cause: thrown }) };
  }
}
