import type { HostView } from '../../engine/step.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';

/** The last version of `fleet upgrade`, which may go through others first. Only its first plan is confirmed. */
export function finalRelease(host: HostView, next: K3sVersion): K3sVersion {
  return parseVersion(String(inputOf(host, 'upgrade_target') ?? '')) ?? next;
}

/** The versions through which `fleet upgrade` goes after the one that it installs next. */
export function laterReleases(host: HostView, next: K3sVersion | undefined): readonly K3sVersion[] {
  if (next === undefined) return [];
  return inputOf(host, 'upgrade_versions')
    .flatMap((text) => parseVersion(String(text)) ?? [])
    .filter((one) => compareVersions(one, next) > 0);
}
