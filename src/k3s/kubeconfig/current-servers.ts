import { addressOf, clientUrl, httpsUrl, listenPortOf, serverAt } from '../node/api-address.ts';
import type { K3sNodeView } from '../node/node.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';

/** Keeps kubeconfigs away from the servers that a restore has left behind, whether they run or may return. */

export function isLeftBehind(identity: ClusterIdentity, server: string): boolean {
  return identity.shared.gone.includes(server) || hostsThatAre(identity, 'stale').includes(server);
}

/** `clientUrl`, or a server of the cluster if that is the address of such a server. */
export function currentClientUrl(node: K3sNodeView, identity: ClusterIdentity): string {
  const url = clientUrl(node);
  const named = URL.canParse(url)
    ? serverAt(new URL(url).hostname.replace(/^\[|\]$/g, ''), node.cluster)
    : undefined;
  if (named === undefined || !isLeftBehind(identity, named.name)) return url;
  const other = node.cluster.servers.find(({ name }) => !isLeftBehind(identity, name));
  return other === undefined ? url : httpsUrl(addressOf(other), listenPortOf(node.peer(other.name)));
}
