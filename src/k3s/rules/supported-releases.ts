import type { DeclaredProblem } from '../../core/declare-error.ts';
import { versionTooNew } from './error-codes.ts';
import { isBeforeMinor, type K3sVersion } from './version.ts';

/** A feature of k3s that fleet needs. */
interface Need {
  readonly what: string;
  /** The command that fails without it. */
  readonly command: string;
  readonly since: string;
}

/** The minor versions of k3s that fleet supports. */
export const supportedReleases = {
  /** For new clusters: every release of this minor version has the features in `needs`. Existing clusters can be older. */
  oldest: 'v1.30',
  /** `known-flags.ts` has all settings up to this one. */
  newest: 'v1.37',
} as const;

/**
 * The reasons for `oldest`.
 * @see https://github.com/k3s-io/k3s/pull/8724, https://github.com/k3s-io/k3s/pull/8265 and https://github.com/k3s-io/k3s/pull/9902
 */
export const needs: readonly Need[] = [
  { what: '`k3s token rotate`', command: 'fleet rotate token', since: 'v1.28.3' },
  {
    what: 'the Node condition `EtcdIsVoter`: whether the etcd member of a server votes',
    command: 'fleet up',
    since: 'v1.28.4',
  },
  { what: '`k3s certificate rotate` on agents', command: 'fleet rotate certs', since: 'v1.29.4' },
];

/** Whether a release is too old for a new cluster. */
export function isTooOldForNewCluster(version: K3sVersion): boolean {
  return isBeforeMinor(version, supportedReleases.oldest);
}

/** A warning for a release that is newer than fleet knows, or else `undefined`. */
export function newerVersionWarning(version: K3sVersion): DeclaredProblem | undefined {
  const { newest } = supportedReleases;
  if (isBeforeMinor(version, newest) || version.text.startsWith(`${newest}.`)) return undefined;
  return versionTooNew({ version: version.text, newest });
}
