import { argumentsOf, list, text } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { askEach } from '../../engine/fact.ts';
import { hostless, toTheNode } from '../../engine/phrase.ts';
import {
  change,
  type HostView,
  type Notice,
  type Plan,
  refuseWith,
  unchanged,
  viewOf,
} from '../../engine/step.ts';
import { drainBeforeDeletion, drainImpact } from '../drain/drain.ts';
import { podsLost } from '../drain/drain-steps.ts';
import { agentTokens, type TokensByServer } from '../facts/agent-tokens.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { isNodeOf, type NodesByServer, nodeListWithVotes, withoutNode } from '../node/cluster-nodes.ts';
import { tokensNotListed } from '../node/error-codes.ts';
import { whyNotOwnNode } from '../node/node-owner.ts';
import { deleteLeftToken, deleteNode, sameNode } from '../node/node-removal.ts';
import { stopAction } from '../node/stop-action.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { askIdentity, askService } from '../node-view/queries.ts';
import { lastServerRemoved } from '../planner/error-codes.ts';
import { membersAmong, whyNotRemoveNode, whyNotStop } from '../planner/may-server-stop.ts';
import { type BarePod, barePods } from '../pods/bare-pods.ts';
import { leavingDropIn, unitName } from '../rules/paths.ts';
import { quorumOf } from '../rules/quorum.ts';
import { movesFrom } from '../volumes/local-volumes.ts';
import { strandedVolumes } from '../volumes/stranded-volumes.ts';
import { noRemainingServerAnswers, removalDeletesPods } from './error-codes.ts';

const args = argumentsOf([], {
  node: text(
    'The Kubernetes name of a node whose machine is gone. The step then runs on a server that stays. Default: the node of this host.',
  ),
  along_with: list(
    'The Kubernetes names of the other nodes that are being removed. No workload counts on them.',
  ),
  through: list('The servers to use, if some are known not to answer. Default: all servers of the cluster.'),
});

interface Observed {
  readonly hostName: NodeIdentity;
  readonly service: InUse;
  readonly nodes: NodesByServer;
  readonly tokens: TokensByServer;
  readonly barePods: ReadonlyMap<string, readonly BarePod[] | undefined>;
}

/**
 * Uninstalling before the Node is deleted would leave a dead member that counts for the quorum. k3s is stopped first if
 * the quorum allows it, because a removed server joins again when it starts.
 */
