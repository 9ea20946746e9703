import { dirname, resolve } from 'node:path';
import { isFolder } from '../../ansible/inventory/control-machine.ts';
import { usageError } from '../../core/errors.ts';
import { type ProgramFailure, runProgram } from '../../core/local-program.ts';
import { gitFailed, gitMissing, notInWorkingTree, repositoryOfOtherUser } from './error-codes.ts';

const TIMEOUT_MS = 120_000;
const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;

/**
 * Variables that git sets for hooks. They are removed so that the inventory's directory selects the repository, unless
 * GIT_WORK_TREE is set.
 */
const hookVariables = ['GIT_DIR', 'GIT_INDEX_FILE', 'GIT_PREFIX', 'GIT_COMMON_DIR', 'GIT_OBJECT_DIRECTORY'];

function environment(): NodeJS.ProcessEnv {
  const env = { ...process.env };
  if (env.GIT_WORK_TREE === undefined) for (const name of hookVariables) delete env[name];
  // git must neither prompt for a password nor write to the repository.
  return { ...env, LC_ALL: 'C', GIT_TERMINAL_PROMPT: '0', GIT_OPTIONAL_LOCKS: '0' };
}

/** Runs git in a directory and returns stdout; `undefined` on exit code 1, git's "not found". @throws FleetError */
export async function git(folder: string, ...args: readonly string[]): Promise<string | undefined> {
  const { stdout, stderr, failure } = await runProgram('git', ['-C', folder, ...args], {
    env: environment(),
    timeoutMs: TIMEOUT_MS,
    maxOutputBytes: MAX_OUTPUT_BYTES,
  });
  if (failure === undefined) return stdout;
  if (failure.exitCode === 1 && stderr === '') return undefined;
  throw gitError(folder, args, stderr, failure);
}

/** The root of the working tree. For a file or a deleted directory, that is found from its parent. */
export async function worktreeRootOf(folder: string): Promise<string> {
  let there = folder;
  while (!isFolder(there) && there !== dirname(there)) there = dirname(there);
  // Windows' git writes `C:/shop`.
  return resolve(((await git(there, 'rev-parse', '--show-toplevel')) ?? there).replace(/\r?\n$/, ''));
}

function gitError(
  folder: string,
  args: readonly string[],
  stderr: string,
  { kind, reason }: ProgramFailure,
): Error {
  if (kind === 'not-found') return usageError(gitMissing());
  const [, owned] =
    /(?:dubious ownership in repository at|unsafe repository \()\s*'([^\n]*?)'/.exec(stderr) ?? [];
  if (owned !== undefined) return usageError(repositoryOfOtherUser({ repository: owned }));
  if (/not a git repository|must be run in a work tree/.test(stderr))
    return usageError(notInWorkingTree({ folder }));
  // git prints the user of a URL, which may be a token.
  const output = stderr.replace(/:\/\/[^\s/]*@/g, '://').trim();
  return usageError(gitFailed({ folder, args, stderr: output, reason, hasTimedOut: kind === 'timeout' }));
}
