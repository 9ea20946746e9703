import { isIPv4, isIPv6 } from 'node:net';
import { commaParts } from '../../core/words.ts';
import { effectiveSetting, isSet, type SettingSources } from '../rules/effective-setting.ts';
import { chooseNodeIp, interfaceWith, waysTo, waysToCluster } from './choose-address.ts';
import type { Config, Installed, NetworkInput, NodeInput, NodeNetwork, Unclear } from './cluster-network.ts';
import type { NodeRoutes } from './facts/node-routes.ts';
import { isPublic, isRemoteIp } from './rules/address-kinds.ts';
import { normalAddresses } from './rules/cidr.ts';

/** What the choice for one node rests on, beside that node. */
export interface Surroundings {
  readonly cluster: NetworkInput;
  /** The IPv4 addresses that the node must reach. */
  readonly targets: readonly string[];
  /** A server whose addresses are decided, and whose networks the node must use. */
  readonly leader: NodeNetwork | undefined;
  readonly hasFlannel: boolean;
}

type Addressing = { readonly config: Config; readonly unclear?: Unclear };

/**
 * `node-ip` and `flannel-iface` for fleet's config file, where k3s would by default choose an address or interface that does not reach
 * the other nodes. A node keeps those that it has run with, as long as its host has them: etcd and the other nodes know it by them.
 * @see https://docs.k3s.io/networking/basic-network-options
 */
export function addressConfig(node: NodeInput, around: Surroundings): Addressing {
  const { own, written, desired, routes, installed } = node;
  const given = addressKeys(node, own);
  if (routes === undefined || isSet('vpn-auth', written)) return { config: given };
  const { hasIpv6, virtualIps } = around.cluster;
  const retained =
    installed === undefined || isSet('node-ip', written)
      ? undefined
      : retainedAddress(installed, routes, hasIpv6);
  // An earlier version of fleet may have overridden a config file on the host.
  if (isSet('node-ip', desired) && retained?.['node-ip'] === undefined)
    return {
      config: addressKeys(node, { 'flannel-iface': flannelInterface(node, routes, around), ...given }),
    };
  const chosen = retained === undefined ? chosenAddress(node, routes, around) : { config: retained };
  if (chosen.unclear !== undefined) return { ...chosen, config: given };
  const config = { ...addressKeys(node, chosen.config), ...given };
  const hasVirtualIp = node.role === 'server' && virtualIps.length > 0;
  return { config: { ...(hasVirtualIp ? besideVirtualIp(node, routes, hasIpv6) : {}), ...config } };
}

/** The settings of a node with these keys in fleet's config file. */
export function withConfig({ desired, own }: NodeInput, config: Config): SettingSources {
  return { ...desired, configs: desired.configs.map((one) => (one === own ? { ...own, ...config } : one)) };
}

export function addressesIn(key: string, sources: SettingSources): readonly string[] {
  return commaParts(normalAddresses(effectiveSetting(key, sources) ?? ''));
}

export function usesVpn(sources: SettingSources): boolean {
  return ['vpn-auth', 'vpn-auth-file'].some((key) => effectiveSetting(key, sources) !== undefined);
}

/** The interface that flannel takes without `flannel-iface`. Source: `LookupExtInterface` in pkg/agent/flannel of k3s. */
export function defaultInterfaceFor(routes: NodeRoutes, nodeIps: readonly string[]): string | undefined {
  const { 4: four, 6: six } = routes.defaultInterface;
  if (nodeIps.length === 0) return four ?? six;
  return nodeIps.some((address) => isIPv4(address)) ? four : six;
}

/** The two keys in the order of fleet's config file, without those that the user sets as arguments or in the inventory's config.yaml. */
function addressKeys({ own, written }: NodeInput, config: Config): Config {
  return Object.fromEntries(
    ['node-ip', 'flannel-iface']
      .filter((key) => config[key] !== undefined && (key in own || !isSet(key, written)))
      .map((key) => [key, config[key]]),
  );
}

/** The interface for flannel on a node whose address the user has named, because flannel ignores `node-ip`. */
function flannelInterface(node: NodeInput, routes: NodeRoutes, around: Surroundings): string | undefined {
  const { desired, installed } = node;
  if (isSet('flannel-iface', desired) || usesVpn(desired)) return undefined;
  const nodeIps = addressesIn('node-ip', desired);
  const holder = interfaceWith(routes, nodeIps.find((address) => isIPv4(address)) ?? nodeIps[0] ?? '');
  if (installed !== undefined) {
    const used = [installed.proven, installed.onDisk].map((config) => config?.['flannel-iface']);
    if (holder !== undefined && used.includes(holder)) return holder;
    if (used.every((name) => name === undefined) && keepsAddress(node, installed, nodeIps)) return undefined;
  }
  const name = leadersInterface(routes, around) ?? holder;
  if (!around.hasFlannel || name === 'lo' || name === defaultInterfaceFor(routes, nodeIps)) return undefined;
  // flannel takes the addresses of both families from one interface.
  const lacksIpv6 = nodeIps.some((one) => isIPv6(one)) && !routes.ipv6?.some((one) => one.interface === name);
  return lacksIpv6 ? undefined : name;
}

