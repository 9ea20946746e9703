import { type ExecFileException, execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { usageError } from '../../core/errors.ts';
import { quote } from '../../core/shell.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { scaled, slowHostAdvice } from '../../core/timeout-factor.ts';

const LONGEST_MS = scaled(120_000);
const LARGEST_ANSWER = 256 * 1024 * 1024;

/**
 * What git tells its hooks about the repository that calls them. The folder of the inventory decides here, unless somebody named a
 * working tree.
 */
const ofHooks = ['GIT_DIR', 'GIT_INDEX_FILE', 'GIT_PREFIX', 'GIT_COMMON_DIR', 'GIT_OBJECT_DIRECTORY'];

function environment(): NodeJS.ProcessEnv {
  const env = { ...process.env };
  if (env.GIT_WORK_TREE === undefined) for (const name of ofHooks) delete env[name];
  // It must neither ask for a password nor write to the repository.
  return { ...env, LC_ALL: 'C', GIT_TERMINAL_PROMPT: '0', GIT_OPTIONAL_LOCKS: '0' };
}

/** What git prints in a folder; `undefined` if it ends with exit code 1, which means no. @throws FleetError */
export async function git(folder: string, ...args: readonly string[]): Promise<string | undefined> {
  try {
    const { stdout } = await promisify(execFile)('git', ['-C', folder, ...args], {
      env: environment(),
      timeout: LONGEST_MS,
      maxBuffer: LARGEST_ANSWER,
    });
    return stdout;
  } catch (thrown) {
    const { code, killed, stderr = '' } = thrown as ExecFileException & { readonly stderr?: string };
    if (code === 1 && stderr === '') return undefined;
    throw failure(folder, args, code === 'ENOENT' ? 'missing' : killed ? 'late' : stderr, thrown);
  }
}

function failure(folder: string, args: readonly string[], said: string, cause: unknown): Error {
  if (said === 'missing')
    return usageError({
      code: 'GIT_MISSING',
      message: '--since asks git what has changed, and there is no program git here',
      fix: 'Install git, or leave out --since.',
      cause,
    });
  const [, owned] =
    /(?:dubious ownership in repository at|unsafe repository \()\s*'([^\n]*?)'/.exec(said) ?? [];
  if (owned !== undefined)
    return usageError({
      code: 'GIT_OWNER',
      message: `git does not read ${owned}, because it belongs to another user`,
      fix: `If you trust it, run: git config --global --add safe.directory ${quote(owned)}`,
      cause,
    });
  if (/not a git repository|must be run in a work tree/.test(said))
    return usageError({
      code: 'GIT_NO_REPOSITORY',
      message: `${folder} is in no working tree of git, so that --since has nothing to compare`,
      fix: 'Leave out --since, or name an inventory that is kept in git.',
      cause,
    });
  const why =
    said === 'late'
      ? `it took longer than ${LONGEST_MS / 1000} s. ${slowHostAdvice}`
      : said.trim() || whyFailed(cause);
  return usageError({
    code: 'GIT_FAILED',
    message: `git cannot tell what has changed: ${why}`,
    fix: `Run it by hand: git -C ${quote(folder)} ${args.map(quote).join(' ')}`,
    cause,
  });
}
