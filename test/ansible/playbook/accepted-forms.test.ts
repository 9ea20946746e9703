import { expect, test } from 'vitest';
import { compiled, firstTask, namesIn } from './project.ts';

test('the defaults and variables of a role name its imports and tags', async () => {
  const [play] = await compiled({
    'site.yml': '- hosts: all\n  roles: [r]\n',
    'roles/r/defaults/main.yml': 'part: a\nentry: b\n',
    'roles/r/tasks/main.yml':
      '- {import_tasks: "{{ part }}.yml", tags: "{{ part }}"}\n- import_role: {name: r, tasks_from: "{{ entry }}"}\n',
    'roles/r/tasks/a.yml': '- {name: one, ping: }\n',
    'roles/r/tasks/b.yml': '- {name: two, ping: }\n',
  });
  expect(namesIn(play?.tasks ?? [])).toEqual(['r : one', 'r : two']);
  expect(play?.tasks[0]).toMatchObject({ tags: ['a'] });
});

test('user is the remote_user of a play', async () => {
  expect(await compiled('- {hosts: all, user: ops}')).toMatchObject([{ remoteUser: 'ops' }]);
});

test('the answer of vars_prompt names the hosts', async () => {
  const site = '- {hosts: "{{ target }}", vars_prompt: [{name: target}]}';
  expect(await compiled(site, { prompt: async () => 'agent' })).toMatchObject([{ pattern: 'agent' }]);
});

test('the lookup of a loop may have its collection', async () => {
  const { loop } = await firstTask('- {ping: , with_community.general.flattened: [[[1]], 2]}');
  expect(loop?.expand?.(loop.over)).toEqual([1, 2]);
});
