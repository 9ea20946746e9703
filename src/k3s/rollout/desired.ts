import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { holdsEtcd } from '../node/readiness.ts';
import { k3sNode, nodeNameOf } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { Datastore, DesiredCluster, DesiredNode } from '../planner/cluster-plan.ts';

/** Values resolved at run time, by inventory name. */
export interface Resolved {
  /** An unreachable host is missing, and its inventory name is used. */
  readonly nodeNames: ReadonlyMap<string, string>;
  /** The resolved `k3s_version`; missing if the play installs none. */
  readonly versions: ReadonlyMap<string, string>;
  readonly hasEtcd: boolean;
}

export function desiredCluster(cluster: Cluster, fleet: Fleet, resolved: Resolved): DesiredCluster {
  const desired = (host: Host): DesiredNode => {
    const node = k3sNode(viewOf(host, fleet));
    return {
      host: host.name,
      nodeName: resolved.nodeNames.get(host.name) ?? nodeNameOf(node, host.name),
      role: node.role,
      version: resolved.versions.get(host.name),
      holdsEtcd: holdsEtcd(node),
    };
  };
  const servers = cluster.servers.map(desired);
  const names = new Set(servers.map(({ host }) => host));
  return {
    servers,
    agents: cluster.agents.filter(({ name }) => !names.has(name)).map(desired),
    datastore: datastoreOf(
      cluster.servers.map((host) => k3sNode(viewOf(host, fleet))),
      resolved,
    ),
    ...(servers.length === 0 ? { hasOutsideServers: true } : {}),
  };
}

/** A single server uses SQLite, unless its config asks for etcd or it already has etcd data. */
function datastoreOf(servers: readonly K3sNodeView[], { hasEtcd }: Resolved): Datastore {
  if (servers.some(({ externalDatastore }) => externalDatastore)) return 'external';
  return servers.length > 1 || hasEtcd || servers.some(startsEtcd) ? 'etcd' : 'sqlite';
}

function startsEtcd(node: K3sNodeView): boolean {
  return k3sSetting(node, 'cluster-init') === 'true';
}
