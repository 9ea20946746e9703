/**
 * Lists the cases in the JSON files here whose answer is neither that of ansible-core 2.18 nor that of 2.19. Cases that need a
 * collection or passlib are left out. Not part of the tests: npx tsx test/ansible/jinja/template-cases-from-ansible.ts
 */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { askAnsible } from '../ask-ansible.ts';

interface Answer {
  readonly value?: unknown;
  readonly error?: unknown;
}

async function check(file: string): Promise<boolean> {
  const { vars, cases } = JSON.parse(readFileSync(new URL(file, import.meta.url), 'utf8')) as {
    readonly vars: unknown;
    readonly cases: readonly (Answer & { readonly template: string })[];
  };
  const program = new URL('../inventory/ansible-templar.py', import.meta.url);
  const asked = { vars, templates: cases.map(({ template }) => template) };
  const older = JSON.parse(await askAnsible('2.18', program, asked)) as readonly Answer[];
  const newer = JSON.parse(await askAnsible('2.19', program, asked)) as readonly Answer[];
  let [compared, different] = [0, 0];
  for (const [index, { template, value, error }] of cases.entries()) {
    const answers = [older[index], newer[index]];
    if (/No (?:filter|test) named|Could not load|passlib/.test(String(older[index]?.error)) && error !== true)
      continue;
    compared += 1;
    const isSame = (answer?: Answer): boolean =>
      answer?.error === undefined && isDeepStrictEqual(answer?.value, value);
    if (error === true ? older[index]?.error !== undefined : answers.some(isSame)) continue;
    different += 1;
    process.stdout.write(
      `${template}\n  recorded ${JSON.stringify(value)}, now ${JSON.stringify(answers)}\n`,
    );
  }
  process.stdout.write(`${file}: ${different} of ${compared} differ\n`);
  return different === 0;
}

for (const file of ['./template-cases.json', './filter-cases.json', './argument-cases.json'])
  if (!(await check(file))) process.exitCode = 1;
