import { count } from '../../core/wording.ts';
import { askEach } from '../../engine/fact.ts';
import { refuse, unchanged } from '../../engine/step.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { nodeListWithVotes } from '../node/cluster-nodes.ts';
import { nodeStep } from '../node/node-step.ts';
import { askRelease } from '../node/queries.ts';
import { parseVersion, whyNotUpgrade } from '../rules/version.ts';

/** How many nodes a message names. */
const maxListedNodes = 5;

/** Requires a healthy cluster, so that problems after the upgrade can be attributed to it. */
export const k3sUpgradableStep = nodeStep({
  name: 'k3s_upgradable',
  summary:
    'Every node is Ready, every etcd member votes, and k3s_version is at most one minor version ahead of the servers. Changes nothing.',
  readsOnly: true,
  look: (node) => ({
    wanted: askRelease(node),
    nodes: askEach(node.servers, k3sNodes),
  }),
  plan(observed, _node, host) {
    const result = nodeListWithVotes(host, observed.nodes);
    if (result === undefined) {
      return refuse(
        'no server answers, so the state of the cluster is unknown',
        'Bring the cluster up first: run fleet up with its current version.',
        'NOT_UPGRADABLE',
      );
    }
    const { nodes } = result;
    for (const node of nodes.filter((one) => one.controlPlane)) {
      const running = parseVersion(node.version);
      const problem = running === undefined ? undefined : whyNotUpgrade(running, observed.wanted);
      if (problem !== undefined)
        return refuse(
          `${node.name}: ${problem.because}`,
          `${problem.fix} Or let fleet do this: fleet upgrade --upgrade-path auto.`,
          'NOT_UPGRADABLE',
        );
    }
    const unhealthy = nodes.filter((node) => !node.ready || node.etcdVoter === false);
    if (unhealthy.length > 0) {
      return refuse(
        `not all nodes are ready: ${unhealthy.slice(0, maxListedNodes).map(unhealthyReason).join('; ')}${unhealthy.length > maxListedNodes ? `; and ${unhealthy.length - maxListedNodes} more` : ''}`,
        'Repair them first (fleet status shows them). To upgrade without this check, set k3s_version and run fleet up.',
        'NOT_UPGRADABLE',
      );
    }
    return unchanged(`${count(nodes.length, 'node')} Ready`);
  },
});

function unhealthyReason(node: K3sNode): string {
  if (!node.ready) return `${node.name} is NotReady`;
  return `the etcd member of ${node.name} does not vote`;
}
