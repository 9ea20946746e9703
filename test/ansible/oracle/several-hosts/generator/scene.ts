import type { Dice } from '../../../inventory/random-inventory.ts';
import type { Mapping } from '../../generator/scene.ts';
import type { Allowed } from '../exemptions.ts';

/** Where a list of tasks is. */
export interface Place {
  readonly allowed: Allowed;
  /** The directory of the files that it includes. */
  readonly directory: string;
  readonly isInRole: boolean;
  /** Whether it is in a `rescue` or an `always`, at any depth. */
  readonly isAfterFailure?: true;
  /** The `force_handlers` of its play; unset in a role. */
  readonly forcesHandlers?: boolean;
  /** The number of blocks, includes and roles around it. */
  readonly depth: number;
  /** The roles that it may use. */
  readonly roles: readonly string[];
  /** The names and topics that it may notify. */
  readonly handlers: readonly string[];
}

/** Makes one task, or several that belong together. */
export type TaskMaker = (scene: Scene, place: Place) => Mapping | readonly Mapping[];

/** The random choices of one playbook, and its files so far. */
export class Scene {
  readonly documents: Record<string, Mapping | readonly Mapping[]> = {};
  readonly #counts = new Map<string, number>();

  /** @param hosts the reachable ones */
  constructor(
    readonly dice: Dice,
    readonly hosts: readonly string[],
    readonly check: boolean,
    readonly hasTags: boolean,
  ) {}

  /** A new name: `t1`, `t2` for the prefix `t`. */
  name(prefix: string): string {
    this.#counts.set(prefix, (this.#counts.get(prefix) ?? 0) + 1);
    return `${prefix}${this.#counts.get(prefix)}`;
  }

  maybe(percent: number, keywords: Mapping): Mapping {
    return this.dice.chance(percent) ? keywords : {};
  }

  /** Between `least` and `most` values. */
  several<Value>(least: number, most: number, make: (index: number) => Value): readonly Value[] {
    return Array.from({ length: least + this.dice.roll(most - least + 1) }, (_, index) => make(index));
  }

  /** A value for one of the variables that all levels of precedence compete for. */
  variable(level: string): Mapping {
    return { [this.dice.pick(['v1', 'v2'])]: level };
  }

  /** A condition that holds on some hosts. */
  someHosts(): string {
    const host = this.dice.pick(this.hosts);
    return this.dice.pick([
      `inventory_hostname == '${host}'`,
      `inventory_hostname != '${host}'`,
      `inventory_hostname != '${host}'`,
      "'web' in group_names",
      "side == 'left'",
    ]);
  }

  /** `when` and `tags`, each at times. */
  selection(): Mapping {
    const when = this.dice.chance(80)
      ? this.someHosts()
      : this.dice.pick(['fact is defined', 'fact is not defined']);
    const tags = this.dice.pick(['x', 'x', 'x', 'y', 'y', 'always', 'never']);
    return { ...this.maybe(22, { when }), ...this.maybe(this.hasTags ? 40 : 2, { tags }) };
  }
}
