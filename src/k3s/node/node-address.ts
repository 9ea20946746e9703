import { isIPv4 } from 'node:net';
import { commaParts } from '../../core/words.ts';
import type { InUse } from '../facts/in-use.ts';
import { normalAddresses } from '../rules/cidr.ts';
import { configOf } from '../rules/config-text.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import { chooseNodeIp, type NodeRoutes } from './facts/node-routes.ts';
import type { K3sNodeView } from './node.ts';
import { isSetByUser, k3sSetting } from './written-settings.ts';

type Config = Readonly<Record<string, unknown>>;

/** `node-ip` and `flannel-iface` for fleet's config file, or why fleet cannot choose them. */
type Addressing = { readonly config: Config } | { readonly unclear: string; readonly fix: string };

export interface AddressFacts {
  readonly inUse: InUse;
  readonly routes: NodeRoutes;
  /** See `keptFleetConfig`. */
  readonly keptConfig: string | undefined;
}

/**
 * The address of the node, if k3s would by default choose one that does not reach the other nodes. A node keeps an address and an
 * interface that it has run with, as long as its host has them: etcd and the other nodes know it by that address.
 * @param onDisk fleet's config file
 * @see https://docs.k3s.io/networking/basic-network-options
 */
export function addressing(
  node: K3sNodeView,
  observed: AddressFacts,
  onDisk: Config,
  hasIpv6: boolean,
): Addressing {
  const { nodeIp, flannelIface } = node.settings;
  const unlessSet = (config: Config): Config =>
    Object.fromEntries(
      Object.entries(config).filter(([key, value]) => value !== undefined && !isSetByUser(node, key)),
    );
  const given = unlessSet({ 'node-ip': nodeIp, 'flannel-iface': flannelIface });
  if (nodeIp !== undefined || isSetByUser(node, 'node-ip') || isSetByUser(node, 'vpn-auth'))
    return { config: given };
  const retained = retainedAddress(observed, onDisk, hasIpv6);
  const chosen =
    retained === undefined ? chosenAddress(node, observed.routes, hasIpv6) : { config: retained };
  if (!('config' in chosen)) return chosen;
  const config = { ...unlessSet(chosen.config), ...given };
  return { config: { ...besideVirtualIp(node, observed.routes, hasIpv6), ...config } };
}

/** Without `node-ip`, k3s does not start while the interface in `flannel-iface` has a second IPv4 address, such as the virtual IP. */
function besideVirtualIp(node: K3sNodeView, routes: NodeRoutes, hasIpv6: boolean): Config {
  if (node.role !== 'server' || node.settings.apiVip.length === 0) return {};
  const name = k3sSetting(node, 'flannel-iface') ?? node.settings.flannelIface;
  const four = routes.candidates.find((one) => one.interface === name);
  const six = hasIpv6 ? routes.ipv6?.find((one) => one.interface === name) : undefined;
  if (four === undefined || (hasIpv6 && six === undefined)) return {};
  return { 'node-ip': six === undefined ? four.address : `${four.address},${six.address}` };
}

/** The settings that an installed node keeps; `undefined` if they must be chosen as for a new node. */
function retainedAddress(observed: AddressFacts, onDisk: Config, hasIpv6: boolean): Config | undefined {
  const { inUse, routes } = observed;
  if (inUse.state === 'absent') return undefined;
  const proven = provenConfig(observed, onDisk);
  const { 'node-ip': nodeIp, 'flannel-iface': flannelIface } = proven ?? onDisk;
  const hasFailed = inUse.state === 'activating' || inUse.state === 'failed';
  // k3s cannot start without an IPv6 node IP in a cluster with IPv6 networks.
  if (hasIpv6 && (isIPv4(String(nodeIp)) || (hasFailed && nodeIp === undefined))) return undefined;
  if (nodeIp === undefined && flannelIface === undefined) return {};
  if (proven === undefined) return undefined;
  const both = { 'node-ip': nodeIp, 'flannel-iface': flannelIface };
  const { all } = routes;
  if (all === undefined) return both;
  const holders = commaParts(normalAddresses(String(nodeIp ?? ''))).map(
    (address) => all.find((one) => normalAddresses(one.address) === address)?.interface,
  );
  if (holders.includes(undefined)) return undefined;
  const hasInterface = all.some((one) => one.interface === flannelIface);
  if (flannelIface === undefined || hasInterface) return both;
  const [holder] = holders;
  if (holder === undefined) return undefined;
  // The interface was renamed, or the address has moved to a bond or bridge.
  return { 'node-ip': nodeIp, 'flannel-iface': holder === routes.usual?.interface ? undefined : holder };
}

/** The version of fleet's config file that k3s last ran with; `undefined` if k3s is not known to have run. */
function provenConfig({ inUse, keptConfig }: AddressFacts, onDisk: Config): Config | undefined {
  const isActive = inUse.state === 'active';
  if (isActive && !inUse.newerThanStart.includes(fleetConfigPath)) return onDisk;
  if (keptConfig !== undefined) return configOf(keptConfig);
  return isActive ? onDisk : undefined;
}

function chosenAddress(node: K3sNodeView, routes: NodeRoutes, hasIpv6: boolean): Addressing {
  const found = chooseNodeIp(routes);
  if (found.is === 'unclear') {
    const among = found.among.map((each) => `${each.address} (${each.interface})`).join(' and ');
    return {
      unclear: `the host reaches the other nodes from several addresses: ${among}. fleet cannot choose a node IP`,
      fix: `Set node_ip${k3sSetting(node, 'flannel-iface') === undefined ? ' and flannel_iface' : ''} for this host in the inventory, for example node_ip: 10.0.0.11.`,
    };
  }
  if (found.is === 'usual') {
    const { usual } = routes;
    const six = hasIpv6 && routes.ipv6?.find((one) => one.interface === usual?.interface);
    // k3s itself finds an IPv6 address only on an IPv6 default route, and exits without one.
    return { config: six && usual ? { 'node-ip': `${usual.address},${six.address}` } : {} };
  }
  if (!hasIpv6) return { config: { 'node-ip': found.address, 'flannel-iface': found.interface } };
  // k3s exits if `node-ip` lacks a family of the cluster's networks, and flannel uses both addresses of one interface.
  const second = routes.ipv6?.find((one) => one.interface === found.interface);
  if (second === undefined) {
    return {
      unclear: `its cluster has IPv6 networks, but ${found.interface}, which reaches the other nodes from ${found.address}, has no IPv6 address`,
      fix: `Give ${found.interface} one, or set node_ip for this host to an IPv4 and an IPv6 address: node_ip: "${found.address},IPV6".`,
    };
  }
  return { config: { 'node-ip': `${found.address},${second.address}`, 'flannel-iface': found.interface } };
}
