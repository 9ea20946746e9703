import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Type } from '@sinclair/typebox';
import { describe, expect, it } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { ask, askControl } from '../../../src/engine/fact.ts';
import { sharesKernel } from '../../../src/engine/hosts/access.ts';
import { change, defineStep, unchanged } from '../../../src/engine/step.ts';
import {
  applied,
  type Here,
  here,
  isIsolated,
  messagesIn,
  onHost,
  only,
  planned,
  play,
} from '../run-here.ts';

/** `@` in a playbook is the directory of the test. */
const at = (tasks: string, keywords?: string) => play(tasks.replaceAll('@', '{{ playbook_dir }}'), keywords);
const read = ({ folder }: Here, name: string) => readFileSync(join(folder, name), 'utf8');
const statuses = (told: { tasks: readonly string[] }) => told.tasks.map((task) => task.split(' ').at(-1));
const trips = (told: Awaited<ReturnType<typeof applied>>) =>
  only(told.events, 'run-finished')[0]?.hosts.a?.roundTrips ?? Number.NaN;

async function prepared(script: string): Promise<Here> {
  const where = await here({ 'real/list': 'one\n' });
  expect(onHost(where, `cd ${where.folder} && ${script} && echo done`)).toBe('done\n');
  return where;
}

const aliases = [
  ['a link to its directory', 'ln -s real other'],
  ['a link to it', 'mkdir other && ln -s ../real/list other/list'],
  ...(isIsolated ? [['a bind mount', 'mkdir other && mount --bind real other']] : []),
];

describe.each(aliases)('a file that is also reached through %s', (_what, script) => {
  const edits = at(`
- lineinfile: {path: "@/other/list", line: two}
- lineinfile: {path: "@/real/list", line: three}
- lineinfile: {path: "@/other/list", line: three}
- lineinfile: {path: "@/real/list", line: two}`);

  it('gets every line, once', async () => {
    const where = await prepared(script);
    expect(statuses(await applied(where, edits))).toEqual(['changed', 'changed', 'unchanged', 'unchanged']);
    expect(read(where, 'real/list')).toBe('one\ntwo\nthree\n');
  });

  it('is put back by a task that had nothing to do at the first look', async () => {
    const where = await prepared(script);
    const told = await applied(
      where,
      at(`
- lineinfile: {path: "@/other/list", line: one, state: absent}
- lineinfile: {path: "@/real/list", line: one}
- shell: cat @/real/list > @/copy`),
    );
    expect(statuses(told)).toEqual(['changed', 'changed', 'changed']);
    expect(read(where, 'copy')).toBe('one\n');
  });

  it('is known after apply in check mode by its second path, and other files stay known', async () => {
    const told = await planned(
      await prepared(script),
      at(`
- lineinfile: {path: "@/other/list", line: two}
- lineinfile: {path: "@/real/list", line: two}
- copy: {dest: "@/real/new", content: x}`),
    );
    const ends = only(told.events, 'task-finished');
    expect(ends.map(({ knownAfterApply }) => knownAfterApply === true)).toEqual([false, true, false]);
  });
});

