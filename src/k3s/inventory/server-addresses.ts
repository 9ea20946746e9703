import { commaParts } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { loginAndAddress } from '../../engine/hosts/connection-settings.ts';
import { isLoopback } from '../network/rules/address-kinds.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import type { Cluster } from './cluster.ts';
import { type NodeSettings, settingsOf } from './settings.ts';
import { defaultOf } from './variables.ts';

/** The default API port of k3s. */
export const usualPort = defaultOf('api_port');

/** `ansible_host`, else the inventory name. */
export function sshAddressOf(host: Pick<Host, 'name' | 'vars'>): string {
  const written = host.vars.get('ansible_host');
  return loginAndAddress(typeof written === 'string' && written !== '' ? written : host.name).address;
}

/**
 * The address at which clients such as kubectl reach a host: that of SSH, or `node_ip` if SSH goes through a forwarded local port
 * (Docker, Vagrant, a tunnel). `decideNetwork` has the addresses between nodes.
 */
export function addressOf(host: Pick<Host, 'name' | 'vars'>): string {
  const address = sshAddressOf(host);
  return (isLoopback(address) ? nodeIpsOf(host)[0] : undefined) ?? address;
}

function nodeIpsOf({ vars }: Pick<Host, 'vars'>): readonly string[] {
  const written = vars.has('node_ip') ? vars.get('node_ip') : undefined;
  return [written ?? []].flat().flatMap((one) => commaParts(String(one)));
}

/** The virtual IPs that the servers share. Only clients use them, nodes do not. */
export function virtualAddresses({ servers }: Cluster): readonly string[] {
  const [first] = servers;
  return first === undefined ? [] : settingsOf(first).apiVip;
}

/** `api_endpoint`, unless it is a virtual IP: nodes join before any server holds that IP. */
export function balancedEndpoint(
  { apiEndpoint }: Pick<NodeSettings, 'apiEndpoint'>,
  cluster: Cluster,
): string | undefined {
  const isVirtual =
    apiEndpoint !== undefined &&
    virtualAddresses(cluster).some((one) => normalAddresses(one) === normalAddresses(apiEndpoint));
  return isVirtual ? undefined : apiEndpoint;
}

/**
 * The listen port that `api_port` implies, if any. As in k3s-ansible, `api_port` is the port of `api_endpoint`, so it applies to
 * the servers only if that address is a server's and not a load balancer's.
 */
export function listenPortFrom(settings: NodeSettings, cluster: Cluster): number | undefined {
  const { apiPort } = settings;
  if (apiPort === usualPort) return undefined;
  const endpoint = balancedEndpoint(settings, cluster);
  return endpoint === undefined || serverAt(endpoint, cluster) !== undefined ? apiPort : undefined;
}

/**
 * The server that an address such as `api_endpoint` names.
 * @param observed the addresses that a server's host has reported, where they are known
 */
export function serverAt(
  address: string,
  { servers }: Cluster,
  observed: (server: string) => readonly string[] = () => [],
): Host | undefined {
  const desired = address.toLowerCase();
  return servers.find((host) =>
    [host.name, addressOf(host), ...nodeIpsOf(host), ...observed(host.name)].some(
      (one) => one.toLowerCase() === desired,
    ),
  );
}

export function serverAtUrl(url: string, cluster: Cluster): Host | undefined {
  return URL.canParse(url) ? serverAt(new URL(url).hostname.replace(/^\[|\]$/g, ''), cluster) : undefined;
}
