import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { applied, type Here, here, messagesIn, only, play, type Told } from '../run-here.ts';

const hosts = ['a', 'b', 'c'];

/** `@` in a playbook is the directory of the test, and `HOST` the name of the host. */
const at = (tasks: string, keywords?: string) =>
  play(tasks.replaceAll('@', '{{ playbook_dir }}').replaceAll('HOST', '{{ inventory_hostname }}'), keywords);
const logOf = ({ folder }: Here) => readFileSync(join(folder, 'log'), 'utf8').trim().split('\n');
const on = (host: string) => `when: inventory_hostname == '${host}'`;
const trips = ({ events }: Told) =>
  Object.values(only(events, 'run-finished')[0]?.hosts ?? {}).map(({ roundTrips }) => roundTrips);
const times = (count: number, task: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => task(index)).join('\n');

/** `a` needs longer than the others. */
const slowOnA = (text: string) => `- shell: '[ HOST != a ] || sleep 0.2; echo ${text} >> @/log'`;

describe.each([
  ['other machines', undefined],
  ['the control node', () => true as const],
])('linear, on %s', (_where, isControlNode) => {
  it('ends a task on all hosts before the next begins', async () => {
    const where = await here();
    await applied(where, at(`${slowOnA('one')}\n${slowOnA('two')}`), { hosts, isControlNode });
    expect(logOf(where)).toEqual(['one', 'one', 'one', 'two', 'two', 'two']);
  });

  it('decides a task on what another host has changed before it', async () => {
    const where = await here({ kept: 'old', removed: 'same' });
    const tasks = `
- {shell: 'sleep 0.2; printf new > @/kept; rm @/removed', ${on('a')}}
- {name: kept, copy: {dest: "@/kept", content: new}, ${on('b')}}
- {name: removed, copy: {dest: "@/removed", content: same}, ${on('c')}}`;
    const told = await applied(where, at(tasks), { hosts, isControlNode });
    expect(told.tasks).toEqual(expect.arrayContaining(['b kept unchanged', 'c removed changed']));
  });

  it('needs one round trip for tasks that change nothing', async () => {
    const where = await here({ same: 'x' });
    const told = await applied(where, at(times(20, () => '- copy: {dest: "@/same", content: x}')), {
      hosts,
      isControlNode,
    });
    expect(trips(told)).toEqual([1, 1, 1]);
  });

  it.each([
    ['plain tasks', times(20, (n) => `- stat: {path: "@/${n}"}`)],
    ['a loop', '- {stat: {path: "@/{{ item }}"}, loop: "{{ range(20) | list }}"}'],
    ['includes', times(10, (n) => `- {include_tasks: look.yml, vars: {name_: n${n}}}`)],
    [
      'blocks',
      times(10, (n) => `- {block: [{stat: {path: "@/${n}"}}], always: [{stat: {path: "@/x${n}"}}]}`),
    ],
    [
      'results that are read',
      times(10, (n) => `- {stat: {path: "@/${n}"}, register: r${n}}\n- {fail: , when: r${n}.stat.exists}`),
    ],
  ])('after a change on one host, the others query once for %s', async (_what, stretch) => {
    const where = await here({ 'look.yml': '- stat: {path: "{{ playbook_dir }}/{{ name_ }}"}\n' });
    const told = await applied(where, at(`- {command: "true", ${on('a')}}\n${stretch}`), {
      hosts,
      isControlNode,
    });
    expect(told.result.status).toBe('changed');
    expect(trips(told).slice(1)).toEqual([2, 2]);
  });

  it.each([
    ['command', () => '- command: "true"'],
    ['copy', (n: number) => `- copy: {dest: "@/HOST-${n}", content: x}`],
    ['lineinfile on one file', (n: number) => `- lineinfile: {path: "@/HOST", line: l${n}, create: true}`],
    [
      'a command and an edit of its file',
      (n: number) =>
        n % 2 === 0 ? `- shell: echo x > @/HOST-${n}` : `- lineinfile: {path: "@/HOST-${n - 1}", line: y}`,
    ],
    [
      'a directory and a file in it',
      (n: number) =>
        n % 2 === 0
          ? `- file: {path: "@/HOST-${n}", state: directory}`
          : `- copy: {dest: "@/HOST-${n - 1}/file", content: x}`,
    ],
  ])('a further change costs one round trip: %s', async (_what, task) => {
    const run = async (count: number) =>
      trips(await applied(await here(), at(times(count, task)), { hosts: ['a', 'b'], isControlNode }));
    const few = await run(2);
    expect(await run(8)).toEqual(few.map((count) => count + 6));
  });
});

