import { type FleetError, usageError } from '../../core/errors.ts';
import type { DynamicInclude } from '../play.ts';
import { includesTooDeep, tooManyRounds } from './error-codes.ts';

const MAX_DEPTH = 1000;
/** A file that includes itself twice doubles its rounds at each level. */
const MAX_ROUNDS = 2000;

/** Whether an include is in a file that has led to it. @param around the includes that enclose it */
export function isRecursive({ where }: DynamicInclude, around: readonly DynamicInclude[]): boolean {
  return around.some((outer) => outer.where?.file === where?.file);
}

/** The includes that one host is in, and the limits on their recursion. */
export class Recursion {
  /** The outermost first. */
  readonly #around: DynamicInclude[] = [];
  /** Those of them that are recursive. */
  readonly #recursive: DynamicInclude[] = [];
  #rounds = 0;
  /** The index in `#around` of the include that has entered the recursion. */
  #origin = Number.POSITIVE_INFINITY;
  /** The error at a limit. It ends the whole recursion, or each `rescue` and `always` in it would begin another descent. */
  #excess: FleetError | undefined;

  repeats(include: DynamicInclude): boolean {
    return isRecursive(include, this.#around);
  }

  /** Counts the passes of an include. @returns the error if they exceed a limit */
  count(include: DynamicInclude, passes: number): FleetError | undefined {
    if (passes === 0) return undefined;
    const repeats = this.repeats(include);
    if (repeats && this.#excess !== undefined) return this.#excess;
    if (repeats) {
      this.#rounds += passes;
      const first = this.#around.findIndex(({ where }) => where?.file === include.where?.file);
      this.#origin = Math.min(this.#origin, Math.max(0, first - 1));
    }
    const isTooDeep = this.#around.length >= MAX_DEPTH;
    if (!isTooDeep && (this.#rounds <= MAX_ROUNDS || !repeats)) return undefined;
    const written = [...this.#recursive, include].flatMap(({ when }) => when);
    const conditions = [...new Set(written.map(({ expression }) => String(expression)))];
    this.#excess = usageError(
      isTooDeep
        ? includesTooDeep({ limit: MAX_DEPTH, conditions })
        : tooManyRounds({ limit: MAX_ROUNDS, conditions }),
    );
    return this.#excess;
  }

  /** Runs the tasks of one pass of an include. */
  async within(include: DynamicInclude, run: () => Promise<void>): Promise<void> {
    const repeats = this.repeats(include);
    this.#around.push(include);
    if (repeats) this.#recursive.push(include);
    try {
      await run();
    } finally {
      this.#around.pop();
      if (repeats) this.#recursive.pop();
      else if (this.#around.length <= this.#origin) {
        this.#rounds = 0;
        this.#origin = Number.POSITIVE_INFINITY;
        this.#excess = undefined;
      }
    }
  }
}
