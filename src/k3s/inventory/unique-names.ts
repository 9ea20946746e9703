import { basename, dirname, resolve } from 'node:path';
import type { Fleet } from '../../engine/fleet.ts';
import { type Cluster, clustersOf, wholeCluster } from './cluster.ts';
import { variableInfo } from './variables.ts';

/** Generic names of groups, files and directories, which do not identify a cluster. */
const genericNames =
  /^(?:(?:my_?)?(?:inventor(?:y|ies)|hosts?|clusters?|k3s|k8s|kube|kubernetes|ansible|sample|example)_?)+$/;

/**
 * A name that is unique across inventories: `staging-shop` for the group `shop` of staging.yml. For inventory.yml or hosts.yml, the
 * directory name is used.
 */
export function uniqueName(fleet: Fleet, cluster: Cluster): string {
  const { group, place } = namesOf(fleet, cluster);
  return [...new Set([place, group])].filter((name) => name !== undefined).join('-') || cluster.name;
}

/**
 * Candidate kubeconfig context names, best first. The default `cluster_context` is shared with other clusters, so it has the group and
 * inventory names as fallbacks.
 */
export function contextNames(fleet: Fleet, cluster: Cluster, context: string): readonly string[] {
  if (context !== variableInfo('cluster_context')?.default) return [context];
  const { group, place } = namesOf(fleet, cluster);
  const isAlone = clustersOf(fleet).length === 1;
  const names = [context, group, isAlone ? place : undefined, uniqueName(fleet, cluster)];
  return [...new Set(names.filter((name) => name !== undefined))];
}

/** The group of the cluster and the name of its inventory, unless they are generic. */
function namesOf(fleet: Fleet, cluster: Cluster): { readonly group?: string; readonly place?: string } {
  const { name } = wholeCluster(fleet, cluster);
  const place = inventoryNameOf(fleet.sources);
  return { ...(isGeneric(name) ? {} : { group: name }), ...(place === undefined ? {} : { place }) };
}

function inventoryNameOf(sources: readonly string[]): string | undefined {
  // A list of hosts, `a,b,`, has no path.
  const source = sources.find((one) => !one.includes(','));
  if (source === undefined) return undefined;
  for (let path = resolve(source); path !== dirname(path); path = dirname(path)) {
    const name = basename(path).replace(/\.(?:ya?ml|ini|json|txt)$/i, '');
    if (!isGeneric(name)) return name;
  }
  return undefined;
}

function isGeneric(name: string): boolean {
  return genericNames.test(name.toLowerCase().replaceAll(/[-.]/g, '_'));
}
