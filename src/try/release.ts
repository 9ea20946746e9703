import { join, resolve } from 'node:path';
import { type PullListener, pullBundle } from '../airgap/pull.ts';
import { resolveVersions } from '../airgap/releases.ts';
import { cacheFolder } from '../core/cache-folder.ts';
import { usageError } from '../core/errors.ts';
import { bundleOf } from '../k3s/facts/airgap-inspection.ts';
import { defaultOf } from '../k3s/inventory/variables.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { bundleWithoutK3s } from './error-codes.ts';

/** A k3s version and the `airgap_dir` that contains it. */
export interface Release {
  readonly folder: string;
  readonly version: string;
}

/** The k3s version in a directory from `fleet airgap pull`. @param version default: the newest in the bundle */
export async function releaseFrom(folder: string, version: string | undefined): Promise<Release> {
  const bundle = await bundleOf(folder);
  const found = version ?? bundle?.versions.at(-1);
  if (found !== undefined) return { folder: resolve(folder), version: found };
  throw usageError(bundleWithoutK3s({ folder }));
}

/** A k3s version in the cache, fetched if it is not there yet. @param desired a version or a channel */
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
  const options = {
    fix: 'Then run the same command again: the download resumes. Or fetch k3s elsewhere with fleet airgap pull, and pass the directory with --from.',
    onRetry: listener.onNote,
  };
  const versions = await resolveVersions([desired], false, defaultOf('channels_url'), options);
  const version = versions[0]?.text ?? desired;
  if (has(version)) return { folder, version };
  listener.onNote(`Fetching k3s ${version} into the cache`);

  await pullBundle(
    {
      folder,
      versions,
      architectures: [arch],
      artifactUrl: defaultOf('artifact_url'),
      installScript: defaultOf('k3s_install_url'),
      atOnce: 4,
    },
    options,
    listener,
  );

  return { folder, version };
}
