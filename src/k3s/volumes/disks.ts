import { posix } from 'node:path';
import { globMatcher } from '../../core/glob.ts';
import { groupBy } from '../../core/grouping.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { FactReader } from '../../engine/fact.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { storageDirectoryOf } from '../node/k3s-places.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { PinnedVolume } from './facts/pinned-volumes.ts';
import { foundDirectories, type SavedDirectories } from './facts/saved-directories.ts';
import { spareDirectories } from './facts/spare-directories.ts';
import type { MovedVolume } from './rules/move.ts';
import { type FoundDirectory, type Loss, lossOf, type SavedDirectory } from './rules/saved-directory.ts';
import type { Spare } from './spares.ts';

/** Asks the nodes what they have of their volumes: for `status`, backups, restores and moves. */

export interface HostedVolume extends MovedVolume {
  readonly host: string;
}

export interface JudgedVolume extends HostedVolume {
  readonly directory: FoundDirectory | undefined;
  /** Absent before its first backup. */
  readonly saved: SavedDirectory | undefined;
  readonly loss: Loss | undefined;
}

/** Whether `backup_exclude` has a claim. */
export function exclusionOf({ cluster }: LoadedCluster): (claim: string) => boolean {
  const matchers = settingsOf(firstNodeOf(cluster())).backupExclude.map(globMatcher);
  return (claim) => matchers.some((matches) => matches(claim));
}

/** Where the provisioner makes new directories. */
export function storageOf(loaded: LoadedCluster): string {
  return storageDirectoryOf(nodeViewOf(loaded, firstNodeOf(loaded.cluster())));
}

/** Leaves out the volumes of hosts that do not answer. */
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
    return (found === undefined ? [] : own).map((volume): JudgedVolume => {
      const { name, claim, path, saved } = volume;
      const directory = found?.get(path);
      const createdS = Date.parse(known.pinned.find((one) => one.name === name)?.createdAt ?? '') / 1000 || 0;
      const loss = lossOf(directory, isExcluded(claim) ? undefined : saved, createdS);
      return { ...volume, host: host.name, directory, loss };
    });
  });
  return (await Promise.all(judged)).flat();
}

/**
 * @param volumes all of the cluster. One without a host has no directory that it owns
 * @param withinS for each host
 */
export async function findSpares(
  loaded: LoadedCluster,
  reader: FactReader,
  hosts: readonly string[],
  volumes: readonly { readonly path: string; readonly host?: string | undefined }[],
  withinS: number,
): Promise<readonly Spare[]> {
  const parents = [...new Set([storageOf(loaded), ...volumes.map(({ path }) => posix.dirname(path))])];
  const found = hosts.map(async (host) => {
    const owned = volumes.flatMap((one) => (one.host === host ? one.path : []));
    // A StorageClass may have another pattern for its paths.
    const paths = volumes.flatMap((one) =>
      one.host === host || /\/pvc-[^/]*$/.test(one.path) ? [] : one.path,
    );
    const spares = await reader.askAgain(host, spareDirectories({ parents, owned, paths, withinS }));
    return (spares ?? []).map((one) => ({ ...one, host }));
  });
  return (await Promise.all(found)).flat();
}
