import { expect, test } from 'vitest';
import { assertStep } from '../../../src/ansible/steps/assert.ts';
import type { HostView } from '../../../src/engine/step.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { compiled, fakeVariables, firstTask, namesIn } from './project.ts';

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
  expect(allEntries(play?.tasks ?? [])[0]).toMatchObject({ tags: ['a'] });
});

test.each(['user', 'remote_user'])('%s of a play may use the variables of each host', async (keyword) => {
  const [play] = await compiled(`- {hosts: server, ${keyword}: "ops-{{ inventory_hostname }}"}`);
  expect(Object.fromEntries(play?.remoteUsers ?? [])).toEqual({ s1: 'ops-s1', s2: 'ops-s2' });
});

test('the tags that an include applies may use its loop item', async () => {
  const files = {
    'site.yml':
      '- hosts: all\n  tasks: [{include_tasks: {file: t.yml, apply: {tags: "{{ item }}"}}, loop: [a, b], tags: always}]',
    't.yml': '- ping:',
  };
  const include = (await compiled(files, { tags: ['b'] }))[0]?.tasks.find(({ kind }) => kind === 'include');
  const loaded = ['a', 'b'].map(
    (item) => include?.kind === 'include' && namesIn(include.load(fakeVariables({ item }))),
  );
  expect(loaded).toEqual([[], ['ping']]);
});

test('assert takes empty conditions and a list as its message', () => {
  const host = { vars: fakeVariables({}) } as HostView;
  expect(assertStep.plan({}, { that: [null, '', false], fail_msg: ['a', 'b'] }, host)).toMatchObject({
    because: 'a\nb',
    details: { assertion: false, msg: ['a', 'b'] },
  });
});

test('local_action takes arguments below args', async () => {
  const { args } = await firstTask('- local_action: {module: shell, cmd: id, args: {creates: /x}}');
  expect(args).toEqual({ cmd: 'id', creates: '/x' });
});

test('the answer of vars_prompt names the hosts', async () => {
  const site = '- {hosts: "{{ target }}", vars_prompt: [{name: target}]}';
  expect(await compiled(site, { prompt: async () => 'agent' })).toMatchObject([{ pattern: 'agent' }]);
});

test('the lookup of a loop may have its collection', async () => {
  const { loop } = await firstTask('- {ping: , with_community.general.flattened: [[[1]], 2]}');
  expect(loop?.expand?.(loop.over)).toEqual([1, 2]);
});
