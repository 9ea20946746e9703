import type { Fleet } from '../../engine/fleet.ts';
import { placeOf } from '../../engine/written-value.ts';
import { type Cluster, clustersOf } from './cluster.ts';
import { groupVarsUnused } from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableNamed } from './variables.ts';

const sharedByNodes: ReadonlySet<string> = new Set(['k3s_version', 'token', 'api_endpoint', 'api_port']);

/** Other variables, such as labels, may wait in an empty group for its first host. */
function isClusterWide(name: string): boolean {
  const scope = variableNamed(name)?.scope;
  return sharedByNodes.has(name) || scope === 'server' || scope === 'control';
}

/** Warns of a cluster's settings below one of its groups that has no node. */
export function warnOfUnusedGroupVars(fleet: Fleet, cluster: Cluster, findings: SharedFindings): void {
  const nodes = new Set(clustersOf(fleet).flatMap((one) => one.nodes.map(({ name }) => name)));
  const groups = new Set([cluster.name, cluster.agentGroup]);
  for (const name of groups) for (const child of fleet.groups.get(name)?.children ?? []) groups.add(child);
  for (const group of [...groups].flatMap((name) => fleet.groups.get(name) ?? [])) {
    const unused = [...group.ownVars].filter(
      ([name]) => isClusterWide(name) && !cluster.nodes.some(({ vars }) => vars.has(name)),
    );
    const [first] = unused;
    if (first === undefined || group.hosts.some((host) => nodes.has(host))) continue;
    findings.warn({
      ...groupVarsUnused({ group: group.name, names: unused.map(([name]) => name), cluster: cluster.name }),
      where: placeOf(first[1]),
    });
  }
}
