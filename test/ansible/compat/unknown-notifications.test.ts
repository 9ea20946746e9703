import { describe, expect, test } from 'vitest';
import { isIsolated, privateRunOfSuite } from '../../engine/run-here.ts';
import { playByFleet } from './playbooks/by-fleet.ts';
import type { PlaybookCase } from './playbooks/playbook-case.ts';
import { notify, role, say } from './playbooks/written-tasks.ts';

const write = (name: string, more = ''): string =>
  `{name: ${name}, copy: {content: x, dest: "{{ out }}/${name}"}${more}}`;
const unknown = `"{{ 'restrat' }}"`;

// Ansible aborts without a recap, so these runs have no outcome to compare.
describe.skipIf(!isIsolated)('a notification without a handler', () => {
  const namespace = privateRunOfSuite();

  async function played(one: PlaybookCase) {
    const { outcome, events } = await playByFleet(one, namespace(), 'other-machines');
    const errors = events.flatMap((event) => (event.kind === 'host-failed' ? [event.error] : []));
    return { ...outcome, errors, warnings: events.filter(({ kind }) => kind === 'warning') };
  }

  test.each(['a', 'web'])('ends the run on %s, and nothing hides it', async (hosts) => {
    const { files, errors } = await played({
      playbook: `- hosts: ${hosts}
  force_handlers: true
  tasks:
    - ${notify('restart')}
    - block:
        - ${write('cause', `, notify: ${unknown}, ignore_errors: true, when: "inventory_hostname == 'a'"`)}
        - ${write('next')}
      rescue: [${write('rescue')}]
      always: [${write('always')}]
  handlers: [${write('restart')}]
- hosts: c
  tasks: [${write('later')}]
`,
    });
    expect(Object.keys(files)).toEqual(['cause']);
    expect(errors).toMatchObject([
      { code: 'PLAYBOOK_HANDLER_UNKNOWN', host: 'a', where: { line: 7 }, fix: "Did you mean 'restart'?" },
    ]);
  });

  test.each([
    ['is not included yet', `${notify('restart')}, {include_role: {name: r}}`],
    ['was skipped', `{include_role: {name: r}, when: false}, ${notify('restart')}`],
    [
      'is known, but an item names another',
      `{include_role: {name: r}}, ${notify('"{{ item }}"', ', loop: [restart, x]')}`,
    ],
  ])('is an error if the role with the handler %s', async (_name, tasks) => {
    const { errors } = await played({
      files: role('r', { handlers: [say('restart')] }),
      playbook: `- hosts: a\n  tasks: [${tasks}]\n`,
    });
    expect(errors).toMatchObject([{ code: 'PLAYBOOK_HANDLER_UNKNOWN' }]);
  });

  test('is an error in check mode, but a warning if the change is only presumed', async () => {
    const checked = (task: string): ReturnType<typeof played> =>
      played({ check: true, playbook: `- hosts: a\n  tasks: [${task}]\n` });
    expect(await checked(write('file', `, notify: ${unknown}`))).toMatchObject({
      failed: ['a'],
      warnings: [],
    });
    expect(await checked(`{command: "true", notify: ${unknown}}`)).toMatchObject({
      failed: [],
      warnings: [{ code: 'PLAYBOOK_HANDLER_UNKNOWN', host: 'a' }],
    });
  });

  test('is not named with no_log', async () => {
    const { errors } = await played({
      playbook: `- hosts: a\n  tasks: [${notify(unknown, ', no_log: true')}]\n`,
    });
    expect(errors).toMatchObject([{ message: expect.not.stringContaining('restrat') }]);
  });
});
