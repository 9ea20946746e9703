import { type ClusterView, isWell, type NodeView } from './cluster-view.ts';
import type { Members } from './may-server-stop.ts';

/** The members according to the Node objects and the hosts themselves, which know earlier that k3s has stopped. */
export function membersOf(view: ClusterView): Members {
  const members = new Map<string, boolean>();
  const hosts = new Map([...view.servers, ...view.agents].map((one) => [one.desired.nodeName, one]));
  for (const node of view.nodes ?? []) {
    if (node.etcdVoter === undefined) continue;
    const host = hosts.get(node.name);
    // A node outside of the inventory cannot be asked itself.
    members.set(node.name, host === undefined ? node.ready && node.etcdVoter : isVoting(view, host));
  }
  for (const [name, host] of hosts) {
    if (host.seen?.data === 'etcd' && !members.has(name) && !isTakenOut(view, host)) members.set(name, false);
  }
  return members;
}

/** A server that becomes an agent loses its Node and its member before its data. An earlier run may have ended in between. */
function isTakenOut(view: ClusterView, { desired, node }: NodeView): boolean {
  return desired.role === 'agent' && view.nodes !== undefined && node === undefined;
}

function isVoting(view: ClusterView, host: NodeView): boolean {
  return host.seen?.data === 'etcd' && host.node?.etcdVoter === true && isWell(view, host);
}
