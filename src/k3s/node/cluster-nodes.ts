import { type HostView, viewOf } from '../../engine/step.ts';
import type { K3sNode, K3sNodes } from '../facts/nodes.ts';
import { k3sNode, nodeNameOf } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { hasAddressOf } from './node-owner.ts';

/** The node list from each server's API; `undefined` for an unreachable server. */
export type NodesByServer = ReadonlyMap<string, K3sNodes | undefined>;

/** The nodes as one server reports them. */
export interface ServerAnswer {
  readonly server: string;
  readonly nodes: readonly K3sNode[];
}

/**
 * The node list of the first server whose API works.
 * @param among default: all servers that were queried
 */
export function answeringServer(
  answers: NodesByServer,
  among: Iterable<string> = answers.keys(),
): ServerAnswer | undefined {
  for (const server of among) {
    const answer = answers.get(server);
    if (answer !== undefined && 'nodes' in answer) return { server, nodes: answer.nodes };
  }
  return undefined;
}

/**
 * Marks a server whose local API responded as a voter: k3s starts the API only on a voting member, whatever the etcd leader
 * reports.
 * Source: `Test` in pkg/etcd of k3s.
 */
export function withConfirmedVote(node: K3sNode): K3sNode {
  return node.memberSilent === true || node.memberUnreported === true ? { ...node, etcdVoter: true } : node;
}

/** Like `answeringServer`, but every server whose local API responded counts as a voter. */
export function nodeListWithVotes(
  { fleet }: HostView,
  answers: NodesByServer,
  among?: Iterable<string>,
): ServerAnswer | undefined {
  const answer = answeringServer(answers, among);
  const responding = [...answers].flatMap(([name, result]) => {
    const server = fleet.hosts.get(name);
    return result !== undefined && 'nodes' in result && server !== undefined ? [viewOf(server, fleet)] : [];
  });
  return (
    answer && {
      server: answer.server,
      nodes: answer.nodes.map((node) =>
        responding.some((server) => isNodeOf(server, node)) ? withConfirmedVote(node) : node,
      ),
    }
  );
}

/** Whether a Node belongs to a host, according to the inventory: by its address, or else by its name. */
export function isNodeOf(host: HostView, node: K3sNode): boolean {
  return hasAddressOf(node, host) || node.name === nodeNameOf(k3sNode(host), host.name);
}

/** The first server of a node's cluster. The node itself if the servers are managed elsewhere. */
export function firstServerOf(node: K3sNodeView): K3sNodeView {
  return node.peer(node.servers[0] ?? node.host);
}

/** The server from which a node inherits cluster-wide settings, such as the network. */
export function serverOf(node: K3sNodeView): K3sNodeView {
  return node.role === 'server' ? node : firstServerOf(node);
}

export function withNode(answers: NodesByServer, changed: K3sNode): NodesByServer {
  return withNodes(answers, (nodes) => nodes.map((one) => (one.name === changed.name ? changed : one)));
}

export function withoutNode(answers: NodesByServer, name: string): NodesByServer {
  return withNodes(answers, (nodes) => nodes.filter((node) => node.name !== name));
}

function withNodes(
  answers: NodesByServer,
  change: (nodes: readonly K3sNode[]) => readonly K3sNode[],
): NodesByServer {
  return new Map(
    [...answers].map(([server, answer]) => [
      server,
      answer !== undefined && 'nodes' in answer ? { nodes: change(answer.nodes) } : answer,
    ]),
  );
}
