import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { KeyedDigests } from '../../../src/core/secrets/keyed-digest.ts';
import { compareDecisions, type Decision, decisionsOf } from '../../../src/engine/approval/decisions.ts';
import { here, only, planned, play } from '../run-here.ts';

const file = (content: string, more = ''): string =>
  `- name: File\n  copy: {dest: "{{ playbook_dir }}/out", content: "${content}"}${more}`;

async function decided(
  tasks: string,
  { files = {}, digests = new KeyedDigests('salt', 'key') } = {},
): Promise<readonly Decision[]> {
  const { events } = await planned(await here(files), play(tasks), { digests });
  return decisionsOf(events);
}

/** Does the same in the folder of any test. */
const touch = (content: string): string => `- name: Note\n  command: "echo ${content}"`;

describe('the decisions of a plan', () => {
  it('are the same for the same change, whoever plans it', async () => {
    const [first, second] = [await decided(touch('one')), await decided(touch('one'))];
    expect(first).toEqual([
      { host: 'a', play: 'Play', task: 'Note', digest: expect.stringMatching(/^[0-9a-f]{32}$/) },
    ]);
    expect(compareDecisions(first, second)).toEqual([]);
  });

  it('differ if a task does something else, is gone or is new', async () => {
    const before = await decided(`${touch('one')}\n- name: Old\n  command: "true"`);
    const now = await decided(`${touch('two')}\n- name: New\n  command: "true"`);
    expect(compareDecisions(before, now)).toEqual([
      { kind: 'other', host: 'a', play: 'Play', task: 'Note' },
      { kind: 'gone', host: 'a', play: 'Play', task: 'Old' },
      { kind: 'new', host: 'a', play: 'Play', task: 'New' },
    ]);
  });

  it('differ if only a secret does, also with no_log', async () => {
    const folder = await here();
    const digests = new KeyedDigests('salt', 'key');
    const withPassword = async (password: string, more = ''): Promise<readonly Decision[]> => {
      const tasks = file('password: {{ registry_password }}', more);
      const { events } = await planned(folder, play(tasks), {
        vars: { registry_password: password },
        secrets: [password],
        digests,
      });
      return decisionsOf(events);
    };
    for (const more of ['', '\n  no_log: true', '\n  diff: false']) {
      const first = await withPassword('hunter2-first', more);
      expect(compareDecisions(first, await withPassword('hunter2-first', more))).toEqual([]);
      expect(compareDecisions(first, await withPassword('hunter2-second', more))).toHaveLength(1);
    }
  });

  it.each([
    ['a file', ''],
    ['a file whose content is not shown', '\n  diff: false'],
    ['a private file', '\n  args: {mode: "0600"}'],
  ])('differ if %s that is replaced was changed meanwhile', async (_, more) => {
    const folder = await here({ out: 'as reviewed\n' });
    const digests = new KeyedDigests('salt', 'key');
    const tasks = file('new\\n', more);
    const plan = async () => decisionsOf((await planned(folder, play(tasks), { digests })).events);
    const first = await plan();
    writeFileSync(`${folder.folder}/out`, 'edited by hand\n');
    expect(compareDecisions(first, await plan())).toEqual([
      { kind: 'other', host: 'a', play: 'Play', task: 'File' },
    ]);
  });

  it('tell two tasks of one name apart', async () => {
    const one = await decided(`${touch('one')}\n${touch('two')}`);
    expect(compareDecisions(one, await decided(`${touch('two')}\n${touch('one')}`))).toEqual([]);
    expect(compareDecisions(one, await decided(touch('one')))).toEqual([
      { kind: 'other', host: 'a', play: 'Play', task: 'Note' },
    ]);
  });

  it('include what is only known after an earlier change, without a digest', async () => {
    const tasks = `${touch('one')}\n  register: told\n- name: Later\n  command: "echo {{ told.stdout }}"`;
    expect(await decided(tasks)).toContainEqual({ host: 'a', play: 'Play', task: 'Later' });
  });

  it('leave out what only writes files of the control node', async () => {
    const tasks = '- name: Fetch\n  fetch: {src: "{{ playbook_dir }}/log", dest: "{{ playbook_dir }}/logs/"}';
    expect(await decided(tasks, { files: { log: 'x\n' } })).toEqual([]);
  });

  it('have digests that need the salt and the key', async () => {
    const make = (salt: string, key: string) =>
      decided(touch('one'), { digests: new KeyedDigests(salt, key) });
    const all = [await make('salt', 'key'), await make('other', 'key'), await make('salt', 'other')];
    expect(new Set(all.map(([one]) => one?.digest)).size).toBe(3);
  });

  it('have no digests unless plans are compared', async () => {
    const { events } = await planned(await here(), play(touch('one')));
    expect(only(events, 'task-finished')[0]).not.toHaveProperty('digest', expect.anything());
  });
});
