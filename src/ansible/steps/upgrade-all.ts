import { type ShellScript, sh } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Change, change, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { type PackageManager, packageManagers } from '../facts/package.ts';
import type { PackageLock } from '../facts/package-lock.ts';
import type { SystemUpgrades } from '../facts/system-upgrades.ts';
import { repositoriesSkipped } from './error-codes.ts';
import { transactionResult, unknownManager } from './package-change.ts';
import {
  aptGet,
  dnf,
  dnfUpgradeFlags,
  type PackageOptions,
  transactionMinutes,
  withLockRetry,
  zypper,
} from './package-scripts.ts';
import { waitForPackages } from './package-wait.ts';
import { runToEnd } from './run-action.ts';

/** Upgrades all packages to the newest versions in the package lists of the host. */
export function upgradeAllScript(manager: PackageManager, options: PackageOptions = {}): ShellScript {
  const extraArgs = [...(options.installArgs ?? []), ...(options.extraArgs ?? [])];
  switch (manager) {
    case 'apt':
      return aptGet(options, 'full-upgrade');
    case 'dnf':
    case 'yum':
      return dnf(manager, manager === 'dnf' ? 'upgrade' : 'update', dnfUpgradeFlags(options), options);
    case 'zypper':
      // Systems with a read-only root install upgrades for the next boot.
      return sh`if command -v transactional-update >/dev/null 2>&1; then transactional-update -n up
elif grep -q '^ID="\{0,1\}opensuse-tumbleweed' /etc/os-release; then
${zypper(['dist-upgrade', '--auto-agree-with-licenses', ...extraArgs])}
else
${zypper(['update', '--auto-agree-with-licenses', ...extraArgs])}
fi`;
    case 'pacman':
      return withLockRetry(sh`pacman ${['-Su', '--noconfirm', ...extraArgs]}`);
    case 'apk':
      return withLockRetry(sh`apk ${['upgrade', '-q', ...extraArgs]}`);
  }
}

export const upgradeAllScripts = Object.fromEntries(
  packageManagers.map((manager) => [manager, upgradeAllScript(manager)]),
) as Readonly<Record<PackageManager, ShellScript>>;

/** Does not reboot; the `system_upgrade` step does. */
export function planUpgradeAll<Observed>({
  manager,
  packages,
  lock,
  skipped,
}: SystemUpgrades): Plan<Observed> {
  if (manager === undefined) return unknownManager;
  if (packages.length > 0) return upgradeChange(packages, upgradeAllScript(manager), lock);
  return skipped === undefined
    ? allUpToDate
    : unchangedBut(allUpToDate.because, repositoriesSkipped(skipped));
}

export const allUpToDate = unchanged('all packages are up to date');

/** `packages` must list every upgradable package. */
export function upgradeChange<Observed>(
  packages: readonly string[],
  script: ShellScript,
  lock: PackageLock | undefined,
  options?: PackageOptions,
): Change<Observed> {
  return change(
    `${count(packages.length, 'package')} can be upgraded, including ${packages[0]?.split(' ')[0]}`,
    [...waitForPackages(lock, options), upgradeAction(script)],
    {
      touches: 'everything',
      result: transactionResult,
      diff: packages.slice(0, 50).map((name) => ({ subject: 'package', before: undefined, after: name })),
    },
  );
}

export function upgradeAction(script: ShellScript): Run {
  return runToEnd(
    'upgrade all packages',
    script,
    dangerSubject('package-upgrade'),
    transactionMinutes({}, 60),
  );
}
