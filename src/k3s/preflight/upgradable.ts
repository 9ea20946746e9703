import { askEach } from '../../engine/fact.ts';
import { refuse, unchanged } from '../../engine/step.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { answerWithVotes } from '../node/cluster-nodes.ts';
import { nodeStep } from '../node/node-step.ts';
import { askRelease } from '../node/questions.ts';
import { parseVersion, whyNotUpgrade } from '../rules/version.ts';

/** How many nodes a message names. */
const namedNodes = 5;

/** Requires a healthy cluster, so that problems after the upgrade can be attributed to it. */
export const k3sUpgradableStep = nodeStep({
  name: 'k3s_upgradable',
  summary:
    'Every node is Ready, every etcd member votes, and the release in k3s_version is at most one minor version ahead of the servers. Changes nothing.',
  readsOnly: true,
  look: (node) => ({
    wanted: askRelease(node),
    nodes: askEach(node.servers, k3sNodes),
  }),
  plan(observed, _node, host) {
    const answer = answerWithVotes(host, observed.nodes);
    if (answer === undefined) {
      return refuse(
        'no server answers, so the state of the cluster is unknown',
        'Bring the cluster up first: run fleet up with the release that it has.',
        'NOT_UPGRADABLE',
      );
    }
    const { nodes } = answer;
    for (const node of nodes.filter((one) => one.controlPlane)) {
      const running = parseVersion(node.version);
      const hindrance = running === undefined ? undefined : whyNotUpgrade(running, observed.wanted);
      if (hindrance !== undefined)
        return refuse(
          `${node.name}: ${hindrance.because}`,
          `${hindrance.fix} Or let fleet do this: fleet upgrade --upgrade-path auto.`,
          'NOT_UPGRADABLE',
        );
    }
    const unwell = nodes.filter((node) => !node.ready || node.etcdVoter === false);
    if (unwell.length > 0) {
      return refuse(
        `not all nodes are ready: ${unwell.slice(0, namedNodes).map(whatAils).join('; ')}${unwell.length > namedNodes ? `; and ${unwell.length - namedNodes} more` : ''}`,
        'Repair them first (fleet status shows them). To upgrade without this check, set k3s_version and run fleet up.',
        'NOT_UPGRADABLE',
      );
    }
    return unchanged(`${nodes.length} nodes are Ready`);
  },
});

function whatAils(node: K3sNode): string {
  if (!node.ready) return `${node.name} is NotReady`;
  return `the etcd member of ${node.name} does not vote`;
}
