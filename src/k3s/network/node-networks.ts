import { isIP, isIPv4, isIPv6 } from 'node:net';
import { effectiveSetting, isSet, type SettingSources } from '../rules/effective-setting.ts';
import { addressConfig, addressesIn, defaultInterfaceFor, usesVpn, withConfig } from './address-config.ts';
import { interfaceWith } from './choose-address.ts';
import type {
  Config,
  Flannel,
  NetworkInput,
  NodeInput,
  NodeNetwork,
  NodeNetworks,
} from './cluster-network.ts';
import type { NodeRoutes } from './facts/node-routes.ts';
import { isLoopback, isRemoteIp } from './rules/address-kinds.ts';
import { normalAddresses } from './rules/cidr.ts';

/**
 * The addresses of all nodes. Servers that are installed, or whose address is named, lead; the other servers follow in order, and then
 * the agents. So a node gets the same addresses before and after the nodes ahead of it are installed.
 */
export function nodeNetworks(cluster: NetworkInput): NodeNetworks {
  const servers = cluster.nodes.filter(({ role }) => role === 'server');
  const agents = cluster.nodes.filter(({ role }) => role === 'agent');
  const flannel = flannelOf(servers[0]);
  const decided = new Map<string, NodeNetwork>();
  const rank = (node: NodeInput): number => (node.installed ? 0 : isSet('node-ip', node.desired) ? 1 : 2);
  const ordered = servers.toSorted((one, other) => rank(one) - rank(other));
  for (const node of [...ordered, ...agents]) {
    const others = ordered.filter((server) => server !== node);
    const ahead = others.flatMap(({ name }) => decided.get(name) ?? []).filter(isKnown);
    const peers = others.length > 0 ? others : cluster.firstAgents.filter(({ name }) => name !== node.name);
    const targets =
      ahead.length > 0
        ? ahead.flatMap(({ nodeIps }) => nodeIps.filter((one) => isIPv4(one)))
        : peers.flatMap(targetsIn);
    const hasFlannel = flannel.backend !== 'none';
    const { config, unclear } = addressConfig(node, { cluster, targets, leader: ahead[0], hasFlannel });
    decided.set(node.name, { ...addressesWith(config, node, cluster, flannel), unclear });
  }
  const inOrder = (nodes: readonly NodeInput[]): readonly NodeNetwork[] =>
    nodes.flatMap(({ name }) => decided.get(name) ?? []);
  return {
    nodes: new Map(inOrder(cluster.nodes).map((node) => [node.name, node])),
    servers: inOrder(servers),
    flannel,
    input: cluster,
  };
}

function isKnown({ nodeIps, unclear }: NodeNetwork): boolean {
  return nodeIps.length > 0 && unclear === undefined;
}

/** The IPv4 address at which other nodes reach a node according to the inventory, if it has one. */
export function targetsIn({ written, ssh }: NodeInput): readonly string[] {
  const named = addressesIn('node-ip', written);
  return (named.length > 0 ? named : [ssh]).filter((address) => isIPv4(address) && !isLoopback(address));
}

export function backendIn(sources: SettingSources): string {
  // Options may follow: wireguard-native=….
  const backend = effectiveSetting('flannel-backend', sources)?.split('=')[0];
  return backend ?? (effectiveSetting('vpn-auth', sources) === undefined ? 'vxlan' : 'tailscale');
}

function flannelOf(server: NodeInput | undefined): Flannel {
  if (server === undefined) return { backend: undefined, isBackendSet: false, usesExternalIps: false };
  return {
    backend: backendIn(server.desired),
    isBackendSet: isSet('flannel-backend', server.desired),
    usesExternalIps: effectiveSetting('flannel-external-ip', server.desired) === 'true',
  };
}