/** The interface that reaches the flannel of a server which has it on another interface than its node IP. */
function leadersInterface(routes: NodeRoutes, { leader }: Surroundings): string | undefined {
  if (leader === undefined || leader.flannelInterface === leader.interface) return undefined;
  const address = leader.input.routes?.all?.find((one) => one.interface === leader.flannelInterface)?.address;
  return address === undefined || !isIPv4(address) ? undefined : waysTo(routes, address)[0]?.interface;
}

/** A new `node-ip` in config.yaml is not detected: that file is written first. */
function keepsAddress(node: NodeInput, installed: Installed, nodeIps: readonly string[]): boolean {
  const { proven = installed.onDisk, args = node.desired.args } = installed;
  const before = { ...withConfig(node, { 'node-ip': proven['node-ip'] }), args };
  return addressesIn('node-ip', before).some((address) => nodeIps.includes(address));
}

/** Without `node-ip`, k3s does not start while the interface in `flannel-iface` has a second IPv4 address, such as the virtual IP. */
function besideVirtualIp({ written }: NodeInput, routes: NodeRoutes, hasIpv6: boolean): Config {
  const name = effectiveSetting('flannel-iface', written);
  const four = routes.candidates.find((one) => one.interface === name);
  const six = hasIpv6 ? routes.ipv6?.find((one) => one.interface === name) : undefined;
  if (four === undefined || (hasIpv6 && six === undefined)) return {};
  return { 'node-ip': six === undefined ? four.address : `${four.address},${six.address}` };
}

/** The settings that an installed node keeps; `undefined` if they must be chosen as for a new node. */
function retainedAddress(
  { onDisk, proven, hasFailed }: Installed,
  routes: NodeRoutes,
  hasIpv6: boolean,
): Config | undefined {
  const { 'node-ip': nodeIp, 'flannel-iface': flannelIface } = proven ?? onDisk;
  // k3s cannot start without an IPv6 node IP in a cluster with IPv6 networks.
  if (hasIpv6 && (isIPv4(String(nodeIp)) || (hasFailed && nodeIp === undefined))) return undefined;
  if (nodeIp === undefined && flannelIface === undefined) return {};
  if (proven === undefined) return undefined;
  const both = { 'node-ip': nodeIp, 'flannel-iface': flannelIface };
  const { all } = routes;
  if (all === undefined) return both;
  const holders = commaParts(String(nodeIp ?? '')).map((address) => interfaceWith(routes, address));
  if (holders.includes(undefined)) return undefined;
  const hasInterface = all.some((one) => one.interface === flannelIface);
  if (flannelIface === undefined || hasInterface) return both;
  const [holder] = holders;
  if (holder === undefined) return undefined;
  // The interface was renamed, or the address has moved to a bond or bridge.
  return { 'node-ip': nodeIp, 'flannel-iface': holder === routes.usual?.interface ? undefined : holder };
}

function chosenAddress(node: NodeInput, routes: NodeRoutes, around: Surroundings): Addressing {
  const { hasIpv6, endpoint = '' } = around.cluster;
  const named = effectiveSetting('flannel-iface', node.desired);
  const ways = waysToCluster(
    routes,
    around.targets,
    isRemoteIp(endpoint) && isIPv4(endpoint) ? endpoint : undefined,
  );
  const found = chooseNodeIp(routes, ways);
  if (found.is === 'unclear') {
    const among = found.among.map((each) => `${each.address} (${each.interface})`).join(' and ');
    const evidence = `the host reaches the other nodes from several addresses: ${among}. fleet cannot choose a node IP`;
    const example = found.among.find(({ address }) => !isPublic(address)) ?? found.among[0];
    const fix = `Set node_ip for this host in the inventory, for example node_ip: ${example?.address}.`;
    return { config: {}, unclear: { evidence, fix } };
  }
  // k3s takes the node IP from an interface that the user has named.
  if (named !== undefined && (found.is === 'usual' || (isPublic(found.address) && found.interface !== named)))
    return { config: {} };
  const way = found.is === 'usual' ? routes.usual : found;
  if (way === undefined) return { config: {} };
  const six = hasIpv6 ? routes.ipv6?.find((one) => one.interface === way.interface) : undefined;
  const nodeIp = six === undefined ? way.address : `${way.address},${six.address}`;
  const flannel = named === undefined ? (leadersInterface(routes, around) ?? way.interface) : undefined;
  if (found.is === 'usual') {
    // k3s itself finds an IPv6 address only on an IPv6 default route, and exits without one.
    if (flannel === way.interface) return { config: six === undefined ? {} : { 'node-ip': nodeIp } };
  } else if (hasIpv6 && six === undefined) {
    // k3s exits if `node-ip` lacks a family of the cluster's networks, and flannel uses both addresses of one interface.
    const evidence = `its cluster has IPv6 networks, but ${way.interface}, which reaches the other nodes from ${way.address}, has no IPv6 address`;
    const fix = `Give ${way.interface} one, or set node_ip for this host to an IPv4 and an IPv6 address: node_ip: "${way.address},IPV6".`;
    return { config: {}, unclear: { evidence, fix } };
  }
  return { config: { 'node-ip': nodeIp, 'flannel-iface': flannel } };
}
