import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { applied, here, only, play } from '../../engine/run-here.ts';

/** Steps that edit a file, on one that is not UTF-8. */

const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl new';
const comment = Buffer.concat([Buffer.from('# café ', 'latin1'), Buffer.from('💀 ä\n')]);

const edits = [
  ['lineinfile', '{path: @, line: new}'],
  ['blockinfile', '{path: @, block: new}'],
  ['replace', '{path: @, regexp: old, replace: new}'],
  ['mount', '{fstab: @, path: /new, src: /dev/vdz, fstype: ext4, state: present}'],
  ['sysctl', '{sysctl_file: @, name: vm.new, value: 1, reload: false}'],
  ['cron', '{cron_file: @, name: new, job: "true", user: root}'],
];

async function edited(step: string, args: string, before: Buffer) {
  const where = await here();
  const file = join(where.folder, 'file');
  writeFileSync(file, before);
  const task = `- ${step}: ${args.replace('@', JSON.stringify(file))}`;
  const { events } = await applied(where, play(`${task}\n${task}`));
  return { after: readFileSync(file), ends: only(events, 'task-finished') };
}

describe('a comment in Latin-1', () => {
  it.each([
    ...edits,
    ['authorized_key', `{path: @, user: ${userInfo().username}, key: ${key}, manage_dir: false}`],
  ])('survives %s, with the lines after it', async (step, args) => {
    const before = Buffer.concat([comment, Buffer.from('# kept\n')]);
    const { after, ends } = await edited(step, args, Buffer.concat([before, Buffer.from('# old\n')]));
    expect(after.subarray(0, before.length)).toEqual(before);
    expect(after.toString()).toContain('new');
    expect(ends.map(({ status }) => status)).toEqual(['changed', 'unchanged']);
    expect(JSON.stringify(ends)).not.toMatch(/\\udc/);
  });
});

describe.each([
  ['a NUL byte', Buffer.from('# old\n\0\n')],
  ['more than 256 KiB', Buffer.from('# old\n'.repeat(50_000))],
])('a file with %s', (_what, before) => {
  it.each(edits)('is refused by %s, and stays as it is', async (step, args) => {
    const { after, ends } = await edited(step, args, before);
    expect(after.equals(before)).toBe(true);
    expect(ends).toMatchObject([{ status: 'failed' }]);
    expect(JSON.stringify(ends)).toContain('is not a text file of at most 256 KiB');
  });
});