describe('after an action', () => {
  it('a mode is read again through a hard link', async () => {
    const where = await prepared('chmod 666 real/list && ln real/list hard');
    await applied(
      where,
      at(`- file: {path: "@/hard", mode: "0600"}\n- file: {path: "@/real/list", mode: "0666"}`),
    );
    expect(statSync(join(where.folder, 'hard')).mode & 0o777).toBe(0o666);
  });

  it('a task is not refused for what the action has provided', async () => {
    const where = await prepared('ln -s real other');
    const told = await applied(
      where,
      at(`- copy: {dest: "@/real/new", content: "a\\n"}\n- lineinfile: {path: "@/other/new", line: b}`),
    );
    expect(statuses(told)).toEqual(['changed', 'changed']);
    expect(read(where, 'real/new')).toBe('a\nb\n');
  });

  it('a task that now fails stops the changes after it', async () => {
    const where = await prepared('true');
    const told = await applied(
      where,
      at(
        `- command: rm @/real/list\n- lineinfile: {path: "@/real/list", line: one}\n- command: touch @/late`,
      ),
    );
    expect(statuses(told)).toEqual(['changed', 'failed']);
    expect(existsSync(join(where.folder, 'late'))).toBe(false);
  });

  it('that fails, no later task is reported, not even as unchanged or skipped', async () => {
    const told = await applied(
      await prepared('true'),
      at(
        `- command: "false"\n- lineinfile: {path: "@/real/list", line: one}\n- {command: "true", when: false}`,
      ),
    );
    expect(statuses(told)).toEqual(['failed']);
  });

  it('a template file sees its registered result', async () => {
    const where = await here({ 'out.j2': '{{ said.stdout }}\n' });
    await applied(
      where,
      at(`- {command: echo new, register: said}\n- template: {src: out.j2, dest: "@/out"}`),
    );
    expect(read(where, 'out')).toBe('new\n');
  });

  it('a lookup reads the file that it has written', async () => {
    const where = await prepared('true');
    await applied(
      where,
      at(
        `- shell: echo two > @/real/list\n- copy: {dest: "@/out", content: "{{ lookup('file', 'real/list') }}"}`,
      ),
    );
    expect(read(where, 'out')).toBe('two');
  });

  it.each([
    ['a local connection', () => true as const],
    ['its boot id', sharesKernel],
  ])(
    'on a host that %s shows to be the control node, a source is read again',
    async (_how, isControlNode) => {
      const where = await prepared('true');
      const tasks = at(`- shell: echo two > @/real/list\n- copy: {src: real/list, dest: "@/out"}`);
      await applied(where, tasks, { isControlNode });
      expect(read(where, 'out')).toBe('two\n');
    },
  );

  it('on the control node, its files are read again', async () => {
    const where = await prepared('true');
    await applied(
      where,
      at(
        `- {copy: {dest: "@/made", content: x}, delegate_to: localhost}\n- copy: {src: made, dest: "@/out"}`,
      ),
    );
    expect(read(where, 'out')).toBe('x');
  });

  it('in an earlier play, other hosts query their facts again', async () => {
    const where = await prepared('true');
    const first = at('- command: rm @/real/list').replace('hosts: all', 'hosts: b');
    const second = at(`- copy: {dest: "@/real/list", content: "one\\n"}`).replace('hosts: all', 'hosts: a');
    const told = await applied(where, first + second, { hosts: ['a', 'b'] });
    expect(statuses(told)).toEqual(['changed', 'changed']);
  });
});

describe('tasks that several hosts delegate to one', () => {
  const hosts = ['a', 'b', 'c', 'd'];

  it('lose no line of a shared file, and have all ended before the next task', async () => {
    const where = await prepared('true');
    const told = await applied(
      where,
      at(`
- {lineinfile: {path: "@/real/list", line: "{{ inventory_hostname }}"}, delegate_to: localhost}
- debug: {msg: "{{ lookup('file', 'real/list').split() | sort | join }}"}`),
      { hosts },
    );
    expect(messagesIn(told.events).toSorted()).toEqual(hosts.map((host) => `${host}: abcdone`));
  });

  it('still keep to --forks', async () => {
    const where = await here({ 'done/.keep': '' });
    const tasks = at(`- command: touch @/done/{{ inventory_hostname }}\n- {ping: , delegate_to: localhost}`);
    const doneAtStart: number[] = [];
    await applied(where, tasks, {
      hosts,
      forks: 1,
      onEvent: (event) => {
        if (event.kind === 'task-started' && event.step === 'command')
          doneAtStart.push(readdirSync(join(where.folder, 'done')).length - 1);
      },
    });
    expect(doneAtStart).toEqual([0, 1, 2, 3]);
  });
});

describe('a step without `touches`', () => {
  const append = defineStep({
    name: 'append',
    summary: 'A file has one more line.',
    args: Type.Object({ path: Type.String(), to: Type.Integer() }),
    examples: ['- append: {path: /a, to: 1}'],
    look: ({ path, to }) => ({
      lines: ask({ key: `lines:${to}`, sh: sh`wc -l < ${path}`, parse: ({ stdout }) => Number(stdout) }),
      pinned: askControl({ key: 'pinned', lasts: 'run', read: async () => reads.push('pinned') }),
    }),
    plan: ({ lines }, { path, to }) =>
      lines >= to
        ? unchanged('long enough')
        : change('too short', [{ kind: 'run', what: 'append', script: sh`seq ${to - lines} >> ${path}` }]),
  });
  const reads: string[] = [];

  it('decides on fresh facts, and a download is still made once', async () => {
    const where = await prepared('true');
    const tasks = at([2, 4, 3].map((to) => `- append: {path: "@/real/list", to: ${to}}`).join('\n'));
    expect(statuses(await applied(where, tasks, { steps: [append] }))).toEqual([
      'changed',
      'changed',
      'unchanged',
    ]);
    expect(read(where, 'real/list')).toBe('one\n1\n1\n2\n');
    expect(reads).toEqual(['pinned']);
  });
});

