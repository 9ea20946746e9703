import type { Fleet } from '../../engine/fleet.ts';
import { type Cluster, clustersOf, defaultClusterName, wholeCluster } from './cluster.ts';
import { isGeneric, nearestName } from './inventory-name.ts';

/**
 * A name for files that is unique across inventories: `staging-shop` for the group `shop` of staging.yml. For inventory.yml or hosts.yml, the
 * directory name is used.
 */
export function uniqueName(fleet: Fleet, cluster: Cluster): string {
  const { group, place } = namesOf(fleet, cluster);
  return [...new Set([place, group])].filter((name) => name !== undefined).join('-') || cluster.name;
}

/** For the names of local files. Clusters without a `cluster_context` share the default. */
export function nameInFiles(fleet: Fleet, cluster: Cluster, context: string): string {
  const name = context === defaultClusterName ? uniqueName(fleet, cluster) : context;
  return name.replaceAll(/[^\p{L}\p{N}_.-]/gu, '_');
}

/**
 * Candidate kubeconfig context names, best first. The default `cluster_context` is shared with other clusters, so it has the group and
 * inventory names as fallbacks.
 */
export function contextNames(fleet: Fleet, cluster: Cluster, context: string): readonly string[] {
  if (context !== defaultClusterName) return [context];
  const { group, place } = namesOf(fleet, cluster);
  const isAlone = clustersOf(fleet).length === 1;
  const names = [context, group, isAlone ? place : undefined, uniqueName(fleet, cluster)];
  return [...new Set(names.filter((name) => name !== undefined))];
}

/** The group of the cluster and the name of its inventory, unless they are generic. */
function namesOf(fleet: Fleet, cluster: Cluster): { readonly group?: string; readonly place?: string } {
  const { name } = wholeCluster(fleet, cluster);
  const place = nearestName(fleet.sources);
  return { ...(isGeneric(name) ? {} : { group: name }), ...(place === undefined ? {} : { place }) };
}
