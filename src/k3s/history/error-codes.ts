import { declareError, type ProblemTexts, wordedForLibrary } from '../../core/declare-error.ts';
import type { Revision } from '../checkout/checkout.ts';
import { gitMissing } from '../checkout/error-codes.ts';
import { appliedText, type ComparedCommits, type Divergence, timesText } from './applied-commit.ts';
import { commitText } from './history.ts';
import { historyFormat, historyPath } from './history-file.ts';

interface Behind extends ComparedCommits, Pick<Divergence, 'decidedBy' | 'isDetached'> {
  readonly refusesOlder: boolean;
}

function behindFix({ refusesOlder, isDetached }: Behind, refuseOption: string, howToAllow: string): string {
  if (refusesOlder)
    return `Run it on the newest commit. ${refuseOption} forbids going back: commit a git revert instead.`;
  return isDetached
    ? 'Check out the newest commit, unless you mean to go back.'
    : `Update the checkout: git pull. If you mean to go back, ${howToAllow}.`;
}

export const checkoutBehind = declareError('CHECKOUT_BEHIND', {
  explanation:
    'The git checkout is behind the commit that was last applied, so a run would undo newer changes. To go back on purpose, commit a git revert, or add --allow-older-commit.',
  message: (behind: Behind) => {
    const byTime = behind.decidedBy === 'time' ? `; ${timesText(behind)}` : '';
    return `this checkout at ${commitText(behind.own)} is behind ${appliedText(behind.applied)}, and the files of the cluster differ${byTime}`;
  },
  fix: (behind) => behindFix(behind, '--refuse-older-commit', 'add --allow-older-commit'),
  library: {
    fix: (behind) => behindFix(behind, 'The option refuseOlderCommit', 'set the option allowOlderCommit'),
  },
  example: {
    own: { commit: '3f2a9c1d7b40', modified: false, committedAt: '2026-02-27T16:05:00Z' },
    applied: {
      git: { commit: '8be51e07c9d2', modified: false, committedAt: '2026-03-01T09:20:00Z' },
      user: 'ops@laptop',
      startedAt: '2026-03-01T09:30:00Z',
      outcome: 'succeeded',
    },
    decidedBy: 'ancestry',
    isDetached: false,
    refusesOlder: false,
  },
});

export const applyingOlderCommit = declareError('GOING_BACK', {
  explanation:
    'The run applies a commit that is older than the one last applied, which undoes the newer changes.',
  message: (revision: Pick<Revision, 'commit' | 'modified'>) =>
    `applying the older commit ${commitText(revision)}`,
  fix: 'Revert the newer commits in git, or the next run from there applies them again.',
  example: { commit: '3f2a9c1d7b40', modified: false },
});

interface GitFailure {
  readonly cause: ProblemTexts;
}

const gitAdvice = {
  fix: ({ cause }: GitFailure) => cause.fix,
  library: {
    fix: ({ cause }: GitFailure) =>
      wordedForLibrary(cause).fix ??
      'Fix the error that `git status` shows in the directory of the inventory.',
  },
  example: { cause: gitMissing() as ProblemTexts },
};

export const checkoutUnknown = declareError('CHECKOUT_UNKNOWN', {
  explanation:
    'git is missing, or fails in the directory of the inventory, where `git status` shows the error. The run continues without the check for an old checkout, unless older commits are refused.',
  message: ({ cause }: GitFailure) =>
    `the commit of this checkout is neither compared with the applied one nor recorded: ${cause.message}`,
  ...gitAdvice,
});

export const checkoutUnverified = checkoutUnknown.variant({
  message: ({ cause }: GitFailure) =>
    `older commits are refused, and git cannot show that this checkout is not one: ${cause.message}`,
  ...gitAdvice,
});

export const historyNotSaved = declareError('HISTORY_NOT_SAVED', {
  explanation: "A host's copy of the cluster history could not be written. The run continues.",
  message: ({ host, reason }: { host: string; reason: string }) =>
    `cannot save the history on ${host}: ${reason}`,
  fix: 'Check the disk of the host. The next run that changes the cluster copies the history from the other servers.',
  example: { host: 'server1', reason: 'No space left on device' },
});

export const historyDamaged = declareError('HISTORY_DAMAGED', {
  explanation: "A host's copy of the cluster history cannot be parsed, so fleet ignores it.",
  message: ({ reason }: { reason: string }) => `the history ${historyPath} is damaged: ${reason}`,
  fix: 'The next run that changes the cluster replaces it with the entries of the other servers.',
  example: { reason: 'it is not JSON' },
});

export const historyFormatNewer = declareError('HISTORY_FORMAT', {
  explanation:
    'A newer version of fleet has written the cluster history, so this one cannot check whether its checkout is behind.',
  message: ({ format }: { format: number }) =>
    `the history ${historyPath} has format ${format}, and this fleet knows only format ${historyFormat}`,
  fix: 'Update fleet and the inventory. To apply this inventory unchecked and unrecorded, add --allow-older-commit.',
  library: {
    fix: 'Update fleet and the inventory. To apply this inventory unchecked and unrecorded, set the option allowOlderCommit.',
  },
  example: { format: historyFormat + 1 },
});

export const rollbackUnfinished = declareError('ROLLBACK_UNFINISHED', {
  explanation:
    'A rollback has begun, and not all nodes run again. Another command could start k3s on data that it cannot read.',
  message: ({ from, to }: { from: string; to: string }) =>
    `the rollback from ${from} to ${to} is not finished`,
  fix: ({ from, to }) =>
    `Finish it: run fleet rollback with k3s_version: ${to}. Until it has replaced the data, the same command with k3s_version: ${from} abandons it.`,
  example: { from: 'v1.34.1+k3s1', to: 'v1.33.4+k3s1' },
});
