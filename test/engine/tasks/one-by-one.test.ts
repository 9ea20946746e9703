import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Type } from '@sinclair/typebox';
import { describe, expect, it } from 'vitest';
import { raw, sh } from '../../../src/core/shell.ts';
import { waitUntil } from '../../../src/engine/action.ts';
import { ask, askControl, askEach, type Fact, ofMany } from '../../../src/engine/fact.ts';
import { type AnyStep, change, defineStep, type Step, unchanged } from '../../../src/engine/step.ts';
import type { WaveSource } from '../../../src/engine/waves.ts';
import { applied, type Desired, here, messagesIn, only, opened, planned, play } from '../run-here.ts';

/** Each test shows a shortcut in a normal run, and that `oneByOne` does not take it. */

type Mode = Pick<Desired, 'oneByOne'>;

async function inBothModes<Result>(run: (mode: Mode) => Promise<Result>) {
  return { fast: await run({}), oneByOne: await run({ oneByOne: true }) };
}

function probe<Observed>(step: Pick<Step<typeof args, Observed>, 'look' | 'plan'>): AnyStep {
  return defineStep({
    name: 'probe',
    summary: 'Observes the engine.',
    args,
    examples: ['- probe:'],
    ...step,
  });
}

const args = Type.Object({});
const twice = '- probe:\n- probe:';

/** A fact whose value is the number of times that it was queried. */
function counter(): Fact<number> & { readonly count: () => number } {
  let count = 0;
  return { key: 'test:counter', sh: raw(':'), parse: () => ++count, count: () => count };
}

describe('one by one, a variable is rendered', () => {
  /** A list that is rendered again is another object. */
  async function distinctLists(mode: Mode, tasks: string, readsPerTask: number): Promise<number> {
    const lists = new Set<unknown>();
    const step = probe({
      look: () => ({}),
      plan: (_observed, _args, { vars }) => {
        for (let read = 0; read < readsPerTask; read += 1) lists.add(vars.get('list'));
        return unchanged('read');
      },
    });
    await applied(await here(), play(tasks, 'vars: {list: ["{{ 1 + 1 }}"]}'), { ...mode, steps: [step] });
    return lists.size;
  }

  it('for each task', async () => {
    expect(await inBothModes((mode) => distinctLists(mode, twice, 1))).toEqual({ fast: 1, oneByOne: 2 });
  });

  it('at each read within a task', async () => {
    expect(await inBothModes((mode) => distinctLists(mode, '- probe:', 3))).toEqual({ fast: 1, oneByOne: 3 });
  });

  it('in a scope that no other task has, on which steps could keep what they derive', async () => {
    const distinctScopes = async (mode: Mode): Promise<number> => {
      const scopes = new Set<unknown>();
      const step = probe({
        look: () => ({}),
        plan: (_observed, _args, { vars }) => unchanged(String(scopes.add(vars).size)),
      });
      await applied(await here(), play(twice), { ...mode, steps: [step] });
      return scopes.size;
    };
    expect(await inBothModes(distinctScopes)).toEqual({ fast: 1, oneByOne: 2 });
  });
});

