import { describe, expect, it } from 'vitest';
import { applied, here, messagesIn, planned, play } from '../run-here.ts';

const hosts = ['a', 'b'];
const of = (host: string, told: Awaited<ReturnType<typeof applied>>) =>
  messagesIn(told.events).flatMap((line) => (line.startsWith(`${host}: `) ? [line.slice(3)] : []));
const show = '- debug: {msg: "{{ x }}"}';

// The expected values are those of ansible-core 2.14.
describe('a variable that an earlier task has read', () => {
  it.each([
    ['set_fact', '- set_fact: {y: new}', "y | default('old')"],
    ['register', '- {command: echo new, register: y}', "y.stdout | default('old')"],
    ['include_vars', '- include_vars: more.yml', "y | default('old')"],
    ['vars of the task', '', "y | default('old')"],
    [
      'set_fact of another host',
      "- {set_fact: {y: new}, when: inventory_hostname == 'a'}",
      "hostvars.a.y | default('old')",
    ],
    [
      'facts that another host delegates',
      "- {set_fact: {y: new}, delegate_to: b, delegate_facts: true, when: inventory_hostname == 'a'}",
      "hostvars.b.y | default('old')",
    ],
    ['a changed file', '- copy: {dest: "{{ playbook_dir }}/text", content: new}', "lookup('file', 'text')"],
  ])('follows %s', async (_what, between, expression) => {
    const where = await here({ 'more.yml': 'y: new\n', text: 'old' });
    const again = between === '' ? '- {debug: {msg: "{{ x }}"}, vars: {y: new}}' : `${between}\n${show}`;
    const playbook = play(`${show}\n${again}`, `vars: {x: "{{ ${expression} }}"}`);
    const together = expression.startsWith('lookup') ? ['b'] : hosts;
    expect(of('b', await applied(where, playbook, { hosts: together }))).toEqual(['old', 'new']);
  });

  it('loses the vars of the task before', async () => {
    const tasks = `- {debug: {msg: "{{ x }}"}, vars: {y: new}}\n${show}`;
    const told = await applied(await here(), play(tasks, `vars: {x: "{{ y | default('old') }}"}`));
    expect(of('a', told)).toEqual(['new', 'old']);
  });

  it('is drawn again if it is random', async () => {
    const playbook = play(`${show}\n${show}\n${show}`, 'vars: {x: "{{ 2000000000 | random }}"}');
    for (const run of [applied, planned])
      expect(new Set(of('a', await run(await here(), playbook))).size).toBe(3);
  });

  it('loses the facts that meta clears', async () => {
    const tasks = `- setup: {gather_subset: [min]}\n${show}\n- meta: clear_facts\n${show}`;
    const told = await applied(
      await here(),
      play(tasks, `vars: {x: "{{ ansible_system | default('none') }}"}`),
    );
    expect(of('a', told)).toEqual(['Linux', 'none']);
  });

  it('follows the failure that a rescue sees', async () => {
    const tasks = `- block:\n  ${show}\n  - fail: {msg: broken}\n  rescue:\n  ${show}`;
    const vars = `vars: {x: "{{ ansible_failed_result.msg | default('well') }}"}`;
    expect(of('a', await applied(await here(), play(tasks, vars)))).toEqual(['well', 'broken']);
  });
});

describe('a variable that an earlier play has read', () => {
  const named = (name: string, tasks: string, keywords: string) =>
    play(tasks, keywords).replace('name: Play', `name: ${name}`);
  const reading = (expression: string) => `vars: {x: "{{ ${expression} }}"}`;
  const y = reading("y | default('old')");
  const withY = (value: string) => `vars: {x: "{{ y }}", y: ${value}}`;

  it.each([
    ['the name of the play', reading('ansible_play_name'), undefined, ['First', 'Second']],
    ['that name in `vars`', reading("vars['ansible_play_' ~ 'name']"), undefined, ['First', 'Second']],
    ['other vars', withY('old'), withY('new'), ['old', 'new']],
    ['vars that are gone', 'vars: {x: "{{ y | default(\'old\') }}", y: new}', y, ['new', 'old']],
    ['vars_files', y, `${y}\nvars_files: ["{{ inventory_hostname }}.yml"]`, ['old', 'new']],
    ['the end of vars_files', `${y}\nvars_files: ["{{ inventory_hostname }}.yml"]`, y, ['new', 'old']],
    [
      'another batch',
      reading('ansible_play_batch | join'),
      `${reading('ansible_play_batch | join')}\nserial: 1`,
      ['ab', 'b'],
    ],
  ])('follows %s', async (_what, first, second = first, expected) => {
    const playbook = named('First', show, first) + named('Second', show, second);
    for (const run of [applied, planned]) {
      const where = await here({ 'a.yml': 'y: new\n', 'b.yml': 'y: new\n' });
      expect(of('b', await run(where, playbook, { hosts }))).toEqual(expected);
    }
  });

  it('has the name of the play in which it is first read', async () => {
    const vars = reading('ansible_play_name');
    const playbook = named('First', '- debug: {msg: hello}', vars) + named('Second', show, vars);
    expect(of('a', await applied(await here(), playbook))).toEqual(['hello', 'Second']);
  });
});

describe('arguments that another task had', () => {
  it('tell 1.0 from 1', async () => {
    const where = await here();
    const write = (content: string) =>
      `- copy: {dest: "{{ playbook_dir }}/text", content: ${content}}\n- debug: {msg: "is {{ lookup('file', 'text') }}"}`;
    const told = await applied(where, play([write('1'), write('1.0'), write('1')].join('\n')));
    expect(of('a', told)).toEqual(['is 1', 'is 1.0', 'is 1']);
  });
});

describe('plays with the same variables', () => {
  it('each look at the file that their name stands for', async () => {
    const tasks =
      '- {stat: {path: "{{ playbook_dir }}/{{ ansible_play_name }}"}, register: it}\n- debug: {msg: "is {{ it.stat.exists }}"}';
    const playbook = play(tasks) + play(tasks).replace('name: Play', 'name: Other');
    expect(of('a', await applied(await here({ Other: '' }), playbook))).toEqual(['is False', 'is True']);
  });
});
