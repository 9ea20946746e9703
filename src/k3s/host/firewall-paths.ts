import { firstOf, formatAddress, type Network, parseNetwork } from '../../core/ip.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { writtenNetworkOf } from '../network/addresses.ts';
import { listenPortOf } from '../network/api-address.ts';
import { k3sNode } from '../node-view/node.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import {
  flannelBackendOf,
  knownOpenings,
  needsOf,
  openingText,
  type ResolvedOpening,
  routesPods,
  vrrpText,
} from './firewall-needs.ts';

/** One packet that a node's firewall must let through. */
export interface Path {
  /** `client`: from the control node to the API. `outgoing`: from the node itself. */
  readonly kind: 'node' | 'client' | 'pod' | 'outgoing';
  /** `10250/tcp (kubelet)`, `pods to their node`. */
  readonly what: string;
  readonly protocol: 'tcp' | 'udp' | 'vrrp';
  readonly port: number;
  /** `self`, `client`, the name or address of a machine, or `ADDRESS@INTERFACE` for a pod; `outer` stands for the node's interface. */
  readonly from: string;
  readonly to: string;
  /** The address of a Service, which the node translates to `to`. */
  readonly service?: string;
  /** The inventory name and the address of the node at the other end. */
  readonly peer?: Peer;
}

interface Peer {
  readonly name: string;
  readonly address: string;
}

/** Tests stay quick in large clusters: they take so many servers, and so many agents, from each end of the inventory. */
const peersFromEachEnd = 3;

/** The paths through the firewall of a node. They are the same for all agents. */
export function pathsOf(host: Host, fleet: Fleet): readonly Path[] {
  const { cluster, role, settings } = k3sNode(viewOf(host, fleet));
  const server = k3sNode(viewOf(cluster.servers[0] ?? host, fleet));
  const { pods, services, vrrp } = needsOf(host, fleet);
  const servers = peersAmong(cluster.servers, fleet);
  const elsewhere = cluster.servers.length === 0 ? [{ name: '', address: settings.apiEndpoint ?? '' }] : [];
  const nodes = [...servers, ...elsewhere, ...peersAmong(cluster.agents, fleet)];
  const fromNodes = (packet: Packet, peers: readonly Peer[]): readonly Path[] =>
    peers.map((peer) => ({ ...packet, kind: 'node', from: peer.address, to: 'self', peer }));
  const openings = knownOpenings(host, fleet);
  const incoming = openings.flatMap((opening) =>
    packetsOf(opening).flatMap((packet): readonly Path[] => [
      ...fromNodes(packet, opening.group === 'servers' ? servers : nodes),
      ...(opening.group === 'clients'
        ? [{ ...packet, kind: 'client', from: 'client', to: 'self' } as const]
        : []),
    ]),
  );
  const ofServers = cluster.servers.slice(0, 1).flatMap((first) => knownOpenings(first, fleet));
  const outgoing = ofServers
    .filter(({ group, what }) => what !== 'kubelet' && (role === 'server' || group !== 'servers'))
    .flatMap(packetsOf)
    .flatMap((packet) =>
      servers.map((peer): Path => ({ ...packet, kind: 'outgoing', from: 'self', to: peer.address, peer })),
    );
  const network: PodNetwork = {
    hostPorts: [...(role === 'server' ? [listenPortOf(server)] : []), 10250],
    backend: cluster.nodes.length + elsewhere.length > 1 ? flannelBackendOf(server) : undefined,
    nodes,
    services: services.flatMap((one) => parseNetwork(one) ?? []),
    api: {
      server: role === 'server' ? 'self' : [...servers, ...elsewhere][0]?.address,
      port: listenPortOf(server),
    },
  };
  return [
    ...incoming,
    ...fromNodes({ what: vrrpText, protocol: 'vrrp', port: 0 }, vrrp.length === 0 ? [] : servers),
    ...pods.flatMap((one) => parseNetwork(one) ?? []).flatMap((one) => podPaths(one, network)),
    ...outgoing,
  ];
}

type Packet = Pick<Path, 'what' | 'protocol' | 'port'>;

