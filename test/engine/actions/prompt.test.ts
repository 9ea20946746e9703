import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { applied, here, only, play } from '../run-here.ts';

const tasks = play(`- pause: {prompt: "Token: ", echo: false}
  register: asked
- copy: {dest: "{{ playbook_dir }}/{{ inventory_hostname }}", content: "<{{ asked.user_input }}>"}
- debug: {var: asked.user_input}`);
const hosts = ['a', 'b'];

test('pause asks once for all hosts, and keeps a hidden answer secret', async () => {
  const where = await here();
  const questions: unknown[] = [];
  const promptInput = async (...question: readonly unknown[]): Promise<string> => {
    questions.push(question);
    return 'marigold-4711';
  };
  const { events } = await applied(where, tasks, { hosts, promptInput });
  expect(questions).toEqual([['Token', true]]);
  expect(readFileSync(join(where.folder, 'b'), 'utf8')).toBe('<marigold-4711>');
  expect(JSON.stringify(events)).not.toContain('marigold');
});

test('without a terminal it continues with a warning and an empty answer, as in Ansible', async () => {
  const where = await here();
  const { events } = await applied(where, tasks, { hosts });
  expect(only(events, 'warning')).toMatchObject([{ code: 'PROMPT_SKIPPED' }]);
  expect(readFileSync(join(where.folder, 'b'), 'utf8')).toBe('<>');
});