describe('linear', () => {
  it('sends the changes of the only host that is left together', async () => {
    const run = async (count: number) => {
      const tasks = `- {meta: end_host, ${on('b')}}\n${times(count, () => '- command: "true"')}`;
      return trips(await applied(await here(), at(tasks), { hosts: ['a', 'b'] }));
    };
    expect(await run(10)).toEqual(await run(1));
  });

  it('runs different included files one after the other, and equal ones together', async () => {
    const log = (text: string) => `- shell: echo ${text} >> {{ playbook_dir }}/log\n`;
    const where = await here({ 'x.yml': log('x1') + log('x2'), 'y.yml': log('y1') });
    const tasks = `- include_tasks: "{{ 'y' if inventory_hostname == 'b' else 'x' }}.yml"`;
    await applied(where, at(tasks), { hosts });
    expect(logOf(where)).toEqual(['x1', 'x1', 'x2', 'x2', 'y1']);
  });

  it('runs a rescue after the other hosts have finished the block, and the always on all together', async () => {
    const where = await here();
    const tasks = `
- block:
  - {fail: , ${on('b')}}
  ${slowOnA('block')}
  rescue:
  - shell: sleep 0.2; echo rescue >> @/log
  always:
  - shell: echo always >> @/log`;
    await applied(where, at(tasks), { hosts });
    expect(logOf(where)).toEqual(['block', 'block', 'rescue', 'always', 'always', 'always']);
  });

  it('ends a handler on all hosts before the next begins, also on a host that has failed', async () => {
    const where = await here();
    const handlers = `force_handlers: true
handlers:
  - {name: one, listen: all, shell: '[ {{ inventory_hostname }} != a ] || sleep 0.2; echo one >> {{ playbook_dir }}/log'}
  - {name: two, listen: all, shell: 'echo two >> {{ playbook_dir }}/log'}`;
    const tasks = `- {command: "true", notify: all}\n- {fail: , ${on('c')}}\n${slowOnA('task')}`;
    await applied(where, at(tasks, handlers), { hosts });
    expect(logOf(where)).toEqual(['task', 'task', 'one', 'one', 'one', 'two', 'two', 'two']);
  });

  it.each([
    ['throttle', 'throttle: 1', undefined],
    ['one fork', '', 1],
  ])('with %s takes the hosts in their order, one at a time', async (_what, keywords, forks) => {
    const where = await here();
    const task = `- shell: 'echo HOST >> @/log; [ HOST != a ] || sleep 0.1; echo HOST >> @/log'`;
    await applied(where, at(`${task}\n${task}`, keywords), { hosts, forks });
    expect(logOf(where).join('')).toBe('aabbccaabbcc');
  });

  it('shows a task the hostvars and the hosts from before it', async () => {
    const tasks = `
- set_fact: {value: old}
- set_fact: {value: new, seen: "{{ hostvars.a.value }} {{ ansible_play_hosts | join }}"}
  failed_when: inventory_hostname == 'b'
- debug: {msg: "{{ seen }}, then {{ hostvars.a.value }} {{ ansible_play_hosts | join }}"}`;
    const told = await applied(await here(), at(tasks), { hosts, forks: 1 });
    expect(messagesIn(told.events)).toEqual(['a: old abc, then new ac', 'c: old abc, then new ac']);
  });

  it.each(['any_errors_fatal: true', 'max_fail_percentage: 0'])(
    'with %s and one fork, all hosts still run the task that fails on the first',
    async (keyword) => {
      const told = await applied(await here(), at(`- {fail: , ${on('a')}}\n- ping:`, keyword), {
        hosts,
        forks: 1,
      });
      expect(told.tasks).toEqual(['a fail failed', 'b fail skipped', 'c fail skipped']);
    },
  );

  it('fails the hosts that any_errors_fatal ends, if the failure itself is rescued', async () => {
    const where = await here({
      'risky.yml': '- {block: [{fail: , any_errors_fatal: true}], rescue: [{debug: {msg: rescued}}]}\n',
    });
    const told = await applied(where, at(`- {include_tasks: risky.yml, ${on('a')}}\n- debug: {msg: end}`), {
      hosts,
    });
    expect(messagesIn(told.events)).toEqual(['a: rescued', 'a: end']);
    expect([...told.result.failed.keys()]).toEqual(['b', 'c']);
  });

  it('keeps the failure of a host whose always another host ends', async () => {
    const tasks = `- {block: [{fail: , ${on('b')}}], always: [{meta: end_play}]}`;
    expect([...(await applied(await here(), at(tasks), { hosts })).result.failed.keys()]).toEqual(['b']);
  });

  it('ends a rollout at a batch whose only host is unreachable', async () => {
    const told = await applied(await here(), at('- ping:', 'serial: 1'), { hosts, unreachable: ['b'] });
    expect(told.tasks).toEqual(['a ping unchanged']);
  });
});

