import { kept } from '../../core/once-per.ts';
import { touches } from '../fact.ts';

/** The names by which check mode recognizes a fact. */
export interface FactNames {
  readonly key: string;
  /** See `Fact.physicalKey`; for most facts the key itself. */
  readonly physicalKey: string;
  /** See `Fact.subjects`. */
  readonly subjects: readonly string[];
  /** The user that the fact was queried as: another user may get a different result. */
  readonly user: object;
}

/** The predicted facts of one host in check mode, after the changes planned so far. */
export class PredictedFacts {
  #values = new Map<string, { readonly value: unknown; readonly names: FactNames }>();
  #unknown: readonly string[] = [];
  /** For each subject, the key of the fact through which it was last changed. */
  #changedThrough = new Map<string, string>();

  get isEmpty(): boolean {
    return this.#values.size === 0 && this.#unknown.length === 0;
  }

  /** The expected value of a fact; `undefined` if no planned change gives one. */
  get(key: string): { readonly value: unknown } | undefined {
    return this.#values.get(key);
  }

  set(names: FactNames, value: unknown): void {
    this.#changed(names);
    this.#unknown = this.#unknown.filter((pattern) => pattern !== names.key);
    this.#values.set(names.key, { value, names });
  }

  /** The fact is known only after apply. */
  setUnknown(names: FactNames): void {
    this.#changed(names);
    this.#forget([names.key, names.physicalKey]);
  }

  /**
   * The facts in the `touches` of a change are known only after apply.
   * @param own the facts of the change's step, which show how its paths resolve
   */
  touch(patterns: readonly string[], own: readonly FactNames[]): void {
    this.#forget([...patterns, ...own.flatMap((names) => physicalPatterns(patterns, names))]);
  }

  #changed({ key, physicalKey, subjects }: FactNames): void {
    for (const subject of [physicalKey, ...subjects]) this.#changedThrough.set(subject, key);
  }

  #forget(patterns: readonly string[]): void {
    for (const [key, { names }] of [...this.#values])
      if (touches(patterns, key) || touches(patterns, names.physicalKey)) this.#values.delete(key);
    this.#unknown = [...new Set([...this.#unknown, ...patterns])];
  }

  isUnknown({ key, physicalKey, subjects, user }: FactNames): boolean {
    if ([physicalKey, ...subjects].some((subject) => (this.#changedThrough.get(subject) ?? key) !== key))
      return true;
    const expected = this.#values.get(key);
    if (expected !== undefined) return expected.names.user !== user;
    return touches(this.#unknown, key) || (physicalKey !== key && touches(this.#unknown, physicalKey));
  }

  /** @returns a function that restores the present state */
  checkpoint(): () => void {
    const values = new Map(this.#values);
    const changedThrough = new Map(this.#changedThrough);
    const unknown = this.#unknown;
    return () => {
      this.#values = values;
      this.#changedThrough = changedThrough;
      this.#unknown = unknown;
    };
  }
}

/** The predicted facts of all hosts of a run. */
export class Predictions {
  readonly #byHost = new Map<string, PredictedFacts>();

  get isEmpty(): boolean {
    return this.#byHost.size === 0;
  }

  /** `undefined` for a host on which no change is planned. */
  on(host: string): PredictedFacts | undefined {
    return this.#byHost.get(host);
  }

  /** For adding predictions. */
  of(host: string): PredictedFacts {
    return kept(this.#byHost, host, () => new PredictedFacts());
  }

  /** Discards the predictions that `act` makes on any host. Facts that it queries stay cached. */
  async discarding<Result>(act: () => Promise<Result>): Promise<Result> {
    const restorers = new Map([...this.#byHost].map(([host, facts]) => [host, facts.checkpoint()]));
    try {
      return await act();
    } finally {
      for (const host of this.#byHost.keys()) if (!restorers.has(host)) this.#byHost.delete(host);
      for (const restore of restorers.values()) restore();
    }
  }

  clear(): void {
    this.#byHost.clear();
  }
}

/** The patterns that lead through the same symlink as a fact, with that link resolved. */
function physicalPatterns(patterns: readonly string[], { key, physicalKey }: FactNames): readonly string[] {
  if (key === physicalKey) return [];
  const [written, physical] = [key.split('/'), physicalKey.split('/')];
  while (written.length > 2 && physical.length > 2 && written.at(-1) === physical.at(-1)) {
    written.pop();
    physical.pop();
  }
  const [link, target] = [`${written.join('/')}/`, `${physical.join('/')}/`];
  return patterns.flatMap((pattern) =>
    pattern.startsWith(link) ? [target + pattern.slice(link.length)] : [],
  );
}
