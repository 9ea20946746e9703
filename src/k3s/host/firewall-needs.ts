import { isIP, isIPv6 } from 'node:net';
import type { Content } from '../../ansible/facts/file.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type HostView, type Plan, viewOf } from '../../engine/step.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { virtualAddresses } from '../inventory/server-addresses.ts';
import { defaultOf } from '../inventory/variables.ts';
import { keptPort, listenPortOf, mayHaveKeptPort } from '../network/api-address.ts';
import { backendIn } from '../network/node-networks.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import {
  defaultNetworks,
  normalNetwork,
  type Opening,
  openingsOf,
  portText,
} from '../network/rules/network-needs.ts';
import { writtenAddresses } from '../node/node-owner.ts';
import { clusterCharts } from '../node-view/cluster-charts.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting, writtenSettings } from '../node-view/written-settings.ts';

/** What the firewall of one node must allow, with addresses instead of names. */
export interface FirewallNeeds {
  readonly openings: readonly ResolvedOpening[];
  /** The VRRP peers for `api_vip`. VRRP is IP protocol 112, which has no ports. */
  readonly vrrp: readonly string[];
  /** The networks of pods and services. All traffic from them and all traffic to pods is allowed. */
  readonly pods: readonly string[];
  readonly services: readonly string[];
  /** The addresses from which other nodes reach the pods of this one: see `routesPods`. */
  readonly podClients: readonly string[];
  /** Nodes whose addresses are unknown. As long as there are any, no rule is removed. */
  readonly unknown: readonly string[];
}

/** Ports and the addresses that may reach them; `any` for all. */
export interface ResolvedOpening {
  readonly what: Opening['what'];
  readonly group: 'clients' | 'nodes' | 'servers';
  readonly sources: readonly string[];
  readonly protocol: 'tcp' | 'udp';
  readonly first: number;
  readonly last: number;
}

/** By node; `undefined` for one that was not reached. */
type ReportedAddresses = ReadonlyMap<string, readonly string[] | undefined>;

/** The plan for one kind of firewall. */
export type FirewallPart = Plan<never>;

/**
 * Combines the inventory with the addresses that the nodes reported.
 * @param ports see `askKeptPorts`
 */
export function firewallNeeds(
  node: K3sNodeView,
  host: HostView,
  apiClients: readonly string[] | undefined,
  addresses: ReportedAddresses,
  ports: ReadonlyMap<string, Content | undefined> = new Map(),
): FirewallNeeds | { readonly because: string; readonly fix: string } {
  const clients = networksOf(apiClients ?? defaultOf('firewall_api_clients'));
  if (typeof clients === 'string')
    return {
      because: `api_clients contains ${clients}, which is not an address`,
      fix: 'Write addresses or networks: 10.0.0.0/8.',
    };
  // Settings of the whole cluster are those of its servers.
  const first = node.cluster.servers[0];
  const server = first === undefined ? node : k3sNode(viewOf(first, host.fleet));
  const setting = (key: string): string | undefined => k3sSetting(server, key);
  const firstAddress = setting('node-ip')?.split(',')[0] ?? (addresses.get(first?.name ?? '') ?? [])[0] ?? '';
  const usual = defaultNetworks(isIPv6(firstAddress));
  const pods = networksOf((setting('cluster-cidr') ?? usual.pods).split(','));
  const services = networksOf((setting('service-cidr') ?? usual.services).split(','));
  for (const wrong of [pods, services])
    if (typeof wrong === 'string')
      return {
        because: `${wrong} in cluster-cidr or service-cidr is not a valid CIDR`,
        fix: 'Write it like 10.42.0.0/16.',
      };
  const peers = kept(peersByCluster(addresses), node.cluster, () =>
    peersOf(node.cluster, host.fleet, addresses),
  );
  const bySource = {
    clients,
    // With externally managed servers, `api_endpoint` is the only other known address.
    nodes: first === undefined ? sorted([...peers.nodes, ...endpointAddress(node)]) : peers.nodes,
    servers: peers.servers,
  };
  const hasVip = virtualAddresses(node.cluster).length > 0;
  const isOpenToAll = node.role === 'server' && clients.includes('any');
  const apiPort = keptPort(ports, host.name) ?? listenPortOf(node.role === 'server' ? node : server);
  const severalNodes = node.cluster.nodes.length > 1 || first === undefined;
  const flannelBackend = flannelBackendOf(server);
  const openings = openingsOf({
    role: node.role,
    apiPort,
    flannelBackend,
    etcd: node.servers.length > 1 && !server.externalDatastore,
    embeddedRegistry: setting('embedded-registry') === 'true',
    severalNodes,
    hasMetallb: hasChart(clusterCharts(server), 'metallb'),
  });
  return {
    openings: openings
      .map(({ from, ...opening }) => ({ ...opening, group: from, sources: bySource[from] }))
      // Nodes need no separate rule for a port that is open to all.
      .filter(
        ({ protocol, first: port, group }) =>
          !(isOpenToAll && group === 'nodes' && protocol === 'tcp' && port === apiPort),
      ),
    vrrp: node.role === 'server' && node.servers.length > 1 && hasVip ? bySource.servers : [],
    pods: pods as readonly string[],
    services: services as readonly string[],
    podClients: severalNodes && routesPods(flannelBackend) ? bySource.nodes : [],
    unknown: peers.unknown,
  };
}

