import { FleetError } from '../../core/errors.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { fetchText } from '../../engine/http/download.ts';
import { exactVersionAdvice, parseChannels, releaseOn } from '../rules/channels.ts';
import type { Stop } from '../rules/upgrade-path.ts';
import { compareVersions, isChannel, type K3sVersion, mustParseVersion } from '../rules/version.ts';
import { airgapFolder, releaseFolders } from './airgap-folder.ts';
import { bundleOf } from './airgap-inspection.ts';
import { channelOffline, upgradePathOffline } from './error-codes.ts';

/**
 * Resolves `k3s_version` to a version. The channel server is queried once per run. With `airgap_dir`, a channel resolves offline
 * to its newest version in that directory.
 * @see https://docs.k3s.io/upgrades/manual#release-channels
 */
export function desiredRelease(
  desired: string,
  channelsUrl: string,
  airgapDir?: string,
): ControlFact<K3sVersion> {
  return {
    key: `k3s:release:${desired}:${airgapDir ?? channelsUrl}`,
    lasts: airgapDir === undefined ? 'run' : 'until-local-action',
    read: async () => {
      if (!isChannel(desired)) return mustParseVersion(desired);
      if (airgapDir !== undefined) return newestIn(airgapDir, desired);
      const fix = `${exactVersionAdvice(`${desired} (k3s_version, or the target of an upgrade)`)} fleet status shows the installed version.`;
      return onChannel(desired, channelsUrl, fix);
    },
  };
}

/**
 * The version to install at one hop of an upgrade path: a fixed one, or the latest patch of its minor version. With `airgap_dir`,
 * the newest suitable version in that directory.
 */
export async function releaseAt(stop: Stop, channelsUrl: string, airgapDir?: string): Promise<K3sVersion> {
  if (airgapDir !== undefined) return newestIn(airgapDir, stop.minor, stop);
  if (stop.release !== undefined) return mustParseVersion(stop.release);
  return onChannel(stop.minor, channelsUrl, exactVersionAdvice(`${stop.minor} in the upgrade path`));
}

async function onChannel(channel: string, channelsUrl: string, fix: string): Promise<K3sVersion> {
  return releaseOn(parseChannels(await fetchText(channelsUrl, { fix }), channelsUrl), channel);
}

async function newestIn(folder: string, channel: string, stop?: Stop): Promise<K3sVersion> {
  const named = (await bundleOf(folder))?.versions ?? releaseFolders(await airgapFolder(folder).read());
  const newest = named
    .map((text) => mustParseVersion(text))
    .filter(({ text }) => !channel.startsWith('v') || text.startsWith(`${channel.replace(/-testing$/, '')}.`))
    .filter(({ text }) => channel.includes('testing') || !text.includes('-rc'))
    .filter((release) => stop?.accepts(release) !== false)
    .sort(compareVersions)
    .at(-1);
  if (newest !== undefined) return newest;
  const contents = { directory: folder, available: named };
  const problem =
    stop === undefined
      ? channelOffline({ ...contents, version: channel })
      : upgradePathOffline({ ...contents, version: stop.release ?? stop.minor, etcd: stop.etcd });
  throw new FleetError({ ...problem, where: { file: folder }, blame: 'usage' });
}
