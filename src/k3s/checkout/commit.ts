import { usageError } from '../../core/errors.ts';
import { quote } from '../../core/shell.ts';
import { git } from './git.ts';

/** The base of a comparison. */
export interface MergeBase {
  readonly commit: string;
  /** The history has no merge base, so later changes of other branches count too. */
  readonly isLatest: boolean;
}

/**
 * The merge base of the current branch and the named commit, as in a pull request diff.
 * @param top the root of the working tree
 * @throws FleetError GIT_COMMIT
 */
export async function mergeBaseOf(top: string, named: string): Promise<MergeBase> {
  // git would parse it as a flag.
  if (named.startsWith('-') || named.trim() === '')
    throw usageError({
      code: 'GIT_COMMIT',
      message: `--since takes a commit, not ${JSON.stringify(named)}`,
      fix: 'Name a branch, a tag or a hash: --since origin/main.',
    });
  const commit = (await git(top, 'rev-parse', '--verify', '--quiet', `${named}^{commit}`))?.trim();
  if (commit === undefined)
    throw usageError({
      code: 'GIT_COMMIT',
      message: `there is no commit ${JSON.stringify(named)} in ${top}`,
      fix: await howToFetch(top, named),
    });
  const mergeBase = await git(top, 'merge-base', commit, 'HEAD');
  return { commit: mergeBase?.trim() ?? commit, isLatest: mergeBase === undefined };
}

/** Advice on how to fetch a commit that is missing from this clone. */
async function howToFetch(top: string, named: string): Promise<string> {
  const isShallow = (await git(top, 'rev-parse', '--is-shallow-repository'))?.trim() === 'true';
  const remotes = ((await git(top, 'remote')) ?? '').split('\n').filter((name) => name !== '');
  const remote = remotes.includes('origin') ? 'origin' : remotes[0];
  if (remote === undefined) return 'Correct it: `git log --oneline --all` lists the commits.';
  const fetch = `git -C ${quote(top)} fetch${isShallow ? ' --depth=1' : ''}`;
  const of = remotes.find((name) => named.startsWith(`${name}/`));
  if (of !== undefined) {
    const branch = named.slice(of.length + 1);
    return `If the branch exists, fetch it: ${fetch} ${of} ${quote(`+refs/heads/${branch}:refs/remotes/${named}`)}`;
  }
  // `HEAD~3` and short hashes mean something only to a clone that has the history.
  if (/[~^@{]/.test(named) || /^[0-9a-f]{4,39}$/.test(named))
    return isShallow
      ? `The clone is shallow. Fetch its history: git -C ${quote(top)} fetch --unshallow`
      : `Correct it, or fetch new commits: ${fetch} ${remote}`;
  const next = /^[0-9a-f]{40}$/.test(named) ? '' : ', then use --since FETCH_HEAD';
  return `If ${remote} has it, fetch it: ${fetch} ${remote} ${quote(named)}${next}`;
}
