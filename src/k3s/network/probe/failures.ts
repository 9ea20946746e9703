import { groupBy } from '../../../core/grouping.ts';
import { nameList } from '../../../core/wording.ts';
import { openingsOf } from '../rules/network-needs.ts';
import type { FlannelNode } from './facts/api-view.ts';
import type { Connection } from './facts/connections.ts';
import { keyOf, type Network, type Path, reverseOf, subnetOf } from './paths.ts';
import {
  type Attempt,
  destinationOf,
  type Evidence,
  hasPodRoute,
  kubeletPort,
  serviceNames,
} from './verdict.ts';

/** Names the way of each lost path, and its likely cause. */

export interface PathFailure extends Path {
  /** The interface from which the packets leave. */
  readonly interface?: string | undefined;
  /** Where they go: for `pods`, the address of flannel on the other node. */
  readonly address?: string | undefined;
  /** `8472/udp`; absent if pod traffic is routed without a tunnel. */
  readonly port?: string | undefined;
  /** One line with all of the above. */
  readonly message: string;
  /** The likely cause, and what to do. */
  readonly cause: string;
}

export interface Clues extends Partial<Pick<Evidence, 'excuses' | 'rules'>> {
  readonly network: Network;
  /** By `keyOf`. */
  readonly passed: ReadonlyMap<string, Path>;
  /** By the name of the Node. */
  readonly flannel: ReadonlyMap<string, FlannelNode>;
  /** By `keyOf`: a TCP connection to the address that flannel uses on the other node, outside of the tunnel. */
  readonly direct: ReadonlyMap<string, Connection | undefined>;
}

export function flannelOn(
  { network, flannel }: Omit<Clues, 'direct'>,
  host: string,
): FlannelNode | undefined {
  return flannel.get(network.members.get(host)?.node ?? '');
}

export function failuresOf(lost: readonly Attempt[], clues: Clues): readonly PathFailure[] {
  const of = (kind: Path['kind']): readonly Attempt[] => lost.filter(({ path }) => path.kind === kind);
  const ofPods = of('pods').map((attempt) => podsFailure(attempt, clues));
  // Cluster DNS is reached through the pod network.
  const causes = new Map(ofPods.map(({ from, cause }) => [from, cause]));
  return [
    ...ofPods,
    ...[...of('dns'), ...of('api')].map((attempt) =>
      serviceFailure(attempt, clues, causes.get(attempt.path.from)),
    ),
    ...of('kubelet').map((attempt) => kubeletFailure(attempt, clues)),
  ];
}

function podsFailure(attempt: Attempt, clues: Clues): PathFailure {
  const { path } = attempt;
  const { from, to, family = 4 } = path;
  const [sender, receiver] = [flannelOn(clues, from), flannelOn(clues, to)];
  const attached = clues.network.members.get(from);
  const [source, address] = [sender?.[family] || undefined, receiver?.[family] || undefined];
  const card = attached?.interfaces.get(source ?? '') ?? clues.direct.get(keyOf(path))?.interface;
  const backend = sender?.backend || 'flannel';
  const number =
    backend === 'vxlan' ? (attached?.vxlanPort ?? usualPort(backend, family)) : usualPort(backend, family);
  const port = number === undefined ? undefined : `${number}/udp`;
  const way = [
    backend,
    ...(card === undefined ? [] : [`from ${card}${source === undefined ? '' : ` (${source})`}`]),
    ...(address === undefined ? [] : [`to ${address}`]),
    ...(port === undefined ? [] : [`port ${port}`]),
  ].join(' ');
  const target = destinationOf(clues.network, path)?.address;
  return {
    ...path,
    interface: card,
    address,
    port,
    message: `${from} does not reach ${target ?? 'the pods'} on ${to} (${way})`,
    cause: podsCause(attempt, clues, port),
  };
}

function usualPort(flannelBackend: string, family: 4 | 6): number | undefined {
  const setup = {
    role: 'agent',
    apiPort: 0,
    etcd: false,
    embeddedRegistry: false,
    severalNodes: true,
  } as const;
  const opening = openingsOf({ ...setup, flannelBackend }).find(({ protocol }) => protocol === 'udp');
  return family === 4 ? opening?.first : opening?.last;
}

