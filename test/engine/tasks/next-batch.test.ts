import { expect, it } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import { guardOf } from '../../../src/engine/facts/guard.ts';
import type { Known } from '../../../src/engine/hosts/fact-store.ts';
import { change, unchanged } from '../../../src/engine/step.ts';
import type { Decider } from '../../../src/engine/tasks/decide.ts';
import { nextBatch } from '../../../src/engine/tasks/next-batch.ts';
import type { ReadyTask } from '../../../src/engine/tasks/prepare.ts';

const fact: Fact<unknown> = { key: 'test:list', sh: sh`cat list`, parse: ({ stdout }) => stdout };
const printed = (stdout: string): Known => ({ value: stdout, answer: { stdout, stderr: '', code: 0 } });

/** The places of the changes that are sent, if an unchanged task and then a change are predicted from these values of one fact. */
async function sent(values: readonly [Known, Known]) {
  const plans = [unchanged('it is there'), change('it is missing', [{ kind: 'remove', path: '/list' }])];
  const queue = plans.map((plan, index) => ({ plan, guard: guardOf(fact, values[index]) }));
  const session = {};
  const decider = {
    sessionFor: () => session,
    ownFacts: () => [fact],
    keysAlteredBy: () => [],
    predict: async ({ plan, guard }: (typeof queue)[number]) => ({
      plan,
      guards: () => ({ guards: [guard], isWhole: true }),
    }),
  };
  const { changes } = await nextBatch(queue as unknown as ReadyTask[], decider as unknown as Decider, 4);
  return changes.map(({ index }) => index);
}

it('sends a change behind one guard for all tasks that saw the same value', async () => {
  const known = printed('one');
  expect(await sent([known, known])).toEqual([1]);
});

it('holds a change back if the fact was queried again between two predictions', async () => {
  expect(await sent([printed('one'), printed('two')])).toEqual([]);
});
