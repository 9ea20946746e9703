import type { K3sNode } from '../facts/nodes.ts';
import { nodesOfVolume, type PinnedVolume } from './facts/pinned-volumes.ts';

/** Where the pods of bound local volumes look for their data. */

export interface LostVolume {
  /** Of the PersistentVolume. */
  readonly name: string;
  /** `namespace/name` */
  readonly claim: string;
  readonly path: string;
  /** Absent if the cluster has no node for the volume. */
  readonly host?: string;
}

/**
 * The volumes that hosts should have, and those without a node. A volume that several nodes can mount is left out.
 * @param nodeNames by host
 */
export function expectedVolumes(
  volumes: readonly PinnedVolume[],
  nodes: readonly K3sNode[],
  nodeNames: ReadonlyMap<string, string>,
): readonly LostVolume[] {
  const hosts = new Map([...nodeNames].map(([host, node]) => [node, host]));
  return volumes.flatMap((volume): readonly LostVolume[] => {
    const { name, claim, dataPath: path } = volume;
    if (path === undefined || volume.claimUid === undefined || volume.isReleased || volume.isDeleted)
      return [];
    const [node, other] = nodesOfVolume(volume, nodes, hosts.keys());
    if (node === undefined) return [{ name, claim, path }];
    const host = other === undefined ? hosts.get(node) : undefined;
    return host === undefined ? [] : [{ name, claim, path, host }];
  });
}
