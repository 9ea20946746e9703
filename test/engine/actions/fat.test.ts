import { linkSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { fileAt } from '../../../src/ansible/facts/file.ts';
import { attributesBelow } from '../../../src/ansible/facts/file-tree.ts';
import { attributeChange } from '../../../src/ansible/steps/file-attributes.ts';
import { stagedScript } from '../../../src/ansible/steps/staged-file.ts';
import { treeChange } from '../../../src/ansible/steps/tree-attributes.ts';
import { lines, type ShellScript, sh } from '../../../src/core/shell.ts';
import { scriptOf } from '../../../src/engine/actions/action-script.ts';
import { writeProject } from '../../ansible/playbook/project.ts';
import { runIn, shells } from '../../ansible/steps/here.ts';

/** Functions imitate what programs do on FAT. `up/raspberry-pi.real.test.ts` has the real one. */

const isFat = sh`stat() { if [ "$1" = -f ]; then echo 4d44; else command stat "$@"; fi; }`;
const refusesColons = sh`cp() { case $4 in *:*) echo 'Invalid argument' >&2; return 1 ;; esac; command cp "$@"; }`;
const refusesChown = sh`chown() { echo 'Operation not permitted' >&2; return 1; }`;
const isFull = sh`cp() { : > "$4"; echo 'No space left on device' >&2; return 1; }`;

const file = { mode: '0644', owner: userInfo().username, group: String(userInfo().gid), backup: true };
const writers: Readonly<Record<string, (path: string, owner: string) => ShellScript>> = {
  write: (path, owner) => scriptOf({ kind: 'write', ...file, owner, path, content: 'new' }, {}, 'job'),
  staged: (path, owner) => stagedScript({ ...file, owner, path }, sh`printf new > "$t"`),
};

describe.each(Object.keys(shells))('in %s', (shell) => {
  describe.each(Object.entries(writers))('%s', (_name, writer) => {
    function written(programs: readonly ShellScript[], owner = file.owner) {
      const directory = writeProject({ 'cmdline.txt': 'old' });
      const { code, stderr } = runIn(
        shell,
        lines(...programs, writer(join(directory, 'cmdline.txt'), owner)),
      );
      const files = readdirSync(directory)
        .sort()
        .map((name) => `${name.replace(/\d+/g, 'N')} ${readFileSync(join(directory, name))}`);
      return { isDone: code === 0, stderr, files };
    }

    test("a backup has Ansible's name, with dashes where colons are refused", () => {
      expect(written([]).files).toEqual(['cmdline.txt new', 'cmdline.txt.N.N-N-N@N:N:N~ old']);
      expect(written([isFat, refusesColons, refusesChown])).toEqual({
        isDone: true,
        stderr: '',
        files: ['cmdline.txt new', 'cmdline.txt.N.N-N-N@N-N-N~ old'],
      });
    });

    test.each([
      ['a failed backup', [isFull], file.owner, 'No space left on device\n'],
      ['a failed chown on another filesystem', [refusesChown], file.owner, 'Operation not permitted\n'],
      ['a failed chown to another user', [isFat, refusesChown], 'other', 'Operation not permitted\n'],
    ])('%s stops it, and leaves nothing', (_what, programs, owner, stderr) => {
      expect(written(programs, owner)).toEqual({ isDone: false, stderr, files: ['cmdline.txt old'] });
    });
  });

  test('the mode of a file on FAT is no difference, also through a link and in a tree', () => {
    const directory = writeProject({ 'config.txt': '' });
    const [path, link] = [join(directory, 'config.txt'), join(directory, 'link')];
    // FAT finds a file also by its name with a dot at the end.
    linkSync(path, `${path}.`);
    symlinkSync(path, link);
    const desired = { mode: '0111' };
    const changes = (...programs: readonly ShellScript[]): number[] => {
      const files = [path, link]
        .map(fileAt)
        .map((fact) => fact.parse(runIn(shell, lines(...programs, fact.sh))).followed);
      const tree = attributesBelow(directory, false);
      return [
        ...files.map((now) => (now === undefined ? -1 : attributeChange(path, now, desired).scripts.length)),
        treeChange(directory, tree.parse(runIn(shell, lines(...programs, tree.sh))), desired, undefined)
          .scripts.length,
      ];
    };
    expect(changes()).toEqual([1, 1, 1]);
    expect(changes(isFat)).toEqual([0, 0, 0]);
  });
});