function packetsOf(opening: ResolvedOpening): readonly Packet[] {
  const { first, last, protocol } = opening;
  // WireGuard's second port is only for IPv6.
  const ports = protocol === 'udp' || first === last ? [first] : [first, last];
  return ports.map((port) => ({ what: openingText(opening), protocol, port }));
}

/** Without nodes that take their address from an interface, since the inventory does not tell it. */
function peersAmong(hosts: readonly Host[], fleet: Fleet): readonly Peer[] {
  const chosen = new Set([...hosts.slice(0, peersFromEachEnd), ...hosts.slice(-peersFromEachEnd)]);
  return [...chosen].flatMap((host) => {
    const node = k3sNode(viewOf(host, fleet));
    const { nodeIps, address } = writtenNetworkOf(node, fleet);
    const hasInterface = ['flannel-iface', 'vpn-auth'].some((key) => k3sSetting(node, key) !== undefined);
    const addresses = nodeIps.length > 0 || hasInterface ? nodeIps : [address];
    return addresses.map((one) => ({ name: host.name, address: one }));
  });
}

interface PodNetwork {
  readonly hostPorts: readonly number[];
  /** `undefined` for a single node. */
  readonly backend: string | undefined;
  readonly nodes: readonly Peer[];
  readonly services: readonly Network[];
  readonly api: { readonly server: string | undefined; readonly port: number };
}

/** flannel's interfaces by backend and IP version. The other backends use the node's own. */
const tunnels: Readonly<Record<string, Readonly<Record<4 | 6, string>>>> = {
  vxlan: { 4: 'flannel.1', 6: 'flannel-v6.1' },
  'wireguard-native': { 4: 'flannel-wg', 6: 'flannel-wg-v6' },
};

/** Pods may use any port, so the test takes one for which no firewall has a rule of its own. */
const podPort = 18181;

function podPaths(pods: Network, { hostPorts, backend, nodes, services, api }: PodNetwork): readonly Path[] {
  const nth = (network: Network, offset: bigint): string =>
    formatAddress(network.version, firstOf(network) + offset);
  const near = (offset: bigint): string => `${nth(pods, offset)}@cni0`;
  const far = (offset: bigint): string =>
    `${nth(pods, offset)}@${tunnels[backend ?? '']?.[pods.version] ?? 'outer'}`;
  // No pod both sends and receives, since one network namespace plays them all.
  const [pod, neighbour, serviceClient] = [near(2n), near(3n), near(4n)];
  const path = (what: string, from: string, to: string, port = podPort): Path => ({
    kind: 'pod',
    what,
    protocol: 'tcp',
    port,
    from,
    to,
  });
  const toService = (to: string, port: number, offset: bigint): readonly Path[] =>
    services
      .filter(({ version }) => version === pods.version)
      .map((network) => ({
        ...path('pods to Services', serviceClient, to, port),
        service: nth(network, offset),
      }));
  return [
    ...hostPorts.map((port) => path('pods to their node', pod, 'self', port)),
    path('pods to other pods', pod, neighbour),
    ...(backend === undefined
      ? []
      : [path('pods to other pods', pod, far(5n)), path('pods to other pods', far(6n), neighbour)]),
    ...toService(neighbour, podPort, 10n),
    ...(api.server === undefined ? [] : toService(api.server, api.port, 1n)),
    { ...path('the node to its pods', 'self', neighbour), kind: 'outgoing' },
    ...(routesPods(backend)
      ? [
          ...nodes.map((peer): Path => ({ ...path('forwarding to pods', peer.address, neighbour), peer })),
          { ...path('the node to the pods of other nodes', 'self', far(5n)), kind: 'outgoing' } as const,
        ]
      : []),
  ];
}

/** `10250/tcp (kubelet) from 10.0.0.2 and 10.0.0.3, pods to their node`. */
export function pathsText(paths: readonly Path[]): string {
  const ends = new Map<string, Set<string>>();
  for (const { kind, what, peer } of paths) {
    const end = kind === 'client' ? 'the control node' : peer?.address;
    const start = end === undefined ? what : `${what} ${kind === 'outgoing' ? 'to' : 'from'}`;
    ends.set(start, (ends.get(start) ?? new Set()).add(end ?? ''));
  }
  return [...ends].map(([start, others]) => `${start} ${[...others].join(' and ')}`.trim()).join(', ');
}
