import { kept } from '../../core/once-per.ts';
import { jsonText } from '../../core/whole-number.ts';
import { type Outlook, UpcomingQueries } from '../facts/upcoming-queries.ts';
import type { Entry, Task } from '../play.ts';
import type { Position } from './position.ts';

/** A host that asks for its turn. */
export interface Arrival {
  readonly host: string;
  readonly position: Position;
  /** The task as it is written. Without `linear`, hosts may have included different files at one position. */
  readonly task?: Task;
  readonly outlook?: Outlook;
}

/** An item of an include whose conditions are true on a host, with the file or role that it names there. */
export interface IncludedPass {
  readonly entries: readonly Entry[];
  readonly variables: Readonly<Record<string, unknown>>;
}

/** What the hosts share that are at one task or include together. */
export class Turn {
  /** The answer to the question of `--step`. */
  isConfirmed: Promise<boolean> | undefined;
  readonly upcoming: UpcomingQueries;
  #isTaken = false;
  readonly #failed = new Set<string>();
  #failureOfOthers: Error | undefined;
  /** The ranks of included passes, by their entries and variables. A host may have the same pass several times. */
  readonly #ranks = new Map<readonly Entry[], Map<string, number[]>>();
  #nextRank = 0;

  constructor(arrivals: readonly Arrival[]) {
    this.upcoming = new UpcomingQueries(arrivals.flatMap(({ outlook }) => outlook ?? []));
  }

  /**
   * Whether a host has nothing to do, because an earlier one acts for all.
   * @param isOnce whether this host would act for all
   */
  isLeftToAnother(isOnce: boolean): boolean {
    const wasTaken = this.#isTaken;
    this.#isTaken ||= isOnce;
    return wasTaken;
  }

  /** @param ofOthers thrown on all hosts of the batch that do not fail here themselves, once the turn has ended */
  failed(host: string, ofOthers: Error | undefined): void {
    this.#failed.add(host);
    this.#failureOfOthers ??= ofOthers;
  }

  failureFor(host: string): Error | undefined {
    return this.#failed.has(host) ? undefined : this.#failureOfOthers;
  }

  /**
   * Orders the passes of a host. As in Ansible, hosts with the same file and item run it together, and these groups follow each other in
   * the order in which they first appear.
   */
  ranked<Pass extends IncludedPass>(passes: readonly Pass[]): readonly (Pass & { readonly rank: number })[] {
    const taken = new Map<readonly number[], number>();
    return passes
      .map((pass) => {
        const byVariables = kept(this.#ranks, pass.entries, () => new Map<string, number[]>());
        const ranks = kept(byVariables, jsonText(withoutAllItems(pass.variables)) ?? '', () => []);
        const repetition = taken.get(ranks) ?? 0;
        taken.set(ranks, repetition + 1);
        if (repetition === ranks.length) ranks.push(this.#nextRank++);
        return { ...pass, rank: ranks[repetition] as number };
      })
      .sort((one, other) => one.rank - other.rank);
  }
}

/** With `allitems`, the keys of a loop would grow with the square of its length. */
function withoutAllItems(variables: IncludedPass['variables']): unknown {
  const { ansible_loop: loop } = variables;
  return loop === undefined ? variables : { ...variables, ansible_loop: { ...loop, allitems: undefined } };
}
