import { usageError } from '../core/errors.ts';
import { type Channels, releaseOn } from '../k3s/rules/channels.ts';
import { type Stop, upgradePath } from '../k3s/rules/upgrade-path.ts';
import { compareVersions, isChannel, type K3sVersion, mustParseVersion } from '../k3s/rules/version.ts';

export { type Channels, parseChannels } from '../k3s/rules/channels.ts';

/** Whether the channel server has to be asked for these versions. */
export function needsChannels(desired: readonly string[], withPath: boolean): boolean {
  return withPath || desired.some(isChannel);
}

/**
 * The releases to put into a bundle, oldest first.
 * @param withPath adds the newest release of every minor version between the oldest and the newest: a control plane cannot skip one
 * @throws FleetError K3S_VERSION_FORM, CHANNEL_UNKNOWN, UPGRADE_PATH
 */
export function desiredReleases(
  desired: readonly string[],
  channels: Channels,
  withPath: boolean,
): readonly K3sVersion[] {
  const named = desired
    .map((text) => (isChannel(text) ? releaseOn(channels, text) : mustParseVersion(text)))
    .sort(compareVersions);
  const between = withPath
    ? stopsBetween(named).map(({ minor, release }) =>
        release === undefined ? releaseOn(channels, minor) : mustParseVersion(release),
      )
    : [];
  const unique = new Map([...named, ...between].map((version) => [version.text, version]));
  return [...unique.values()].sort(compareVersions);
}

/** As for embedded etcd, because the path for it is good for every database. */
function stopsBetween(named: readonly K3sVersion[]): readonly Stop[] {
  const [oldest, newest] = [named[0], named.at(-1)];
  if (named.length > 1 && oldest !== undefined && newest !== undefined && oldest.major === newest.major)
    return upgradePath([oldest], newest, true).between;
  throw usageError({
    code: 'UPGRADE_PATH',
    message: 'an upgrade path needs a first and a last version',
    fix: 'Give both: --version v1.31.2+k3s1,v1.33.4+k3s1 --upgrade-path',
  });
}
