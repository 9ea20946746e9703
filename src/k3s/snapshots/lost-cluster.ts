import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { storageDirectoryOf } from '../node/k3s-places.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';
import { clusterDataLost } from '../planner/error-codes.ts';

/** Set if every server is an empty machine, and agents have joined a cluster. @param nameOf by host */
export function lostCluster(
  loaded: LoadedCluster,
  identity: ClusterIdentity,
  nameOf: (host: string) => NodeIdentity | undefined,
): DeclaredProblem | undefined {
  const cluster = loaded.cluster();
  const [first] = cluster.servers;
  if (first === undefined || !areServersEmpty(loaded, identity)) return undefined;
  const agents = cluster.agents.flatMap(({ name }) => (nameOf(name)?.registered === undefined ? [] : name));
  const servers = cluster.servers.map(({ name }) => name);
  const storage = storageDirectoryOf(nodeViewOf(loaded, first));
  return agents.length === 0 ? undefined : clusterDataLost({ agents, servers, storage });
}

/** Queries the agents only if the servers are empty. */
export async function queryLostCluster(
  loaded: LoadedCluster,
  identity: ClusterIdentity,
  context: OperationContext,
): Promise<DeclaredProblem | undefined> {
  const agents = areServersEmpty(loaded, identity) ? loaded.cluster().agents : [];
  const queried = await queryHosts(loaded, context, agents, (host) => ({
    name: nodeIdentity(nodeViewOf(loaded, host).settings.k3sServerLocation),
  }));
  const names = new Map(queried.map(({ host, facts }) => [host.name, facts.name]));
  return lostCluster(loaded, identity, (host) => names.get(host));
}

function areServersEmpty(loaded: LoadedCluster, identity: ClusterIdentity): boolean {
  const empty = hostsThatAre(identity, 'empty');
  return loaded
    .cluster()
    .servers.every((host) => empty.includes(host.name) && !nodeViewOf(loaded, host).externalDatastore);
}
