import semver from 'semver';

const loose = { loose: true };

/**
 * The version of a chart that Helm installs: the one that is named, or else the newest that a range such as `~1.4` allows. The default is
 * the newest stable version.
 * @see https://helm.sh/docs/helm/helm_install/
 */
export function chosenVersion(versions: readonly string[], desired: string | undefined): string | undefined {
  const exact =
    versions.find((version) => version === desired) ?? versions.find((one) => one === `v${desired}`);
  if (exact !== undefined) return exact;
  // Helm separates the conditions of a range by commas too.
  const range = semver.validRange((desired ?? '*').replaceAll(',', ' '), loose);
  if (range === null) return undefined;
  return (
    semver.maxSatisfying(
      versions.filter((version) => semver.valid(version, loose) !== null),
      range,
      loose,
    ) ?? undefined
  );
}

/**
 * The order of two versions of a chart, each of which may be a range: negative if `after` is certainly older, positive if it is certainly
 * newer. 0 if they overlap, or one is not pinned or cannot be read.
 */
export function versionStep(before: string, after: string): -1 | 0 | 1 {
  const [old, desired] = [before, after].map((text) => semver.validRange(text.replaceAll(',', ' '), loose));
  if (!old || !desired) return 0;
  if (semver.intersects(old, desired, { ...loose, includePrerelease: true })) return 0;
  const [from, to] = [semver.minVersion(old, loose), semver.minVersion(desired, loose)];
  return from === null || to === null ? 0 : semver.compare(to, from);
}