export const k3sNodeAbsentStep = k3sStep<typeof args, Observed>({
  name: 'k3s_node_absent',
  nodeEffect: ['drain', 'restart'],
  k3s: { isDocumented: true },
  summary:
    'The cluster has no Node, etcd member, node password or bootstrap token of this host. Refused if the cluster would lose its last server or its quorum.',
  does: ({ node }) =>
    node === undefined
      ? toTheNode('remove', 'from the cluster')
      : hostless(`remove ${node} from the cluster`),
  args,
  examples: ['- k3s_node_absent:\n', '- k3s_node_absent: {node: agent-7}\n'],
  look(args, host) {
    const node = k3sNode(host);
    return {
      hostName: askIdentity(node),
      service: askService(node),
      nodes: askEach(args.through ?? node.servers, k3sNodes),
      tokens: askEach(args.through ?? node.servers, agentTokens),
      barePods: askEach(args.through ?? node.servers, barePods),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const node = k3sNode(host);
    const own = observedNodeName(node, observed.hostName);
    const name = args.node ?? own;
    const isOwn = name === own;
    const staying = node.servers.filter((server) => !(isOwn && server === host.name));
    if (staying.length === 0) return refuseWith(lastServerRemoved({ node: name }));
    const answering = nodeListWithVotes(host, observed.nodes, staying);
    if (answering === undefined) return refuseWith(noRemainingServerAnswers({ unreachable: [] }));
    const registered = answering.nodes.find((known) => known.name === name);
    const tokens = observed.tokens.get(answering.server);
    // Also by its inventory name, because the host may report another Node name than it has joined with.
    const leftTokens = (tokens ?? [])
      .filter((token) => (token.node === name ? registered === undefined : isOwn && token.host === host.name))
      .flatMap((token) => deleteLeftToken(token, answering.server));
    if (registered === undefined) {
      if (tokens === undefined && node.role === 'agent') return refuseWith(tokensNotListed());
      const [first, ...rest] = leftTokens;
      return first === undefined
        ? unchanged(`the cluster has no node ${name}`)
        : change(`${name} has no Node, but can still join`, [first, ...rest], { after: {} });
    }
    const foreign = isOwn ? whyNotOwnNode(host, registered) : undefined;
    if (foreign !== undefined) return foreign;
    const obstacle = whyNotRemoveNode(answering.nodes, name);
    if (obstacle !== undefined) return refuseWith(obstacle);
    const deletion = deleteNode(name, answering.server, sameNode(name, answering));
    const mayStop = whyNotStop(membersAmong(answering.nodes), [name]) === undefined;
    const stopping = isOwn ? stopActions(host, observed.service, mayStop) : [];
    // The host is unreachable. The API shows a dead node as Ready for 40 s, and a drain would wait for its pods in vain.
    const isDead = !isOwn && node.cluster.nodes.some((one) => isNodeOf(viewOf(one, host.fleet), registered));
    const leaving = [name, ...(args.along_with ?? [])];
    const draining = isDead
      ? []
      : drainBeforeDeletion(node, name, answering, { leaving, waitsForNothing: !isOwn });
    // Without drain_force a drain stops at such a pod, before anything is lost.
    const isKept = draining.length > 0 && !node.settings.drainForce;
    const bare = isKept ? [] : observed.barePods.get(answering.server);
    if (bare === undefined) return refuseWith(noRemainingServerAnswers({ unreachable: [] }));
    const lost = bare.filter((pod) => pod.node === name);
    const [first = deletion[0], ...rest] = [...draining, ...stopping, ...deletion];
    const moves = isOwn ? movesFrom(host) : [];
    const movedVolumes = moves.flatMap(({ volumes }) => volumes.map(({ name }) => name));
    return change(removalReason(name, answering.nodes), [first, ...rest, ...leftTokens], {
      ...(lost.length === 0 ? {} : { warning: losesPods(name, lost), dangers: [podsLost(name, lost)] }),
      impact: [
        ...drainImpact(node, name, answering.server, {
          leaving,
          drains: isOwn && draining.length > 0,
          moves,
        }),
        strandedVolumes([name], answering, 'dangers', [...inputOf(host, 'deleted_volumes'), ...movedVolumes]),
      ],
      after: {
        service:
          mayStop && stopping.length > 0 ? { ...observed.service, state: 'inactive' } : observed.service,
        nodes: withoutNode(observed.nodes, name),
      },
      ...(mayStop ? {} : { touches: ['k3s:traces:*'] }),
    });
  },
});

function losesPods(node: string, pods: readonly BarePod[]): Notice {
  return removalDeletesPods({ node, pods: pods.map(({ name }) => name) });
}

/** The reason, with the effect on the quorum. */
function removalReason(name: string, nodes: readonly K3sNode[]): string {
  const members = membersAmong(nodes);
  const left = members.size - 1;
  if (left === 0 || !members.has(name)) return `${name} is a node of the cluster`;
  const spare = left - quorumOf(left);
  const staying = left === 1 ? 'one etcd member remains' : `${left} etcd members remain`;
  return `${name} is a node of the cluster; ${staying}, of which ${spare === 0 ? 'none' : spare} may fail`;
}

/** Stops k3s on the node. If its vote is needed for its own removal, only prevents a restart afterwards. */
function stopActions(host: HostView, service: InUse, mayStop: boolean): readonly Action[] {
  const unit = unitName(k3sNode(host).role);
  if (service.state === 'absent' || isStopped(service)) return [];
  if (mayStop) return [stopAction(unit)];
  return [
    {
      kind: 'run',
      what: `keep ${unit} from restarting after it has been removed from the cluster`,
      script: sh`if [ -d /run/systemd/system ]; then
  mkdir -p "$(dirname ${leavingDropIn})" && printf '[Service]\nRestart=no\n' > ${leavingDropIn} && systemctl daemon-reload
fi`,
    },
  ];
}