export function flannelBackendOf(server: K3sNodeView): string {
  return backendIn(writtenSettings(server));
}

/** Whether a node reaches the pods of other nodes from its own address. With a tunnel of flannel, it uses one in the pod network. */
export function routesPods(backend: string | undefined): boolean {
  return backend === 'host-gw' || backend === 'tailscale';
}

/** While any node has not reported its addresses, those in the present rules stay. */
export function withUnknown(
  needs: FirewallNeeds,
  present: (group: 'nodes' | 'servers') => readonly string[],
): FirewallNeeds {
  if (needs.unknown.length === 0) return needs;
  const extended = (group: ResolvedOpening['group'], sources: readonly string[]): readonly string[] =>
    group === 'clients' ? sources : sorted([...sources, ...present(group)]);
  return {
    ...needs,
    openings: needs.openings.map((opening) => ({
      ...opening,
      sources: extended(opening.group, opening.sources),
    })),
    vrrp: needs.vrrp.length === 0 ? [] : extended('servers', needs.vrrp),
    podClients: needs.podClients.length === 0 ? [] : extended('nodes', needs.podClients),
  };
}

/** The addresses of a cluster's nodes and servers, and the nodes that have reported none. */
type Peers = Readonly<Record<'nodes' | 'servers' | 'unknown', readonly string[]>>;

/** Calculated once, because every node has the same peers. */
const peersByCluster = oncePer((_addresses: ReportedAddresses) => new WeakMap<Cluster, Peers>());

function peersOf(cluster: Cluster, fleet: Fleet, addresses: ReportedAddresses): Peers {
  // Virtual IPs move between servers.
  const virtual = new Set(virtualAddresses(cluster).map(normalAddresses));
  const addressesOf = (hosts: readonly Host[]): readonly string[] =>
    sorted(
      hosts.flatMap((each) => [
        ...(addresses.get(each.name) ?? []).filter((address) => !virtual.has(address)),
        ...writtenAddresses(each, fleet),
      ]),
    );
  return {
    nodes: addressesOf(cluster.nodes),
    servers: addressesOf(cluster.servers),
    unknown: sorted(cluster.nodes.map(({ name }) => name).filter((name) => !addresses.get(name)?.length)),
  };
}

function endpointAddress({ settings: { apiEndpoint = '' } }: K3sNodeView): readonly string[] {
  return isIP(apiEndpoint) === 0 ? [] : [normalNetwork(apiEndpoint) ?? apiEndpoint];
}

/** The networks in the notation of the firewalls, or the first word that is not a network. */
function networksOf(written: readonly string[]): readonly string[] | string {
  const normal: string[] = [];
  for (const word of written.map((one) => one.trim()).filter((one) => one !== '')) {
    const network = word === 'any' ? 'any' : normalNetwork(word);
    if (network === undefined) return word;
    normal.push(network);
  }
  return normal.includes('any') ? ['any'] : sorted(normal);
}

function sorted(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].sort();
}

const noneReported: ReadonlyMap<string, undefined> = new Map();

/** Calculated once, because every node needs the ports of the first server and the first agent. */
export const needsOf = oncePer(
  (host: Host, fleet: Fleet): Pick<FirewallNeeds, 'openings' | 'vrrp' | 'pods' | 'services'> => {
    const view = viewOf(host, fleet);
    const needs = firewallNeeds(k3sNode(view), view, undefined, noneReported);
    return 'because' in needs ? { openings: [], vrrp: [], pods: [], services: [] } : needs;
  },
);

/** The ports of a node that the inventory alone tells: see `mayHaveKeptPort`. */
export function knownOpenings(host: Host, fleet: Fleet): readonly ResolvedOpening[] {
  const node = k3sNode(viewOf(host, fleet));
  const isPortKnown = node.settings.apiPort === defaultOf('api_port') || !mayHaveKeptPort(node);
  return needsOf(host, fleet).openings.filter(({ what }) => isPortKnown || what !== 'API');
}

export const vrrpText = 'IP protocol 112 (VRRP)';

/** For example `10250/tcp (kubelet)`. */
export function openingText(opening: Pick<ResolvedOpening, 'what' | 'protocol' | 'first' | 'last'>): string {
  return `${portText(opening)}/${opening.protocol} (${opening.what})`;
}

/** What fleet's rules allow, and to whom. */
export function needsText(
  { openings, vrrp, pods, services }: FirewallNeeds,
  controlNode: string | undefined,
): string {
  const clientText = (source: string): string =>
    source === 'any' ? 'everyone' : source === controlNode ? `the control node (${source})` : source;
  const toGroups = (['clients', 'nodes', 'servers'] as const).flatMap((group) => {
    const own = openings.filter((opening) => opening.group === group && opening.sources.length > 0);
    const ports = [...own.map(openingText), ...(group === 'servers' && vrrp.length > 0 ? [vrrpText] : [])];
    const who = group === 'clients' ? own[0]?.sources.map(clientText).join(', ') : `the ${group}`;
    return ports.length === 0 ? [] : [`${ports.join(', ')} to ${who}`];
  });
  return [...toGroups, `all ports and forwarding to pods (${[...pods, ...services].join(', ')})`].join('; ');
}
