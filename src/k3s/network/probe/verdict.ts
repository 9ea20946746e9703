import { containsNetwork } from '../rules/network-needs.ts';
import type { KubeletAnswer } from './facts/api-view.ts';
import { podPort, type Sandbox } from './facts/attachment.ts';
import type { Connection, Destination } from './facts/connections.ts';
import type { Endpoint, Excuses } from './facts/excuses.ts';
import type { ProxyRules } from './facts/proxy-rules.ts';
import { isToService, keyOf, type Network, type Path, reverseOf, subnetOf } from './paths.ts';

/** Decides whether a path works, has failed, or cannot be shown either way. */

export const kubeletPort = 10250;

/** One test of a path. Without `connection` and `kubelet`, nothing could be sent. */
export interface Attempt {
  readonly path: Path;
  /** The pod in which the packets have started, if not on the node itself. */
  readonly sender?: Sandbox | undefined;
  readonly connection?: Connection | undefined;
  readonly kubelet?: KubeletAnswer | undefined;
}

/** A packet to a pod is forwarded like those of other pods. One to the node's own address meets the host's firewall instead. */
export function destinationOf(
  network: Network,
  { kind, to, family }: Path,
  sender?: Sandbox,
): Destination | undefined {
  if (kind === 'dns')
    return { address: to, port: 53, netns: sender?.netns, isDnsQuery: sender !== undefined };
  if (kind === 'api') return sender && { address: to, port: 443, netns: sender.netns };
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
  readonly hasDownServer?: boolean;
  /** See `TestRequest`. */
  readonly awaitsDns?: boolean | undefined;
  /** By host, for those that have not reached a Service. */
  readonly rules?: ReadonlyMap<string, ProxyRules | undefined>;
}

/** `covered`: the way back has shown the link, or nobody needs the path. `starting`: it will probably work soon. */
export type Verdict = 'lost' | 'covered' | { readonly untested: string } | { readonly starting: string };

/** @param attempt one that has not passed */
export function verdictOn(attempt: Attempt, evidence: Evidence): Verdict {
  const { path, connection, kubelet } = attempt;
  const { members, apiServers } = evidence.after;
  const hasLeft = [
    ...((path.kind === 'kubelet' ? apiServers.includes(path.from) : members.has(path.from))
      ? []
      : [path.from]),
    ...(isToService(path) || members.has(path.to) ? [] : [path.to]),
  ];
  if (hasLeft.length > 0) return { untested: `${hasLeft[0]} does not run` };
  if (kubelet?.end === 'slow')
    return { untested: 'the API server is too slow to test its way to the kubelets' };
  if (path.kind === 'kubelet')
    return kubelet?.end === 'lost' ? 'lost' : { untested: 'the API server does not forward to the kubelets' };
  if (connection?.end === 'unknown') return { untested: `${path.from} has neither bash, nc nor ping` };
  const verdict = isToService(path)
    ? verdictOnService(attempt, path.kind, evidence)
    : verdictOnPods(attempt, evidence);
  // kube-proxy's rule for a Service without endpoints bars the node's own packets too.
  const isOfProxy = (typeof verdict === 'object' && 'starting' in verdict) || hasNoDnsPod(path, evidence);
  return connection?.end === 'barred' && !isOfProxy
    ? { untested: `the firewall of ${path.from} drops its own packets` }
    : verdict;
}

function hasNoDnsPod({ kind }: Path, { excuses }: Evidence): boolean {
  return kind === 'dns' && excuses?.endpoints.dns.length === 0;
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

function verdictOnService(attempt: Attempt, kind: 'dns' | 'api', evidence: Evidence): Verdict {
  const { path, connection } = attempt;
  const { after, excuses, hasDownServer } = evidence;
  if (kind === 'api' && attempt.sender === undefined) return 'covered';
  if (connection === undefined || excuses === undefined)
    return { untested: `${serviceNames[kind]} could not be queried` };
  if (hasNoDnsPod(path, evidence))
    return evidence.awaitsDns ? stillStarting(noDnsPod) : { untested: noDnsPod };
  if (after.plugin !== 'flannel')
    return { untested: `its policies may keep pods from ${serviceNames[kind]}` };
  // kube-proxy does not forward a ping.
  if (connection.isPing) return { untested: `${path.from} has neither bash nor nc` };
  const excuse =
    kind === 'dns' ? dnsExcuse(attempt, excuses, evidence) : hasDownServer ? 'a server is down' : undefined;
  if (excuse !== undefined) return { untested: excuse };
  const starting = startingReason(path, kind, excuses.endpoints[kind], evidence);
  return starting === undefined ? 'lost' : stillStarting(starting);
}

const noDnsPod = 'cluster DNS has no ready pod';

function stillStarting(reason: string): Verdict {
  return { starting: `the cluster is still starting: ${reason}` };
}

export const serviceNames = { dns: 'cluster DNS', api: "the API's Service" } as const;

function dnsExcuse(
  { path, connection, sender }: Attempt,
  excuses: Excuses,
  evidence: Evidence,
): string | undefined {
  const { after, passed, downNodes } = evidence;
  const dnsNodes = excuses.endpoints.dns.map(({ node }) => node);
  if (dnsNodes.some((node) => downNodes.has(node))) return 'a node of cluster DNS is down';
  if (excuses.guardedDns.includes(sender === undefined ? 'TCP' : 'UDP'))
    return 'a NetworkPolicy selects the pods of cluster DNS';
  const own = subnetOf(after, path.from, path.to.includes(':') ? 6 : 4);
  const isRejected = connection?.end === 'forbidden' && connection.source !== undefined;
  if (sender === undefined && isRejected && own?.received === undefined)
    return 'a firewall keeps nodes from cluster DNS';
  const running = new Set([...after.members.values()].map(({ node }) => node));
  const isUp =
    dnsNodes.every((node) => running.has(node)) ||
    [...passed.values()].some(({ kind, to }) => kind === 'dns' && to === path.to);
  return isUp ? undefined : 'cluster DNS runs on a node outside of the test';
}

/** What has not caught up yet with a recent start of k3s. */
function startingReason(
  { from, to }: Path,
  kind: 'dns' | 'api',
  endpoints: readonly Endpoint[],
  { after: { members, apiServers }, rules }: Evidence,
): string | undefined {
  const attached = [...members.values()];
  const isStale = ({ node, address }: Endpoint): boolean => {
    const { hasJustStarted, sandboxes, interfaces } = attached.find((one) => one.node === node) ?? {};
    const isInUse =
      interfaces?.has(address) || sandboxes?.some(({ addresses }) => addresses.includes(address));
    return hasJustStarted === true && isInUse === false;
  };
  if (endpoints.some(isStale)) return `${serviceNames[kind]} has the address of a pod that has ended`;
  const own = rules?.get(from);
  if (own === undefined || ![from, ...apiServers].some((host) => members.get(host)?.hasJustStarted))
    return undefined;
  const isCurrent =
    own.addresses.includes(to) &&
    (own.usesIpvs || endpoints.some(({ address }) => own.addresses.includes(address)));
  return isCurrent || own.failedSync !== undefined
    ? undefined
    : `kube-proxy on ${from} has no rule for ${serviceNames[kind]} yet`;
}
