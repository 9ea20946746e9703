import { lines, raw, type ShellScript, sh } from '../core/shell.ts';
import type { Answer } from '../ssh/connection.ts';
import { changedMeanwhile } from './action.ts';
import type { Fact, Recheck } from './fact.ts';
import type { Known } from './fact-store.ts';

/** A fact that a change was decided on, which the host checks again just before it makes the change. */
export interface Guard {
  readonly fact: Fact<unknown>;
  readonly known: Known;
  readonly recheck: Recheck;
}

/** In characters. To send back more than this takes longer than a round trip. */
const longestExpected = 65_536;

/** `undefined` for a fact that cannot be compared on the host. */
export function guardOf(fact: Fact<unknown>, known: Known | undefined): Guard | undefined {
  if (known?.answer === undefined || fact.volatile !== undefined) return undefined;
  const recheck = fact.recheck?.(known.answer) ?? sameOutput(known.answer);
  const expected = recheck.expected.join('');
  // A shell variable cannot hold NUL, and U+FFFD replaces bytes that were not UTF-8.
  if (expected.length > longestExpected || /[\0\uFFFD]/.test(expected)) return undefined;
  return { fact, known, recheck };
}

function sameOutput({ stdout, stderr, code }: Answer): Recheck {
  return { expected: [`${stdout}${stderr}`], code };
}

/** Ends with `changedMeanwhile` at the first fact whose output differs. */
export function guardScript(guards: readonly Guard[]): ShellScript {
  return lines(
    ...guards.map(({ fact, recheck: { sh: script = fact.sh, expected, code } }) => {
      const pattern = raw(expected.map((part) => sh`${part}`.text).join('*'));
      // The exit status comes last, because a command substitution drops final newlines.
      return sh`case $( (eval ${script.text}) 2>&1; echo ":$?") in ${pattern}:${code}) ;; *) exit ${changedMeanwhile} ;; esac`;
    }),
  );
}
