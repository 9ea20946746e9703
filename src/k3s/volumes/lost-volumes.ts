import type { Fact } from '../../engine/fact.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { existingPaths } from './facts/directories.ts';
import { nodesOfVolume, type PinnedVolume } from './facts/pinned-volumes.ts';

/** Finds the bound local volumes whose data is not where their pods look for it. */

export interface LostVolume {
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
    const { claim, dataPath: path } = volume;
    if (path === undefined || volume.claimUid === undefined || volume.isReleased || volume.isDeleted)
      return [];
    const [node, other] = nodesOfVolume(volume, nodes, hosts.keys());
    if (node === undefined) return [{ claim, path }];
    const host = other === undefined ? hosts.get(node) : undefined;
    return host === undefined ? [] : [{ claim, path, host }];
  });
}

/** By host. */
export function existingPathFacts(
  expected: readonly LostVolume[],
): ReadonlyMap<string, Fact<readonly string[]>> {
  const hosts = new Set(expected.flatMap(({ host }) => host ?? []));
  const pathsOn = (name: string): string[] =>
    expected.flatMap(({ host, path }) => (host === name ? path : []));
  return new Map([...hosts].map((host) => [host, existingPaths(pathsOn(host))]));
}

/** @param existing the results of `existingPathFacts`. Nothing is known of a host without one */
export function lostAmong(
  expected: readonly LostVolume[],
  existing: ReadonlyMap<string, readonly string[] | undefined>,
): readonly LostVolume[] {
  return expected.filter(
    ({ host, path }) => host === undefined || existing.get(host)?.includes(path) === false,
  );
}