const behindNat =
  'If the nodes are behind NAT, set node-external-ip for each, and flannel-external-ip: true and flannel-backend: wireguard-native for the servers: see docs/networks.md.';

function podsCause(attempt: Attempt, clues: Clues, port: string | undefined): string {
  const { path } = attempt;
  const { from, to, family = 4 } = path;
  const unstarted = [from, to].find((host) => subnetOf(clues.network, host, family) === undefined);
  if (unstarted !== undefined)
    return `flannel has not started on ${unstarted}. The log of k3s there has the reason.`;
  const [sender, receiver] = [flannelOn(clues, from), flannelOn(clues, to)];
  if (sender?.backend !== receiver?.backend)
    return 'The nodes run different backends of flannel. Run fleet up for all nodes, which restarts those with the old one.';
  const direct = clues.direct.get(keyOf(path))?.end;
  const isShared = sender !== undefined && sender[family] !== '' && sender[family] === receiver?.[family];
  const isOwnAddress = clues.direct.get(keyOf(path))?.interface === 'lo';
  if (isShared || isOwnAddress || direct === 'silent' || direct === 'forbidden') {
    const wrongCard = [from, to].flatMap((host) => wrongCardOn(host, family, clues) ?? []).sort();
    if (wrongCard.length > 0) return wrongCard.join('\n');
    return isShared || isOwnAddress
      ? `Several nodes have ${receiver?.[family]}, the address that flannel uses on ${to}. Set node_ip and flannel_iface to the network that joins them. ${behindNat}`
      : `The nodes do not reach each other at the addresses that flannel uses, also not on ${kubeletPort}/tcp. Check the routes and firewalls between them. ${behindNat}`;
  }
  if (isSplit(path, clues))
    return "flannel uses different networks on these nodes. Set flannel_iface to each node's interface in one of them.";
  if (!hasPodRoute(clues.network, attempt))
    return port === undefined
      ? 'flannel could not add a route to the other node: host-gw needs all nodes on one layer 2 network. Use flannel-backend: vxlan.'
      : `${from} has lost flannel's routes, as when a network manager removes them. Run fleet restart --limit ${from}.`;
  if (clues.passed.has(keyOf(reverseOf(path))))
    return `${to} does not forward packets to its pods. Check its firewall and net.ipv4.ip_forward: fleet check names the rules that block them.`;
  return port === undefined
    ? 'The network between the nodes drops packets with the addresses of pods. Turn off its source and destination check, or use flannel-backend: vxlan.'
    : `${port} is dropped between the nodes. Open it in both directions: in security groups, routers and the firewalls of the nodes.`;
}

/** Whether a node reaches the address of flannel on another one, but not through the interface of its own flannel. */
export function isSplit(path: Path, clues: Clues): boolean {
  const { end, interface: way } = clues.direct.get(keyOf(path)) ?? {};
  const source = flannelOn(clues, path.from)?.[path.family ?? 4] ?? '';
  const used = clues.network.members.get(path.from)?.interfaces.get(source);
  return (
    (end === 'open' || end === 'refused') && used !== undefined && ![undefined, 'lo', used].includes(way)
  );
}

/** Advice for a node on which flannel uses another interface than that of the Node's address. */
function wrongCardOn(host: string, family: 4 | 6, clues: Clues): string | undefined {
  const node = flannelOn(clues, host);
  const interfaces = clues.network.members.get(host)?.interfaces;
  const used = interfaces?.get(node?.[family] ?? '');
  const desired = node?.internal.split(' ').flatMap((address) => interfaces?.get(address) ?? [])[0];
  if (used === undefined || desired === undefined || used === desired) return undefined;
  return `flannel uses ${used} on ${host}, but the node's address is on ${desired}. Set flannel_iface: ${desired} for ${host}.`;
}

const endings: Readonly<Partial<Record<Connection['end'], string>>> = {
  refused: 'it is refused',
  forbidden: 'a firewall rejects it',
};

