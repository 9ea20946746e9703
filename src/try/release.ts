import { join, resolve } from 'node:path';
import { type PullListener, pullBundle } from '../airgap/pull.ts';
import { desiredReleases, needsChannels, parseChannels } from '../airgap/releases.ts';
import { cacheFolder } from '../core/cache-folder.ts';
import { usageError } from '../core/errors.ts';
import { Web } from '../engine/http/web.ts';
import { bundleOf } from '../k3s/facts/airgap-inspection.ts';
import { variableInfo } from '../k3s/inventory/variables.ts';
import type { K3sArch } from '../k3s/rules/version.ts';

/** A release of k3s in a folder for `airgap_dir`. */
export interface Release {
  readonly folder: string;
  readonly version: string;
}

/** The release in a folder that `fleet airgap pull` made. @param version as typed, if it was */
export async function releaseFrom(folder: string, version: string | undefined): Promise<Release> {
  const bundle = await bundleOf(folder);
  const found = version ?? bundle?.versions.at(-1);
  if (found !== undefined) return { folder: resolve(folder), version: found };
  throw usageError({
    code: 'NO_BUNDLE',
    message: `${folder} has no list of releases`,
    fix: `Name a folder that fleet airgap pull made, or say which release it has: --k3s-version.`,
  });
}

/** A release in the cache, fetched if it is not there yet. @param desired a version or a channel */
export async function cachedRelease(
  desired: string,
  arch: K3sArch,
  listener: Required<PullListener>,
): Promise<Release> {
  const folder = join(cacheFolder(), 'k3s');
  const before = await bundleOf(folder);
  const has = (version: string): boolean =>
    before?.files.some((file) => file.version === version && file.arch === arch && file.kind === 'images') ===
    true;
  if (has(desired)) return { folder, version: desired };
  const url = (variable: string): string => String(variableInfo(variable)?.default);
  const options = {
    fix: 'Check the network and HTTPS_PROXY, then run the same command again: it continues where it stopped. Or fetch k3s elsewhere with fleet airgap pull, and name its folder with --from.',
    onRetry: listener.onNote,
  };
  const channelsUrl = url('channels_url');
  const channels = needsChannels([desired], false)
    ? parseChannels(await new Web(options).text(channelsUrl), channelsUrl)
    : new Map<string, string>();
  const versions = desiredReleases([desired], channels, false);
  const version = versions[0]?.text ?? desired;
  if (has(version)) return { folder, version };
  listener.onNote(`Fetching k3s ${version}, once`);

  await pullBundle(
    {
      folder,
      versions,
      architectures: [arch],
      artifactUrl: url('artifact_url'),
      installScript: url('k3s_install_url'),
      atOnce: 4,
    },
    options,
    listener,
  );

  return { folder, version };
}
