import type { Entry } from '../play.ts';

type Following = () => Iterable<Entry>;

const nothing: Following = () => [];

/** How far a host is in a play. */
export class Position {
  static readonly start = new Position([], nothing);

  private constructor(
    /** Of the nested blocks, includes and tasks, the outermost first. */
    readonly indexes: readonly number[],
    /** The entries that come next, if nothing fails. */
    readonly following: Following,
  ) {}

  /** A position inside this one. @param later what comes between it and the end of this one */
  inner(index: number, later?: Following): Position {
    const outer = this.following;
    function* following(): Iterable<Entry> {
      yield* (later as Following)();
      yield* outer();
    }
    return new Position([...this.indexes, index], later === undefined ? outer : following);
  }

  /** After all positions inside this one. */
  get end(): Position {
    return this.inner(Number.MAX_SAFE_INTEGER);
  }

  /** Negative if this position comes first. */
  compare({ indexes: other }: Position): number {
    const { indexes } = this;
    const depth = indexes.findIndex((index, at) => index !== other[at]);
    return depth < 0 ? indexes.length - other.length : (indexes[depth] ?? 0) - (other[depth] ?? -1);
  }
}

/** The items after an index, without a copy. */
export function* after<Item>(items: readonly Item[], index: number): Iterable<Item> {
  for (let at = index + 1; at < items.length; at += 1) yield items[at] as Item;
}
