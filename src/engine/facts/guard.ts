import { randomBytes } from 'node:crypto';
import { groupBy } from '../../core/grouping.ts';
import { lines, quote, raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Answer } from '../../ssh/connection.ts';
import { changedMeanwhile } from '../action.ts';
import { type AnyFact, type Fact, isShellFact, kindOf, type Recheck } from '../fact.ts';
import type { Known } from '../hosts/fact-store.ts';

/** A fact that a change was decided on, which the host checks again just before it makes the change. */
export interface Guard {
  readonly fact: Fact<unknown>;
  readonly known: Known;
  readonly recheck: Recheck;
}

/** In characters. Sending more than this to the host takes longer than a round trip. */
const longestExpected = 65_536;

/** `undefined` for a fact that cannot be compared on the host. */
export function guardOf(fact: AnyFact<unknown>, known: Known | undefined): Guard | undefined {
  if (known?.answer === undefined || fact.volatile !== undefined || !isShellFact(fact)) return undefined;
  const recheck = fact.recheck?.(known.answer) ?? sameOutput(known.answer);
  const expected = recheck.expected.join('');
  // A shell variable cannot hold NUL, and U+FFFD replaces bytes that were not UTF-8.
  if (expected.length > longestExpected || /[\0\uFFFD]/.test(expected)) return undefined;
  return { fact, known, recheck };
}

function sameOutput({ stdout, stderr, code }: Answer): Recheck {
  return { expected: [`${stdout}${stderr}`], code };
}

/** Exits with `changedMeanwhile` unless all facts print their expected output. Facts of one kind share a process, as in a query. */
export function guardScript(guards: readonly Guard[]): ShellScript {
  // No output can contain the separator, so a wildcard cannot reach into the output of another fact.
  const separator = randomBytes(8).toString('hex');
  const ended = sh`echo ${separator}"$?"`;
  const kinds = groupBy(guards, ({ fact, recheck }) => recheck.sh?.text ?? kindOf(fact));
  const scripts = kinds.map((alike): ShellScript => {
    const { fact, recheck } = alike[0];
    if (recheck.sh !== undefined) return lines(...alike.flatMap(() => [recheck.sh as ShellScript, ended]));
    if (fact.ofMany === undefined) return lines(sh`(eval ${fact.sh.text})`, ended);
    const { before = raw(':'), each } = fact.ofMany;
    const subjects = alike.map((one) => one.fact.ofMany?.about ?? '');
    return lines(sh`set -- ${subjects}`, before, raw('for p; do'), each, ended, raw('done'));
  });
  const pattern = kinds
    .flat()
    .map(({ recheck: { expected, code } }) => `${expected.map(quote).join('*')}${separator}${code}`)
    .join(quote('\n'));
  return sh`case $(eval ${lines(...scripts).text} 2>&1) in ${raw(pattern)}) ;; *) exit ${changedMeanwhile} ;; esac`;
}
