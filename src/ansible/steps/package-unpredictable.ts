import { type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { type Change, change } from '../../engine/step.ts';
import type { PackageManager, PackageState } from '../facts/package.ts';
import { transactionResult } from './package-change.ts';
import type { PackageOptions } from './package-scripts.ts';
import { waitForPackages } from './package-wait.ts';

/** Lists all packages with their versions and states. */
const listings: Readonly<Record<PackageManager, ShellScript>> = {
  apt: sh`dpkg-query -l`,
  dnf: sh`rpm -qa`,
  yum: sh`rpm -qa`,
  zypper: sh`rpm -qa`,
  pacman: sh`pacman -Q`,
  apk: sh`apk info -v`,
};

const noChange = 'No package has changed.\n';

/** A transaction whose effect cannot be predicted. It counts as a change if the installed packages differ afterwards. */
export function planUnpredictable<Observed>(
  { manager = 'apt', lock }: PackageState,
  options: PackageOptions,
  because: string,
  transaction: Run,
): Change<Observed> {
  const digest = sh`"$(${listings[manager]} | sort | sha256sum)"`;
  // `( … ) || exit` would switch off `set -e` in the transaction.
  const script = sh`before=${digest}
(
${transaction.script}
)
code=$?; [ "$code" = 0 ] || exit "$code"
[ "$before" != ${digest} ] || printf %s ${noChange}`;
  return change(because, [...waitForPackages(lock, options), { ...transaction, script }], {
    imperative: true,
    after: {},
    touches: 'everything',
    result: (answers) => {
      const answer = answers.at(-1);
      const changed = answers.length === 0 || (answer?.code === 0 && !answer.stdout.endsWith(noChange));
      return { ...transactionResult(answers), changed };
    },
  });
}
