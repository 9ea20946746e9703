import { posix } from 'node:path';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { ancestorsOf } from '../facts/file.ts';
import type { Identity } from '../facts/identity.ts';
import { chown, type DesiredAttributes, defaultMode, exactMode, resolveMode } from './file-attributes.ts';

/** Creates a directory and its missing parents. Each new directory gets the attributes; existing ones stay as they are. */
export function directoryScript(path: string, desired: DesiredAttributes, me: Identity): ShellScript {
  return lines(
    sh`set -e`,
    sh`for d in ${pathsDownTo(path)}; do`,
    sh`[ ! -d "$d" ] || continue`,
    // Another host may create it at the same time on a shared filesystem.
    sh`mkdir -- "$d" || [ -d "$d" ]`,
    ...chown(desired, sh`"$d"`),
    ...(desired.mode === undefined ? [] : [chmodNew(desired.mode, me)]),
    sh`done`,
  );
}

/** The fact keys of the parents that may have been created. The top-level one (/etc, /var) exists on every host. */
export function touchesOfParents(path: string): readonly string[] {
  return ancestorsOf(path)
    .slice(0, -1)
    .map((parent) => `file:${parent}`);
}

/** A new directory inherits the setgid bit of its parent, which a symbolic mode may keep. */
function chmodNew(mode: string, me: Identity): ShellScript {
  const chmodFrom = (now: string): ShellScript =>
    sh`chmod ${exactMode(resolveMode(mode, now, true, me.umask), now, true)} "$d"`;
  const plain = defaultMode(me, true);
  return sh`if [ -g "$d" ]; then ${chmodFrom(`2${plain.slice(1)}`)}; else ${chmodFrom(plain)}; fi`;
}

function pathsDownTo(path: string): readonly string[] {
  const parent = posix.dirname(path);
  return parent === path ? [] : [...pathsDownTo(parent), path];
}
