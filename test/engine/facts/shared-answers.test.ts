import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Type } from '@sinclair/typebox';
import { describe, expect, it } from 'vitest';
import { contentOf } from '../../../src/ansible/facts/file.ts';
import { askEach } from '../../../src/engine/fact.ts';
import { defineStep, unchanged } from '../../../src/engine/step.ts';
import { applied, here, only, opened, planned, play } from '../run-here.ts';

const hosts = ['a', 'b', 'c'];

/** A step that gives all hosts the same query for the file of each host, and tells their texts. */
async function withOneQuery() {
  const where = await here(Object.fromEntries(hosts.map((host) => [host, 'old'])));
  const query = askEach(hosts, (host) => contentOf(join(where.folder, host)));
  const maps = new Set<unknown>();
  const step = defineStep({
    name: 'texts',
    summary: 'Tells the texts.',
    args: Type.Object({}),
    examples: ['- texts:'],
    readsOnly: true,
    look: () => ({ files: query }),
    plan: ({ files }) => {
      maps.add(files);
      return unchanged([...files.values()].map((file) => file?.text ?? 'away').join(' '));
    },
  });
  return { where, maps, desired: { hosts, steps: [step] } };
}

const textsIn = ({ events }: Pick<Awaited<ReturnType<typeof applied>>, 'events'>) =>
  only(events, 'task-finished').flatMap(({ step, because }) => (step === 'texts' ? [because] : []));
const changeOfB = `- {copy: {dest: "{{ playbook_dir }}/b", content: new}, when: inventory_hostname == 'b'}`;
const before = ['old old old', 'old old old', 'old old old'];
const after = ['old new old', 'old new old', 'old new old'];

describe('a query that all hosts ask of all hosts', () => {
  it.each([applied, planned])('is answered once', async (run) => {
    const { where, maps, desired } = await withOneQuery();
    expect(textsIn(await run(where, play('- texts:'), desired))).toEqual(before);
    expect(maps.size).toBe(1);
  });

  it.each([applied, planned])('shows a change of an earlier play, made or predicted', async (run) => {
    const { where, desired } = await withOneQuery();
    const playbook = play('- texts:') + play(changeOfB) + play('- texts:');
    expect(textsIn(await run(where, playbook, desired))).toEqual([...before, ...after]);
  });

  it('shows a host its own change in the same play', async () => {
    const { where, desired } = await withOneQuery();
    const told = await applied(where, play(`- texts:\n${changeOfB}\n- texts:`), desired);
    const ofB = only(told.events, 'task-finished').filter(
      ({ host, step }) => host === 'b' && step === 'texts',
    );
    expect(ofB.map(({ because }) => because)).toEqual(['old old old', 'old new old']);
  });

  it('shows what has changed when the facts are gathered again', async () => {
    const { where, desired } = await withOneQuery();
    const { run, events } = await opened(where, play('- texts:') + play('- command: "true"'), desired);
    await run.apply();
    writeFileSync(join(where.folder, 'b'), 'new');
    await run.apply();
    expect(textsIn({ events })).toEqual([...before, ...after]);
  });

  it('has no value for a host that is not reached', async () => {
    const { where, desired } = await withOneQuery();
    const told = await planned(where, play('- texts:'), { ...desired, unreachable: ['c'] });
    expect(textsIn(told)).toEqual(['old old away', 'old old away']);
  });
});
