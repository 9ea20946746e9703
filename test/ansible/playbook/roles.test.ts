import { expect, test } from 'vitest';
import { newPlay } from '../../../src/ansible/playbook/context.ts';
import { identityOf } from '../../../src/ansible/playbook/role-identity.ts';
import { portablePath } from '../../../src/core/local-system.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { DynamicInclude } from '../../../src/engine/play.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { compiled, fakeVariables, namesIn, problemsOf } from './project.ts';

const web = {
  'roles/web/tasks/main.yml': '- {name: install, command: x, notify: restart}\n- import_tasks: more.yml\n',
  'roles/web/tasks/more.yml': '- {name: more, copy: {src: a, dest: /a}}\n',
  'roles/web/tasks/other.yml': '- {name: other, ping: }\n',
  'roles/web/handlers/main.yml': '- {name: restart, ping: }\n',
  'roles/web/defaults/main.yml': 'port: 80\nname: web\n',
  'roles/web/vars/main.yml': 'kind: role\nfixed: role\n',
};

test('a role brings tasks, handlers, variables and defaults', async () => {
  const [play] = await compiled({
    'site.yml':
      '- hosts: all\n  vars: {kind: play}\n  roles:\n    - {role: web, when: w, tags: [t], vars: {fixed: entry}, param: 1}\n',
    ...web,
  });
  expect(play).toMatchObject({ defaults: { port: 80, name: 'web' }, vars: { kind: 'role', fixed: 'role' } });
  const [install, more] = allEntries(play?.tasks ?? []);
  expect([install?.name, more?.name]).toEqual(['web : install', 'web : more']);
  expect(install).toMatchObject({
    when: [{ expression: 'w' }],
    tags: ['t'],
    vars: { kind: 'role', fixed: 'entry', param: 1, role_name: 'web' },
    defaults: { port: 80 },
  });
  expect(play?.handlers).toMatchObject([{ name: 'web : restart', when: [{ expression: 'w' }], tags: [] }]);
  expect(
    (more as unknown as { searchPath: string[] }).searchPath.map((path) =>
      portablePath(path).replace(/.*fleet-playbook-[^/]*/, ''),
    ),
  ).toEqual(['/roles/web/files', '/roles/web', '/roles/web/tasks/files', '/roles/web/tasks', '/files', '']);
});

test('uses of a role whose secret parameters differ are not the same', () => {
  const play = newPlay('/');
  const identity = (password: string): symbol =>
    identityOf(play, { name: 'user', path: '/roles/user' }, { password: new Secret(password) });
  expect(identity('one')).toBe(identity('one'));
  expect(identity('one')).not.toBe(identity('two'));
});

test('import_role is replaced by its tasks, include_role is read during the run, both with tasks_from', async () => {
  const [play] = await compiled({
    'site.yml':
      '- hosts: all\n  tasks:\n    - import_role: {name: web, tasks_from: other}\n    - include_role: {name: web}\n      vars: {v: 1}\n      when: c\n    - include_role: {name: "{{ r }}", tasks_from: other.yml}\n',
    ...web,
  });
  const [imported, include, templated] = allEntries(play?.tasks ?? []);
  expect(imported).toMatchObject({ name: 'web : other' });
  const loaded = (include as DynamicInclude).load(fakeVariables({}));
  expect(namesIn(loaded)).toEqual(['web : install', 'web : more']);
  expect(allEntries(loaded)[0]).toMatchObject({
    vars: { v: 1, fixed: 'role' },
    defaults: { port: 80 },
    when: [],
  });
  expect(play?.handlers.map((handler) => handler.name)).toEqual(['web : restart']);
  expect(namesIn((templated as DynamicInclude).load(fakeVariables({ r: 'web' })))).toEqual(['web : other']);
  expect((templated as DynamicInclude).additions?.(fakeVariables({ r: 'web' }))).toMatchObject({
    roles: [{ name: 'web' }],
    handlers: [{ name: 'web : restart' }],
  });
});

test('roles that depend on each other, and missing ones, are errors', async () => {
  expect(
    await problemsOf({
      'site.yml': '- hosts: all\n  roles: [a]\n',
      'roles/a/meta/main.yml': 'dependencies: [b]\n',
      'roles/b/meta/main.yml': 'dependencies: [a]\n',
    }),
  ).toMatchObject([
    expect.stringContaining('PLAYBOOK_INCLUDE_LOOP 1:16 roles depend on each other in a loop: a → b → a'),
  ]);
  expect(
    await problemsOf({ 'site.yml': '- hosts: all\n  tasks: [{import_role: {name: wep}}]\n', ...web }),
  ).toMatchObject([expect.stringContaining("no role 'wep' | Did you mean 'web'?")]);
  expect(
    await problemsOf({
      'site.yml': '- hosts: all\n  tasks: [{import_role: {name: web, tasks_from: othr}}]\n',
      ...web,
    }),
  ).toMatchObject([expect.stringContaining("role 'web' has no tasks 'othr'")]);
});

test('a role that imports itself is an error, one that includes itself is not', async () => {
  const site = '- hosts: all\n  roles: [a]\n';
  expect(
    await problemsOf({ 'site.yml': site, 'roles/a/tasks/main.yml': '- import_role: {name: a}\n' }),
  ).toMatchObject([expect.stringContaining('PLAYBOOK_INCLUDE_LOOP')]);
  expect(
    await problemsOf({
      'site.yml': site,
      'roles/a/tasks/main.yml': '- include_role: {name: a}\n  when: x\n',
    }),
  ).toEqual([]);
});

test('a role has its own variables, which those of blocks and tasks override', async () => {
  const [play] = await compiled({
    'site.yml': '- hosts: all\n  roles: [outer]\n',
    'roles/outer/vars/main.yml': 'kind: outer\nonly: outer\n',
    'roles/outer/defaults/main.yml': 'port: 1\n',
    'roles/outer/tasks/main.yml':
      '- import_role: {name: inner}\n  vars: {above: import}\n- ping:\n  vars: {kind: task}\n',
    'roles/inner/vars/main.yml': 'kind: inner\nabove: inner\n',
    'roles/inner/defaults/main.yml': 'port: 2\n',
    'roles/inner/tasks/main.yml': '- ping:\n',
  });
  expect(allEntries(play?.tasks ?? [])).toMatchObject([
    { vars: { kind: 'inner', only: 'outer', above: 'import', role_name: 'inner' }, defaults: { port: 2 } },
    { vars: { kind: 'task', only: 'outer', role_name: 'outer' }, defaults: { port: 1 } },
  ]);
});
