import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { Host } from '../../engine/fleet.ts';
import { addressOf, serverAtUrl, virtualAddresses } from '../inventory/server-addresses.ts';
import { clientUrl, httpsUrl, listenPortOf } from '../network/api-address.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';
import { noServerUp, serverDown, serverDownBehindUrl } from './error-codes.ts';

/** Keeps kubeconfigs away from servers that are down, and from those that a restore has left behind, whether they run or may return. */

export function isLeftBehind(identity: ClusterIdentity, server: string): boolean {
  return identity.shared.gone.includes(server) || hostsThatAre(identity, 'stale').includes(server);
}

interface ClientAddress {
  readonly url: string;
  readonly warning?: DeclaredProblem;
}

/** `clientUrl`, or a running server of the cluster if that is the address of such a server. */
export function clientAddress(
  node: K3sNodeView,
  identity: ClusterIdentity,
  apisDown: readonly string[] = [],
): ClientAddress {
  const url = clientUrl(node);
  const named = serverAtUrl(url, node.cluster);
  const urlOf = (server: Host): string => httpsUrl(addressOf(server), listenPortOf(node.peer(server.name)));
  const isReachable = ({ name }: Host): boolean => identity.observed.get(name) !== undefined;
  const isDown = (server: Host): boolean => !isReachable(server) || apisDown.includes(server.name);
  const servers = node.cluster.servers.filter(
    ({ name }) =>
      !isLeftBehind(identity, name) && k3sSetting(node.peer(name), 'disable-apiserver') !== 'true',
  );
  const running = servers.find((one) => !isDown(one) && identity.observed.get(one.name)?.isInstalled);
  if (named !== undefined && isLeftBehind(identity, named.name))
    return { url: urlOf(running ?? servers[0] ?? named) };
  // A DNS name or a tunnel may lead to any server. A virtual IP moves to one that runs.
  const behindUrl = named !== undefined ? [named] : virtualAddresses(node.cluster).length > 0 ? [] : servers;
  const down = behindUrl.find(isDown);
  if (down === undefined) return { url };
  const outage = { server: down.name, isReachable: isReachable(down), url };
  if (running === undefined) return { url, warning: noServerUp(outage) };
  const details = { ...outage, other: running.name, otherUrl: urlOf(running) };
  return named === undefined || node.settings.kubeconfigServer !== undefined
    ? { url, warning: serverDownBehindUrl(details) }
    : { url: details.otherUrl, warning: serverDown(details) };
}
