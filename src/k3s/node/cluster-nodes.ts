import { type HostView, viewOf } from '../../engine/step.ts';
import type { K3sNode, K3sNodes } from '../facts/nodes.ts';
import { addressOf, type K3sNodeView, k3sNode, nodeNameOf } from './node.ts';

/** What the API of each server says about the nodes; `undefined` for a server that did not answer. */
export type NodesByServer = ReadonlyMap<string, K3sNodes | undefined>;

/** The nodes as one server reports them. */
export interface ServerAnswer {
  readonly server: string;
  readonly nodes: readonly K3sNode[];
}

/**
 * The answer of the first server whose API works.
 * @param among default: all servers that were asked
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
 * The node of a server whose own API has answered. That needs a member that votes: k3s starts no API on another one, whatever the leader
 * of etcd reports.
 * Source: `Test` in pkg/etcd of k3s.
 */
export function withOwnVote(node: K3sNode): K3sNode {
  return node.memberSilent === true || node.memberUnreported === true ? { ...node, etcdVoter: true } : node;
}

/** As `answeringServer`, with the votes of all servers whose own API has answered. */
export function answerWithVotes(
  { fleet }: HostView,
  answers: NodesByServer,
  among?: Iterable<string>,
): ServerAnswer | undefined {
  const answer = answeringServer(answers, among);
  const speakers = [...answers].flatMap(([name, told]) => {
    const server = fleet.hosts.get(name);
    return told !== undefined && 'nodes' in told && server !== undefined ? [viewOf(server, fleet)] : [];
  });
  return (
    answer && {
      server: answer.server,
      nodes: answer.nodes.map((node) =>
        speakers.some((server) => isNodeOf(server, node)) ? withOwnVote(node) : node,
      ),
    }
  );
}

/** Whether a Node belongs to a host, as far as the inventory tells: by its address, or else by its name. */
export function isNodeOf(host: HostView, node: K3sNode): boolean {
  return node.addresses.includes(addressOf(host)) || node.name === nodeNameOf(k3sNode(host), host.name);
}

/** The first server of a node's cluster. The node itself if the servers are managed elsewhere. */
export function firstServerOf(node: K3sNodeView): K3sNodeView {
  return node.peer(node.servers[0] ?? node.host);
}

/** The server whose settings decide for a node what agents do not set themselves, such as the network. */
export function serverOf(node: K3sNodeView): K3sNodeView {
  return node.role === 'server' ? node : firstServerOf(node);
}

/** The answers after one node has changed. */
export function withNode(answers: NodesByServer, changed: K3sNode): NodesByServer {
  return withNodes(answers, (nodes) => nodes.map((one) => (one.name === changed.name ? changed : one)));
}

/** The answers after a node was deleted. */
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
