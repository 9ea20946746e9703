import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { readAnsibleConfig } from '../../../src/ansible/config/config-file.ts';
import { searchPathsOf } from '../../../src/ansible/config/search-paths.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { asFleetErrors } from '../../../src/core/errors.ts';
import { namesIn, type ProjectFiles, testOptions, writeProject } from './project.ts';

const role = (path: string): ProjectFiles => ({ [`${path}/tasks/main.yml`]: `- { name: ${path}, ping: }` });
const play = (rest: string): ProjectFiles => ({
  'play/site.yml': `- { hosts: all, gather_facts: no, ${rest} }`,
});
const installed = 'home/.ansible/collections/ansible_collections/ns/c';

/** The task names of `play/site.yml`, or its errors. */
async function outcome(...parts: readonly ProjectFiles[]): Promise<readonly string[]> {
  const folder = writeProject(Object.assign({}, ...parts));
  const config = readAnsibleConfig({ HOME: join(folder, 'home') }, folder, () => {});
  vi.stubEnv('PROJECT', folder);
  try {
    const options = testOptions({ searchPaths: searchPathsOf(config) });
    const plays = await compilePlaybook(join(folder, 'play/site.yml'), options);
    return plays.flatMap(({ tasks }) => namesIn(tasks));
  } catch (thrown) {
    return asFleetErrors(thrown).map(({ message, fix }) =>
      `${message} | ${fix}`.replaceAll(`${folder}/`, ''),
    );
  } finally {
    vi.unstubAllEnvs();
  }
}

describe('a role is found', () => {
  const order = ['play/roles/r', 'first/r', 'second/r', 'play/r'];
  test.each(order.map((path, index) => [path, order.slice(index)] as const))(
    'in %s before the directories that follow it',
    async (path, present) => {
      const config = { 'ansible.cfg': '[defaults]\nroles_path = first:./second\n' };
      expect(await outcome(config, play('roles: [r]'), ...present.map(role))).toEqual([`r : ${path}`]);
    },
  );

  test.each<[string, string, ProjectFiles, string]>([
    ['in ~/.ansible/roles', 'roles: [a.b]', role('home/.ansible/roles/a.b'), 'a.b : home/.ansible/roles/a.b'],
    ['by a relative path', 'roles: [../x/r]', role('x/r'), '../x/r : x/r'],
    ['by a path with a variable', 'roles: [$PROJECT/x/r]', role('x/r'), 'r : x/r'],
    [
      'beside the role that depends on it, by its source',
      'roles: [../x/r]',
      { ...role('x/d'), 'x/r/meta/main.yml': 'dependencies: [{ src: "https://example.org/d.git" }]' },
      'd : x/d',
    ],
    ['by its full name', 'roles: [ns.c.r]', role(`${installed}/roles/r`), `ns.c.r : ${installed}/roles/r`],
    [
      'in collections/ beside the playbook first',
      'roles: [ns.c.r]',
      { ...role(`${installed}/roles/r`), ...role('play/collections/ansible_collections/ns/c/roles/r') },
      'ns.c.r : play/collections/ansible_collections/ns/c/roles/r',
    ],
    [
      'through the collections keyword, before roles/',
      'collections: [no.such, ns.c], tasks: [{ import_role: { name: r } }]',
      { ...role(`${installed}/roles/r`), ...role('play/roles/r') },
      `ns.c.r : ${installed}/roles/r`,
    ],
    [
      'by its short name in its own collection',
      'roles: [ns.c.r]',
      {
        ...role(`${installed}/roles/d`),
        ...role('play/roles/d'),
        [`${installed}/roles/r/meta/main.yml`]: 'dependencies: [d]',
      },
      `ns.c.d : ${installed}/roles/d`,
    ],
    [
      'through the collections in the metadata of a role',
      'roles: [r]',
      {
        ...role(`${installed}/roles/d`),
        'play/roles/r/meta/main.yml': '{ collections: [ns.c], dependencies: [d] }',
      },
      `ns.c.d : ${installed}/roles/d`,
    ],
    [
      'without the collections of the play inside a role',
      'collections: [ns.c], roles: [r]',
      {
        ...role(`${installed}/roles/d`),
        ...role('play/roles/d'),
        'play/roles/r/meta/main.yml': 'dependencies: [d]',
      },
      'd : play/roles/d',
    ],
  ])('%s', async (_how, rest, files, task) => {
    expect(await outcome(play(rest), files)).toEqual([task]);
  });
});

describe('a playbook of a collection', () => {
  const playbook = { [`${installed}/playbooks/site.yml`]: '- { hosts: all, gather_facts: no, roles: [r] }' };
  const importing = (name: string): ProjectFiles => ({ 'play/site.yml': `- import_playbook: ${name}` });

  test.each(['ns.c.site', 'ns.c.site.yml'])(
    'is imported as %s, with the roles of its collection',
    async (name) => {
      expect(await outcome(importing(name), playbook, role(`${installed}/roles/r`))).toEqual([
        `ns.c.r : ${installed}/roles/r`,
      ]);
    },
  );

  test.each([
    ['ns.c.sit', "has no playbook 'sit' | Did you mean"],
    ['ns.other.site', 'ansible-galaxy collection install ns.other'],
    ['k3s.orchestration.upgrade', 'Run fleet upgrade instead'],
    ['k3s.site.yml', "no file 'k3s.site.yml'"],
    ['my.own.site.yaml', "no file 'my.own.site.yaml'"],
  ])('that is missing: %s', async (name, error) => {
    expect(await outcome(importing(name), playbook)).toEqual([expect.stringContaining(error)]);
  });
});

test.each<[string, ProjectFiles, string]>([
  ['a.ntp', { 'requirements.yml': '- a.ntp,1.0' }, 'role install -r requirements.yml'],
  [
    'ntp',
    { 'play/roles/requirements.yaml': 'roles: [{ src: a.b, name: ntp }]' },
    'role install -r play/roles/requirements.yaml',
  ],
  [
    'ntp',
    { 'roles/requirements.yml': '- src: git@example.org:a/ntp.git' },
    'role install -r roles/requirements.yml',
  ],
  [
    'ntp',
    { 'requirements.yml': '- include: more.yml', 'more.yml': '- a.b,1,ntp' },
    'role install -r requirements.yml',
  ],
  ['a.ntp', { 'requirements.yml': '[' }, 'role install a.ntp'],
  [
    'a.b.ntp',
    { 'collections/requirements.yml': 'collections: [{ name: a.b }]' },
    'collection install -r collections/requirements.yml',
  ],
  [
    'a.b.ntp',
    { 'requirements.yml': 'collections: ["https://example.org/b.git"]' },
    'collection install -r requirements.yml',
  ],
  ['a.b.ntp', { 'requirements.yml': 'collections: [c.d]' }, 'collection install a.b'],
])('the missing role %s gets its install command: %j', async (name, files, command) => {
  expect(await outcome(play(`roles: [${name}]`), files)).toEqual([
    expect.stringContaining(`with: ansible-galaxy ${command}`),
  ]);
});
