import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { here, planned, play } from '../run-here.ts';

const mark = 'shell: "touch @/performed", check_mode: false';
const handler = `handlers: [{name: h, ${mark}}]`;
const command = '{command: "true", register: r}';
const newFile = 'copy: {dest: "@/new", content: x}';

/** Whether check mode has run the task with `check_mode: false`. */
async function performs(tasks: string, keywords = ''): Promise<boolean> {
  const where = await here({ old: 'x', 'marks.yml': `- {${mark}}`.replace('@', '{{ playbook_dir }}') });
  await planned(where, play(tasks, keywords).replaceAll('@', '{{ playbook_dir }}'), { hosts: ['a', 'b'] });
  return existsSync(join(where.folder, 'performed'));
}

describe('check mode performs a task with check_mode: false', () => {
  it.each([
    ['after a command whose result is shown', `- ${command}\n- debug: {var: r}\n- {${mark}}`],
    [
      'after a task that is known only after apply',
      `- file: {path: "@/d", state: directory}\n- copy: {dest: "@/d/f", content: x}\n- {${mark}}`,
    ],
    [
      'after a check of a command that Ansible passes',
      `- ${command}\n- {fail: , when: r.rc != 0}\n- {${mark}}`,
    ],
    [
      'after an assertion that Ansible passes',
      `- {${newFile}, register: r}\n- assert: {that: [r is changed]}\n- {${mark}}`,
    ],
    [
      'on a result that has replaced that of a command',
      `- ${command}\n- {ping: , register: r}\n- {${mark}, when: r.ping == 'pong'}`,
    ],
    ['as the handler of a file that differs', `- {${newFile}, notify: h}`],
    ['as the handler of a command with creates', '- {command: {cmd: "true", creates: "@/new"}, notify: h}'],
    ['as the handler of a file that is touched', '- {file: {path: "@/old", state: touch}, notify: h}'],
    ['as the handler of a command that runs', '- {command: "true", check_mode: false, notify: h}'],
    ['as a handler that a command notifies too', `- {${newFile}, notify: h}\n- {command: "true", notify: h}`],
    ['on a fact as it is', `- {stat: {path: "@/old"}, register: s}\n- {${mark}, when: s.stat.exists}`],
  ])('%s', async (_when, tasks) => {
    expect(await performs(tasks, handler)).toBe(true);
  });
});

it('check mode finishes a task on all hosts, although it ends the play on the first', async () => {
  const task = `- {shell: "[ {{ inventory_hostname }} = b ] && touch @/performed", check_mode: false}`;
  expect(await performs(task, 'any_errors_fatal: true\nstrategy: free')).toBe(true);
});

it.each([
  ['linear', ['a']],
  ['free', ['a', 'b']],
])('with %s and max_fail_percentage, check mode shows the failures of %j', async (strategy, failed) => {
  const tasks = `- {fail: , when: inventory_hostname == 'a'}\n- fail:`;
  const playbook = play(tasks, `strategy: ${strategy}\nmax_fail_percentage: 0`);
  const { result } = await planned(await here(), playbook, { hosts: ['a', 'b'] });
  expect([...result.failed.keys()]).toEqual(failed);
});

describe('check mode only shows a task with check_mode: false', () => {
  const predicted = `- {${newFile}}\n- {stat: {path: "@/new"}, register: s}`;

  it.each([
    ['as the handler of a command', '- {command: "true", notify: h}', handler],
    ['as the handler of a loop of commands', '- {shell: "true", loop: [1, 2], notify: h}', handler],
    ['as the handler of raw with changed_when', '- {raw: "true", changed_when: true, notify: h}', handler],
    ['as the handler of fetch', '- {fetch: {src: "@/old", dest: "@/copies"}, notify: h}', handler],
    [
      'as the handler of a task that reads a command',
      `- ${command}\n- {${newFile}, when: r is changed, notify: h}`,
      handler,
    ],
    [
      'as the handler of a change that only follows from another',
      '- file: {path: "@/old", state: absent}\n- {copy: {dest: "@/old", content: x}, notify: h}',
      handler,
    ],
    [
      'as the handler of a handler of a command',
      '- {command: "true", notify: first}',
      `handlers: [{name: first, ${newFile}, notify: h}, {name: h, ${mark}}]`,
    ],
    [
      'in a handler that includes it',
      '- {command: "true", notify: h}',
      'handlers: [{name: h, include_tasks: marks.yml}]',
    ],
    [
      'after an edit of a file that is only predicted',
      `- {${newFile}}\n- lineinfile: {path: "@/new", line: y}\n- {${mark}}`,
      '',
    ],
    ['on a predicted fact', `${predicted}\n- {${mark}, when: s.stat.exists}`, ''],
    [
      'on a variable that was set from a predicted fact',
      `${predicted}\n- {set_fact: {is_there: true}, when: s.stat.exists}\n- {${mark}, when: is_there is defined}`,
      '',
    ],
    [
      'in an include on a predicted fact',
      `${predicted}\n- {include_tasks: marks.yml, when: s.stat.exists}`,
      '',
    ],
    [
      'after an end_host that reads a command',
      `- ${command}\n- {meta: end_host, when: r is skipped}\n- {${mark}}`,
      '',
    ],
    ['after an assert that reads a command', `- ${command}\n- assert: {that: r is changed}\n- {${mark}}`, ''],
    [
      'after a failure with any_errors_fatal',
      `- {fail: , when: inventory_hostname == 'b'}\n- {${mark}}`,
      'any_errors_fatal: true\nstrategy: free',
    ],
    [
      'after too many failures',
      `- {fail: , when: inventory_hostname == 'b'}\n- {${mark}}`,
      'max_fail_percentage: 0\nstrategy: free',
    ],
    [
      'in the rescue of a predicted failure',
      `- file: {path: "@/old", state: absent}\n- {block: [{lineinfile: {path: "@/old", line: x}}], rescue: [{${mark}}]}`,
      '',
    ],
  ])('%s', async (_when, tasks, keywords) => {
    expect(await performs(tasks, keywords)).toBe(false);
  });
});
