import { globMatcher } from '../../core/glob.ts';
import { groupBy } from '../../core/grouping.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { FactReader } from '../../engine/fact.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { PinnedVolume } from './facts/pinned-volumes.ts';
import { foundDirectories, type SavedDirectories } from './facts/saved-directories.ts';
import type { MovedVolume } from './rules/move.ts';
import { type Directory, hasBegunAnew, type SavedDirectory } from './rules/saved-directory.ts';

/** Finds the volumes that have lost the content of their last backup, although they have a directory: for `status`, backups and moves. */

export interface HostedVolume extends MovedVolume {
  readonly host: string;
}

export interface JudgedVolume extends HostedVolume {
  readonly directory: Directory;
  /** Absent before its first backup. */
  readonly saved: SavedDirectory | undefined;
  readonly hasBegunAnew: boolean;
}

/** Whether `backup_exclude` has a claim. */
export function exclusionOf({ cluster }: LoadedCluster): (claim: string) => boolean {
  const matchers = settingsOf(firstNodeOf(cluster())).backupExclude.map(globMatcher);
  return (claim) => matchers.some((matches) => matches(claim));
}

/** Leaves out the volumes without a directory, and those of hosts that do not answer. */
export async function judgeDirectories(
  loaded: LoadedCluster,
  reader: FactReader,
  volumes: readonly HostedVolume[],
  known: { readonly saved: SavedDirectories['volumes']; readonly pinned: readonly PinnedVolume[] },
): Promise<readonly JudgedVolume[]> {
  const isExcluded = exclusionOf(loaded);
  const judged = groupBy(volumes, ({ host }) => host).map(async (onHost) => {
    const host = loaded.cluster().nodes.find(({ name }) => name === onHost[0].host);
    // The settings of an unreachable host may refer to its facts.
    const dataFolder = host && ifReadable(() => nodeViewOf(loaded, host).settings.k3sServerLocation);
    if (host === undefined || dataFolder === undefined) return [];
    const own = onHost.map(({ name, claim, path }) => ({ name, claim, path, saved: known.saved[name] }));
    const found = await reader.askAgain(host.name, foundDirectories(dataFolder, own));
    return own.flatMap((volume): JudgedVolume | [] => {
      const { name, claim, path, saved } = volume;
      const directory = found?.get(path);
      if (directory === undefined) return [];
      const createdS = Date.parse(known.pinned.find((one) => one.name === name)?.createdAt ?? '') / 1000 || 0;
      const isNew = saved !== undefined && !isExcluded(claim) && hasBegunAnew(saved, directory, createdS);
      return { ...volume, host: host.name, directory, hasBegunAnew: isNew };
    });
  });
  return (await Promise.all(judged)).flat();
}
