import type { DeclaredProblem } from '../../core/declare-error.ts';
import { versionTooNew } from './error-codes.ts';
import {
  compareVersions,
  isBeforeMinor,
  isChannel,
  type K3sVersion,
  mustParseVersion,
  parseVersion,
} from './version.ts';

/** The minor versions of k3s that fleet supports. */
export const supportedReleases = {
  /** For new clusters: no command of fleet fails for lack of one of `k3sFeatures` from here on. Existing clusters can be older. */
  oldest: 'v1.30',
  newest: 'v1.37',
} as const;

/** The newest patch that fleet's tables cover fully, for each minor version that still gets patches: k3s backports new flags and charts. */
export const newestPatches: readonly K3sVersion[] = [
  'v1.34.12+k3s1',
  'v1.35.9+k3s1',
  'v1.36.5+k3s1',
  'v1.37.1+k3s1',
].map(mustParseVersion);

/** How many letters a typo changes at most. New names can be as close as three: `write-kubeconfig-name` to `write-kubeconfig-mode`. */
export const maxTypoEdits = 2;

/** Whether a release is too old for a new cluster. */
export function isTooOldForNewCluster(version: K3sVersion): boolean {
  return isBeforeMinor(version, supportedReleases.oldest);
}

/** A warning for a minor version that is newer than fleet knows. A newer patch gets none: there is one every month. */
export function newerVersionWarning(version: K3sVersion): DeclaredProblem | undefined {
  const { newest } = supportedReleases;
  if (isBeforeMinor(version, newest) || version.text.startsWith(`${newest}.`)) return undefined;
  return versionTooNew({ version: version.text, newest });
}

/** Whether a release can have settings, values and components that are not in fleet's tables. */
export function isNewerThanKnown(version: K3sVersion): boolean {
  return (
    newerVersionWarning(version) !== undefined ||
    newestPatches.some((patch) => patch.minor === version.minor && compareVersions(version, patch) > 0)
  );
}

/** The version to validate against: `k3s_version`, or the newest that a channel or minor version can resolve to. */
export function assumedRelease(text: string): {
  readonly version: K3sVersion;
  readonly name: string;
  readonly isExact: boolean;
  readonly hasMinor: boolean;
} {
  const version = parseVersion(text);
  if (version !== undefined) return { version, name: version.text, isExact: true, hasMinor: true };
  const name = (isChannel(text) ? /^v\d+\.\d+/.exec(text)?.[0] : undefined) ?? supportedReleases.newest;
  return {
    version: mustParseVersion(`${name}.99+k3s1`),
    name,
    isExact: false,
    hasMinor: text.startsWith(name),
  };
}
