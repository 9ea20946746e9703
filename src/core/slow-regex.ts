import { type Context, createContext, Script } from 'node:vm';
import { raisedByFactor, scaled } from './timeout-factor.ts';

const TIMEOUT_MS = 1000;

/** Completes "the regular expression …". */
export const takesTooLong = `takes too long, more than ${TIMEOUT_MS / 1000} s ${raisedByFactor}`;

/** A search of this many steps takes some milliseconds. */
const HARMLESS_STEPS = 10_000_000;

/** Whether a search may backtrack for long. The time limit costs a thread, which most searches need not pay for. */
export function mayBeSlow({ source }: RegExp, text: string): boolean {
  const operators = source.replace(/\\[\s\S]|\[(?:\\[\s\S]|[^\]\\])*\]|\(\?/g, '_');
  // `(a|aa)+` and `(a+)+` take exponential time.
  if (/\)[*+{]/.test(operators)) return true;
  const repetitions = operators.match(/[*+{]/g)?.length ?? 0;
  const choices = operators.match(/[?|]/g)?.length ?? 0;
  return (text.length + 1) ** (repetitions + 1) * 2 ** choices > HARMLESS_STEPS;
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
