/** The numbers of the objects in a cluster. */
export type Objects = readonly number[];

/**
 * Which objects the cluster may have. An approved restore adds those of its snapshot as a possibility, and its exit code 0 leaves only
 * these. Each answer of the cluster must be one of the possibilities, and ends the others.
 */
export class Ledger {
  #possible: readonly Objects[] = [[]];
  /** What `--back` may return to. */
  #beforeRestore: readonly Objects[] = [[]];
  /** What a snapshot that appears now may contain. A job of a killed command can outlast the next write. */
  #recent: readonly Objects[] = [[]];
  readonly #snapshots = new Map<string, readonly Objects[]>();
  /** Writes without an answer, which may or may not appear. */
  readonly #uncertain = new Set<number>();
  #written = 0;

  /** @param goesBackLate with SQLite, `--back` also undoes a restore that has accepted writes */
  constructor(private readonly goesBackLate: boolean) {}

  get possible(): readonly Objects[] {
    return this.#possible;
  }

  get beforeRestore(): readonly Objects[] {
    return this.#beforeRestore;
  }

  /** @throws unless the cluster may have these */
  observed(objects: Objects): void {
    const certain = objects.filter((one) => !this.#uncertain.has(one)).sort((a, b) => a - b);
    if (!this.#possible.some((one) => one.join() === certain.join())) {
      const allowed =
        this.#possible.map((one) => `[${one}]`).join(' or ') || 'no cluster, because it is lost';
      throw new Error(`the cluster has the objects [${certain}]; expected ${allowed}`);
    }
    this.#settle(certain);
  }

  /** Only after `observed`. @param send resolves with whether the cluster has acknowledged the object */
  async write(send: (number: number) => Promise<boolean>): Promise<void> {
    const number = ++this.#written;
    if (await send(number)) this.#settle([...(this.#possible[0] ?? []), number]);
    else this.#uncertain.add(number);
  }

  /** @param areJobsOver no killed command can still save one */
  sawSnapshots(names: readonly string[], areJobsOver: boolean): void {
    for (const name of names) if (!this.#snapshots.has(name)) this.#snapshots.set(name, this.#recent);
    if (areJobsOver) this.#recent = this.#possible;
  }

  contentOf(matches: (snapshot: string) => boolean): readonly Objects[] {
    return [...this.#snapshots].flatMap(([name, content]) => (matches(name) ? content : []));
  }

  /** A command that was approved to go back to one of these has ended. */
  wentBack(to: readonly Objects[], hasSucceeded: boolean): void {
    this.#beforeRestore = hasSucceeded ? to : [...this.#beforeRestore, ...this.#possible];
    this.#possible = hasSucceeded ? to : [...this.#possible, ...to];
    this.#recent = [...this.#recent, ...to];
  }

  lostLastCopy(): void {
    this.#possible = [];
    this.#beforeRestore = [];
  }

  #settle(objects: Objects): void {
    this.#recent = [...this.#recent.filter((one) => one.join() !== objects.join()), objects];
    this.#possible = [objects];
    this.#beforeRestore = [...(this.goesBackLate ? this.#beforeRestore : []), objects];
  }
}
