import { lstatSync, readdirSync, realpathSync, type Stats, statSync } from 'node:fs';
import { dirname, join, parse } from 'node:path';
import { globMatcher } from '../../core/glob.ts';
import { homeFolder, portablePath } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';
import type { ControlMachine, PathState } from '../jinja/control-machine.ts';

/** A pattern that matches more files is a mistake. */
const MOST_MATCHES = 100_000;

/** This machine, for the tests and filters of templates that check its files. */
export function thisMachine(environment: NodeJS.ProcessEnv, cwd: string): ControlMachine {
  return {
    home: portablePath(environment.HOME || homeFolder()),
    cwd,
    environment,
    stateOf,
    realPath: (path) => portablePath(realPath(path)),
    matching,
  };
}

/** The same machine, which notes the paths and patterns that templates ask about. */
export function noting(machine: ControlMachine, asked: Set<string>): ControlMachine {
  const noted = (path: string): string => {
    asked.add(path);
    return path;
  };
  return {
    ...machine,
    stateOf: (path) => machine.stateOf(noted(path)),
    realPath: (path) => machine.realPath(noted(path)),
    matching: (pattern) => machine.matching(noted(pattern)),
  };
}

let accesses = 0;

/** Grows with every check of a file. A value during whose making it grew must not be cached: a task may change the file. */
export function fileAccesses(): number {
  return accesses;
}

export function stateOf(path: string): PathState {
  accesses += 1;
  const own = orElse(() => lstatSync(path), undefined);
  const target = orElse(() => statSync(path), undefined);
  return {
    kind:
      target === undefined ? 'missing' : target.isFile() ? 'file' : target.isDirectory() ? 'folder' : 'other',
    isLink: own?.isSymbolicLink() === true,
    isMount: own?.isDirectory() === true && isMountPoint(path, own),
    identity: target === undefined ? undefined : `${target.dev}:${target.ino}`,
  };
}

/** Whether there is a regular file (or a link to one). */
export function isFile(path: string): boolean {
  return stateOf(path).kind === 'file';
}

/** Whether there is a folder (or a link to one). */
export function isFolder(path: string): boolean {
  return stateOf(path).kind === 'folder';
}

/** Whether everybody may create files in a folder, as in /tmp. */
export function isShared(folder: string): boolean {
  const mode = orElse(() => statSync(folder), undefined)?.mode ?? 0;
  // Without the sticky bit it is a folder on a file system that has no permissions, such as /mnt/c.
  return (mode & 0o1002) === 0o1002;
}

/** Whether the folder is on another device than its parent, or is the root. */
function isMountPoint(path: string, own: Stats): boolean {
  const above = orElse(() => lstatSync(join(path, '..')), undefined);
  return above !== undefined && (above.dev !== own.dev || above.ino === own.ino);
}

/** As in Python, only the part of the path that exists is resolved. */
export function realPath(path: string): string {
  accesses += 1;
  try {
    // Node's own implementation removes `..` before it follows links, and the system after.
    return path.includes('..') ? realpathSync.native(path) : realpathSync(path);
  } catch {
    const above = dirname(path);
    return above === path ? path : join(realPath(above), path.slice(above.length).replace(/^\/+/, ''));
  }
}

/** Sorted paths that match a shell pattern. */
export function matching(pattern: string): readonly string[] {
  accesses += 1;
  const { root } = parse(pattern);
  let found: readonly string[] = [root];
  for (const part of portablePath(pattern.slice(root.length)).split('/')) {
    if (part === '') continue;
    if (!/[*?[]/.test(part)) {
      found = found.map((folder) => join(folder, part));
      continue;
    }
    const matches = globMatcher(part);
    found = found
      .flatMap((folder) => entriesOf(folder).map((entry) => [folder, entry] as const))
      .filter(([, entry]) => matches(entry) && (part.startsWith('.') || !entry.startsWith('.')))
      .map(([folder, entry]) => join(folder, entry))
      .slice(0, MOST_MATCHES);
  }
  return found
    .filter((path) => stateOf(path).kind !== 'missing')
    .map((path) => portablePath(path))
    .toSorted();
}

/** The names in a folder; none if it cannot be read. */
export function entriesOf(folder: string): readonly string[] {
  return orElse(() => readdirSync(folder), []);
}
