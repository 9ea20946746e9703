import type { HostView } from '../../engine/step.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';

/** The last version of `fleet upgrade`, which may go through others first. Only its first plan is confirmed. */
export function finalRelease({ vars }: HostView, next: K3sVersion): K3sVersion {
  return parseVersion(String(vars.get('upgrade_target') ?? '')) ?? next;
}

/** The versions through which `fleet upgrade` goes after the one that it installs next. */
export function laterReleases({ vars }: HostView, next: K3sVersion | undefined): readonly K3sVersion[] {
  const versions = vars.raw('upgrade_versions');
  if (next === undefined || !Array.isArray(versions)) return [];
  return versions
    .flatMap((text) => parseVersion(String(text)) ?? [])
    .filter((one) => compareVersions(one, next) > 0);
}

/** `fleet rollback` replaces the data of the cluster, so the version and the token of the present data bind nothing. */
export function isRollback({ vars }: HostView): boolean {
  return vars.raw('rollback_begun') !== undefined;
}
