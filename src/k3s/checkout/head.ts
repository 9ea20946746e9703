import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { realPath } from '../../ansible/inventory/control-machine.ts';
import { expandHome } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';

/** SHA-1 or SHA-256. */
export const commitPattern = /^[0-9a-f]{40}(?:[0-9a-f]{24})?$/;

export interface Head {
  /** The root of the working tree. */
  readonly top: string;
  /** `undefined` if only git can find it, as in a reftable. */
  readonly commit: string | undefined;
}

/**
 * HEAD of the first inventory that is in a working tree. It is read from git's files (see gitrepository-layout), because starting git
 * would slow down every command.
 */
export function headOf(sources: readonly string[]): Head | undefined {
  const { GIT_WORK_TREE } = process.env;
  if (GIT_WORK_TREE !== undefined) return { top: realPath(resolve(GIT_WORK_TREE)), commit: undefined };
  const [top] = sources
    .map((source) => resolve(expandHome(source)))
    .filter((path) => existsSync(path))
    .flatMap((path) => topOf(realPath(path)) ?? []);
  return top === undefined ? undefined : { top, commit: commitIn(top) };
}

function topOf(path: string): string | undefined {
  if (existsSync(join(path, '.git'))) return path;
  return path === dirname(path) ? undefined : topOf(dirname(path));
}

function commitIn(top: string): string | undefined {
  // In a submodule or a linked worktree, .git is a file.
  const gitDir = resolve(top, /^gitdir: (.+)/.exec(contentOf(top, '.git'))?.[1] ?? '.git');
  const commonDir = resolve(gitDir, contentOf(gitDir, 'commondir'));
  const head = contentOf(gitDir, 'HEAD');
  const ref = /^ref: (.+)/.exec(head)?.[1];
  const commit = ref === undefined ? head : contentOf(commonDir, ref) || packedRef(commonDir, ref);
  return commitPattern.test(commit) ? commit : undefined;
}

function packedRef(commonDir: string, ref: string): string {
  const lines = contentOf(commonDir, 'packed-refs').split('\n');
  return lines.find((line) => line.endsWith(` ${ref}`))?.split(' ')[0] ?? '';
}

function contentOf(directory: string, name: string): string {
  return orElse(() => readFileSync(join(directory, name), 'utf8').trim(), '');
}
