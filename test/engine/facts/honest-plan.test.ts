import fc from 'fast-check';
import { expect, it } from 'vitest';
import { applied, here, onHost, only, planned, play } from '../run-here.ts';

/** `via` is a link to `real`, `soft` one to `real/a`, and `hard` is a hard link to `real/b`. */
const layout =
  'mkdir real; echo one > real/a; echo one > real/b; ln -s real via; ln -s real/a soft; ln real/b hard';

const inside = (...names: string[]) => fc.constantFrom(...names).map((name) => `{{ playbook_dir }}/${name}`);
const file = inside(
  'real/a',
  'via/a',
  'soft',
  'real/b',
  'hard',
  'real/new',
  'via/new',
  'real/d/f',
  'via/d/f',
);
const directory = inside('real/d', 'via/d', 'real/d/e');
const line = fc.constantFrom('one', 'two');
const mode = fc.constantFrom('0600', '0644');

const task = fc.oneof(
  fc.record({ copy: fc.record({ dest: file, content: line.map((text) => `${text}\n`) }) }),
  fc.record({ lineinfile: fc.record({ path: file, line, create: fc.boolean() }) }),
  fc.record({ lineinfile: fc.record({ path: file, line, state: fc.constant('absent') }) }),
  fc.record({ file: fc.record({ path: file, mode }) }),
  fc.record({ file: fc.record({ path: fc.oneof(file, directory), state: fc.constant('absent') }) }),
  fc.record({ file: fc.record({ path: directory, state: fc.constant('directory') }) }),
  fc.record({
    file: fc.record({
      path: inside('real/new'),
      src: inside('real/a', 'soft', 'hard', 'via/d/f'),
      state: fc.constant('link'),
    }),
  }),
);

/** FLEET_SOAK searches longer, from a random seed. */
const search =
  process.env.FLEET_SOAK === undefined
    ? { seed: 1, numRuns: 15 }
    : { numRuns: Number(process.env.FLEET_SOAK) };

it('check mode predicts the status of a file task as the run has it, or says that it cannot', async () => {
  const property = fc.asyncProperty(fc.array(task, { minLength: 2, maxLength: 6 }), async (tasks) => {
    const where = await here();
    onHost(where, `cd ${where.folder}; ${layout}`);
    const playbook = play(
      tasks.map((one) => `- ${JSON.stringify({ ...one, ignore_errors: true })}`).join('\n'),
    );
    const plan = only((await planned(where, playbook)).events, 'task-finished');
    const run = only((await applied(where, playbook)).events, 'task-finished');
    const predicted = plan.map(({ status, knownAfterApply }, index) =>
      knownAfterApply === true ? run[index]?.status : status.replace('would-change', 'changed'),
    );
    expect(predicted).toEqual(run.map(({ status }) => status));
  });
  await fc.assert(property, search);
});