describe('one by one', () => {
  it('equal arguments are checked for each host', async () => {
    const checks = async (mode: Mode, hosts: readonly string[]): Promise<number> => {
      let count = 0;
      const playbook = play('- debug: {msg: same}');
      await applied(await here(), playbook, { ...mode, hosts, onCheckArgs: () => void count++ });
      return count;
    };
    const more = await inBothModes(
      async (mode) => (await checks(mode, ['a', 'b'])) > (await checks(mode, ['a'])),
    );
    expect(more).toEqual({ fast: false, oneByOne: true });
  });

  it('each task queries its facts, and nothing queries them ahead', async () => {
    const queries = async (mode: Mode): Promise<readonly string[]> => {
      const fact = counter();
      let reads = 0;
      const step = probe({
        look: () => ({
          host: ask(fact),
          local: askControl({ key: 'test:local', read: async () => ++reads }),
        }),
        plan: ({ host, local }) => unchanged(`${host} ${local}`),
      });
      const { events } = await applied(await here(), play(twice), { ...mode, steps: [step] });
      return only(events, 'task-finished').map(({ because }) => because);
    };
    expect(await inBothModes(queries)).toEqual({ fast: ['1 1', '1 1'], oneByOne: ['1 1', '2 2'] });
  });

  it('hosts share no result of a query on all hosts', async () => {
    const hosts = ['a', 'b'];
    const queries = async (mode: Mode): Promise<number> => {
      const fact = counter();
      const all = askEach(hosts, fact);
      const step = probe({ look: () => ({ all }), plan: () => unchanged('read') });
      await applied(await here(), play('- probe:'), { ...mode, hosts, steps: [step] });
      return fact.count();
    };
    expect(await inBothModes(queries)).toEqual({ fast: 2, oneByOne: 4 });
  });

  it('queries share no process', async () => {
    const processes = async (mode: Mode): Promise<number> => {
      const where = await here({ log: '' });
      const log = join(where.folder, 'log');
      const before = sh`echo >> ${log}`;
      const about = (subject: string) =>
        ask(
          ofMany({
            key: `test:${subject}`,
            ofMany: { before, each: raw(':'), about: subject },
            parse: () => 0,
          }),
        );
      const step = probe({ look: () => ({ a: about('a'), b: about('b') }), plan: () => unchanged('read') });
      await applied(where, play('- probe:'), { ...mode, steps: [step] });
      return readFileSync(log, 'utf8').length;
    };
    expect(await inBothModes(processes)).toEqual({ fast: 1, oneByOne: 2 });
  });

  it('an apply uses no fact of its plan', async () => {
    const reasons = async (mode: Mode): Promise<unknown> => {
      const where = await here({ file: 'old' });
      const tasks =
        '- {slurp: {src: "{{ playbook_dir }}/file"}, register: it}\n- debug: {msg: "{{ it.content | b64decode }}"}';
      const { run, events } = await opened(where, play(tasks), mode);
      await run.plan();
      writeFileSync(join(where.folder, 'file'), 'new');
      await run.apply();
      return [messagesIn(events).at(-1), only(events, 'look-finished').length];
    };
    expect(await inBothModes(reasons)).toEqual({ fast: ['a: old', 1], oneByOne: ['a: new', 2] });
  });

  it('a change is verified by a query, not by what its wait has derived', async () => {
    const status = async (mode: Mode): Promise<string> => {
      const done: Fact<boolean> = { key: 'test:done', sh: raw(':'), parse: () => false };
      const wait = waitUntil({
        what: 'nothing',
        fact: counter(),
        holds: () => true,
        deadlineMs: 1000,
        tells: { fact: done, from: () => true },
      });
      const step = probe({
        look: () => ({ done: ask(done) }),
        plan: ({ done }) => (done ? unchanged('done') : change('not done', [wait])),
      });
      const { result } = await applied(await here(), play('- probe:'), { ...mode, steps: [step] });
      return result.failed.get('a')?.code ?? result.status;
    };
    expect(await inBothModes(status)).toEqual({ fast: 'changed', oneByOne: 'NOT_CONVERGED' });
  });

  it('each change has one round trip for its facts and one for its actions', async () => {
    const tasks = [1, 2, 3].map((n) => `- copy: {dest: "{{ playbook_dir }}/${n}", content: x}`);
    const { fast = 0, oneByOne } = await inBothModes(async (mode) => {
      const { events } = await applied(await here(), play(tasks.join('\n')), mode);
      return only(events, 'run-finished')[0]?.hosts.a?.roundTrips;
    });
    // Both also query the lock, take it and release it.
    expect(oneByOne).toBe(fast - 1 + 2 * tasks.length);
  });

  it('the preview of a host with nothing to do is not its run', async () => {
    const waves: WaveSource = {
      look: () => new Map(),
      next: async () => ({ verdict: 'waves', waves: [], leftOut: [], strangers: [], failed: [] }),
    };
    const decisions = async (mode: Mode): Promise<readonly string[]> => {
      let count = 0;
      const step = probe({ look: () => ({}), plan: () => unchanged(`decision ${++count}`) });
      const playbook = play('- probe:', 'strategy: rolling');
      const { events } = await applied(await here(), playbook, { ...mode, waves, steps: [step] });
      return only(events, 'task-finished').map(({ because }) => because);
    };
    expect(await inBothModes(decisions)).toEqual({ fast: ['decision 1'], oneByOne: ['decision 2'] });
  });
});

describe('both modes agree', () => {
  it.each([applied, planned])('on the results of a play', async (run) => {
    const tasks = `
- {name: Copy, copy: {dest: "@/real/file", content: "{{ text }}"}, notify: Handler}
- {name: Link, lineinfile: {path: "@/link/file", line: "{{ item }}", create: true}, loop: [one, one, two]}
- {name: Skip, command: "false", loop: [1, 2], when: text == 'other'}
- block:
    - {name: Fail, command: "false"}
  rescue:
    - {name: Set, set_fact: {word: rescued}}
- {name: Show, debug: {msg: "{{ text }}"}}`.replaceAll('@', '{{ playbook_dir }}');
    const keywords = `vars: {text: "{{ word | default('first') }}"}\nhandlers: [{name: Handler, command: "true"}]`;
    const { fast, oneByOne } = await inBothModes(async (mode) => {
      const where = await here({ 'real/other': '' });
      symlinkSync('real', join(where.folder, 'link'));
      const { events, tasks: ended } = await run(where, play(tasks, keywords), mode);
      return [ended, messagesIn(events), only(events, 'task-finished').map((one) => one.knownAfterApply)];
    });
    expect(oneByOne).toEqual(fast);
  });

  it('that hosts which edit one file lose no line', async () => {
    const task =
      '- {lineinfile: {path: "{{ playbook_dir }}/list", line: "{{ inventory_hostname }}"}, delegate_to: a}';
    const hosts = ['a', 'b', 'c'];
    const lines = await inBothModes(async (mode) => {
      const where = await here({ list: '' });
      await applied(where, play(task), { ...mode, hosts });
      return readFileSync(join(where.folder, 'list'), 'utf8').trim().split('\n').sort();
    });
    expect(lines).toEqual({ fast: hosts, oneByOne: hosts });
  });
});
