import type { FleetError } from '../../core/errors.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Fact } from '../fact.ts';
import type { ActionClock, Stamp } from './action-clock.ts';

/** The value of a fact, or why it could not be read. */
export type Known = ({ readonly value: unknown } | { readonly error: FleetError }) & {
  /** The output that it was parsed from. Absent if it was derived from another fact, or the host was not reached. */
  readonly answer?: Answer | undefined;
};

/** `undefined` for a fact that could not be read. */
export function valueIn<Value>(known: Known | undefined): Value | undefined {
  return known !== undefined && 'value' in known ? (known.value as Value) : undefined;
}

interface Entry {
  readonly known: Known;
  readonly volatile: Fact<unknown>['volatile'];
  readonly stamp: Stamp;
  readonly atMs: number;
}

/** How long a cluster fact stays valid while actions only write files. */
const clusterForMs = 5000;

/** The facts of one host, as one user. Outdated ones are kept too: a change may be predicted from them, if a guard checks them. */
export class FactStore {
  readonly #entries = new Map<string, Entry>();

  /** @param oneByOne no fact counts as current: see `TaskOptions.oneByOne` */
  constructor(
    private readonly clock: ActionClock,
    private readonly host: string,
    private readonly oneByOne?: true,
  ) {}

  /**
   * `undefined` if the fact must be queried.
   * @param reader the host whose task needs it
   */
  get(key: string, reader = this.host): Known | undefined {
    if (this.oneByOne) return undefined;
    const entry = this.#entries.get(key);
    return entry !== undefined && this.#isCurrent(entry, reader) ? entry.known : undefined;
  }

  /** The last result, current or not. */
  last(key: string): Known | undefined {
    return this.#entries.get(key)?.known;
  }

  #isCurrent({ volatile, stamp, atMs }: Entry, reader: string): boolean {
    if (volatile === undefined) return this.clock.isCurrent(stamp, this.host, reader);
    if (stamp.allHosts === this.clock.now) return true;
    return (
      volatile === 'cluster' &&
      this.clock.hasOnlyFilesSince(stamp) &&
      performance.now() - atMs <= clusterForMs
    );
  }

  set(
    { key, volatile }: Pick<Fact<unknown>, 'key' | 'volatile'>,
    known: Known,
    stamp: Stamp = this.clock.stamp(),
  ): void {
    this.clock.revision += 1;
    this.#entries.set(key, { known, volatile, stamp, atMs: performance.now() });
  }

  forget(keys: readonly string[] | 'everything'): void {
    this.clock.revision += 1;
    if (keys === 'everything') this.#entries.clear();
    else for (const key of keys) this.#entries.delete(key);
  }
}
