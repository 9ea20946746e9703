import { usageError } from '../../core/errors.ts';
import { commitNameInvalid, commitNotFound } from './error-codes.ts';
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
  if (named.startsWith('-') || named.trim() === '') throw usageError(commitNameInvalid({ named }));
  const commit = (await git(top, 'rev-parse', '--verify', '--quiet', `${named}^{commit}`))?.trim();
  if (commit === undefined) throw usageError(commitNotFound({ top, named, ...(await fetchSources(top)) }));
  const mergeBase = await git(top, 'merge-base', commit, 'HEAD');
  return { commit: mergeBase?.trim() ?? commit, isLatest: mergeBase === undefined };
}

async function fetchSources(
  top: string,
): Promise<{ readonly isShallow: boolean; readonly remotes: readonly string[] }> {
  const isShallow = (await git(top, 'rev-parse', '--is-shallow-repository'))?.trim() === 'true';
  const remotes = ((await git(top, 'remote')) ?? '').split('\n').filter((name) => name !== '');
  return { isShallow, remotes };
}
