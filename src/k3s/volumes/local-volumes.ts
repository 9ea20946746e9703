import { posix } from 'node:path';
import { formatBytes } from '../../core/wording.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { HostView } from '../../engine/step.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { directorySizes } from './facts/directories.ts';
import { nodesOfVolume, type PinnedVolume, pinnedVolumes } from './facts/pinned-volumes.ts';
import { claimText, type MovedVolume, type PlannedMove } from './rules/move.ts';
import { claimOfDirectory, originOfSpare } from './spares.ts';

/** The volumes that the local-path provisioner has made on a host. It names each directory `VOLUME_NAMESPACE_CLAIM`. */

/** After a restore a volume may have a directory with another ID. */
export function ownsDirectory({ name, dataPath }: PinnedVolume, directory: string): boolean {
  const own = posix.basename(directory);
  return dataPath === undefined ? own.replace(/_.*/s, '') === name : posix.basename(dataPath) === own;
}

/** `the claim shop/data-db-0 (10Gi, 48.0 MB used)`. The directory tells the claim also if no API answers. */
export function localVolumeText(
  directory: string,
  volumes?: readonly PinnedVolume[],
  usedBytes?: number,
): string {
  const volume = volumes?.find((one) => ownsDirectory(one, directory));
  const claim = volume?.claim || claimOfDirectory(directory);
  if (volume === undefined && (volumes !== undefined || claim === '')) {
    const used = usedBytes === undefined ? '' : `${formatBytes(usedBytes)} used: `;
    return `${claim && `the claim ${claim} in `}${directory} (${used}${originOfSpare(directory, volumes ?? [])})`;
  }
  return sizedClaimText({ name: directory, claim, capacity: volume?.capacity, usedBytes });
}

export function sizedClaimText(
  volume: Pick<MovedVolume, 'name' | 'claim'> & {
    readonly capacity?: string | undefined;
    readonly usedBytes?: number | undefined;
  },
): string {
  const { capacity, usedBytes } = volume;
  const size = [capacity, usedBytes === undefined ? '' : `${formatBytes(usedBytes)} used`]
    .filter(Boolean)
    .join(', ');
  return `${claimText(volume)}${size && ` (${size})`}`;
}

/**
 * The PersistentVolumes that have no data but these directories of a node. A directory may also be the old copy of a volume that
 * was moved to another node.
 */
export function volumesIn(
  directories: readonly string[],
  node: string,
  { volumes = [], nodes }: { volumes: readonly PinnedVolume[] | undefined; nodes: readonly K3sNode[] },
): readonly string[] {
  return volumes
    .filter((volume) => directories.some((directory) => ownsDirectory(volume, directory)))
    .filter((volume) => nodesOfVolume(volume, nodes, [node]).join() === node)
    .map(({ name }) => name);
}

/** By its name, because a walk through a host's files reports paths with their links resolved. */
export function isDirectoryOf(volumes: readonly MovedVolume[], directory: string): boolean {
  return volumes.some(({ path }) => posix.basename(path) === posix.basename(directory));
}

/** @param volume the first of the move */
export function plannedMove(host: HostView, volume: string | undefined): PlannedMove | undefined {
  return inputOf(host, 'volume_moves')?.find(({ volumes }) => volumes[0]?.name === volume);
}

/** The moves that precede the removal of a host. */
export function movesFrom(host: HostView): readonly PlannedMove[] {
  return (inputOf(host, 'volume_moves') ?? []).filter(({ from }) => from.host === host.name);
}

/** One danger for each directory that is deleted. */
export function lostVolumes(node: K3sNodeView, directories: readonly string[]): readonly ImpactCheck[] {
  if (directories.length === 0) return [];
  const queries = { used: ask(directorySizes(directories, 10)), lists: askEach(node.servers, pinnedVolumes) };
  return [
    impactCheck(queries, ({ used, lists }) => {
      const volumes = [...lists.values()].find((list) => list !== undefined);
      return {
        dangers: directories.map((directory) => ({
          kind: 'removes',
          subject: dangerSubject('local-volume', directory),
          what: `delete the data of ${localVolumeText(directory, volumes, used.get(directory)?.usedBytes)}`,
        })),
      };
    }),
  ];
}