describe.each(['free', 'host_pinned'])('strategy: %s', (strategy) => {
  const keywords = `strategy: ${strategy}`;

  it('lets a host overtake another, also through includes and a task that reads hostvars', async () => {
    const where = await here({ 'inner.yml': '- debug: {msg: "{{ hostvars.a.late | default(0) }}"}\n' });
    const tasks = `
- {wait_for: {path: "@/ahead", timeout: 20}, ${on('a')}}
- include_tasks: inner.yml
- {file: {path: "@/ahead", state: touch}, ${on('b')}}`;
    expect((await applied(where, at(tasks, keywords), { hosts })).result.status).toBe('changed');
  });

  it('runs run_once on the first host, after all have come, also in an include and with one fork', async () => {
    const where = await here({
      'once.yml':
        "- {shell: 'echo {{ inventory_hostname }} | tee -a {{ playbook_dir }}/log', run_once: true, register: r}\n",
    });
    const tasks = `${slowOnA('before')}\n- include_tasks: once.yml\n- debug: {msg: "{{ r.stdout }}"}`;
    const told = await applied(where, at(tasks, keywords), { hosts, forks: strategy === 'free' ? 3 : 1 });
    expect(logOf(where)).toEqual(['before', 'before', 'before', 'a']);
    expect(messagesIn(told.events).toSorted()).toEqual(['a: a', 'b: a', 'c: a']);
  });

  it('shows the next task what a delegated one has set', async () => {
    const tasks = `
- {shell: sleep 0.2, ${on('c')}}
- {set_fact: {leader: c}, delegate_to: a, delegate_facts: true, ${on('c')}}
- {debug: {msg: "{{ leader }}"}, ${on('a')}}`;
    expect(messagesIn((await applied(await here(), at(tasks, keywords), { hosts })).events)).toEqual([
      'a: c',
    ]);
  });

  it('begins no task after max_fail_percentage is exceeded', async () => {
    const tasks = `- {shell: sleep 0.2; false, ${on('a')}}\n- debug: {msg: late}`;
    const told = await applied(await here(), at(tasks, `${keywords}\nmax_fail_percentage: 0`), { hosts });
    expect(messagesIn(told.events)).toEqual([]);
  });
});
