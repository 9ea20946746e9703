import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { operationInputs } from '../../../src/k3s/inventory/operation-inputs.ts';
import { k3sVariables } from '../../../src/k3s/inventory/variables.ts';
import { bundledTasks, operationPlaybooks } from './bundled-tasks.ts';

const directory = dirname(bundledPlaybook('site'));
const texts = new Map(
  readdirSync(directory).map((file) => [
    basename(file, '.yml'),
    readFileSync(join(directory, file), 'utf8').replace(/^ *#.*\n/gm, ''),
  ]),
);
const found = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, word = '']) => word);
const inputsIn = (text = '') => found(text, /lookup\('input', '(\w+)'\)/g);

/** A playbook, and all that it imports. */
function filesOf(playbook: string): readonly string[] {
  return [playbook, ...found(texts.get(playbook) ?? '', /([\w-]+)\.yml/g).flatMap(filesOf)];
}

test('every file belongs to the playbook of a command', () => {
  expect([...new Set(operationPlaybooks.flatMap(filesOf))].sort()).toEqual([...texts.keys()].sort());
});

test('the playbooks read only declared inputs, variables of the inventory, and their own results', () => {
  const all = [...texts.values()].join('\n');
  expect(inputsIn(all).filter((name) => !Object.hasOwn(operationInputs, name))).toEqual([]);
  const expressions = [/\{\{(.*?)\}\}/g, /when: (.*)/g, /^ +- ((?:lookup|inventory_hostname)\b.*)/gm]
    .flatMap((pattern) => found(all, pattern))
    .join('\n')
    .replace(/'[^']*'|\| \w+|\.\w+/g, '');
  const known = new Set([
    ...Object.keys(k3sVariables),
    ...found(all, /register: (\w+)/g),
    ...[
      'hosts_to',
      'inventory_hostname',
      'groups',
      'item',
      'omit',
      'ansible_check_mode',
      'ansible_failed_result',
    ],
    ...['lookup', 'if', 'else', 'and', 'or', 'not', 'in', 'is', 'defined', 'attribute', 'true', 'false'],
  ]);
  const names = new Set(found(expressions, /\b([a-z_]\w*)/g));
  expect(names).toContain('airgap_dir');
  expect([...names].filter((name) => !known.has(name))).toEqual([]);
  expect(Object.keys(operationInputs).filter((name) => known.has(name))).toEqual([]);
});

test('the playbooks of a restore read no input: their steps read the plan', () => {
  const own = filesOf('restore').filter((file) => !filesOf('site').includes(file));
  expect(own).toContain('restore-settings');
  expect(own.flatMap((file) => inputsIn(texts.get(file)))).toEqual([]);
});

test('a rollback ends as site.yml does', async () => {
  const endOf = async (playbook: string) => {
    const tasks = (await bundledTasks(playbook)).map(({ name }) => name);
    return tasks.slice(tasks.indexOf('Labels and taints'));
  };
  const ofUp = await endOf('site');
  expect(ofUp).toEqual(expect.arrayContaining(['Share the virtual address', "Check k3s' own add-ons"]));
  const own = ['Wait for the workloads', 'Remove the baseline of the workloads'];
  expect(await endOf('restore')).toEqual(ofUp.toSpliced(-2, 0, ...own));
});
