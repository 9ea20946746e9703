/**
 * Runs the playbooks with ansible-core 2.18 and 2.19 and writes the outcomes to answers.json. Arguments are the beginnings of
 * names; without any, all playbooks are run: npx tsx test/ansible/compat/playbooks/answers.ts
 */
import { writeFileSync } from 'node:fs';
import { PLAYBOOK_CASES } from './cases.ts';
import { answersFile, currentAnswers, recordedAnswers } from './recorded.ts';

const wanted = process.argv.slice(2);
const names = Object.keys(PLAYBOOK_CASES);
const now = await currentAnswers(
  names.filter((name) => wanted.length === 0 || wanted.some((start) => name.startsWith(start))),
);
const before = recordedAnswers();
const answers = names.map((name) => [name, now[name] ?? before[name]]);
writeFileSync(answersFile, `${JSON.stringify(Object.fromEntries(answers), null, 1)}\n`);
