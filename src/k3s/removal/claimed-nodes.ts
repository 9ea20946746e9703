import { hostFacts } from '../../ansible/facts/host.ts';
import { FleetError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { nodeOfOtherHost } from '../node/error-codes.ts';
import { ownersOf } from '../node/node-owner.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';

/**
 * Checks the Nodes that hosts report as theirs. If the inventory does not show whose a Node is, all hosts are queried: none that stays
 * may be registered under its name, and a Ready Node must have an address of the host.
 * @throws FleetError NODE_OF_OTHER_HOST
 */
export async function requireOwnNodes(
  loaded: LoadedCluster,
  claims: ReadonlyMap<Host, K3sNode | undefined>,
  context: OperationContext,
): Promise<void> {
  const { nodes: hosts } = loaded.cluster();
  const unclear = [...claims].flatMap(([host, node]) => {
    if (node === undefined) return [];
    const owners = ownersOf(node, hosts, loaded.fleet);
    if (owners.length > 0 && !owners.includes(host.name)) throw refusal(host, node, owners[0]);
    return owners.length === 1 ? [] : { host, node };
  });
  if (unclear.length === 0) return;
  const queried = await queryHosts(loaded, context, hosts, (host) => ({
    leaving: claims.has(host) ? hostFacts : undefined,
    staying: claims.has(host) ? undefined : nodeIdentity(nodeViewOf(loaded, host).settings.k3sServerLocation),
  }));
  for (const { host, node } of unclear) {
    const other = queried.find(({ facts }) => facts.staying?.registered === node.name);
    // Empty on a host without `ip`.
    const own = queried.find((one) => one.host === host)?.facts.leaving?.addresses ?? [];
    const isElsewhere =
      node.ready && own.length > 0 && !own.some(({ address }) => node.addresses.includes(address));
    if (other !== undefined || isElsewhere) throw refusal(host, node, other?.host.name);
  }
}

function refusal({ name: host }: Host, { name: node }: K3sNode, owner: string | undefined): FleetError {
  return new FleetError({ ...nodeOfOtherHost({ host, node, owner }), host });
}
