import type { HostView } from '../../engine/step.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, type K3sNodes, nodeNamed } from '../facts/nodes.ts';
import { observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { NodesByServer } from './cluster-nodes.ts';
import { serverToAsk } from './readiness.ts';

/** The results of `askNodes`. */
export interface ObservedNodes {
  readonly hostName: NodeIdentity;
  readonly nodes: NodesByServer;
}

/** A host as a node of its cluster. */
interface OwnNode {
  /** The Node name. */
  readonly name: string;
  /** The host through which the Node was queried. */
  readonly server: string;
  readonly answer: K3sNodes | undefined;
  /** `undefined` if the API does not answer or does not know the node. */
  readonly own: K3sNode | undefined;
}

export function ownNode(node: K3sNodeView, host: HostView, { hostName, nodes }: ObservedNodes): OwnNode {
  const name = observedNodeName(node, hostName);
  const server = serverToAsk(node, host.name, nodes);
  const answer = nodes.get(server);
  return { name, server, answer, own: nodeNamed(answer, name) };
}

/** Whether the API has listed all Nodes, without that of the host. */
export function isNodeMissing(node: K3sNodeView, host: HostView, observed: ObservedNodes): boolean {
  const { answer, own } = ownNode(node, host, observed);
  if (answer === undefined || 'unavailable' in answer || own !== undefined) return false;
  // In check mode with the API down, the list has only predicted nodes and is incomplete. An empty list comes from the API
  // itself.
  return answer.nodes.length === 0 || answer.nodes.some(({ marks }) => marks !== undefined);
}
