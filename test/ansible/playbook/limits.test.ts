import { describe, expect, test } from 'vitest';
import { compiled, problemsOf } from './project.ts';

type Files = Readonly<Record<string, string>>;

const play = (task: string): string => `- hosts: all\n  tasks:\n    - ${task}\n`;

/** Files 0 to `levels`, of which each but the last names the next one. `#` stands for the number. */
function chain(path: string, text: string, last: string, levels: number): Files {
  return Object.fromEntries(
    Array.from({ length: levels + 1 }, (_, level) => [
      path.replace('#', String(level)),
      level < levels ? text.replaceAll('#', String(level + 1)) : last,
    ]),
  );
}

const shapes: Readonly<Record<string, (times: number, levels: number) => Files>> = {
  import_playbook: (times, levels) => ({
    'site.yml': '- import_playbook: p0.yml\n',
    ...chain('p#.yml', '- import_playbook: p#.yml\n'.repeat(times), play('ping:'), levels),
  }),
  include_tasks: (times, levels) => ({
    'site.yml': play('include_tasks: t0.yml'),
    ...chain('t#.yml', '- include_tasks: t#.yml\n'.repeat(times), '- ping:\n', levels),
  }),
  import_role: (times, levels) => ({
    'site.yml': play('import_role: name=r0'),
    ...chain('roles/r#/tasks/main.yml', '- import_role: name=r#\n'.repeat(times), '- ping:\n', levels),
  }),
  dependencies: (times, levels) => ({
    'site.yml': '- hosts: all\n  roles: [r0]\n',
    ...chain('roles/r#/meta/main.yml', `dependencies:\n${'- r#\n'.repeat(times)}`, '{}', levels),
  }),
};

describe.each(Object.entries(shapes))('%s', (_name, shape) => {
  test('that doubles at each level is one error', async () => {
    expect(await problemsOf(shape(2, 28))).toEqual([expect.stringMatching(/^PLAYBOOK_TOO_LARGE /)]);
  });

  test('may be nested 60 deep, but not 250', async () => {
    expect(await problemsOf(shape(1, 60))).toEqual([]);
    expect(await problemsOf(shape(1, 250))).toEqual([
      expect.stringMatching(/^PLAYBOOK_INCLUDE_TOO_DEEP .* more than 200 deep/),
    ]);
  });
});

test('blocks count as nesting, also across files', async () => {
  const blocks = `${'[{block: '.repeat(40)}[{import_tasks: t#.yml}]${'}]'.repeat(40)}`;
  const files = { 'site.yml': play('import_tasks: t0.yml'), ...chain('t#.yml', blocks, '- ping:\n', 30) };
  expect(await problemsOf(files)).toEqual([expect.stringMatching(/^PLAYBOOK_INCLUDE_TOO_DEEP /)]);
});

test('a file that facts may select cannot use up the limit and hide the later tasks', async () => {
  const files = {
    'site.yml': `${play('include_tasks: "{{ ansible_os_family }}.yml"')}    - ping:\n`,
    'Debian.yml': '- import_tasks: t0.yml\n',
    ...chain('t#.yml', '- import_tasks: t#.yml\n'.repeat(2), '- ping:\n', 28),
  };
  await expect(compiled(files)).rejects.toMatchObject({ code: 'PLAYBOOK_TOO_LARGE' });
});
