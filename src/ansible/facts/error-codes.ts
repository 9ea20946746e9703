import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';

export const packagesUnreadable = declareError('PACKAGES_UNREADABLE', {
  explanation: 'The package manager of a host failed when fleet queried its packages.',
  message: ({
    manager,
    output,
    lock,
  }: {
    manager: string;
    output: readonly string[];
    lock?: { file: string; holder?: string };
  }) =>
    `${manager} failed to query packages:\n${output.join('\n')}${lock?.holder === undefined ? '' : `\n${lock.holder} holds ${lock.file}`}`,
  fix: 'Fix the reported problem, such as a broken repository or the network, then run the command again.',
  example: { manager: 'dnf', output: ["Error: Failed to download metadata for repo 'epel'"] },
});

export const localTextUnreadable = fileUnreadable.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `cannot read ${path}: ${reason}`,
  fix: 'Check its permissions.',
  example: { path: '/home/ops/.kube/config', reason: 'permission denied' },
});
