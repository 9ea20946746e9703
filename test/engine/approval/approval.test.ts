import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { argumentsOf } from '../../../src/ansible/steps/arguments.ts';
import { sh } from '../../../src/core/shell.ts';
import { Approval } from '../../../src/engine/approval/approval.ts';
import { change, defineStep } from '../../../src/engine/step.ts';
import { forcedVolumesIn } from '../../../src/k3s/node/pod-volumes.ts';
import { here, only, opened, planned, play, tasksIn } from '../run-here.ts';

const remove = (name: string, more = '') =>
  `- name: Remove ${name}\n  file: {path: "{{ playbook_dir }}/${name}", state: absent}\n${more}`;
const make = (name: string) => `- name: Make ${name}\n  command: touch {{ playbook_dir }}/${name}\n`;

async function approved(files: Record<string, string>, tasks: string, desired = {}) {
  const where = await here(files);
  const { run, events } = await opened(where, play(tasks), desired);
  await run.plan();
  const planLength = events.length;
  const result = await run.apply(new Approval(events));
  const has = (name: string) => existsSync(join(where.folder, name));
  return { result, has, events: events.slice(planLength) };
}

describe('an approved run', () => {
  test('does what its plan named, and says so when it begins', async () => {
    const { result, has, events } = await approved({ old: '' }, remove('old'));
    expect([result.status, has('old')]).toEqual(['changed', false]);
    expect(only(events, 'task-started')[0]?.dangers).toEqual([
      {
        kind: 'removes',
        subject: { type: expect.any(String), values: [expect.stringMatching(/\/old$/)] },
        what: expect.stringContaining('/old'),
      },
    ]);
  });

  test('stops before a removal that its plan did not name', async () => {
    const { result, has, events } = await approved(
      { old: '' },
      make('late') + remove('old') + remove('late') + make('after'),
    );
    expect(result.failed.get('a')).toMatchObject({ code: 'DANGER_NOT_PLANNED' });
    expect(result.failed.get('a')?.message).toContain('/late');
    expect(tasksIn(events)).toEqual(['a Make late changed', 'a Remove old changed', 'a Remove late failed']);
    expect(['old', 'late', 'after'].map(has)).toEqual([false, true, false]);
  });

  test('stops before a command that only the run has worked out', async () => {
    const { result, has } = await approved(
      { data: '' },
      `- command: echo rm\n  register: program\n- command: "{{ program.stdout }} {{ playbook_dir }}/data"\n`,
    );
    expect([result.failed.get('a')?.code, has('data')]).toEqual(['DANGER_NOT_PLANNED', true]);
  });

  test('does not stop for a removal that it only expected from outdated facts', async () => {
    const where = await here({ old: '' });
    const old = join(where.folder, 'old');
    const { run } = await opened(
      where,
      play(`- command: mv ${old} ${old}.moved\n  register: moved\n${remove('old')}`),
    );
    expect((await run.apply(new Approval([]))).status).toBe('changed');
  });

  test('lets a rescue undo its block', async () => {
    const { result, has } = await approved(
      {},
      `- block:\n    - command: touch {{ playbook_dir }}/half\n    - command: "false"\n  rescue:\n    - file: {path: "{{ playbook_dir }}/half", state: absent}\n`,
    );
    expect([result.failed.size, has('half')]).toEqual([0, false]);
  });

  test('recognizes a danger that contains a secret', async () => {
    const name = 'Zx81-very-secret';
    const { result, has } = await approved({ [name]: '' }, remove(name).replace(`Remove ${name}`, 'Remove'), {
      secrets: [name],
    });
    expect([result.failed.size, has(name)]).toEqual([0, false]);
  });

  test('removes what the plan said that a task may remove', async () => {
    const { result, has } = await approved(
      { found: '' },
      `- command: echo found\n  register: name\n- file: {path: "{{ playbook_dir }}/{{ name.stdout }}", state: absent}\n`,
    );
    expect([result.failed.size, has('found')]).toEqual([0, false]);
  });
});

describe('an action that deletes data', () => {
  const wipe = defineStep({
    name: 'wipe',
    summary: 'The volume is deleted.',
    args: argumentsOf([], {}),
    examples: ['- wipe:\n'],
    look: () => ({}),
    plan: (_observed, _args, { vars }) =>
      change(
        'it is there',
        [
          { kind: 'run', what: 'begin', script: sh`touch ${`${vars.get('playbook_dir')}/begun`}` },
          {
            kind: 'run',
            what: 'wipe',
            deletesData: ['shop/db'],
            script: sh`rm ${`${vars.get('playbook_dir')}/volume`}`,
          },
        ],
        { imperative: true },
      ),
  });
  const inRescue = '- block:\n    - command: "false"\n  rescue:\n    - wipe:\n';

  test.each([
    ['an approved plan', '- wipe:\n', true],
    ['a run without a plan', '- wipe:\n', false],
    ['a rescue', inRescue, true],
  ])('is refused, with the rest of its change, in %s', async (_, tasks, isPlanned) => {
    const where = await here({ volume: '' });
    const { run, events } = await opened(where, play(tasks), { steps: [wipe] });
    if (isPlanned) await run.plan();
    const { failed } = await run.apply(isPlanned ? new Approval(events) : undefined);
    expect(failed.get('a')).toMatchObject({
      code: 'DATA_WOULD_BE_DELETED',
      message: expect.stringContaining('shop/db'),
    });
    expect(['volume', 'begun'].map((name) => existsSync(join(where.folder, name)))).toEqual([true, false]);
  });

  test('is performed in a run that may delete data', async () => {
    const where = await here({ volume: '' });
    const { run } = await opened(where, play('- wipe:\n'), { steps: [wipe] });
    expect((await run.apply(undefined, true)).status).toBe('changed');
    expect(existsSync(join(where.folder, 'volume'))).toBe(false);
  });
});

test('a loss in the output of a script is a warning, also of one that survives its connection', async () => {
  const unmount = defineStep({
    name: 'unmount',
    summary: 'The volume is unmounted.',
    args: argumentsOf([], {}),
    examples: ['- unmount:\n'],
    look: () => ({}),
    plan: () =>
      change(
        'it is mounted',
        [
          { kind: 'run', what: 'flush', script: sh`true`, warningIn: forcedVolumesIn },
          {
            kind: 'run',
            what: 'force',
            script: sh`echo forced /a`,
            survives: true,
            warningIn: forcedVolumesIn,
          },
        ],
        { imperative: true },
      ),
  });
  const { run, events } = await opened(await here({}), play('- unmount:\n'), { steps: [unmount] });
  expect((await run.apply()).status).toBe('changed');
  expect(only(events, 'warning')).toMatchObject([
    { code: 'VOLUME_NOT_FLUSHED', host: 'a', message: expect.stringMatching(/: \/a$/) },
  ]);
});

test('a task that is known after apply has the dangers that it would have now', async () => {
  const where = await here({ 'data/precious': '' });
  const { events } = await planned(
    where,
    play(`
- file: {path: "{{ playbook_dir }}/data/precious", state: touch}
- name: Replace
  file: {path: "{{ playbook_dir }}/data/../data/precious", state: link, src: /nowhere, force: true}`),
  );
  expect(only(events, 'task-finished').at(-1)).toMatchObject({
    knownAfterApply: true,
    dangers: [{ kind: 'removes', what: expect.stringContaining('precious') }],
  });
});
