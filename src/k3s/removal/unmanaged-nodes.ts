import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import type { Action } from '../../engine/action.ts';
import { askEach } from '../../engine/fact.ts';
import type { ImpactCheck } from '../../engine/impact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import { unlessBlocked } from '../drain/blocked-removal.ts';
import { drainBeforeDeletion, drainImpact } from '../drain/drain.ts';
import { type AgentToken, agentTokens, type TokensByServer } from '../facts/agent-tokens.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { companions } from '../host/companions.ts';
import {
  type NodesByServer,
  nodeListWithVotes,
  type ServerAnswer,
  withoutNode,
} from '../node/cluster-nodes.ts';
import { deleteLeftToken, deleteNode, sameNode } from '../node/node-removal.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { whyNotRemoveNode } from '../planner/may-server-stop.ts';
import { strandedVolumes } from '../volumes/stranded-volumes.ts';
import {
  nodesNotInInventory,
  pruneLimited,
  pruneWithUnreachableHosts,
  tokensNotInInventory,
} from './error-codes.ts';
import { credentialsWarning, tokensWithoutNode } from './left-credentials.ts';

const args = argumentsOf([], {
  prune: flag(
    'Whether nodes that are missing from the inventory are drained and removed instead of only reported. k3s stays installed on them.',
  ),
});

interface Observed {
  readonly nodes: NodesByServer;
  readonly tokens: TokensByServer;
  readonly hostNames: ReadonlyMap<string, NodeIdentity | undefined>;
}

/** Runs on one server of the cluster: `run_once`. */
export const k3sUnmanagedNodesStep = k3sStep<typeof args, Observed>({
  name: 'k3s_strangers',
  nodeEffect: ['drain', 'restart'],
  k3s: { isDocumented: true },
  summary:
    'Reports cluster nodes that are missing from the inventory, or removes them with their etcd members and bootstrap tokens.',
  does: hostless('remove the nodes that are not in the inventory'),
  args,
  examples: ['- k3s_strangers:\n  run_once: true\n', '- k3s_strangers: {prune: true}\n  run_once: true\n'],
  alters: ['nodes'],
  look(_args, host) {
    const { cluster, servers } = k3sNode(host);
    const isWhole = isWholeClusterInPlay(host);
    return {
      nodes: askEach(servers, k3sNodes),
      tokens: askEach(servers, agentTokens),
      // With --limit, fleet connects to no other hosts.
      hostNames: askEach(
        isWhole ? cluster.nodes.map(({ name }) => name) : [],
        inDataFolder(k3sNode(host), nodeIdentity),
      ),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const view = k3sNode(host);
    const isPruning = args.prune === true;
    if (!isWholeClusterInPlay(host)) {
      const problem = pruneLimited();
      return isPruning ? refuseWith(problem) : unchanged(problem.message);
    }
    const answering = nodeListWithVotes(host, observed.nodes, view.servers);
    if (answering === undefined) return unchanged('no server answers yet');
    const unreachable = view.cluster.nodes.filter(({ name }) => observed.hostNames.get(name) === undefined);
    if (unreachable.length > 0) {
      const problem = pruneWithUnreachableHosts({ hosts: unreachable.map(({ name }) => name) });
      return isPruning ? refuseWith(problem) : unchanged(problem.message);
    }
    const known = new Set(
      view.cluster.nodes.map((one) =>
        observedNodeName(view.peer(one.name), observed.hostNames.get(one.name)),
      ),
    );
    const unmanaged = answering.nodes.map(({ name }) => name).filter((name) => !known.has(name));
    const left = tokensWithoutNode(observed.tokens.get(answering.server) ?? [], answering.nodes).filter(
      ({ node }) => !known.has(node),
    );
    const deleted = [...new Set(left.map(({ node }) => node))];
    if (unmanaged.length + deleted.length === 0) return unchanged('all nodes are in the inventory');
    const shown = [...unmanaged, ...deleted].join(', ');
    if (!isPruning) {
      return unchangedBut(
        `${shown} are missing from the inventory`,
        unmanaged.length > 0
          ? nodesNotInInventory({ nodes: unmanaged })
          : tokensNotInInventory({ nodes: deleted }),
      );
    }
    return removed(unmanaged, left, observed, answering, view);
  },
});

/** Nodes that are not Ready are removed first, which is safer for etcd. Each removal must leave a quorum. */
function removed(
  unmanaged: readonly string[],
  leftTokens: readonly AgentToken[],
  observed: Observed,
  answering: ServerAnswer,
  view: K3sNodeView,
): Plan<Observed> {
  const { server } = answering;
  let { nodes } = answering;
  let remaining = observed.nodes;
  const isReady = (name: string): boolean => nodes.some((node) => node.name === name && node.ready);
  const actions: Action[] = leftTokens.flatMap((token) => deleteLeftToken(token, server));
  const impact: ImpactCheck[] = [];
  const drained: string[] = [];
  for (const name of unmanaged.toSorted((a, b) => Number(isReady(a)) - Number(isReady(b)))) {
    const obstacle = whyNotRemoveNode(nodes, name);
    if (obstacle !== undefined) return refuseWith(obstacle);
    const draining = drainBeforeDeletion(view, name, { server, nodes }, { leaving: unmanaged });
    if (draining.length > 0) drained.push(name);
    impact.push(...drainImpact(view, name, server, { leaving: unmanaged, drains: draining.length > 0 }));
    actions.push(...draining, ...deleteNode(name, server, sameNode(name, answering)));
    nodes = nodes.filter((node) => node.name !== name);
    remaining = withoutNode(remaining, name);
  }
  const [first, ...rest] = actions;
  if (first === undefined) return unchanged('all nodes are in the inventory');
  const names = [...unmanaged, ...new Set(leftTokens.map(({ node }) => node))];
  return change(`missing from the inventory: ${names.join(', ')}`, [first, ...rest], {
    warning: credentialsWarning(names, observed.tokens.get(server) ?? []),
    impact: unlessBlocked(view, server, { leaving: unmanaged, drained }, [
      ...impact,
      strandedVolumes(unmanaged, answering),
    ]),
    after: { nodes: remaining },
  });
}

function isWholeClusterInPlay(host: HostView): boolean {
  return companions(host).length === k3sNode(host).cluster.nodes.length;
}