function serviceFailure(
  { path, connection, sender }: Attempt,
  clues: Clues,
  podsCause: string | undefined,
): PathFailure {
  const { from, to } = path;
  const kind = path.kind === 'api' ? 'api' : 'dns';
  const port = kind === 'api' ? '443/tcp' : sender === undefined ? '53/tcp' : '53/udp';
  const rules = clues.rules?.get(from);
  const hasRule = rules?.addresses.includes(to);
  const endpoints = clues.excuses?.endpoints[kind].map(({ address }) => address) ?? [];
  const evidence = [
    endings[connection?.end ?? 'silent'] ?? 'no answer',
    ...(endpoints.length === 0 ? [] : [`its endpoints are ${nameList(endpoints, 3)}`]),
    ...(hasRule === undefined ? [] : [`${from} has ${hasRule ? 'the' : 'no'} rule of the Service`]),
    ...(rules?.failedSync === undefined ? [] : [`kube-proxy reports ${rules.failedSync}`]),
  ];
  const cause =
    hasRule === false || rules?.failedSync !== undefined
      ? 'kube-proxy has not written its rules. Look for kube-proxy in the log of k3s, and run fleet check.'
      : kind === 'api'
        ? 'A firewall keeps pods from the API port of the servers: in FORWARD on their node, or in INPUT on a server. Run fleet check.'
        : (podsCause ??
          'A firewall rule in FORWARD, net.bridge.bridge-nf-call-iptables=0, or a wrong targetPort of the Service kube-dns. Run fleet check.');
  return {
    ...path,
    interface: connection?.interface,
    address: to,
    port,
    message: `${sender === undefined ? from : `the pod ${sender.pod} on ${from}`} does not reach ${serviceNames[kind]} at ${to} port ${port} (${evidence.join('; ')})`,
    cause,
  };
}

function kubeletFailure({ path, kubelet }: Attempt, clues: Clues): PathFailure {
  const { from, to } = path;
  const [address] = flannelOn(clues, to)?.internal.split(' ') ?? [];
  const port = `${kubeletPort}/tcp`;
  const server = flannelOn(clues, from);
  const [advertised] = (server?.external || server?.internal)?.split(' ') ?? [];
  const reason = kubelet?.error.replace(/^.*error trying to reach service: /, '') ?? '';
  return {
    ...path,
    address,
    port,
    message: `the API server on ${from} does not reach the kubelet of ${to} (${address ?? 'its address'} port ${port}): ${reason}`,
    cause: `kubectl logs and exec go through a tunnel that each node opens to the API port of ${from}${advertised ? ` at ${advertised}` : ''}, or else directly to ${port}. Open both. If ${from} is behind NAT, set node-external-ip for it.`,
  };
}

/** Whether one node, some links or the whole network is at fault. */
export function scopeOf(failures: readonly Path[], passed: readonly Path[]): string {
  const [lost, working] = [failures, passed].map((paths) => paths.filter(({ kind }) => kind === 'pods'));
  if (lost === undefined || working === undefined || lost.length === 0)
    return failures.some(({ kind }) => kind === 'dns')
      ? 'not all nodes reach cluster DNS'
      : failures.some(({ kind }) => kind === 'api')
        ? 'not all pods reach the API'
        : 'the API server does not reach all kubelets';
  const ends = lost.flatMap(({ from, to, family }) => [
    { host: from, partner: to, family },
    { host: to, partner: from, family },
  ]);
  const families = new Set(lost.map(({ family }) => family));
  const relevant = working.filter(({ family }) => families.has(family));
  const subject = `pods on different nodes cannot reach each other${families.has(4) ? '' : ' over IPv6'}`;
  if (relevant.length === 0) return subject;
  const connected = new Set(relevant.flatMap(({ from, to }) => [from, to]));
  const cutOff = groupBy(ends, ({ host }) => host).flatMap(([{ host }]) => (connected.has(host) ? [] : host));
  return cutOff.length > 0
    ? `${nameList(cutOff)} ${cutOff.length === 1 ? 'is' : 'are'} cut off from the pod network${families.has(4) ? '' : ' of IPv6'}, while other nodes reach each other`
    : `some paths between pods${families.has(4) ? '' : ' over IPv6'} fail, while other paths of the same nodes work`;
}
