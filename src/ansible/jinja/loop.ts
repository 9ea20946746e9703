import { equals } from './compare.ts';
import { type Callable, Undefined } from './value.ts';

export interface LoopState {
  /** The arguments of the last call of `loop.changed(…)`. */
  changed?: readonly unknown[];
}

/** `loop` in a recursive `for`, which has attributes and can be called. */
export class RecursiveLoop {
  constructor(
    readonly values: Readonly<Record<string, unknown>>,
    readonly again: Callable,
  ) {}
}

/**
 * The attributes of `loop` in one iteration.
 * @param depth the number of enclosing recursive loops
 */
export function loopVariables(
  items: readonly unknown[],
  index: number,
  depth: number,
  state: LoopState,
): Readonly<Record<string, unknown>> {
  const cycle: Callable = (args) =>
    args.length === 0 ? new Undefined('nothing to cycle through') : args[index % args.length];
  const changed: Callable = (args) => {
    const different = state.changed === undefined || !equals(state.changed, [...args]);
    state.changed = [...args];
    return different;
  };
  return {
    index: index + 1,
    index0: index,
    revindex: items.length - index,
    revindex0: items.length - index - 1,
    first: index === 0,
    last: index === items.length - 1,
    length: items.length,
    depth: depth + 1,
    depth0: depth,
    previtem: index === 0 ? new Undefined('there is no previous item') : items[index - 1],
    nextitem: index + 1 === items.length ? new Undefined('there is no next item') : items[index + 1],
    cycle,
    changed,
  };
}
