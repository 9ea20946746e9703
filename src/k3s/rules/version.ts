import semver from 'semver';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { usageError } from '../../core/errors.ts';
import { minorDowngrade, minorSkipped, versionMalformed } from './error-codes.ts';

/**
 * A k3s release: `vMAJOR.MINOR.PATCH[-rcN]+k3sN`. semver calls `+k3sN` build metadata and ignores it when ordering
 * (`compareBuild` puts +k3s10 before +k3s2), but +k3s2 is newer than +k3s1. So releases are compared only here.
 * @see https://docs.k3s.io/upgrades/manual
 */
export interface K3sVersion {
  /** `v1.33.4+k3s1` */
  readonly text: string;
  readonly major: number;
  readonly minor: number;
  /** The N of `+k3sN`. */
  readonly build: number;
}

const form = /^v\d+\.\d+\.\d+(?:-[0-9A-Za-z.]+)?\+k3s(\d+)$/;

/** Reads a version. The `v` is optional, but without `+k3sN` a text does not name a release. */
export function parseVersion(text: string): K3sVersion | undefined {
  const published = text.startsWith('v') ? text : `v${text}`;
  const match = form.exec(published);
  const parsed = semver.parse(published);
  if (match === null || parsed === null) return undefined;
  return { text: published, major: parsed.major, minor: parsed.minor, build: Number(match[1]) };
}

/** @throws FleetError K3S_VERSION_FORM */
export function mustParseVersion(text: string): K3sVersion {
  const version = parseVersion(text);
  if (version === undefined) throw usageError(versionMalformed({ version: text }));
  return version;
}

/** Negative if `a` is older than `b`, positive if it is newer. */
export function compareVersions(a: K3sVersion, b: K3sVersion): number {
  if (a.text === b.text) return 0;
  return semver.compare(withNumericPrerelease(a.text), withNumericPrerelease(b.text)) || a.build - b.build;
}

/** semver compares `rc10` and `rc2` as strings, but `rc.10` and `rc.2` by number. */
function withNumericPrerelease(text: string): string {
  return text.replace(/-([A-Za-z]+)(\d+)/, '-$1.$2');
}

/** @param minor `v1.26` */
export function isBeforeMinor(version: K3sVersion, minor: string): boolean {
  const [major = 0, minorNumber = 0] = minor.slice(1).split('.').map(Number);
  return version.major < major || (version.major === major && version.minor < minorNumber);
}

/**
 * Whether a release has a change that was added to several minor versions.
 * @param firsts the first release with the change in each minor version, oldest first; all later minor versions have it
 */
export function isSince(version: K3sVersion, firsts: readonly string[]): boolean {
  const parsed = firsts.map(mustParseVersion);
  const sameMinor = parsed.find((first) => first.minor === version.minor);
  if (sameMinor !== undefined) return compareVersions(version, sameMinor) >= 0;
  return parsed.every((first) => first.minor < version.minor);
}

/** Whether a text is a channel: `stable`, `latest`, `testing`, `v1.33` or `v1.33-testing`. */
export function isChannel(text: string): boolean {
  return /^(stable|latest|testing|v\d+\.\d+(-testing)?)$/.test(text);
}

/**
 * The reason why a server cannot move from one version to another; `undefined` if it can. Kubernetes supports upgrades of the
 * control plane by one minor version, and no downgrades.
 * @see https://kubernetes.io/releases/version-skew-policy/
 */
export function upgradeProblem(from: K3sVersion, to: K3sVersion): DeclaredProblem | undefined {
  const versions = { running: from.text, version: to.text };
  if (from.major !== to.major || to.minor < from.minor) return minorDowngrade(versions);
  if (to.minor <= from.minor + 1) return undefined;
  return minorSkipped({ ...versions, nextMinor: `v${from.major}.${from.minor + 1}` });
}

/** The architecture names in `sha256sum-amd64.txt` and `k3s-airgap-images-amd64.tar`. */
export const k3sArchitectures = ['amd64', 'arm64', 'arm'] as const;
export type K3sArch = (typeof k3sArchitectures)[number];

/** The architecture for a machine name of `uname -m`; `undefined` if k3s has no release for it. */
export function archOf(machine: string): K3sArch | undefined {
  if (machine === 'x86_64' || machine === 'amd64') return 'amd64';
  if (machine === 'aarch64' || machine === 'arm64') return 'arm64';
  if (/^armv[78]/.test(machine) || machine === 'armhf' || machine === 'arm') return 'arm';
  return undefined;
}

/** The name of the binary in a release. */
export function binaryName(arch: K3sArch): string {
  return { amd64: 'k3s', arm64: 'k3s-arm64', arm: 'k3s-armhf' }[arch];
}
