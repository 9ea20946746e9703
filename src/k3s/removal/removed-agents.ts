import type { Action } from '../../engine/action.ts';
import { isDescribed } from '../../engine/action.ts';
import { askEach } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { agentTokens, type TokensByServer } from '../facts/agent-tokens.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes, nodeNamed } from '../facts/nodes.ts';
import { removedNodesIn } from '../facts/removed-nodes.ts';
import { companions } from '../host/companions.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { answeringServer, type NodesByServer, withoutNode } from '../node/cluster-nodes.ts';
import { tokensNotListed } from '../node/error-codes.ts';
import { deleteNode, deleteToken, sameNode } from '../node/node-removal.ts';
import { askIdentities } from '../node/record-writes.ts';
import { observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';

interface Observed {
  readonly identities: ObservedIdentities;
  readonly nodes: NodesByServer;
  readonly tokens: TokensByServer;
  readonly hostNames: ReadonlyMap<string, NodeIdentity | undefined>;
}

/** Runs on one server, as soon as the restored API answers, and again in the `fleet up` that finishes an interrupted restore. */
export const k3sRemovedAgentsStep = nodeStep<Observed>({
  name: 'k3s_removed_agents',
  nodeEffect: 'live',
  summary:
    'A restored cluster has no Node or bootstrap token of an agent that fleet has removed, unless a reachable host of the inventory has that name again.',
  does: hostless('delete the restored Nodes and tokens of removed agents'),
  look: (node, host) => ({
    identities: askIdentities(node),
    nodes: askEach(node.servers, k3sNodes),
    tokens: askEach(node.servers, agentTokens),
    hostNames: askEach(
      reachesAllHosts(node, host) ? node.cluster.nodes.map(({ name }) => name) : [],
      inDataFolder(node, nodeIdentity),
    ),
  }),
  plan(observed, node, host): Plan<Observed> {
    const { shared } = identifyCluster(observed.identities);
    if (!(isRestoring(host) || shared.operation.restore !== undefined) || !reachesAllHosts(node, host))
      return unchanged('this run finishes no restore');
    const removed = removedNodesIn(shared.removed ?? []);
    if (removed.size === 0) return unchanged('fleet has removed no node');
    const answering = answeringServer(observed.nodes);
    if (answering === undefined) return unchanged('no server answers');
    const { server } = answering;
    const roles = new Map(
      [...observed.hostNames].flatMap(([name, identity]) =>
        identity === undefined
          ? []
          : [[observedNodeName(node.peer(name), identity), node.peer(name).role] as const],
      ),
    );
    const isRemoved = (name: string): boolean => removed.has(name) && !roles.has(name);
    const nodes = answering.nodes
      .filter((one) => isRemoved(one.name) && isAgent(one))
      .filter(({ name, object }) => (object?.createdAtS ?? Infinity) <= (removed.get(name)?.createdAtS ?? 0))
      .map(({ name }) => name);
    const listed = observed.tokens.get(server);
    // The others are deleted with their Nodes.
    const tokens = (listed ?? []).filter(
      ({ node: name }) =>
        (removed.has(name) && roles.get(name) === 'server') ||
        (isRemoved(name) && nodeNamed(answering, name) === undefined),
    );
    const names = [...new Set([...nodes, ...tokens.map((token) => token.node)])];
    const deletions: readonly Action[] = [
      ...nodes.flatMap((name) => deleteNode(name, server, sameNode(name, answering))),
      ...tokens.map((token) => deleteToken(token, server)),
    ];
    // The user has approved them with the removal, and no plan can list what a snapshot will bring back.
    const [first, ...rest] = deletions.map(
      (action): Action => (isDescribed(action) ? { ...action, danger: 'none' } : action),
    );
    if (first === undefined)
      return listed === undefined
        ? unchangedBut('no removed agent has a Node', tokensNotListed())
        : unchanged('no removed agent is back');
    return change(`the snapshot has brought back ${names.join(', ')}`, [first, ...rest], {
      after: { nodes: nodes.reduce(withoutNode, observed.nodes) },
    });
  },
});

function isRestoring(host: HostView): boolean {
  return inputOf(host, 'restore_plan') !== undefined;
}

/** With --limit, fleet connects to no other hosts. */
function reachesAllHosts({ cluster }: K3sNodeView, host: HostView): boolean {
  return isRestoring(host) || companions(host).length === cluster.nodes.length;
}

/** With the Node of a server, k3s would remove the etcd member that has its address now. */
function isAgent({ controlPlane, etcdVoter }: K3sNode): boolean {
  return !controlPlane && etcdVoter === undefined;
}
