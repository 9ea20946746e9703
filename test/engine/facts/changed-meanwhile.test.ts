import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Type } from '@sinclair/typebox';
import { expect, it } from 'vitest';
import type { ErrorCode } from '../../../src/core/declare-error.ts';
import { FleetError } from '../../../src/core/errors.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { sh } from '../../../src/core/shell.ts';
import { changedMeanwhile } from '../../../src/engine/action.ts';
import { ask, askControl } from '../../../src/engine/fact.ts';
import { change, defineStep, unchanged } from '../../../src/engine/step.ts';
import { applied, here, only, play } from '../run-here.ts';

/** Removes a file with old content. `between` is called after each look, before the removal. */
function removal(path: string, between: (look: number) => void) {
  let looks = 0;
  return defineStep({
    name: 'old_file_absent',
    summary: 'There is no file with old content.',
    args: Type.Object({}, { additionalProperties: false }),
    examples: ['- old_file_absent:\n'],
    look: () => ({
      content: ask({
        key: `content:${path}`,
        sh: sh`cat ${path} 2> /dev/null; true`,
        parse: ({ stdout }) => stdout,
      }),
    }),
    plan({ content }) {
      if (!content.startsWith('old')) return unchanged(`it is ${content}`);
      looks += 1;
      between(looks);
      return change('it is old', [
        {
          kind: 'run',
          what: 'remove it',
          checksFirst: true,
          script: sh`[ "$(cat ${path})" = ${content} ] || exit ${changedMeanwhile}; rm ${path}`,
        },
      ]);
    },
  });
}

it('what has changed since fleet looked is not deleted: the step decides anew', async () => {
  const where = await here({ file: 'old' });
  const path = join(where.folder, 'file');
  const step = removal(path, (look) => look === 1 && writeFileSync(path, 'new'));
  const { result } = await applied(where, play('- old_file_absent:\n'), { steps: [step] });
  expect(result.failed.size).toBe(0);
  expect(readFileSync(path, 'utf8')).toBe('new');
});

it('what changes again and again is reported, and stays', async () => {
  const where = await here({ file: 'old' });
  const path = join(where.folder, 'file');
  const step = removal(path, (look) => writeFileSync(path, `old ${look}`));
  const { events } = await applied(where, play('- old_file_absent:\n'), { steps: [step] });
  const [failed] = only(events, 'task-finished');
  expect(failed).toMatchObject({ status: 'failed', error: { code: 'CHANGED_MEANWHILE' } });
  expect(readFileSync(path, 'utf8')).toMatch(/^old/);
});

it('a file on the control node is read anew, and what the new decision warns of is told', async () => {
  const where = await here({ file: 'ours' });
  const path = join(where.folder, 'file');
  const step = defineStep({
    name: 'name_added',
    summary: 'A file on the control node ends with a name that no other line has.',
    args: Type.Object({}, { additionalProperties: false }),
    examples: ['- name_added:\n'],
    look: () => ({
      text: askControl({ key: `local:${path}`, read: async () => readFileSync(path, 'utf8') }),
    }),
    plan({ text }) {
      if (text.endsWith('+')) return unchanged('it is there');
      return change(
        'it is missing',
        [
          {
            kind: 'save',
            path,
            mode: '0600',
            content: (now) => {
              if (now?.reveal() === text) return new Secret(`${text}+`);
              throw new FleetError({ code: 'CHANGED_MEANWHILE', message: 'it has changed' });
            },
          },
        ],
        text === 'ours' ? {} : { warning: { code: 'OTHERS' as ErrorCode, message: `beside ${text}` } },
      );
    },
  });
  const { result, events } = await applied(where, play('- name_added:\n'), {
    steps: [step],
    onEvent: ({ kind }) => kind === 'task-started' && writeFileSync(path, 'theirs'),
  });
  expect(result.failed.size).toBe(0);
  expect(readFileSync(path, 'utf8')).toBe('theirs+');
  expect(only(events, 'warning').map(({ message }) => message)).toEqual(['beside theirs']);
});
