import { describe, expect, it } from 'vitest';
import { applied, type Desired, here, onHost, only, play } from '../run-here.ts';

/** A host that is down until a task waits for it. */
function startsLate(): Pick<Desired, 'unreachable' | 'onEvent'> {
  const unreachable = ['a'];
  return {
    unreachable,
    onEvent: ({ kind }) => {
      if (kind === 'task-waiting') unreachable.length = 0;
    },
  };
}

const work = '- copy: {dest: "{{ playbook_dir }}/made", content: done}';

describe('a host that is down at the first look', () => {
  it.each([
    ['first', '- wait_for_connection: {timeout: 60}'],
    ['with a delay', '- wait_for_connection: {timeout: 60, delay: 1}'],
    [
      'after tasks that do not need the host',
      `- debug: {msg: starting it}
- command: touch {{ playbook_dir }}/started
  delegate_to: localhost
- pause: {seconds: 0.1}
- set_fact: {ready: soon}
- wait_for_connection:`,
    ],
    ['in a block', '- block:\n    - wait_for_connection:'],
    ['only on this host', '- wait_for_connection:\n  when: inventory_hostname == "a"'],
  ])('is waited for by wait_for_connection: %s', async (_where, tasks) => {
    const where = await here();
    const { result, events } = await applied(where, play(`${tasks}\n${work}`), startsLate());
    expect(only(events, 'host-failed')).toEqual([]);
    expect(result.status).toBe('changed');
    expect(onHost(where, `cat ${where.folder}/made`)).toBe('done');
  });

  it.each([
    ['without such a task', work],
    ['with one that comes after others that need the host', `${work}\n- wait_for_connection:`],
  ])('has failed before the first task %s', async (_where, tasks) => {
    const { result, tasks: told } = await applied(await here(), play(tasks), { unreachable: ['a'] });
    expect(told).toEqual([]);
    expect(result.failed.get('a')?.message).toContain('a is away');
  });

  it('fails with the reason when the time is over', async () => {
    const { result } = await applied(await here(), play('- wait_for_connection: {timeout: 1}'), {
      unreachable: ['a'],
    });
    expect(result.failed.get('a')).toMatchObject({
      code: 'WAIT_TIMED_OUT',
      host: 'a',
      message: expect.stringContaining('a is away'),
    });
  });
});
