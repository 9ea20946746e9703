import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { applied, here, only, planned, play } from '../run-here.ts';

afterEach(() => vi.unstubAllEnvs());

const statuses = ({ tasks }: { tasks: readonly string[] }) => tasks.map((task) => task.split(' ').at(-1));

it('expands the paths of steps that are not about files, and variables of `environment`', async () => {
  const where = await here({ hosts: '' });
  vi.stubEnv('HOME', where.folder);
  const playbook = play(`
- hosts_entry: {path: ~/hosts, address: 192.0.2.1, names: one}
- hosts_entry: {path: $HOME/hosts, address: 192.0.2.1, names: one}
- hosts_entry: {path: $PLACE/hosts, address: 192.0.2.2, names: two}
  environment: {PLACE: "{{ playbook_dir }}"}`);
  expect(statuses(await planned(where, playbook))).toEqual(['would-change', 'unchanged', 'would-change']);
  expect(statuses(await applied(where, playbook))).toEqual(['changed', 'unchanged', 'changed']);
  expect(readFileSync(join(where.folder, 'hosts'), 'utf8')).toMatch(/^192.0.2.1\sone\n192.0.2.2\stwo\n$/);
});

it('needs no round trip per path below the home directory', async () => {
  const where = await here();
  vi.stubEnv('HOME', where.folder);
  const { events } = await applied(where, play('- stat: {path: "~/{{ item }}"}\n  with_sequence: count=5'));
  expect(only(events, 'run-finished')[0]?.hosts.a?.roundTrips).toBe(2);
});

it('plans a path below the home of a new user as known after apply', async () => {
  const { events } = await planned(
    await here(),
    play('- user: name=fleet-newcomer\n- copy: {dest: ~fleet-newcomer/note, content: x}'),
  );
  expect(only(events, 'task-finished')[1]).toMatchObject({ status: 'would-change', knownAfterApply: true });
});

it('expands local paths, and fetches to a path that starts at the playbook', async () => {
  const where = await here({
    'home/a': 'A',
    'home/b.j2': '{{ 1 + 1 }}',
    'home/c.sh': '#!/bin/sh\n',
    'to/.keep': '',
  });
  vi.stubEnv('HOME', join(where.folder, 'home'));
  vi.stubEnv('FLEET_FILE', join(where.folder, 'home/a'));
  const playbook = play(`
- copy: {src: $FLEET_FILE, dest: "{{ playbook_dir }}/to"}
- template: {src: $HOME/b.j2, dest: "{{ playbook_dir }}/to/b"}
- fetch: {src: ~/a, dest: got/, flat: true}
- fetch: {src: ~/a, dest: $HOME/by-host}
- script: $HOME/c.sh`);
  expect(statuses(await applied(where, playbook))).toEqual(Array(5).fill('changed'));
  const files = ['to/a', 'to/b', 'got/a', `home/by-host/a/${where.folder}/home/a`];
  expect(files.map((name) => readFileSync(join(where.folder, name), 'utf8'))).toEqual(['A', '2', 'A', 'A']);
  expect(statuses(await applied(where, playbook))).toEqual([...Array(4).fill('unchanged'), 'changed']);
});
