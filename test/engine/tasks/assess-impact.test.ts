import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { contentOf } from '../../../src/ansible/facts/file.ts';
import { argumentsOf } from '../../../src/ansible/steps/arguments.ts';
import type { ErrorCode } from '../../../src/core/declare-error.ts';
import { sh } from '../../../src/core/shell.ts';
import { Approval } from '../../../src/engine/approval/approval.ts';
import { ask } from '../../../src/engine/fact.ts';
import { impactCheck } from '../../../src/engine/impact.ts';
import { change, defineStep, unchanged } from '../../../src/engine/step.ts';
import { here, only, opened, play } from '../run-here.ts';

/** The step `risky` creates the file `done`, which endangers the object named in the file `victim`. */
async function risky(tasks: string, files: Record<string, string> = {}) {
  const where = await here({ victim: 'one', ...files });
  const [done, victim] = [join(where.folder, 'done'), join(where.folder, 'victim')];
  const second = impactCheck({ victim: ask(contentOf(victim)) }, ({ victim }) => ({
    dangers: [{ kind: 'removes', what: `lose ${victim.text}` }],
    refusals: victim.text === 'vital' ? [{ code: 'VITAL' as ErrorCode, message: 'vital' }] : [],
  }));
  const impact = [
    impactCheck({}, () => ({ warnings: [{ code: 'RISKY' as ErrorCode, message: 'risky' }], next: [second] })),
  ];
  const common = { summary: '', args: argumentsOf([], {}), examples: [''] } as const;
  const steps = [
    defineStep({
      ...common,
      name: 'risky',
      mayImpact: () => impact,
      look: () => ({ done: ask(contentOf(done)) }),
      plan: (observed) =>
        observed.done.text === undefined
          ? change('missing', [{ kind: 'run', what: 'create', script: sh`echo > ${done}` }], { impact })
          : unchanged('done'),
    }),
    defineStep({
      ...common,
      name: 'undo',
      look: () => ({}),
      plan: () =>
        change('always', [{ kind: 'run', what: 'undo', script: sh`mv ${done} ${done}.old` }], {
          imperative: true,
          touches: [contentOf(done).key],
        }),
    }),
  ];
  return { ...(await opened(where, play(tasks), { steps })), done, victim };
}

const batched = '- copy: {content: a, dest: "{{ playbook_dir }}/a"}\n- risky:';

test.each<[string, string, Record<string, string>]>([
  ['alone', '- risky:', {}],
  ['after another change', batched, {}],
  ['that is known after apply', '- undo:\n- risky:', { done: 'x' }],
])('the plan and the approved run each name the impact of a task %s', async (_case, tasks, files) => {
  const { run, events } = await risky(tasks, files);
  await run.plan();
  expect((await run.apply(new Approval(events))).status).toBe('changed');
  const dangers = only(events, 'task-finished').flatMap(({ dangers = [] }) => dangers);
  expect(dangers.map(({ what }) => what)).toEqual(['lose one', 'lose one']);
  expect(only(events, 'warning')).toHaveLength(2);
});

test.each(['- risky:', batched])('a check refuses the change of %j', async (tasks) => {
  const { run, done } = await risky(tasks, { victim: 'vital' });
  const codes = [await run.plan(), await run.apply()].map(({ failed }) => failed.get('a')?.code);
  expect([codes, existsSync(done)]).toEqual([['VITAL', 'VITAL'], false]);
});

test('the refusal of a task that is known after apply is a warning', async () => {
  const { run, events } = await risky('- undo:\n- risky:', { done: 'x', victim: 'vital' });
  await run.plan();
  expect(only(events, 'warning').map(({ code }) => code)).toEqual(['RISKY', 'VITAL']);
});

test('an approved run stops before an impact that its plan did not name', async () => {
  const { run, events, done, victim } = await risky(batched);
  await run.plan();
  writeFileSync(victim, 'two');
  const { failed } = await run.apply(new Approval(events));
  expect([failed.get('a')?.code, existsSync(done)]).toEqual(['DANGER_NOT_PLANNED', false]);
});
