import { posix } from 'node:path';
import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { formatBytes } from '../../core/wording.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askEach, type Fact } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sNode } from '../facts/nodes.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { nodesOfVolume, type PinnedVolume, pinnedVolumes } from './facts/pinned-volumes.ts';

/** The volumes that the local-path provisioner has made on a host. It names each directory `VOLUME_NAMESPACE_CLAIM`. */

/** The name of the PersistentVolume. */
export function volumeNameOf(directory: string): string {
  return posix.basename(directory).replace(/_.*/s, '');
}

/** `the claim shop/data-db-0 (10Gi, 48.0 MB used)`. The directory tells the claim also if no API answers. */
export function localVolumeText(
  directory: string,
  volumes: readonly PinnedVolume[] = [],
  usedBytes?: number,
): string {
  const volume = volumes.find(({ name }) => name === volumeNameOf(directory));
  const claim = volume?.claim || posix.basename(directory).split('_').slice(1).join('/');
  const sizes = [volume?.capacity, usedBytes === undefined ? '' : `${formatBytes(usedBytes)} used`];
  const size = sizes.filter(Boolean).join(', ');
  return `${claim === '' ? `the volume ${directory}` : `the claim ${claim}`}${size && ` (${size})`}`;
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
    .filter(({ name }) => directories.some((directory) => volumeNameOf(directory) === name))
    .filter((volume) => nodesOfVolume(volume, nodes, [node]).join() === node)
    .map(({ name }) => name);
}

/** Bytes by directory, of those that can be measured within 10 s. */
function diskUsage(directories: readonly string[]): Fact<ReadonlyMap<string, number>> {
  return {
    key: `k3s:disk-usage:${JSON.stringify(directories)}`,
    sh: sh`timeout ${scaled(10)} du -skx ${directories} 2> /dev/null; true`,
    parse: ({ stdout }) =>
      new Map([...stdout.matchAll(/^(\d+)\t(.+)$/gm)].map(([, kb, path = '']) => [path, Number(kb) * 1024])),
    volatile: true,
  };
}

/** One danger for each directory that is deleted. */
export function lostVolumes(node: K3sNodeView, directories: readonly string[]): readonly ImpactCheck[] {
  if (directories.length === 0) return [];
  const queries = { used: ask(diskUsage(directories)), lists: askEach(node.servers, pinnedVolumes) };
  return [
    impactCheck(queries, ({ used, lists }) => {
      const volumes = [...lists.values()].find((list) => list !== undefined);
      return {
        dangers: directories.map((directory) => ({
          kind: 'removes',
          subject: dangerSubject('local-volume', directory),
          what: `delete the data of ${localVolumeText(directory, volumes, used.get(directory))}`,
        })),
      };
    }),
  ];
}
