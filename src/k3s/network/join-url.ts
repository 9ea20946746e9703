import type { HostView } from '../../engine/step.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { balancedEndpoint, serverAt, virtualAddresses } from '../inventory/server-addresses.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { nodeIn } from './addresses.ts';
import { endpointPort, firstServer, httpsUrl, listenPortOf } from './api-address.ts';
import type { ClusterNetwork, NodeNetwork } from './cluster-network.ts';
import { isLoopback } from './rules/address-kinds.ts';

/** All addresses and names at which other nodes may reach a server. */
function knownAddresses({ join, ssh, advertised, nodeIps, externalIps }: NodeNetwork): readonly string[] {
  return [join, ssh, advertised, ...nodeIps, ...externalIps].filter((address) => !isLoopback(address));
}

/**
 * The address at which new agents join, and the server that has it: `api_endpoint`, or else the first server. k3s-ansible's inventories
 * set `api_endpoint` to the SSH address of a server, which then stands for that server.
 */
export function joinEndpoint(
  node: K3sNodeView,
  { servers }: ClusterNetwork,
): { readonly address: string; readonly server: NodeNetwork | undefined } {
  const endpoint = balancedEndpoint(node.settings, node.cluster);
  if (endpoint === undefined) return { address: servers[0]?.join ?? '127.0.0.1', server: servers[0] };
  // Behind a loopback address is a load balancer on each node, or a mistake.
  if (isLoopback(endpoint)) return { address: endpoint, server: undefined };
  const named = serverAt(endpoint, node.cluster, (name) =>
    servers.filter((one) => one.name === name).flatMap(knownAddresses),
  );
  const server = servers.find(({ name }) => name === named?.name);
  return { address: server?.ssh === endpoint ? server.join : endpoint, server };
}

export function joinEndpointUrl(node: K3sNodeView, network: ClusterNetwork): string {
  return httpsUrl(joinEndpoint(node, network).address, endpointPort(node));
}

function urlAt(node: K3sNodeView, server: string, address: string): string {
  const there = node.peer(server);
  return httpsUrl(address, Number(k3sSetting(there, 'supervisor-port') ?? listenPortOf(there)));
}

/** The URL at which nodes join through one server; the first server for an unknown name. */
function serverUrl(node: K3sNodeView, network: ClusterNetwork, server: string | undefined): string {
  const name = node.servers.find((one) => one === server) ?? firstServer(node).name;
  return urlAt(node, name, nodeIn(network, name).join);
}

/**
 * The address at which a server joins its cluster: `api_endpoint`, unless that is the address of a server. A wiped
 * first server must join through another one.
 * @param through a server that runs
 */
export function serverJoinUrl(
  node: K3sNodeView,
  host: HostView,
  network: ClusterNetwork,
  through: string,
): string {
  const chosen = inputOf(host, 'join_through');
  if (chosen !== undefined && chosen !== host.name) return serverUrl(node, network, chosen);
  return joinEndpoint(node, network).server === undefined
    ? joinEndpointUrl(node, network)
    : serverUrl(node, network, through);
}

/**
 * An agent's join URL: `api_endpoint`, else the server that the agent already uses (it discovers the others from there), else a
 * running server. Agents from techno-tim's playbook join through the virtual IP (`apiserver_endpoint`) and keep it. New agents do
 * not use the virtual IP, because no server may hold it yet.
 * @param current the agent's current join URL
 * @param running a server that runs, if any is known
 */
export function agentJoinUrl(
  node: K3sNodeView,
  host: HostView,
  network: ClusterNetwork,
  current: string | undefined,
  running: string | undefined,
): string {
  const endpoint = balancedEndpoint(node.settings, node.cluster);
  const atEndpointPort = (address: string): string => httpsUrl(address, endpointPort(node));
  if (endpoint !== undefined) {
    const { server } = joinEndpoint(node, network);
    const same = server?.ssh === endpoint ? knownAddresses(server) : [];
    return same.map(atEndpointPort).find((url) => url === current) ?? joinEndpointUrl(node, network);
  }
  const virtual = [host.vars.get('apiserver_endpoint'), ...virtualAddresses(node.cluster)].filter(
    (address): address is string => typeof address === 'string',
  );
  const urls = [
    ...network.servers.flatMap((server) =>
      knownAddresses(server).map((one) => urlAt(node, server.name, one)),
    ),
    ...virtual.map(atEndpointPort),
  ];
  return urls.find((url) => url === current) ?? serverUrl(node, network, running);
}

/** Whether an agent's URL may be that of an unreachable server: the others are joined at addresses that only their hosts know. */
export function mayJoinUnreachable({ servers }: ClusterNetwork): boolean {
  return (
    servers.some(({ input, nodeIps }) => input.routes === undefined && nodeIps.length === 0) &&
    servers.some(({ join, ssh }) => join !== ssh)
  );
}
