import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { settingsFrom } from '../../../src/cli/settings.ts';
import { confined } from '../../../src/k3s/load/read-inventory.ts';
import { compiled, namesIn, problemsOf, writeProject } from './project.ts';

afterEach(() => vi.unstubAllEnvs());

describe.each(['~', '$HOME'])('a local path that begins with %s', (home) => {
  const inHome = (): string => {
    const folder = writeProject({
      hosts: 'a',
      'vars.yml': 'word: found',
      'tasks.yml': '- { name: imported, ping: }',
      'a.ini': '[global]\nkey = value',
    });
    vi.stubEnv('HOME', folder);
    return folder;
  };

  test('is found by a playbook', async () => {
    inHome();
    const [play] = await compiled(`
- hosts: all
  gather_facts: false
  vars_files: [${home}/vars.yml]
  tasks: [{ import_tasks: ${home}/tasks.yml }, { include_tasks: ${home}/tasks.yml }, { include_vars: ${home}/vars.yml }]
`);
    expect(play?.vars.word).toBe('found');
    expect(namesIn(play?.tasks ?? [])).toContain('imported');
  });

  test('is found by lookups', async () => {
    const folder = inHome();
    const { vars } = await loadFleet({ sources: [join(folder, 'hosts')] });
    const calls = [
      ...['file', 'template', 'first_found'].map((name) => `lookup('${name}', '${home}/hosts')`),
      `lookup('fileglob', '${home}/*.ini')`,
      `lookup('ini', 'key', file='${home}/a.ini')`,
    ];
    expect(vars.template(`{{ [${calls.join(', ')}] }}`)).toEqual([
      'a',
      'a',
      join(folder, 'hosts'),
      join(folder, 'a.ini'),
      'value',
    ]);
  });

  test('is expanded in flags', () => {
    const path = `${home}/a`;
    const flags = {
      inventory: [path],
      extraVars: [`@${path}`, `a=${path}`],
      limit: `@${path}`,
      privateKey: path,
      vaultId: [`id@${path}`],
    };
    expect(settingsFrom(flags, { HOME: '/h' })).toMatchObject({
      inventory: ['/h/a'],
      extraVars: ['@/h/a', `a=${path}`],
      limit: '@/h/a',
      privateKey: '/h/a',
      vaultIds: ['id@/h/a'],
    });
  });
});

test.each([
  "'file', '/$SECRET'",
  "'template', '$SECRET'",
  "'fileglob', '/$SECRET/*'",
  "'ini', 'k', file='/$SECRET'",
])('an unreviewed inventory cannot read a variable with lookup(%s)', async (args) => {
  vi.stubEnv('SECRET', 'hunter2');
  const sources = [join(writeProject({ hosts: 'a' }), 'hosts')];
  const { vars } = await loadFleet({ sources, ...confined(sources) });
  expect(() => vars.template(`{{ lookup(${args}) }}`)).toThrow('needs the environment variable SECRET');
});

test.each([
  ["'/dev/null length=' ~ 8", []],
  ["'secrets/' + inventory_hostname", [expect.stringContaining('another file than /dev/null')]],
])("lookup('password', %s) is checked before the run", async (term, problems) => {
  const playbook = `- hosts: all\n  tasks:\n    - command: echo {{ lookup('password', ${term}) }}`;
  expect(await problemsOf(playbook)).toEqual(problems);
});
