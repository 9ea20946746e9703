import { usageError } from '../core/errors.ts';
import { Web } from '../engine/http/web.ts';
import type { WebOptions } from '../engine/http/web-retry.ts';
import { type Channels, exactVersionAdvice, parseChannels, releaseOn } from '../k3s/rules/channels.ts';
import { type Stop, upgradePath } from '../k3s/rules/upgrade-path.ts';
import { compareVersions, isChannel, type K3sVersion, mustParseVersion } from '../k3s/rules/version.ts';
import { upgradePathNeedsTwoVersions } from './error-codes.ts';

/** `desiredReleases` with the current channels. Queries the channel server only if these versions need it. */
export async function resolveVersions(
  desired: readonly string[],
  withPath: boolean,
  channelsUrl: string,
  web: WebOptions,
): Promise<readonly K3sVersion[]> {
  const fix = exactVersionAdvice(
    withPath ? 'each minor version instead of an upgrade path' : desired.filter(isChannel).join(', '),
  );
  const channels: Channels =
    withPath || desired.some(isChannel)
      ? parseChannels(await new Web({ ...web, fix }).text(channelsUrl), channelsUrl)
      : new Map();
  return desiredReleases(desired, channels, withPath);
}

/**
 * The k3s versions to put into a bundle, oldest first.
 * @param withPath adds the newest patch of every minor version between the oldest and the newest: a control plane cannot skip one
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

/** Uses the upgrade path for embedded etcd, which is valid for every datastore. */
function stopsBetween(named: readonly K3sVersion[]): readonly Stop[] {
  const [oldest, newest] = [named[0], named.at(-1)];
  if (named.length > 1 && oldest !== undefined && newest !== undefined && oldest.major === newest.major)
    return upgradePath([oldest], newest, true).between;
  throw usageError(upgradePathNeedsTwoVersions());
}
