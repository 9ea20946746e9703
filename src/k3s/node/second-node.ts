import { oncePer } from '../../core/once-per.ts';
import type { HostView } from '../../engine/step.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodesOfVolume, type PinnedVolume } from '../volumes/facts/pinned-volumes.ts';
import { ownersOf } from './node-owner.ts';

/** A host that boots under another host name, without a pinned node name, registers a second Node. */

/**
 * The other Nodes that a host has registered, oldest first. Cloned machines may have the same IDs, so the inventory must assign such a
 * Node to no other host, and if it assigns it to none, or the Node is Ready, the two must share an address.
 */
export function otherNodesOf(host: HostView, own: K3sNode, nodes: readonly K3sNode[]): readonly K3sNode[] {
  const isOfHost = (node: K3sNode): boolean => {
    const sharesAddress = node.addresses.some((address) => own.addresses.includes(address));
    if (node.ready && !sharesAddress) return false;
    const owners = ownersIn(node, k3sNode(host).cluster.nodes, host.fleet);
    return owners.length === 0 ? sharesAddress : owners.join() === host.name;
  };
  return nodes
    .filter(({ machine, name }) => machine !== undefined && machine === own.machine && name !== own.name)
    .filter(isOfHost)
    .sort((one, other) => createdAtS(one) - createdAtS(other));
}

/** Once for each Node, because in a cluster of clones every host asks. */
const ownersIn = oncePer(ownersOf);

export function createdAtS({ object }: K3sNode): number {
  return object?.createdAtS ?? Number.POSITIVE_INFINITY;
}

/** The first Node of a host that `up` returns to. A second Node with local volumes stays, or they would be lost in turn. */
export function nodeToReturnTo(
  host: HostView,
  own: K3sNode,
  nodes: readonly K3sNode[],
  volumes: readonly PinnedVolume[] | undefined,
): K3sNode | undefined {
  const [first] = otherNodesOf(host, own, nodes);
  return first !== undefined && createdAtS(first) < createdAtS(own) && !mayHaveVolumes(own, nodes, volumes)
    ? first
    : undefined;
}

/** Also true if the API has not listed the volumes. */
export function mayHaveVolumes(
  { name }: K3sNode,
  nodes: readonly K3sNode[],
  volumes: readonly PinnedVolume[] | undefined,
): boolean {
  return volumes?.some((volume) => nodesOfVolume(volume, nodes, []).join() === name) ?? true;
}
