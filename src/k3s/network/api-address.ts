import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { FleetError } from '../../core/errors.ts';
import { urlHost } from '../../core/host-address.ts';
import { askEach } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import {
  addressOf,
  balancedEndpoint,
  serverAt,
  usualPort,
  virtualAddresses,
} from '../inventory/server-addresses.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { clusterWithoutServer } from '../planner/error-codes.ts';
import { configOf } from '../rules/config-text.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import { normalAddresses } from './rules/cidr.ts';

/** `https://HOST:PORT`, with the brackets that an IPv6 address needs. */
export function httpsUrl(address: string, port: number): string {
  return `https://${urlHost(address)}:${port}`;
}

/** `api_endpoint`, if it is neither a virtual IP nor the address of a server. */
export function loadBalancerOf({ settings, cluster }: K3sNodeView): string | undefined {
  const endpoint = balancedEndpoint(settings, cluster);
  return endpoint === undefined || serverAt(endpoint, cluster) !== undefined ? undefined : endpoint;
}

/** The port on which a server serves the API. */
export function listenPortOf(server: K3sNodeView): number {
  return Number(k3sSetting(server, 'https-listen-port') ?? usualPort);
}

/** The address of the API for clients: `api_endpoint`, or else the first server. */
export function endpointUrl(node: K3sNodeView): string {
  const endpoint = balancedEndpoint(node.settings, node.cluster);
  return httpsUrl(endpoint ?? addressOf(firstServer(node)), endpointPort(node));
}

/**
 * The address of the API for kubectl: `kubeconfig_server`, or `api_vip`, unless `api_endpoint` is a load balancer. k3s-ansible's
 * inventories set `api_endpoint` to the first server, which is no better than the virtual IP.
 */
export function clientUrl(node: K3sNodeView): string {
  const { cluster, settings, peer } = node;
  if (settings.kubeconfigServer !== undefined) return settings.kubeconfigServer;
  const [virtual] = virtualAddresses(cluster);
  if (virtual === undefined || loadBalancerOf(node) !== undefined) return endpointUrl(node);
  return httpsUrl(normalAddresses(virtual), listenPortOf(peer(firstServer(node).name)));
}

export function endpointPort({ settings, cluster, peer }: K3sNodeView): number {
  const { apiPort, hasApiPort } = settings;
  if (hasApiPort) return apiPort;
  const endpoint = balancedEndpoint(settings, cluster);
  const server = endpoint === undefined ? cluster.servers[0] : serverAt(endpoint, cluster);
  return server === undefined ? apiPort : listenPortOf(peer(server.name));
}

/** The addresses at which clients reach the servers. */
export function serverAddresses(node: K3sNodeView): readonly string[] {
  return node.cluster.servers.map((server) => addressOf(server));
}

export function firstServer(node: K3sNodeView): Host {
  const [first] = node.cluster.servers;
  if (first !== undefined) return first;
  throw new FleetError({ ...clusterWithoutServer(), blame: 'usage' });
}

/**
 * Whether the servers may listen on a port that the inventory does not imply: earlier fleet versions configured `api_port` even
 * behind a load balancer, and those servers keep that port.
 */
export function mayHaveKeptPort(node: K3sNodeView): boolean {
  const [first] = node.servers;
  if (first === undefined || loadBalancerOf(node) === undefined) return false;
  return k3sSetting(node.peer(first), 'https-listen-port') === undefined;
}

/** Queries fleet's config drop-in on the servers, if it may set a listen port. */
export function askKeptPorts(node: K3sNodeView) {
  return askEach(mayHaveKeptPort(node) ? node.servers : [], contentOf(fleetConfigPath));
}

/**
 * The listen port that an earlier fleet version configured. A new server uses the same port as the others.
 * @param written fleet's config drop-in, by server
 */
export function keptPort(
  written: ReadonlyMap<string, Content | undefined>,
  server: string,
): number | undefined {
  const own = written.get(server)?.text;
  const texts = own === undefined ? [...written.values()].map((content) => content?.text) : [own];
  return texts
    .map((text) => configOf(text)['https-listen-port'])
    .find((port): port is number => typeof port === 'number');
}
