import { containsNetwork } from '../../rules/network-needs.ts';
import type { Excuses, KubeletAnswer } from './facts/api-view.ts';
import { podPort } from './facts/attachment.ts';
import type { Connection, Destination } from './facts/connections.ts';
import { keyOf, type Network, type Path, reverseOf, subnetOf } from './paths.ts';

/** Decides whether a path works, has failed, or cannot be shown either way. */

export const kubeletPort = 10250;

/** One test of a path. Without `connection` and `kubelet`, nothing could be sent. */
export interface Attempt {
  readonly path: Path;
  readonly connection?: Connection | undefined;
  readonly kubelet?: KubeletAnswer | undefined;
}

/** A packet to a pod is forwarded like those of other pods. One to the node's own address meets the host's firewall instead. */
export function destinationOf(network: Network, { kind, to, family }: Path): Destination | undefined {
  if (kind === 'dns') return { address: to, port: 53 };
  const { pod, own } = (kind === 'pods' ? subnetOf(network, to, family) : undefined) ?? {};
  if (pod !== undefined) return { address: pod, port: podPort };
  return own === undefined ? undefined : { address: own, port: kubeletPort };
}

/** Without a route of flannel, the packet goes to the default gateway, whose refusal shows nothing. */
export function hasPodRoute(network: Network, { path, connection }: Attempt): boolean {
  const pods = subnetOf(network, path.to, path.family)?.network ?? '';
  return connection?.routes?.some((route) => containsNetwork(pods, route)) ?? true;
}

export function hasPassed(network: Network, attempt: Attempt): boolean {
  const end = (attempt.kubelet ?? attempt.connection)?.end;
  if (attempt.path.kind !== 'pods') return end === 'open';
  return (end === 'open' || end === 'refused') && hasPodRoute(network, attempt);
}

/** What is known after a round in which something was lost. */
export interface Evidence {
  readonly before: Network;
  readonly after: Network;
  /** By `keyOf`. */
  readonly passed: ReadonlyMap<string, Path>;
  /** `undefined` if the API does not answer. */
  readonly excuses: Excuses | undefined;
  /** The Nodes that are not Ready, or whose k3s is known not to run. */
  readonly downNodes: ReadonlySet<string>;
}

/** `covered`: the way back has shown the link. */
export type Verdict = 'lost' | 'covered' | { readonly untested: string };

/** @param attempt one that has not passed */
export function verdictOn(attempt: Attempt, evidence: Evidence): Verdict {
  const { path, connection, kubelet } = attempt;
  const { members, apiServers } = evidence.after;
  const hasLeft = [
    ...((path.kind === 'kubelet' ? apiServers.includes(path.from) : members.has(path.from))
      ? []
      : [path.from]),
    ...(path.kind === 'dns' || members.has(path.to) ? [] : [path.to]),
  ];
  if (hasLeft.length > 0) return { untested: `${hasLeft[0]} does not run` };
  if (path.kind === 'kubelet')
    return kubelet?.end === 'lost' ? 'lost' : { untested: 'the API server does not forward to the kubelets' };
  if (connection?.end === 'unknown') return { untested: `${path.from} has neither bash, nc nor ping` };
  return path.kind === 'dns' ? verdictOnDns(attempt, evidence) : verdictOnPods(attempt, evidence);
}

function verdictOnPods(attempt: Attempt, { before, after, passed, excuses }: Evidence): Verdict {
  const { path, connection } = attempt;
  const target = subnetOf(before, path.to, path.family);
  if (target === undefined) return 'lost';
  if (connection === undefined) return { untested: `${path.to} has no address in the pod network` };
  if (!hasPodRoute(before, attempt)) return 'lost';
  if (target.pod !== undefined) {
    // Without a tunnel a node sends from its own address, which a firewall may reject although it lets pods through.
    if (connection.end === 'forbidden' && !containsNetwork(target.network, connection.source ?? target.pod))
      return { untested: `a firewall keeps nodes from the pods of ${path.to}` };
    // BusyBox' ping does not show a rejection.
    if (connection.isPing && excuses?.hasPolicies !== false)
      return { untested: `a NetworkPolicy may drop the pings of ${path.from}` };
    return 'lost';
  }
  if (passed.has(keyOf(reverseOf(path)))) return 'covered';
  const hasReceivedNothing =
    target.received !== undefined && target.received === subnetOf(after, path.to, path.family)?.received;
  const answersOthers = [...passed.values()].some(
    ({ kind, to, family }) => kind === 'pods' && to === path.to && family === path.family,
  );
  return hasReceivedNothing || answersOthers
    ? 'lost'
    : { untested: `${path.to} has no pod, and its firewall may keep it from answering` };
}

function verdictOnDns({ path, connection }: Attempt, evidence: Evidence): Verdict {
  const { after, passed, excuses, downNodes } = evidence;
  if (connection === undefined || excuses === undefined)
    return { untested: 'cluster DNS could not be queried' };
  const { dnsNodes, hasPolicies } = excuses;
  if (dnsNodes.length === 0) return { untested: 'cluster DNS has no ready pod' };
  if (dnsNodes.some((node) => downNodes.has(node))) return { untested: 'a node of cluster DNS is down' };
  if (after.plugin !== 'flannel') return { untested: 'its policies may keep nodes from cluster DNS' };
  // kube-proxy does not forward a ping.
  if (connection.isPing) return { untested: `${path.from} has neither bash nor nc` };
  // k3s enforces a NetworkPolicy by rejecting.
  if (connection.end === 'refused' && hasPolicies)
    return { untested: 'a NetworkPolicy keeps nodes from cluster DNS' };
  const own = subnetOf(after, path.from, path.to.includes(':') ? 6 : 4);
  if (connection.end === 'forbidden' && connection.source !== undefined && own?.received === undefined)
    return { untested: 'a firewall keeps nodes from cluster DNS' };
  const running = new Set([...after.members.values()].map(({ node }) => node));
  const isUp =
    dnsNodes.every((node) => running.has(node)) ||
    [...passed.values()].some(({ kind, to }) => kind === 'dns' && to === path.to);
  return isUp ? 'lost' : { untested: 'cluster DNS runs on a node outside of the test' };
}
