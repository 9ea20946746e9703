import { type Context, createContext, Script } from 'node:vm';
import { raisedByFactor, scaled } from './timeout-factor.ts';

const TIMEOUT_MS = 1000;

/** Completes "the regular expression …". */
export const takesTooLong = `takes too long, more than ${TIMEOUT_MS / 1000} s ${raisedByFactor}`;

/** A search of this many steps takes less than a fifth of a second. */
const HARMLESS_STEPS = 50_000_000;

/** Whether a search may backtrack for long. The time limit costs a thread, which most searches need not pay for. */
export function mayBeSlow({ source }: RegExp, { length }: string): boolean {
  const operators = source.replace(/\\[\s\S]|\[(?:\\[\s\S]|[^\]\\])*\]|\(\?/g, '_');
  const countOf = (pattern: RegExp): number => operators.match(pattern)?.length ?? 0;
  // `(a|aa)+` and `(a+)+` take exponential time.
  if (/\)[*+{]/.test(operators)) return (2 + countOf(/\|/g)) ** length > HARMLESS_STEPS;
  // The ways to choose a start, and an end for each repetition: a binomial coefficient.
  let steps = 2 ** countOf(/[?|]/g);
  for (let chosen = countOf(/[*+{]/g) + 1; chosen > 0; chosen--) steps *= (length + chosen) / chosen;
  return steps > HARMLESS_STEPS;
}

let runner: { readonly context: Context; readonly script: Script } | undefined;

/** Runs a search, which no signal or timer could interrupt. @throws the error of `timedOut` at the time limit */
export function timedSearch<Result>(search: () => Result, timedOut: () => Error): Result {
  runner ??= { context: createContext({}), script: new Script('search()') };
  const { context, script } = runner;
  context.search = search;
  try {
    return script.runInContext(context, { timeout: scaled(TIMEOUT_MS) }) as Result;
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT' ? timedOut() : error;
  } finally {
    context.search = undefined;
  }
}
