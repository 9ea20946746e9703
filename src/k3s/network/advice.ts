import { oncePer } from '../../core/once-per.ts';
import { listed } from '../../core/words.ts';
import { isSet } from '../rules/effective-setting.ts';
import type { NodeNetwork, NodeNetworks } from './cluster-network.ts';
import type { NodeAddress } from './facts/node-routes.ts';
import { nodeIpsOn } from './node-networks.ts';
import { isPublic, isRemoteIp } from './rules/address-kinds.ts';
import { containsNetwork } from './rules/network-needs.ts';

/** The inventory lines that give a cluster a working network. */

export const wireguardLine = 'flannel-backend: wireguard-native';

export const etcdAdvice =
  'Keep etcd closed to public networks: connect the servers by a private network or a VPN, and set node_ip to their addresses in it. Or use a single server.';

/** Whether etcd knows a server by its present address, which then cannot change. */
export function isEtcdMember({ role, input }: NodeNetwork, { input: cluster }: NodeNetworks): boolean {
  return role === 'server' && cluster.hasEtcd && input.installed?.proven !== undefined;
}

/** The lines that move a node to one of its addresses. */
export function linesFor(node: NodeNetwork, to: NodeAddress, network: NodeNetworks): string {
  const { routes, installed, desired, own } = node.input;
  const flannel = `flannel_iface: ${to.interface}`;
  if (isEtcdMember(node, network) && node.address !== to.address)
    return `node_ip: ${node.nodeIps.join(',')} (etcd keeps it), ${flannel} and --advertise-address=${to.address} in extra_server_args`;
  const [, six] = nodeIpsOn(routes, to.interface, network.input.hasIpv6);
  const replaced = isSet('node-ip', desired) && !('node-ip' in own) ? ' (in place of its node-ip)' : '';
  const nodeIp = `node_ip: ${six === undefined ? to.address : `${to.address},${six}`}${replaced}`;
  const namesInterface = installed !== undefined || isSet('flannel-iface', desired);
  return namesInterface && network.flannel.backend !== 'none' ? `${nodeIp} and ${flannel}` : nodeIp;
}

/** Names a private network that all reporting nodes are in and that the cluster does not use, with the lines that move it there. */
export const sharedNetworkAdvice = oncePer((network: NodeNetworks): string | undefined => {
  const nodes = [...network.nodes.values()].filter(({ input }) => input.routes !== undefined);
  if (nodes.length < 2) return undefined;
  for (const { to: cidr } of nodes[0]?.input.routes?.networks ?? []) {
    const members = nodes.flatMap((node) => {
      const { routes } = node.input;
      const way = routes?.networks.find(({ to, address }) => to === cidr && containsNetwork(cidr, address));
      // flannel takes the first address of the interface.
      const [first = ''] = nodeIpsOn(routes, way?.interface, false);
      return way === undefined || isPublic(way.address) || isPublic(first) ? [] : [{ node, way }];
    });
    // The NAT interfaces of virtual machines all have one address.
    const isShared = new Set(members.map(({ way }) => way.address)).size === nodes.length;
    const isInUse = members.every(
      ({ node, way }) => node.address === way.address && node.flannelInterface === way.interface,
    );
    if (!isShared || isInUse) continue;
    const lines = members.map(({ node, way }) => `${linesFor(node, way, network)} for ${node.name}`);
    return `All nodes share the private network ${cidr}. To use it, set ${lines.join('; ')}.`;
  }
  return undefined;
});

/** The settings for nodes that reach each other only at public addresses, without those that are set. `undefined` if all are. */
export const natAdvice = oncePer(({ nodes, flannel }: NodeNetworks): string | undefined => {
  if (flannel.backend === 'none' || flannel.backend === undefined)
    return 'Connect the nodes by a VPN, and set node_ip to their addresses in it.';
  const ofServers = [
    ...(flannel.backend === 'wireguard-native' ? [] : [wireguardLine]),
    ...(flannel.usesExternalIps ? [] : ['flannel-external-ip: true']),
  ];
  const ofHosts = [...nodes.values()]
    .filter(({ externalIps }) => externalIps.length === 0)
    .map(({ name, role, ssh }) => {
      const address = isRemoteIp(ssh) ? ssh : 'ITS_PUBLIC_ADDRESS';
      return `--node-external-ip=${address} to extra_${role}_args of ${name}`;
    });
  const lines = [
    ...(ofServers.length === 0 ? [] : [`${listed(ofServers)} to server_config_yaml`]),
    ...ofHosts,
  ];
  return lines.length === 0 ? undefined : `For nodes in several places, add ${lines.join('; ')}.`;
});
