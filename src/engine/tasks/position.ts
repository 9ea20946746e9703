import type { Entry } from '../play.ts';

type Following = () => Iterable<Entry>;

/** How far a host is in a play. Positions share their outer parts, because a recursive include nests thousands of them. */
export class Position {
  static readonly start = new Position(undefined, 0, undefined, undefined);

  readonly #depth: number;

  private constructor(
    private readonly outer: Position | undefined,
    private readonly index: number,
    /** What comes between this position and the end of the outer one. */
    private readonly later: Following | undefined,
    /** The position whose following entries come after `later`. */
    private readonly continuation: Position | undefined,
  ) {
    this.#depth = outer === undefined ? 0 : outer.#depth + 1;
  }

  /** Of the nested blocks, includes and tasks, the outermost first. */
  get indexes(): readonly number[] {
    const indexes: number[] = [];
    for (let at: Position = this; at.outer !== undefined; at = at.outer) indexes.push(at.index);
    return indexes.reverse();
  }

  /** The entries that come next, if nothing fails. */
  *following(): Iterable<Entry> {
    for (let at: Position | undefined = this; at !== undefined; at = at.continuation)
      yield* at.later?.() ?? [];
  }

  /** A position inside this one. @param later what comes between it and the end of this one */
  inner(index: number, later?: Following): Position {
    return new Position(this, index, later, this);
  }

  /** Like `inner`, but `following` ends with it. */
  isolated(index: number): Position {
    return new Position(this, index, undefined, undefined);
  }

  /** After all positions inside this one. */
  get end(): Position {
    return this.inner(Number.MAX_SAFE_INTEGER);
  }

  /** Negative if this position comes first. */
  compare(other: Position): number {
    let order = this.#depth - other.#depth;
    let mine: Position = this;
    let theirs = other;
    while (mine.#depth > theirs.#depth) mine = mine.outer as Position;
    while (theirs.#depth > mine.#depth) theirs = theirs.outer as Position;
    // The outermost difference decides.
    for (; mine !== theirs; mine = mine.outer as Position, theirs = theirs.outer as Position)
      order = mine.index - theirs.index || order;
    return order;
  }
}

/** The items after an index, without a copy. */
export function* after<Item>(items: readonly Item[], index: number): Iterable<Item> {
  for (let at = index + 1; at < items.length; at += 1) yield items[at] as Item;
}
