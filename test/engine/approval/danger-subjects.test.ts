import { Type } from '@sinclair/typebox';
import { describe, expect, test } from 'vitest';
import { KeyedDigests } from '../../../src/core/secrets/keyed-digest.ts';
import { raw } from '../../../src/core/shell.ts';
import type { Run } from '../../../src/engine/action.ts';
import { Approval } from '../../../src/engine/approval/approval.ts';
import { groupDangers } from '../../../src/engine/approval/danger-groups.ts';
import { compareDecisions, decisionsOf } from '../../../src/engine/approval/decisions.ts';
import { dangerSubject } from '../../../src/engine/danger.ts';
import { change, defineStep } from '../../../src/engine/step.ts';
import { type Desired, here, only, opened, planned, play } from '../run-here.ts';

type Wording = Pick<Run, 'what' | 'subject' | 'plural'>;

const shop = { what: 'drop the database', subject: dangerSubject('database', 'shop') };
const reworded = { ...shop, what: 'delete the database shop' };
const blog = { ...shop, subject: dangerSubject('database', 'blog') };

/** A step whose script does nothing, and counts as a removal. */
function dropping(wording: Wording): Desired {
  const step = defineStep({
    name: 'drop',
    summary: 'The database is gone.',
    args: Type.Object({ login: Type.Optional(Type.Any()) }),
    examples: ['- drop:'],
    look: () => ({}),
    plan: () =>
      change('it exists', [{ kind: 'run', script: raw(':'), danger: 'removes', ...wording }], {
        imperative: true,
      }),
  });
  return { steps: [step], digests: new KeyedDigests('salt', 'key') };
}

const task = '- {name: Drop, drop: {}}';

async function planOf(wording: Wording) {
  return (await planned(await here(), play(task), dropping(wording))).events;
}

/** The error code or the status of a run that was approved for the plan with another wording. */
async function outcomeOf(inPlan: Wording, inRun: Wording): Promise<string> {
  const approval = new Approval([], new Approval(await planOf(inPlan)).keys);
  const { run } = await opened(await here(), play(task), dropping(inRun));
  const { failed, status } = await run.apply(approval);
  return failed.get('a')?.code ?? status;
}

describe('an approval', () => {
  test.each([
    ['a reworded danger with the same subject', shop, reworded, 'changed'],
    ['the same text with another subject', shop, blog, 'DANGER_NOT_PLANNED'],
    [
      'the same values of another type',
      shop,
      { ...shop, subject: dangerSubject('user', 'shop') },
      'DANGER_NOT_PLANNED',
    ],
    ['the same text, if the plan has no subjects', { what: shop.what }, shop, 'changed'],
    [
      'a reworded danger without a subject',
      { what: shop.what },
      { what: reworded.what },
      'DANGER_NOT_PLANNED',
    ],
  ])('decides on %s', async (_case, inPlan, inRun, outcome) => {
    expect(await outcomeOf(inPlan, inRun)).toBe(outcome);
  });

  test('of an undecided task covers only its dangers of that kind, on that host', async () => {
    const tasks = '- {command: echo old, register: it}\n- {name: Clean, command: "rm {{ it.stdout }}"}';
    const { events } = await planned(await here(), play(tasks));
    expect(only(events, 'task-finished').at(-1)?.dangers).toMatchObject([{ undecided: true }]);
    const approval = new Approval(events);
    const source = { play: 'Play', task: 'Clean', host: 'a' };
    const removal = { kind: 'removes', ...shop } as const;
    expect(approval.unnamed([removal], source)).toEqual([]);
    expect(approval.unnamed([{ ...removal, kind: 'interrupts' }], source)).toHaveLength(1);
    expect(approval.unnamed([removal], { ...source, task: 'Other' })).toHaveLength(1);
    expect(approval.unnamed([removal], { ...source, host: 'b' })).toHaveLength(1);
  });
});

describe('the identity of a change', () => {
  const differences = async (one: Wording, other: Wording) => {
    const [before, now] = [await planOf(one), await planOf(other)];
    const by = (field: 'digest' | 'identity'): number =>
      compareDecisions(decisionsOf(before, field), decisionsOf(now, field)).length;
    return { digest: by('digest'), identity: by('identity') };
  };

  test('stays if its danger is reworded', async () => {
    expect(await differences(shop, reworded)).toEqual({ digest: 1, identity: 0 });
  });

  test('changes with the subject', async () => {
    expect(await differences(shop, blog)).toEqual({ digest: 0, identity: 1 });
  });

  test('changes with the text if there is no subject', async () => {
    expect(await differences({ what: shop.what }, { what: reworded.what })).toEqual({
      digest: 1,
      identity: 1,
    });
  });
});

describe('the events of a danger', () => {
  const naming = (name: string): Wording => ({
    what: `drop ${name}`,
    subject: dangerSubject('database', name),
    plural: `drop each ${name}`,
  });

  /** The dangers in the plan, and at the start and the end of the task in the run that it approves. */
  async function shown(tasks: string, desired: Desired) {
    const { run, events } = await opened(await here(), play(tasks), desired);
    await run.plan();
    expect((await run.apply(new Approval(events))).status).toBe('changed');
    return events.flatMap((event) =>
      event.kind === 'task-started' || event.kind === 'task-finished' ? (event.dangers ?? []) : [],
    );
  }

  const thrice = (danger: object) => Array.from({ length: 3 }, () => ({ kind: 'removes', ...danger }));

  test('have its subject and its plural', async () => {
    expect(await shown(task, dropping(naming('shop')))).toEqual(thrice(naming('shop')));
  });

  test('say that the change is nothing else', async () => {
    expect(only(await planOf(shop), 'task-finished')).toMatchObject([{ allDanger: true }]);
    const { events } = await planned(await here(), play('- command: "true"'));
    expect(only(events, 'task-finished')[0]?.allDanger).toBeUndefined();
  });

  const secret = 'Zx81-very-secret';

  test('mask a secret of the inventory in both', async () => {
    const desired = { ...dropping(naming(secret)), secrets: [secret] };
    expect(await shown(task, desired)).toEqual(thrice(naming('[secret]')));
  });

  test('mask a short secret of the task in both', async () => {
    const tasks = '- drop: {login: "user={{ db_password }}"}';
    const desired = { ...dropping(naming('user=admin')), vars: { db_password: 'admin' } };
    expect(await shown(tasks, desired)).toEqual(thrice(naming('user=[secret]')));
  });

  test('have neither with no_log', async () => {
    const tasks = '- {drop: {}, no_log: true}';
    expect(await shown(tasks, dropping(naming('shop')))).toEqual(thrice({ what: 'hidden by no_log' }));
  });
});

test('the plural of a danger is for the line that several hosts share', () => {
  const on = (host: string) =>
    ({ kind: 'removes', what: `delete the Node ${host}`, plural: `delete the Nodes ${host}`, host }) as const;
  expect(groupDangers([on('a')])).toEqual([{ kind: 'removes', text: 'Delete the Node a' }]);
  expect(groupDangers([on('a'), on('b')])).toMatchObject([
    { text: expect.stringMatching(/^Delete the Nodes a\b.*\bb$/) },
  ]);
});
