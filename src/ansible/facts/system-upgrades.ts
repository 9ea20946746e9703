import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { inEnglish } from './english.ts';
import { detectPackageManager, managerOf, type PackageManager } from './package.ts';
import { heldPackageLock, type PackageLock, parsePackageLock } from './package-lock.ts';
import { parseUpgrades, skippedRepositories, throwIfFailed, upgradesOf } from './package-upgrades.ts';

/** The packages that an upgrade of the whole system would change. */
export interface SystemUpgrades {
  readonly manager: PackageManager | undefined;
  readonly packages: readonly string[];
  /** Set if another process holds the package manager lock. */
  readonly lock?: PackageLock;
  /** Repositories that were skipped because of errors, so `packages` may be incomplete. */
  readonly skipped?: readonly string[];
}

/** Source: see `upgradesOf`. */
export const systemUpgrades: Fact<SystemUpgrades> = {
  key: 'package:system-upgrades',
  sh: sh`${inEnglish}
${detectPackageManager}
echo "$m"
${upgradesOf()}
[ -z "$m" ] || ${heldPackageLock}
true`,
  parse: ({ stdout }) => {
    const [first = ''] = stdout.split('\n');
    throwIfFailed(stdout, first);
    return {
      manager: managerOf(first),
      packages: parseUpgrades(stdout).map(({ name }) => name),
      lock: parsePackageLock(stdout),
      skipped: skippedRepositories(stdout),
    };
  },
};
