import { compareVersions, isSince, type K3sVersion, mustParseVersion } from './version.ts';

/** The first release in which `rotate-keys` does everything in one step. @see https://docs.k3s.io/cli/secrets-encrypt#encryption-key-rotation */
export const rotatesInOneStepSince = 'v1.30.5+k3s1';

export function rotatesInOneStep(version: K3sVersion): boolean {
  return compareVersions(version, mustParseVersion(rotatesInOneStepSince)) >= 0;
}

/**
 * Whether a cluster that was created without encryption can enable it with this release.
 * Source: `encryptionEnable` in pkg/server/handlers/secrets-encrypt.go of k3s
 */
export function canEnableEncryptionLater(version: K3sVersion): boolean {
  return isSince(version, ['v1.32.11+k3s3', 'v1.33.7+k3s3', 'v1.34.3+k3s3', 'v1.35.0+k3s3']);
}

/** The fix to show if `canEnableEncryptionLater` is false. */
export const upgradeForEncryption =
  'Upgrade first: v1.33.10+k3s1, v1.34.6+k3s1, v1.35.3+k3s1 and later versions support it.';
