import { isIP } from 'node:net';
import { oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type HostView, type Refuse, refuseWith, viewOf } from '../../engine/step.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { settingOf } from '../inventory/variables.ts';
import { writtenNetworkOf } from '../network/addresses.ts';
import { normalNetwork } from '../network/rules/network-needs.ts';
import { k3sNode, nodeNameOf } from '../node-view/node.ts';
import { nodeOfOtherHost } from './error-codes.ts';

/** The IP addresses of a node in the inventory, in case it is unreachable or is behind NAT. */
export const writtenAddresses = oncePer((host: Host, fleet: Fleet): readonly string[] => {
  const { nodeIps, externalIps } = writtenNetworkOf(k3sNode(viewOf(host, fleet)), fleet);
  return [...nodeIps, ...externalIps, addressOf(host)]
    .filter((word) => isIP(word) !== 0)
    .map((word) => normalNetwork(word) ?? word);
});

/** Whether a Node has an address that the inventory gives a host. */
export function hasAddressOf(node: Pick<K3sNode, 'addresses'>, host: HostView): boolean {
  const { nodeIps, externalIps } = writtenNetworkOf(k3sNode(host), host.fleet);
  return [...nodeIps, ...externalIps, addressOf(host)].some((address) => node.addresses.includes(address));
}

/** The Node names that the inventory suggests for a host, with and without a domain. */
const writtenNames = oncePer((host: Host, fleet: Fleet): readonly string[] =>
  [host.name, addressOf(host), ifReadable(() => settingOf(host, 'hostname')) ?? host.name]
    .flatMap((name) => (isIP(name) === 0 ? [name, name.replace(/\..*/, '')] : name))
    .map((name) => nodeNameOf(k3sNode(viewOf(host, fleet)), name)),
);

/** The hosts that match a Node best, by address and name in the inventory. Empty if none matches, as behind NAT with aliases. */
export function ownersOf(node: K3sNode, hosts: readonly Host[], fleet: Fleet): readonly string[] {
  const byAddress = hosts.filter((host) =>
    writtenAddresses(host, fleet).some((address) => node.addresses.includes(address)),
  );
  const byName = hosts.filter((host) => writtenNames(host, fleet).includes(node.name));
  const byBoth = byAddress.filter((host) => byName.includes(host));
  return (byBoth.length > 0 ? byBoth : [...byAddress, ...byName]).map(({ name }) => name);
}

/** A host reports its Node name itself, but fleet changes that Node with the rights of a server. */
export function whyNotOwnNode(host: HostView, claimed: K3sNode | undefined): Refuse | undefined {
  if (claimed === undefined) return undefined;
  const owners = ownersOf(claimed, k3sNode(host).cluster.nodes, host.fleet);
  const [owner] = owners;
  if (owner === undefined || owners.includes(host.name)) return undefined;
  return refuseWith(nodeOfOtherHost({ host: host.name, node: claimed.name, owner }));
}
