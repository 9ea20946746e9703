import type { HostView } from '../../engine/step.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { balancedEndpoint, endpointPort, virtualAddresses } from './api-address.ts';
import { addressOf, endpointUrl, httpsUrl, type K3sNodeView, serverAddresses, serverUrl } from './node.ts';

/**
 * The address at which a server joins its cluster: `api_endpoint`, unless that is the address of a server. A wiped
 * first server must join through another one.
 * @param through a server that runs
 */
export function serverJoinUrl(node: K3sNodeView, host: HostView, through: string): string {
  const endpoint = balancedEndpoint(node.settings, node.cluster);
  const isOneServer =
    endpoint !== undefined && (serverAddresses(node).includes(endpoint) || endpoint === addressOf(host));
  const chosen = inputOf(host, 'join_through');
  if (chosen !== undefined && chosen !== host.name) return serverUrl(node, chosen);
  return endpoint === undefined || isOneServer ? serverUrl(node, through) : endpointUrl(node);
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
  current: string | undefined,
  running: string | undefined,
): string {
  if (balancedEndpoint(node.settings, node.cluster) !== undefined) return endpointUrl(node);
  const virtual = [host.vars.get('apiserver_endpoint'), ...virtualAddresses(node.cluster)].filter(
    (address): address is string => typeof address === 'string',
  );
  const urls = [
    ...node.servers.map((server) => serverUrl(node, server)),
    ...virtual.map((address) => httpsUrl(address, endpointPort(node))),
  ];
  if (current !== undefined && urls.includes(current)) return current;
  return serverUrl(node, running ?? node.servers[0] ?? '');
}
