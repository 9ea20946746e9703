import { FleetError } from '../../core/errors.ts';
import { channelsUnreadable, channelUnknown } from './error-codes.ts';
import { exampleVersion } from './example-version.ts';
import { compareVersions, type K3sVersion, mustParseVersion } from './version.ts';

/** The release that each channel points to. @see https://docs.k3s.io/upgrades/manual#release-channels */
export type Channels = ReadonlyMap<string, string>;

/**
 * Reads the response of the channel server: `{"data":[{"id":"stable","latest":"v1.33.4+k3s1", …}]}`. @throws FleetError
 * CHANNELS_UNREADABLE
 */
export function parseChannels(text: string, url: string): Channels {
  try {
    const { data } = JSON.parse(text) as { data: { id?: unknown; latest?: unknown }[] };
    return new Map(
      data.flatMap(({ id, latest }) =>
        typeof id === 'string' && typeof latest === 'string' ? [[id, latest] as const] : [],
      ),
    );
  } catch (cause) {
    throw new FleetError({ ...channelsUnreadable({ url }), cause });
  }
}

/** @throws FleetError CHANNEL_UNKNOWN */
export function releaseOn(channels: Channels, channel: string): K3sVersion {
  const release = channels.get(channel);
  if (release !== undefined) return mustParseVersion(release);
  throw new FleetError(channelUnknown({ channel, known: [...channels.keys()] }));
}

/**
 * The release of a channel for one node. The channel server has answered with older releases before, so a node keeps a newer one, and a
 * new node gets the release that all servers have reached.
 * @param servers the installed releases of the servers that follow the same channel
 */
export function notOlder(
  channelVersion: K3sVersion,
  installed: K3sVersion | undefined,
  servers: readonly K3sVersion[],
): K3sVersion {
  const [oldestServer] = servers.toSorted(compareVersions);
  return [installed, oldestServer].reduce<K3sVersion>(
    (newest, other) => (other !== undefined && compareVersions(other, newest) > 0 ? other : newest),
    channelVersion,
  );
}

/** The advice if the channel server cannot be reached. */
export function exactVersionAdvice(channel: string): string {
  return `Or give an exact version for ${channel}, in the form ${exampleVersion}: that needs no channel server.`;
}
