import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';

interface MissingCommit {
  /** The root of the working tree. */
  readonly top: string;
  readonly named: string;
  readonly isShallow: boolean;
  readonly remotes: readonly string[];
}

export const commitNotFound = declareError('GIT_COMMIT', {
  explanation: 'The value of --since is not a commit of this clone. Clones in CI often lack other branches.',
  message: ({ top, named }: MissingCommit) => `there is no commit ${JSON.stringify(named)} in ${top}`,
  fix: howToFetch,
  example: { top: '/home/ops/infra', named: 'origin/main', isShallow: true, remotes: ['origin'] },
});

function howToFetch({ top, named, isShallow, remotes }: MissingCommit): string {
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

export const commitNameInvalid = commitNotFound.variant({
  message: ({ named }: { named: string }) => `--since takes a commit, not ${JSON.stringify(named)}`,
  fix: 'Name a branch, a tag or a hash: --since origin/main.',
  example: { named: '' },
});

export const gitMissing = declareError('GIT_MISSING', {
  explanation: 'The control node has no git in its PATH.',
  message: 'git was not found',
  fix: 'Install git: --since, --queue, fleet worker and the check for an old checkout need it.',
  library: { fix: 'Install git: the check for an old checkout needs it.' },
});

export const repositoryOfOtherUser = declareError('GIT_OWNER', {
  explanation: 'git refuses a repository that another user owns, unless safe.directory lists it.',
  message: ({ repository }: { repository: string }) =>
    `git does not read ${repository}, because it belongs to another user`,
  fix: ({ repository }) =>
    `If you trust it, run: git config --global --add safe.directory ${quote(repository)}`,
  example: { repository: '/srv/infra' },
});

export const notInWorkingTree = declareError('GIT_NO_REPOSITORY', {
  explanation:
    'The command needs the git history of the inventory, and the inventory is not in a repository.',
  message: ({ folder }: { folder: string }) => `${folder} is not in a git working tree`,
  fix: 'Name an inventory that is kept in git: --since, --queue and fleet worker need one.',
  library: { fix: 'Name an inventory that is kept in git.' },
  example: { folder: '/home/ops/infra' },
});

interface GitFailure {
  readonly folder: string;
  readonly args: readonly string[];
  /** Without the credentials in URLs. */
  readonly stderr: string;
  /** How the process ended. */
  readonly reason: string;
  readonly hasTimedOut: boolean;
}

export const gitFailed = declareError('GIT_FAILED', {
  explanation: 'A git command on the control node exited with an error or timed out.',
  message: ({ args, stderr, reason, hasTimedOut }: GitFailure) =>
    `git ${args[0]} failed: ${hasTimedOut ? `it ${reason}. ${slowHostAdvice}` : stderr || reason}`,
  fix: ({ folder, args }) => `Run it by hand: git -C ${quote(folder)} ${args.map(quote).join(' ')}`,
  example: {
    folder: '/home/ops/infra',
    args: ['status'],
    stderr: 'fatal: bad object HEAD',
    reason: 'exit code 128',
    hasTimedOut: false,
  },
});
