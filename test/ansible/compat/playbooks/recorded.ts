import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { playByAnsible } from './by-ansible.ts';
import { PLAYBOOK_CASES } from './cases.ts';
import type { Outcome } from './outcome.ts';

/** By playbook: the outcome with ansible-core 2.18, then that of 2.19 if it is another one and has no new error. */
export type Answers = Readonly<Record<string, readonly Outcome[]>>;

export const answersFile = new URL('./answers.json', import.meta.url);

export function recordedAnswers(): Answers {
  return JSON.parse(readFileSync(answersFile, 'utf8')) as Answers;
}

/** Runs the playbooks of these names with both versions. */
export async function currentAnswers(names: readonly string[]): Promise<Answers> {
  const cases = names.flatMap((name) => PLAYBOOK_CASES[name] ?? []);
  const newer = await playByAnsible(cases, '2.19');
  return Object.fromEntries(
    (await playByAnsible(cases, '2.18')).map((old, index) => {
      const other = newer[index] ?? old;
      const hasNewError = (other.refused && !old.refused) || other.failed.length > old.failed.length;
      return [names[index], hasNewError || isDeepStrictEqual(old, other) ? [old] : [old, other]];
    }),
  );
}
