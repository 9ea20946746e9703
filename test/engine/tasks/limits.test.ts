import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { withVariants } from '../../fleet/variants.ts';
import { applied, here, messagesIn, only, play, type Told } from '../run-here.ts';

const count = '- set_fact: {n: "{{ n | default(0) | int + 1 }}"}\n';
const again = '- include_tasks: t.yml\n';
const inRole = '- include_role: {name: r}\n';
const indented = (tasks: string): string => tasks.replace(/^(?=.)/gm, '  ');

function errorOf({ events }: Told): unknown {
  return only(events, 'host-failed')[0]?.error;
}

describe('retries by recursion have room for 300 rounds', () => {
  const until = '  when: n | int < 300\n';
  const tables = withVariants<readonly [string, string, Record<string, string>]>(
    [['in a file', again, { 't.yml': count + again + until }]],
    [
      ['in a role', inRole, { 'roles/r/tasks/main.yml': count + inRole + until }],
      [
        'in a rescue',
        again,
        { 't.yml': `- block:\n${indented(`${count}- fail:\n${until}`)}  rescue:\n  ${again}` },
      ],
      ['through an import', again, { 't.yml': '- import_tasks: u.yml\n', 'u.yml': count + again + until }],
    ],
  );
  for (const [rows, options] of tables)
    test.each(rows)('%s', options, async (_name, first, files) => {
      const { events } = await applied(await here(files), play(`${first}- debug: msg={{ n }}`));
      expect(messagesIn(events)).toEqual(['a: 300']);
    });

  test('on hosts in lockstep, which need different numbers of rounds', async () => {
    const where = await here({ 't.yml': `${count}${again}  when: n | int < rounds[inventory_hostname]\n` });
    const { events } = await applied(where, play(`${again}- debug: msg={{ n }}`, 'strategy: linear'), {
      hosts: ['a', 'b'],
      vars: { rounds: { a: 300, b: 7 } },
    });
    expect(messagesIn(events)).toEqual(['a: 300', 'b: 7']);
  });
});

describe('endless recursion', () => {
  test.each([
    ['without a condition', again, "needs a 'when'"],
    ['with a condition', `${again}  when: 1 < 2\n`, 'The condition is still true: 1 < 2.'],
    ['with the condition of a block', `- when: 1 < 2\n  block:\n  ${again}`, 'is still true: 1 < 2.'],
    ['twice in each round', again + again, "needs a 'when'"],
    ['in each section of a block', `- block:\n  ${again}  rescue:\n  ${again}  always:\n  ${again}`, 'when'],
  ])('%s', async (_name, tasks, fix) => {
    expect(errorOf(await applied(await here({ 't.yml': tasks }), play(again)))).toMatchObject({
      code: 'PLAYBOOK_INCLUDE_TOO_DEEP',
      message: 'includes are nested more than 1000 deep',
      fix: expect.stringContaining(fix),
    });
  });

  test('that is shallow, but branches', async () => {
    const where = await here({ 't.yml': `${again}  loop: "{{ [item + 1] * 2 }}"\n  when: item < 30\n` });
    expect(errorOf(await applied(where, play(`${again}  loop: [0]`)))).toMatchObject({
      message: expect.stringContaining('more than 2000 rounds'),
    });
  });

  test('leaves room for a later recursion once it is rescued', async () => {
    const where = await here({ 't.yml': `${count}${again}  when: n | int != 1005\n` });
    const tasks = `- block:\n  ${again}  rescue:\n  ${again}- debug: msg={{ n }}`;
    expect(messagesIn((await applied(where, play(tasks))).events)).toEqual(['a: 1005']);
  });
});

test.each([
  ['a long loop', '- debug:\n  loop: "{{ range(100001) | list }}"', 'PLAYBOOK_LOOP'],
  [
    'a pattern in a loop of symlinks',
    `- debug:\n  with_fileglob: "{{ playbook_dir }}/${'*/'.repeat(30)}f"`,
    'PLAYBOOK_LOOP',
  ],
  [
    'a slow regular expression',
    '- lineinfile: path={{ playbook_dir }}/f regexp=^(a|aa)+$ line=x',
    'REGEX_TOO_SLOW',
  ],
])('%s is refused', async (_name, tasks, code) => {
  const where = await here({ f: `${'a'.repeat(80)}!\n` });
  for (const name of ['l', 'm']) symlinkSync('.', join(where.folder, name));
  expect(errorOf(await applied(where, play(tasks)))).toMatchObject({ code });
});

test('variables that double by referring to each other are refused', async () => {
  const doubled = Array.from({ length: 40 }, (_, n) => [`a${n + 1}`, [`{{ a${n} }}`, `{{ a${n} }}`]]);
  const vars = { a0: ['x'], ...Object.fromEntries(doubled) };
  const told = await applied(await here(), play('- debug: msg={{ a40 | length }}'), { vars });
  expect(errorOf(told)).toMatchObject({ code: 'TEMPLATE_LIMIT', message: expect.stringContaining('copies') });
});

test('a loop ends at the first item that exceeds a limit', async () => {
  const { tasks } = await applied(
    await here(),
    play('- debug: msg={{ range(item) }}\n  loop: [1, 2000000, 3]'),
  );
  expect(tasks.join()).toContain('[2000000] failed');
  expect(tasks.join()).not.toContain('[3]');
});

test('an error does not quote a long value whole', async () => {
  const told = await applied(await here(), play(`- debug:\n  loop: "{{ 'x ' * 500000 }}"`));
  expect(errorOf(told)).toMatchObject({ message: expect.stringContaining('characters omitted') });
  expect(JSON.stringify(told.events).length).toBeLessThan(10_000);
});

test('a signal reaches tasks that never wait for a host', async () => {
  const stop = new AbortController();
  const tasks = '- set_fact: {sum: "{{ range(n) | sum }}"}\n  loop: "{{ range(10000) | list }}"';
  const told = await applied(await here(), play(`- set_fact: {n: 100000}\n- debug:\n${tasks}`), {
    signal: stop.signal,
    onEvent: ({ kind }) => {
      // Like the handler of a signal, this runs only in a turn of the event loop.
      if (kind === 'message') setImmediate(() => stop.abort());
    },
  });
  expect(errorOf(told)).toMatchObject({ code: 'INTERRUPTED' });
});
