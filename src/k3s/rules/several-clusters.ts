import { groupBy } from '../../core/grouping.ts';

/** The one rule that tells whether servers belong to several clusters. */

export interface ClusterEvidence {
  readonly host: string;
  /** The sha256 of its server CA. */
  readonly ca: string | undefined;
  /** Set if a record or an API has placed its data. A `cluster` of `undefined` may be any cluster. */
  readonly lineage?: { readonly cluster: string | undefined } | undefined;
}

/** The servers of each cluster, the largest first. */
export type Sides = readonly (readonly string[])[];

/**
 * The cluster ID decides. Without one, a server is in the cluster of those with the same CA: one that was wiped and started again
 * without its settings has another CA.
 */
export function severalClusters(servers: readonly ClusterEvidence[]): Sides | undefined {
  const sides = sidesOf(servers, ({ ca, lineage }) => {
    const placed = lineage ?? servers.find((one) => one.ca === ca && one.lineage)?.lineage;
    return placed === undefined ? ca : placed.cluster;
  });
  return sides.length > 1 ? sides : undefined;
}

/** A server without a key is on no side. */
export function sidesOf<Server extends { readonly host: string }>(
  servers: readonly Server[],
  keyOf: (server: Server) => string | undefined,
): Sides {
  const known = servers.filter((server) => keyOf(server) !== undefined);
  return groupBy(known, (server) => keyOf(server) ?? '')
    .map((side) => side.map(({ host }) => host))
    .sort((a, b) => b.length - a.length);
}
