import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { PLAYBOOK_CASES } from '../ansible/compat/playbooks/cases.ts';
import { filesOf } from '../ansible/compat/playbooks/playbook-case.ts';

const root = join(import.meta.dirname, '..', '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const page = read('docs/compatibility.md');
const differencesPage = read('docs/reference/ansible-differences.md');

/** Playbooks that Ansible runs too, so that both can be compared. */
const compared = [
  read('test/ansible/compat/language/site.yml'),
  read('test/ansible/compat/language/roles/quits/tasks/main.yml'),
  read('test/ansible/compat/harden.yml'),
  ...Object.values(PLAYBOOK_CASES)
    .filter(({ differs }) => differs === undefined)
    .flatMap((one) => Object.values(filesOf(one))),
].join('\n');

/** Steps need machines, packages or a cluster more often than Ansible: most have tests of their own. */
const stepTests = [
  compared,
  read('test/k3s/charts/host-helm.test.ts'),
  read('test/up/up.e2e.test.ts'),
  read('test/ansible/oracle/cases/apt-sources.yml'),
  ...['test/ansible/compat', 'test/ansible/steps'].flatMap((folder) =>
    readdirSync(join(root, folder))
      .filter((name) => name.endsWith('.test.ts'))
      .map((name) => read(`${folder}/${name}`)),
  ),
].join('\n');

/** On the page because the code has them; no playbook compares them with Ansible's. */
const withoutCase: ReadonlySet<string> = new Set([
  'reset_connection',
  'with_cartesian',
  'with_flattened',
  'with_random_choice',
]);

/** The names in the list of what works, which ends with its section. */
function working(section: string): readonly string[] {
  const [, text = ''] = page.split(`\n## ${section}\n`);
  const [body = ''] = text.split('\n## ');
  const items = body.split(/\n(?=- )|\n\n/).filter((part) => part.startsWith('- **'));
  const names = items.flatMap((item) => [...item.matchAll(/`([a-z0-9_]+)`/g)].map(([, name = '']) => name));
  return names.filter((name) => !withoutCase.has(name));
}

/** `loop: …` and `meta: end_play` in a playbook, `step('apt')` and `k8s=…` in a test. */
function isUsedIn(text: string, name: string): boolean {
  return new RegExp(`(?<![\\w-])${name}(?:['"]?\\s*[:=]|['"\`])|meta: ${name}\\b`).test(text);
}

/** What the two pages say of each case in which fleet does otherwise than Ansible. */
const differences: Readonly<Record<string, string>> = {
  'includes: a file that is missing, though its condition does not hold': 'a missing include matters only if',
  'vars_prompt: without a default where nobody can be asked': '`vars_prompt` without a default',
  'vars_files: one that is missing': 'a missing include matters only if',
  'vars_files: a list of which none is there': 'a missing include matters only if',
  'notify: a name with a variable of the host': 'the name of a handler',
  'failures: run_once that fails and is rescued': 'a failed `run_once` counts for one host',
  'any_errors_fatal: the play after a rescue': 'with `any_errors_fatal`',
  'failures: any_errors_fatal after a failure in an earlier play': 'a host that failed in an earlier play',
  'loops: with_flattened': '`with_flattened`',
  'handlers: a task that a handler includes is notified': 'the tasks that a handler includes',
  'plays: add_host': '`add_host`, `group_by`',
  'plays: group_by': '`add_host`, `group_by`',
  'check mode: of commands': 'check mode skips commands',
  'blocks: rescue of an include whose file is missing': 'even after a `rescue` | the host counts as rescued',
  'failures: run_once that fails': 'a failed `run_once` counts for one host',
  'failures: meta clear_host_errors': '`meta: clear_host_errors`',
  'order: check mode runs no handler of a command': 'check mode skips commands',
  'order: --start-at with serial': '`--start-at` holds for all',
  'order: max_fail_percentage and always': 'fails in a block with `always`',
  'order: end_host in the always of an inner block': 'ends the host before its `always` sections finish',
  'order: end_batch before forced handlers': 'With `force_handlers`, every block counts as nested',
  'order: end_host in a block inside a rescue': 'a `rescue` section may contain a block',
  'unreachable: any_errors_fatal': 'with `any_errors_fatal` no host begins',
  'unreachable: tasks that need no connection run': 'an unreachable host fails at the first task',
};

describe('docs/compatibility.md', () => {
  test('lists what works', () => {
    expect(working('Playbooks').length).toBeGreaterThan(50);
    expect(working('Steps').length).toBeGreaterThan(40);
  });

  test.each(working('Playbooks'))('%s is in a playbook that Ansible runs too', (name) => {
    expect(isUsedIn(compared, name)).toBe(true);
  });

  test.each(working('Steps'))('the step %s has a test', (name) => {
    expect(isUsedIn(stepTests, name)).toBe(true);
  });

  test('every case in which fleet does otherwise has its words here', () => {
    const cases = Object.entries(PLAYBOOK_CASES).filter(([, { differs }]) => differs !== undefined);
    expect(Object.keys(differences).sort()).toEqual(cases.map(([name]) => name).sort());
  });

  test.each(Object.entries(differences))('the page names the difference: %s', (_name, words) => {
    expect(page + differencesPage).toContain(words);
  });
});
