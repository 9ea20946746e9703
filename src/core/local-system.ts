/**
 * Differences between Linux, macOS and Windows on the control node. Local paths are built with `node:path`,
 * and paths on hosts with `path.posix`.
 */

import { readFileSync } from 'node:fs';
import { access, constants, rename } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { basename, delimiter, join, resolve } from 'node:path';
import { orElse } from './or-else.ts';
import { retry } from './retry.ts';

type System = NodeJS.Platform;

export type Environment = Readonly<Record<string, string | undefined>>;

/** The home directory, or `/` if there is none, as in a container that runs as a user without a name. */
export function homeFolder(): string {
  // An empty HOME would make paths relative.
  return orElse(homedir, '') || passwdHome() || resolve('/');
}

/** The home directory in the passwd database, regardless of HOME; empty for a user without a name. */
export function passwdHome(): string {
  return orElse(() => userInfo().homedir, '');
}

/** The user's name, or the uid if there is none. */
export function userName(): string {
  return passwdName() || `uid ${process.getuid?.() ?? 'unknown'}`;
}

/** The user's name; empty for a user without one. */
export function passwdName(): string {
  return orElse(() => userInfo().username, '');
}

/** A local path with `~` or `~user` replaced by the home directory. An unknown user stays as written. */
export function expandHome(path: string, system: System = process.platform, home = homeFolder()): string {
  const [prefix, user] = (system === 'win32' ? /^~([^/\\]*)[/\\]?/ : /^~([^/]*)\/?/).exec(path) ?? [];
  if (prefix === undefined) return path;
  const folder = user ? homeOf(user) : home;
  return folder ? join(folder, path.slice(prefix.length)) : path;
}

/** Node can query only the current user, so others must be in /etc/passwd. */
function homeOf(user: string): string | undefined {
  if (user === passwdName()) return passwdHome();
  const accounts = orElse(() => readFileSync('/etc/passwd', 'utf8'), '').split('\n');
  return accounts.map((line) => line.split(':')).find(([name]) => name === user)?.[5];
}

/** Replaces `$NAME` and `${NAME}`. As in Python, a variable that is not set stays as written. */
export function expandVariables(text: string, env: Environment): string {
  return text.replace(/\$(?:(\w+)|\{([^}]*)\})/g, (whole, bare?: string, braced?: string) => {
    const value = env[bare ?? braced ?? ''];
    return typeof value === 'string' ? value : whole;
  });
}

/** A local path with variables and then `~` replaced, as Ansible reads the paths of its settings and flags. */
export function expandPath(path: string, env: Environment = process.env): string {
  const expanded = expandVariables(path, env);
  return expanded.startsWith('~')
    ? expandHome(expanded, process.platform, env.HOME || homeFolder())
    : expanded;
}

/** A path with `/`, which all systems understand: for templates, which split paths there, and for files that go to other machines. */
export function portablePath(path: string, system: System = process.platform): string {
  return system === 'win32' ? path.replaceAll('\\', '/') : path;
}

/** Equal for paths that name the same file: macOS and Windows ignore case, and macOS also Unicode normalization. */
export function pathKey(path: string, system: System = process.platform): string {
  return system === 'darwin' || system === 'win32' ? path.normalize('NFC').toLowerCase() : path;
}

/** Whether Windows refused something because another program has the file open, or is just removing it. */
export function isInUse(error: unknown, system: System = process.platform): boolean {
  const { code = '' } = error as NodeJS.ErrnoException;
  return system === 'win32' && ['EACCES', 'EBUSY', 'EPERM'].includes(code);
}

/** 10 s in total: virus scanners and editors hold a file that long at most. */
const pausesMs = [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 5120];

/** For tests. */
interface ReplaceOptions {
  readonly system?: System;
  readonly move?: (from: string, to: string) => Promise<void>;
  readonly pause?: (delayMs: number) => Promise<unknown>;
}

/** Renames a file to a path that may exist. On Windows that fails while another program has one of them open, so it is retried. */
export async function replaceFile(
  from: string,
  to: string,
  { system = process.platform, move = rename, pause }: ReplaceOptions = {},
): Promise<void> {
  const delayAfter = (error: unknown, retries: number): number => {
    const delayMs = pausesMs[retries];
    if (delayMs === undefined || !isInUse(error, system)) throw error;
    return delayMs;
  };
  return retry(() => move(from, to), delayAfter, pause);
}

/**
 * The permissions of a local file as hosts get them, in octal: `0755`. Windows keeps none and reports 0666 for every file, so there
 * executables are detected by their first bytes.
 */
export async function permissionsOf(
  mode: number,
  begin: () => Promise<string>,
  system: System = process.platform,
): Promise<string> {
  if (system !== 'win32') return (mode & 0o7777).toString(8).padStart(4, '0');
  return /^(?:#!|\x7fELF)/.test(await begin()) ? '0755' : '0644';
}

export function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}

/** The file of a program that is given by its path, or by its name in a directory of PATH. */
export async function findProgram(
  name: string,
  env: NodeJS.ProcessEnv = process.env,
  system: System = process.platform,
): Promise<string | undefined> {
  // A copy of Windows' environment has `Path`.
  const directories = (env.PATH ?? env.Path ?? '').split(delimiter).filter((directory) => directory !== '');
  const paths = basename(name) === name ? directories.map((directory) => join(directory, name)) : [name];
  const suffixes = system === 'win32' ? ['.exe', '.com', '.cmd', '.bat', ''] : [''];
  for (const path of paths)
    for (const suffix of suffixes) if (await isExecutable(path + suffix)) return path + suffix;
  return undefined;
}

/**
 * The command line for an executable file. Windows does not support `#!`, so its interpreter is started by its name, as Git's shell
 * does: `python3 FILE` for `#!/usr/bin/env python3`.
 * @param begin the first bytes of the file
 */
export function startOf(
  program: string,
  args: readonly string[],
  begin: string,
  system: System = process.platform,
): readonly [program: string, ...args: string[]] {
  const [, line] = (system === 'win32' && /^#!\s*(.*)/.exec(begin)) || [];
  if (line === undefined) return [program, ...args];
  const words = line.trim().split(/\s+/);
  const nameOf = (path = ''): string => path.slice(path.lastIndexOf('/') + 1);
  const command = nameOf(words[0]) === 'env' ? words.slice(1).filter((word) => word !== '-S') : words;
  const [interpreter, ...options] = command;
  return [nameOf(interpreter), ...options, program, ...args];
}

/** Whether no process of this machine has the ID. */
export function hasEnded(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
