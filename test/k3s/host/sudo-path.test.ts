import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type SudoPath, sudoPath } from '../../../src/ansible/facts/sudo-path.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

const rocky = 'Defaults    secure_path = /sbin:/bin\n#includedir /etc/sudoers.d\n';

test.each<[string, Record<string, string>, Partial<SudoPath>]>([
  [
    'a file of the site',
    { 'sudoers.d/50-site': 'Defaults secure_path="/opt/a b:/bin"' },
    { folders: ['/opt/a b', '/bin'], isSetLater: false },
  ],
  [
    "files that sudo skips, and fleet's own",
    Object.fromEntries(
      ['a.rpmsave', 'b~', 'zz-fleet-k3s'].map((name) => [`sudoers.d/${name}`, 'Defaults secure_path=/x\n']),
    ),
    { folders: ['/sbin', '/bin'], includesSudoersDirectory: true },
  ],
  [
    'a list over two lines',
    { 'sudoers.d/site': 'Defaults env_reset, \\\n  secure_path=/opt/bin, !lecture # why\n' },
    { folders: ['/opt/bin'] },
  ],
  ['switched off', { 'sudoers.d/site': 'Defaults !secure_path\n' }, { folders: undefined }],
  [
    'a further include',
    { 'sudoers.d/site': '@include ../sudoers.local\n', 'sudoers.local': 'Defaults secure_path=/y\n' },
    { folders: ['/y'] },
  ],
  [
    "a file after fleet's",
    { 'sudoers.d/zzz': 'Defaults secure_path=/z\n' },
    { folders: ['/z'], isSetLater: true },
  ],
  ['a line after the directory', { sudoers: `${rocky}Defaults secure_path=/z\n` }, { isSetLater: true }],
  [
    'settings for some users',
    { 'sudoers.d/ops': 'Defaults:ops,%dba !lecture, secure_path=/opt/db\nDefaults:ci !secure_path\n' },
    {
      folders: ['/sbin', '/bin'],
      exceptions: ['Defaults:ops,%dba secure_path=/opt/db', 'Defaults:ci !secure_path'],
    },
  ],
])("sudo's path with %s", (_, files, expected) => {
  const etc = emptyFolder();
  const moved = (text: string): string => text.replaceAll('/etc/', `${etc}/`);
  mkdirSync(join(etc, 'sudoers.d'));
  for (const [name, text] of Object.entries({ sudoers: rocky, ...files }))
    writeFileSync(join(etc, name), moved(text));
  const stdout = execFileSync('sh', ['-c', moved(sudoPath.sh.text)], { encoding: 'utf8' });
  expect(sudoPath.parse({ stdout, stderr: '', code: 0 })).toMatchObject(expected);
});
