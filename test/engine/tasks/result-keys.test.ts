import { expect, it } from 'vitest';
import { applied, here, messagesIn, play } from '../run-here.ts';

/** The value of an expression after these tasks. `@` is a directory with the file `a`. */
async function valueAfter(tasks: string, expression: string, vars = {}): Promise<unknown> {
  const where = await here({ a: 'one\n' });
  const playbook = play(`${tasks}\n- debug: {msg: "= {{ ${expression} | to_json }}"}`);
  const { events } = await applied(where, playbook.replaceAll('@', where.folder), { vars });
  return JSON.parse(messagesIn(events).at(-1)?.replace('a: = ', '') ?? 'null');
}

const line = '- lineinfile: {path: "@/a", line: two}\n  register: r';

it.each<[string, string, string, unknown]>([
  ['no text by default', line, 'r.diff[0].after', ''],
  [
    'the text with diff: true',
    `${line}\n  diff: true`,
    '[r.diff[0].before, r.diff[0].after]',
    ['one\n', 'one\ntwo\n'],
  ],
  [
    'the text of a copy',
    '- copy: {dest: "@/b", content: x}\n  register: r\n  diff: true',
    'r.diff[0].after',
    'x',
  ],
  [
    'no text of a private file',
    '- copy: {dest: "@/b", content: x, mode: "0600"}\n  register: r\n  diff: true',
    'r.diff',
    [],
  ],
  [
    'the keys of the step in check mode',
    `${line}\n  check_mode: true`,
    '[r.changed, r.msg]',
    [true, 'line added'],
  ],
  [
    'a change for a guarded command in check mode',
    '- command: "false creates=@/b"\n  register: r\n  check_mode: true',
    '[r.changed, r is skipped]',
    [true, false],
  ],
  [
    'the warning of a change',
    '- lineinfile: {path: "@/a", line: two, regexp: ""}\n  register: r',
    'r.warnings',
    [expect.stringContaining('matches every line')],
  ],
  [
    'the warning without a change',
    '- command: {cmd: "true", creates: "@/a", executable: sh}\n  register: r',
    'r.warnings',
    [expect.stringContaining('executable has no effect')],
  ],
  [
    'fractions of seconds',
    '- command: touch -d "2001-01-01 00:00:00.5 UTC" @/a\n- stat: path=@/a\n  register: r',
    'r.stat.mtime',
    978307200.5,
  ],
])('a result has %s', async (_what, tasks, expression, expected) => {
  expect(await valueAfter(tasks, expression)).toEqual(expected);
});

it('a result has the text with --diff', async () => {
  expect(await valueAfter(line, 'r.diff[0].after', { ansible_diff_mode: true })).toBe('one\ntwo\n');
});

it('showing ansible_facts sets no variable', async () => {
  const tasks = '- set_fact: {ansible_facts: {inner: 1}}\n- debug: var=ansible_facts';
  expect(await valueAfter(tasks, 'inner is defined')).toBe(false);
});
