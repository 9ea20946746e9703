import { type Wait, waitUntil } from '../../engine/action.ts';
import { type PackageLock, packageLock } from '../facts/package-lock.ts';
import { defaultLockTimeoutS, type PackageOptions } from './package-scripts.ts';

/** Waits for the holder of the package manager lock, if any: first-boot updates, cloud-init, another administrator. */
export function waitForPackages(
  lock: PackageLock | undefined,
  { lockTimeoutS = defaultLockTimeoutS }: PackageOptions = {},
): readonly [] | readonly [Wait] {
  if (lock === undefined) return [];
  return [
    waitUntil({
      what: `${lock.holder ?? 'another process'} to finish with the packages`,
      fact: packageLock,
      holds: (now) => now === undefined || lockDescription(now),
      // The lock holder can exit between the two queries, so the first result is ignored.
      hopeless: (now, first) =>
        now !== first && now !== undefined && now.holder === undefined
          ? `${now.file} is left over from a crash: remove it if no package manager is running`
          : undefined,
      deadlineMs: lockTimeoutS * 1000,
      everyMs: 2000,
    }),
  ];
}

function lockDescription({ holder, file }: PackageLock): string {
  return `${holder ?? 'an unknown process'} holds ${file}`;
}
