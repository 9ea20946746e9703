import { type Wait, waitUntil } from '../../engine/action.ts';
import { type PackageLock, packageLock } from '../facts/package-lock.ts';
import { type PackageOptions, usualLockTimeoutS } from './package-scripts.ts';

/** Waits for the process that uses the packages of the host, if there is one: updates after the first boot, cloud-init, another administrator. */
export function waitForPackages(
  lock: PackageLock | undefined,
  { lockTimeoutS = usualLockTimeoutS }: PackageOptions = {},
): readonly Wait[] {
  if (lock === undefined) return [];
  return [
    waitUntil({
      what: `${lock.holder ?? 'another process'} to finish with the packages`,
      fact: packageLock,
      holds: (now) => now === undefined || heldText(now),
      // Between the two questions the process of a lock can end, so the first answer does not count.
      hopeless: (now, first) =>
        now !== first && now !== undefined && now.holder === undefined
          ? `${now.file} is left over from a crash: remove it if no package manager is running`
          : undefined,
      deadlineMs: lockTimeoutS * 1000,
      everyMs: 2000,
    }),
  ];
}

function heldText({ holder, file }: PackageLock): string {
  return `${holder ?? 'an unknown process'} holds ${file}`;
}
