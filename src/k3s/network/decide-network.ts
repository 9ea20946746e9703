import { oncePer } from '../../core/once-per.ts';
import { addressProblems } from './address-problems.ts';
import type { ClusterNetwork, NetworkInput } from './cluster-network.ts';
import { nodeNetworks } from './node-networks.ts';

const problemsOf = oncePer(addressProblems);

/**
 * Decides the addresses of the nodes, from the inventory, the user's k3s settings and the reports of the hosts. For a node without a
 * report, the inventory alone decides.
 */
export function decideNetwork(input: NetworkInput): ClusterNetwork {
  const network = nodeNetworks(input);
  return {
    ...network,
    get problems() {
      return problemsOf(network);
    },
  };
}