describe('round trips', () => {
  const many = (count: number, task: (index: number) => string) =>
    at(Array.from({ length: count }, (_, index) => task(index)).join('\n'));

  it('are as few for twenty commands and files in turn as for one of each', async () => {
    const pair = (index: number) => `- command: mkdir @/d${index}\n- copy: {dest: "@/f${index}", content: x}`;
    expect(trips(await applied(await here(), many(20, pair)))).toBe(
      trips(await applied(await here(), many(1, pair))),
    );
  });

  it('do not grow with the unchanged tasks after a change', async () => {
    const tasks = (index: number) =>
      index === 0 ? '- command: "true"' : `- file: {path: "@/absent${index}", state: absent}`;
    expect(trips(await applied(await here(), many(40, tasks)))).toBe(
      trips(await applied(await here(), many(1, tasks))),
    );
  });

  it('are at most two for each task if every prediction is wrong', async () => {
    const where = await prepared('for n in $(seq 0 19); do ln -s real l$n; done');
    const told = await applied(
      where,
      many(20, (index) => `- lineinfile: {path: "@/l${index}/list", line: n${index}}`),
    );
    expect(read(where, 'real/list').trimEnd().split('\n')).toHaveLength(21);
    expect(trips(told)).toBeLessThanOrEqual(3 + 2 * 20);
  });
});

describe('check mode', () => {
  const inDoubt = async (tasks: string, script = 'true') =>
    only((await planned(await prepared(script), at(tasks))).events, 'task-finished').map(
      ({ status, knownAfterApply }) => (knownAfterApply === true ? 'in doubt' : status),
    );

  it('knows the files outside of a directory that it would remove or create', async () => {
    const tasks = `
- file: {path: "@/gone", state: absent}
- file: {path: "@/new/deep", state: directory}
- lineinfile: {path: "@/real/list", line: one}
- file: {path: "@/gone/inner", state: absent}`;
    expect(await inDoubt(tasks, 'mkdir -p gone/inner')).toEqual([
      'would-change',
      'would-change',
      'unchanged',
      'in doubt',
    ]);
  });

  it('follows a link that it would make', async () => {
    const tasks = `
- file: {src: "@/real/list", dest: "@/soft", state: link}
- file: {path: "@/real/list", mode: "0600"}
- stat: {path: "@/soft", follow: true}`;
    expect((await inDoubt(tasks)).at(-1)).toBe('in doubt');
  });

  it('does not refuse to start a unit that it would write', async () => {
    const tasks = `
- copy: {dest: "@/systemd/system/fleet-test.service", content: x}
- systemd: {name: fleet-test, state: started}`;
    expect(await inDoubt(tasks, 'mkdir -p systemd/system')).toEqual(['would-change', 'in doubt']);
  });

  it('does not refuse to start a unit whose own task it cannot decide', async () => {
    const tasks = `
- file: {path: "@/systemd/system/below", state: directory}
- copy: {dest: "@/systemd/system/fleet-test.service", content: x}
- systemd: {name: fleet-test, state: started}`;
    expect(await inDoubt(tasks)).toEqual(['would-change', 'in doubt', 'in doubt']);
  });

  it('knows the other files after a template that it cannot decide', async () => {
    const tasks = `
- lineinfile: {path: "@/other/list", line: two}
- template: {src: real/list, dest: "@/real/list"}
- copy: {dest: "@/real/new", content: x}`;
    expect(await inDoubt(tasks, 'ln -s real other')).toEqual(['would-change', 'in doubt', 'would-change']);
  });

  it('runs a task with check_mode: false on the facts of the host, not on planned ones', async () => {
    const where = await prepared('true');
    await planned(
      where,
      at(
        `- lineinfile: {path: "@/real/list", line: two}\n- {lineinfile: {path: "@/real/list", line: three}, check_mode: false}`,
      ),
    );
    expect(read(where, 'real/list')).toBe('one\nthree\n');
  });
});
