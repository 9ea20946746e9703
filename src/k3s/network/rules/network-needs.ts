import { contains, formatAddress, parseNetwork, width } from '../../../core/ip.ts';
import type { Role } from '../../rules/paths.ts';
import { cidrText } from './cidr.ts';

/** The network settings of a node. Agents use those of the servers. */
export interface NetworkSetup {
  readonly role: Role;
  readonly apiPort: number;
  readonly flannelBackend: string;
  /** There are several servers with embedded etcd. */
  readonly etcd: boolean;
  /** Nodes share images through Spegel. */
  readonly embeddedRegistry: boolean;
  readonly severalNodes: boolean;
  /** Whether MetalLB gives addresses to Services: its speakers coordinate which node announces each address. */
  readonly hasMetallb?: boolean;
}

/** Ports that must be open. */
export interface Opening {
  readonly what: 'API' | 'etcd' | 'registry' | 'kubelet' | 'MetalLB' | `flannel ${string}`;
  readonly from: 'clients' | 'nodes' | 'servers';
  readonly protocol: 'tcp' | 'udp';
  readonly first: number;
  readonly last: number;
}

const flannelPorts: Readonly<Record<string, readonly { readonly first: number; readonly last: number }[]>> = {
  vxlan: [{ first: 8472, last: 8472 }],
  // One tunnel for IPv4 and one for IPv6.
  wireguard: [{ first: 51820, last: 51821 }],
  'wireguard-native': [{ first: 51820, last: 51821 }],
  ipsec: [
    { first: 500, last: 500 },
    { first: 4500, last: 4500 },
  ],
};

/** The ports that must be open on a node. `host-gw` needs none for flannel; `none` means a network plugin that is not part of k3s. */
export function openingsOf(setup: NetworkSetup): readonly Opening[] {
  const { role, apiPort, flannelBackend, etcd, embeddedRegistry, severalNodes, hasMetallb = false } = setup;
  const api = { what: 'API', protocol: 'tcp', first: apiPort, last: apiPort } as const;
  const openings: Opening[] = role === 'server' ? [{ ...api, from: 'clients' }] : [];
  if (!severalNodes) return openings;
  if (role === 'server' || embeddedRegistry) openings.push({ ...api, from: 'nodes' });
  if (role === 'server' && etcd)
    openings.push({ what: 'etcd', from: 'servers', protocol: 'tcp', first: 2379, last: 2380 });
  if (embeddedRegistry)
    openings.push({ what: 'registry', from: 'nodes', protocol: 'tcp', first: 5001, last: 5001 });
  openings.push({ what: 'kubelet', from: 'nodes', protocol: 'tcp', first: 10250, last: 10250 });
  for (const ports of flannelPorts[flannelBackend] ?? [])
    openings.push({ what: `flannel ${flannelBackend}`, from: 'nodes', protocol: 'udp', ...ports });
  for (const protocol of hasMetallb ? (['tcp', 'udp'] as const) : [])
    openings.push({ what: 'MetalLB', from: 'nodes', protocol, first: 7946, last: 7946 });
  return openings;
}

/** `2379-2380` or `6443`. */
export function portText(ports: { readonly first: number; readonly last: number }, dash = '-'): string {
  return ports.first === ports.last ? String(ports.first) : `${ports.first}${dash}${ports.last}`;
}

/** Writes a network as firewalls list it: host bits cleared, IPv6 shortened, no `/32`. `undefined` if the text is not a network. */
export function normalNetwork(text: string): string | undefined {
  const network = parseNetwork(text);
  if (network === undefined) return undefined;
  return network.prefix === width(network.version)
    ? formatAddress(network.version, network.value)
    : cidrText(network);
}

/** Whether `outer` contains all of `inner`; `any` contains every network. */
export function containsNetwork(outer: string, inner: string): boolean {
  if (outer === 'any') return true;
  const [wide, narrow] = [parseNetwork(outer), parseNetwork(inner)];
  return wide !== undefined && narrow !== undefined && contains(wide, narrow);
}

/** The default networks for pods and services, which depend on the family of the node's first address. */
export function defaultNetworks(ipv6Only: boolean): { readonly pods: string; readonly services: string } {
  return ipv6Only
    ? { pods: 'fd00:42::/56', services: 'fd00:43::/112' }
    : { pods: '10.42.0.0/16', services: '10.43.0.0/16' };
}
