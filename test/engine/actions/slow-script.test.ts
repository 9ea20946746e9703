import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { applied, here, only, play } from '../run-here.ts';

it('a warning about a slow script names it and its deadline', async () => {
  const where = await here();
  const waits = 'while [ ! -e {{ playbook_dir }}/open ]; do sleep 0.1; done';
  const { result, events } = await applied(where, play(`- shell: "${waits}"\n  timeout: 90`), {
    onEvent: (event) => {
      if (event.kind === 'task-waiting') writeFileSync(join(where.folder, 'open'), '');
    },
  });
  expect(result.status).toBe('changed');
  expect(events.map(({ kind }) => kind).join(' ')).toContain('task-waiting wait-ended task-finished');
  expect(only(events, 'task-waiting')).toMatchObject([
    {
      host: 'a',
      what: expect.stringContaining('to end'),
      reason: 'it is still running',
      deadlineMs: 90_000,
      slow: true,
    },
  ]);
});
