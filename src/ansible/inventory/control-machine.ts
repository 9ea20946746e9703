import { existsSync, lstatSync, readdirSync, realpathSync, type Stats, statSync } from 'node:fs';
import { dirname, join, parse } from 'node:path';
import { globMatcher } from '../../core/glob.ts';
import { homeFolder, portablePath } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';
import type { ControlMachine, PathState } from '../jinja/control-machine.ts';
import { TemplateError } from '../jinja/error.ts';

/** A pattern that matches more files is a mistake. */
const MAX_MATCHES = 100_000;
/** With symlinks that form a loop, each wildcard of a pattern multiplies the directories. */
const MAX_DIRECTORIES = 10_000;

/** The control node, for template tests and filters that check its files. */
export function localControlMachine(environment: NodeJS.ProcessEnv, cwd: string): ControlMachine {
  return {
    home: portablePath(environment.HOME || homeFolder()),
    cwd,
    environment,
    stateOf,
    realPath: (path) => portablePath(realPath(path)),
    matching,
  };
}

/** Wraps a machine to record the paths and patterns that templates access. */
export function recordingPaths(machine: ControlMachine, accessed: Set<string>): ControlMachine {
  const record = (path: string): string => {
    accessed.add(path);
    return path;
  };
  return {
    ...machine,
    stateOf: (path) => machine.stateOf(record(path)),
    realPath: (path) => machine.realPath(record(path)),
    matching: (pattern) => machine.matching(record(pattern)),
  };
}

let accesses = 0;

/** Counts file checks. A value whose evaluation increased it must not be cached, because a task may change the file. */
export function fileAccesses(): number {
  return accesses;
}

export function stateOf(path: string): PathState {
  accesses += 1;
  // Most searched paths are missing, and an exception costs more than the system call.
  const entryStats = orElse(() => lstatSync(path, { throwIfNoEntry: false }), undefined);
  const target = entryStats?.isSymbolicLink() === true ? orElse(() => statSync(path), undefined) : entryStats;
  return {
    kind:
      target === undefined ? 'missing' : target.isFile() ? 'file' : target.isDirectory() ? 'folder' : 'other',
    isLink: entryStats?.isSymbolicLink() === true,
    isMount: entryStats?.isDirectory() === true && isMountPoint(path, entryStats),
    identity: target === undefined ? undefined : `${target.dev}:${target.ino}`,
  };
}

/** Follows symlinks. */
export function isFile(path: string): boolean {
  return stateOf(path).kind === 'file';
}

/** Follows symlinks. */
export function isFolder(path: string): boolean {
  return stateOf(path).kind === 'folder';
}

/** Whether a directory is world-writable, like /tmp. */
export function isShared(folder: string): boolean {
  const mode = orElse(() => statSync(folder), undefined)?.mode ?? 0;
  // Without the sticky bit, the directory is on a file system that has no permissions, such as /mnt/c.
  return (mode & 0o1002) === 0o1002;
}

/** Whether the folder is on another device than its parent, or is the root. */
function isMountPoint(path: string, entryStats: Stats): boolean {
  const parent = orElse(() => lstatSync(join(path, '..')), undefined);
  return parent !== undefined && (parent.dev !== entryStats.dev || parent.ino === entryStats.ino);
}

/** As in Python, only the part of the path that exists is resolved. */
export function realPath(path: string): string {
  accesses += 1;
  try {
    // Node's JavaScript implementation removes `..` before it follows symlinks; the OS does so afterwards.
    return path.includes('..') ? realpathSync.native(path) : realpathSync(path);
  } catch {
    const parent = dirname(path);
    return parent === path ? path : join(realPath(parent), path.slice(parent.length).replace(/^\/+/, ''));
  }
}

/** Sorted paths that match a shell pattern. @throws TemplateError `limit` */
export function matching(pattern: string): readonly string[] {
  accesses += 1;
  const { root } = parse(pattern);
  let found: readonly string[] = [root];
  let directories = 0;
  const tooMany = (what: string): TemplateError =>
    new TemplateError('limit', `the pattern ${pattern} matches more than ${what}`);
  for (const part of portablePath(pattern.slice(root.length)).split('/')) {
    if (part === '') continue;
    if (!/[*?[]/.test(part)) {
      found = found.map((folder) => join(folder, part));
      continue;
    }
    const matches = globMatcher(part);
    let count = 0;
    found = found.flatMap((folder) => {
      const entries = entriesOf(folder);
      if (entries.length > 0) directories += 1;
      if (directories > MAX_DIRECTORIES) throw tooMany(`${MAX_DIRECTORIES} directories`);
      const names = entries.filter(
        (name) => matches(name) && (part.startsWith('.') || !name.startsWith('.')),
      );
      count += names.length;
      if (count > MAX_MATCHES) throw tooMany(`${MAX_MATCHES} paths`);
      return names.map((name) => join(folder, name));
    });
  }
  return found
    .filter((path) => stateOf(path).kind !== 'missing')
    .map((path) => portablePath(path))
    .toSorted();
}

/** Empty for an unreadable directory. */
export function entriesOf(folder: string): readonly string[] {
  return existsSync(folder) ? orElse(() => readdirSync(folder), []) : [];
}