/** The addresses that k3s uses with these keys in fleet's config file. Source: pkg/cli/server and pkg/agent/flannel of k3s. */
function addressesWith(
  config: Config,
  node: NodeInput,
  cluster: NetworkInput,
  flannel: Flannel,
): NodeNetwork {
  const { name, role, ssh, written } = node;
  const sources = withConfig(node, config);
  // k3s starts the VPN, whose address and interface replace those in the settings.
  const isInVpn = usesVpn(sources);
  const routes = isInVpn ? undefined : node.routes;
  const nodeIps = isInVpn ? [] : nodeIpsOf(sources, routes, cluster.hasIpv6);
  const address = nodeIps[0] ?? (isLoopback(ssh) ? addressesIn('node-ip', sources)[0] : undefined) ?? ssh;
  const holder = routes && interfaceWith(routes, address);
  const externalIps = addressesIn('node-external-ip', sources);
  const hasFlannel = flannel.backend !== 'none' && !isInVpn;
  const flannelInterface = hasFlannel
    ? (effectiveSetting('flannel-iface', sources) ??
      (routes && defaultInterfaceFor(routes, nodeIps)) ??
      holder)
    : holder;
  const external = hasFlannel && flannel.usesExternalIps ? externalIps[0] : undefined;
  // flannel takes the first address of its interface. Among IPv6 addresses, that order changes.
  const isOnOwn = !hasFlannel || (flannelInterface === holder && !isIPv4(address));
  const onInterface = isOnOwn ? undefined : nodeIpsOn(routes, flannelInterface, false)[0];
  const [advertiseAddress] = addressesIn('advertise-address', sources);
  const announced = advertiseAddress ?? externalIps[0] ?? address;
  // Neither a VPN nor a virtual IP answers before k3s runs.
  const isLate = isInVpn || cluster.virtualIps.map(normalAddresses).includes(announced);
  const advertised = isLate ? address : announced;
  const isNamed = ['node-ip', 'flannel-iface', 'node-external-ip', 'advertise-address'].some((key) =>
    isSet(key, node.desired),
  );
  // The inventory's own name or address is preferred: a name outlasts a new lease from DHCP.
  const isSshAsGood =
    !isLoopback(ssh) &&
    (isNamed
      ? advertised === address && nodeIps.includes(normalAddresses(ssh))
      : isIP(ssh) === 0 || (holder !== undefined && routes && interfaceWith(routes, ssh) === holder));
  return {
    name,
    role,
    ssh,
    nodeIps,
    address,
    interface: holder,
    externalIps,
    flannelAddress: external ?? onInterface ?? address,
    flannelInterface,
    advertised,
    join: isSshAsGood ? ssh : advertised,
    hostsAddress: addressesIn('node-ip', written)[0] ?? (isRemoteIp(ssh) ? ssh : address),
    isBehindNat: routes?.all !== undefined && isRemoteIp(ssh) && interfaceWith(routes, ssh) === undefined,
    config,
    input: node,
  };
}

/** k3s takes `node-ip`, or else the addresses of `flannel-iface`, or else those of the default route's interface. */
function nodeIpsOf(
  sources: SettingSources,
  routes: NodeRoutes | undefined,
  hasIpv6: boolean,
): readonly string[] {
  const named = addressesIn('node-ip', sources);
  if (named.length > 0 || routes === undefined) return named;
  return nodeIpsOn(
    routes,
    effectiveSetting('flannel-iface', sources) ?? defaultInterfaceFor(routes, []),
    hasIpv6,
  );
}

/** The first IPv4 address of an interface, and its first IPv6 address if the cluster or the interface needs that. */
export function nodeIpsOn(
  routes: NodeRoutes | undefined,
  name: string | undefined,
  hasIpv6: boolean,
): readonly string[] {
  const addresses = [...(routes?.candidates ?? []), ...(routes?.ipv6 ?? []), ...(routes?.all ?? [])]
    .filter((one) => one.interface === name)
    .map(({ address }) => address);
  const four = addresses.find((address) => isIPv4(address));
  const six = hasIpv6 || four === undefined ? addresses.find((address) => isIPv6(address)) : undefined;
  return [four, six].filter((address) => address !== undefined);
}
