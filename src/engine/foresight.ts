import { touches } from './fact.ts';

/** What check mode expects of one host after the changes that it has planned so far. */
export class Foresight {
  /** With the user who would see the value: another user may see something else. */
  #values = new Map<string, { readonly value: unknown; readonly user: object }>();
  #unknown: readonly string[] = [];
  /** For each of `Fact.subjects`, the key of the fact through which it was last changed. */
  #changedThrough = new Map<string, string>();

  get isEmpty(): boolean {
    return this.#values.size === 0 && this.#unknown.length === 0;
  }

  /** The expected value of a fact; `undefined` if no planned change gives one. */
  get(key: string): { readonly value: unknown } | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: unknown, user: object): void {
    this.#unknown = this.#unknown.filter((pattern) => pattern !== key);
    this.#values.set(key, { value, user });
  }

  /** These facts (a key, or `prefix*`) are known only after apply. */
  setUnknown(pattern: string): void {
    for (const key of [...this.#values.keys()]) if (touches([pattern], key)) this.#values.delete(key);
    this.#unknown = [...this.#unknown, pattern];
  }

  /** Other facts about these subjects are known only after apply. */
  setChanged(subjects: readonly string[], key: string): void {
    for (const subject of subjects) this.#changedThrough.set(subject, key);
  }

  isUnknown(key: string, subjects: readonly string[], user: object): boolean {
    if (subjects.some((subject) => (this.#changedThrough.get(subject) ?? key) !== key)) return true;
    const expected = this.#values.get(key);
    return expected === undefined ? touches(this.#unknown, key) : expected.user !== user;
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

  clear(): void {
    this.#values.clear();
    this.#changedThrough.clear();
    this.#unknown = [];
  }
}
