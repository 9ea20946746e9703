import { isIP } from 'node:net';
import { type PortState, tcpPort } from '../../ansible/facts/port.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import type { listeners } from '../facts/preflight.ts';
import { knownOpenings, needsOf, type ResolvedOpening } from '../host/firewall-needs.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { balancedEndpoint } from '../inventory/server-addresses.ts';
import { writtenNetwork } from '../network/addresses.ts';
import { endpointPort } from '../network/api-address.ts';
import type { ClusterNetwork, NodeNetwork } from '../network/cluster-network.ts';
import { joinEndpoint } from '../network/join-url.ts';
import { isLoopback, isRemoteIp } from '../network/rules/address-kinds.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { CheckQueries } from './check-query.ts';
import { type CheckedHost, networkOf } from './checked-host.ts';
import { lookupS, type Reached, type ReachTargets, reachOf } from './facts/reach.ts';
import { hostAndPort } from './facts/sources.ts';
import { type NeededName, neededNames } from './needed-names.ts';

const connectTimeoutS = 2;

/** Whether the address of the API answers, and the connectivity tests, at the addresses in the inventory. See `retestsOf`. */
export const reachQueries = {
  apiPort: (node, { fleet }) => apiPortFact(node, writtenNetwork(node.cluster, fleet)),
  reached: (node, { fleet }) => reachOf(targetsOf(node, fleet, writtenNetwork(node.cluster, fleet))),
} satisfies CheckQueries;

interface Retest {
  readonly apiPort: Fact<PortState>;
  readonly reached: Fact<Reached>;
}

/**
 * The tests that hosts without k3s must repeat, because k3s will use other addresses than the inventory shows. Their results replace those
 * of `reachQueries`.
 */
export function retestsOf(hosts: readonly CheckedHost[]): ReadonlyMap<string, Retest> {
  return new Map(
    (hosts as readonly CheckedHost<typeof reachQueries>[]).flatMap(({ host, node, fleet, reached }) => {
      if (reached?.isNew !== true) return [];
      const testsAt = (network: ClusterNetwork): Retest => ({
        apiPort: apiPortFact(node, network),
        reached: reachOf(targetsOf(node, fleet, network)),
      });
      const [before, now] = [testsAt(writtenNetwork(node.cluster, fleet)), testsAt(networkOf(hosts))];
      const isSame = before.apiPort.key === now.apiPort.key && before.reached.key === now.reached.key;
      return isSame ? [] : [[host, now] as const];
    }),
  );
}

function apiPortFact(node: K3sNodeView, network: ClusterNetwork): Fact<PortState> {
  const address = resolved(joinEndpoint(node, network).address, node, network);
  return tcpPort(address, endpointPort(node), connectTimeoutS + (isIP(address) === 0 ? lookupS : 0));
}

/** Whether a proxy on the host itself answers at the port of the API. */
export function hasLocalBalancer({
  role,
  node,
  apiPort,
  listeners: found = [],
}: CheckedHost<typeof reachQueries & { listeners: typeof listeners }>): boolean {
  return (
    (role === 'agent' && apiPort === 'open') ||
    found.some((one) => one.protocol === 'tcp' && one.port === endpointPort(node))
  );
}

/** The address that `hosts_entries` will give a name. It writes /etc/hosts only after the tests. */
function resolved(name: string, { settings }: K3sNodeView, network: ClusterNetwork): string {
  return (settings.hostsEntries && isIP(name) === 0 ? hostsEntriesOf(network).get(name) : undefined) ?? name;
}

const hostsEntriesOf = oncePer(
  ({ nodes }: ClusterNetwork): ReadonlyMap<string, string> =>
    new Map(
      [...nodes.values()].flatMap(({ name, ssh, hostsAddress }) =>
        [name, ssh].filter((one) => !isLoopback(one)).map((one) => [one, hostsAddress] as const),
      ),
    ),
);

function environmentOf(settings: K3sNodeView['settings']): readonly string[] {
  return [
    ...Object.entries(settings.extraInstallEnvs).map(([name, value]) => `${name}=${value}`),
    ...settings.extraServiceEnvs,
  ];
}

/** The names and addresses at which this cluster's API is reached. */
export function endpointsOf({ settings }: K3sNodeView, { servers }: ClusterNetwork): readonly string[] {
  return [
    ...(settings.apiEndpoint === undefined ? [] : [settings.apiEndpoint]),
    ...servers.flatMap(({ name, ssh, nodeIps, externalIps }) => [name, ssh, ...nodeIps, ...externalIps]),
    '127.0.0.1',
    'localhost',
  ];
}

/** An agent uses `api_endpoint` if there is one. A server may also join through any other server. */
export function joinNames(node: K3sNodeView, network: ClusterNetwork): readonly string[] {
  const { servers } = network;
  const endpoint = balancedEndpoint(node.settings, node.cluster) && joinEndpoint(node, network).address;
  const addresses = servers.map(({ join }) => join);
  if (node.role === 'agent') return endpoint === undefined ? addresses : [endpoint];
  const position = node.servers.indexOf(node.host);
  // The first server bootstraps the cluster.
  if (position <= 0) return [];
  return [...(endpoint === undefined ? [] : [endpoint]), ...addresses].filter(
    (name) => name !== addresses[position],
  );
}

/** The target of a connection test. */
export interface ProbeTarget {
  readonly what: string;
  /** The inventory name of the target; `undefined` if it is not in the inventory. */
  readonly host: string | undefined;
}

/** @param probe a key of `Reached.ways`: `tcp 10.0.0.1 6443` */
export function probeTarget(
  node: K3sNodeView,
  fleet: Fleet,
  network: ClusterNetwork,
  probe: string,
): ProbeTarget | undefined {
  const ofServers = kept(serverWays(network), node, () => {
    const used = serverTargetsOf(node, fleet, network).filter(
      ({ from }) => from === 'nodes' || node.role === 'server',
    );
    return new Map(used.map(wayOf));
  });
  return ringOf(network, node.cluster, fleet).ways.get(probe) ?? ofServers.get(probe);
}

const serverWays = oncePer(
  (_network: ClusterNetwork) => new WeakMap<K3sNodeView, ReadonlyMap<string, ProbeTarget>>(),
);

interface Target extends ProbeTarget {
  readonly protocol: 'tcp' | 'udp';
  readonly address: string;
  readonly port: number;
  /** Only servers use etcd. */
  readonly from: 'nodes' | 'servers';
}

function targetsOf(node: K3sNodeView, fleet: Fleet, network: ClusterNetwork): ReachTargets {
  const { settings, cluster } = node;
  const listed = settings.hostsEntries ? hostsEntriesOf(network) : undefined;
  const isTestable = (address: string): boolean => isIP(address) !== 0 || listed?.has(address) !== true;
  const targets = serverTargetsOf(node, fleet, network).filter(({ address }) => isTestable(address));
  const ring = ringOf(network, cluster, fleet);
  const end = ({ address, port }: Target) => ({ address, port });
  const servers = network.servers.map(({ flannelAddress }) => flannelAddress).filter(isTestable);
  return {
    tcp: targets.filter(({ protocol }) => protocol === 'tcp').map(end),
    udp: targets.filter(({ protocol }) => protocol === 'udp').map(end),
    paths: cluster.nodes.length > 1 ? servers.filter((address) => !isLoopback(address)) : [],
    names: neededNamesOf(node, fleet, network).flatMap(({ name }) => (listed?.has(name) ? [] : [name])),
    // With airgap_dir, fleet contacts nothing outside of the inventory.
    resolvConf: settings.airgapDir === undefined ? '/etc/resolv.conf' : '/dev/null',
    circle: {
      addresses: ring.entries,
      skip: network.servers.map((server) => ringEntry(server, network)),
      ports: ring.ports,
    },
  };
}

/** Without the SSH names of servers that are joined at another address. */
export function neededNamesOf(
  node: K3sNodeView,
  fleet: Fleet,
  { servers }: ClusterNetwork,
): readonly NeededName[] {
  const [first] = node.cluster.servers;
  const isUnused = (name: string): boolean => servers.some(({ ssh, join }) => ssh === name && join !== name);
  return neededNames(node, first === undefined ? node : k3sNode(viewOf(first, fleet))).filter(
    ({ name, isServer }) => isServer !== true || !isUnused(name),
  );
}

/** The targets that a new node must reach: all ports of the servers. */
function serverTargetsOf(node: K3sNodeView, fleet: Fleet, network: ClusterNetwork): readonly Target[] {
  const [first] = node.cluster.servers;
  if (first === undefined) return [];
  const openings = knownOpenings(first, fleet);
  const ofServers = network.servers.flatMap((server) =>
    openings.flatMap((opening) => portsOf(opening, server, network)),
  );
  const byWay = new Map(
    ofServers
      .map((target) => ({ ...target, address: resolved(target.address, node, network) }))
      .map((target) => [wayOf(target)[0], target]),
  );
  return [...byWay.values(), ...downloadTargets(node)];
}

/** The ports that agents open for other nodes: the kubelet and the pod network. Each node tests the next one. */
const ringOf = oncePer((network: ClusterNetwork, { agents }: Cluster, fleet: Fleet): Ring => {
  const [first] = agents;
  const openings = first === undefined ? [] : needsOf(first, fleet).openings;
  const opened = openings.filter(({ group }) => group === 'nodes');
  const nodes = [...network.nodes.values()];
  const targets = nodes
    .filter(({ role }) => role === 'agent')
    .flatMap((agent) => opened.flatMap((opening) => portsOf(opening, agent, network)));
  const entries = nodes.filter(({ address }) => isRemoteIp(address)).map((one) => ringEntry(one, network));
  return {
    entries: entries.length > 1 ? entries : [],
    ports: [...new Set(targets.map(({ protocol, port }) => `${protocol} ${port}`))],
    ways: new Map(targets.map(wayOf)),
  };
});

interface Ring {
  /** See `ReachTargets.circle`. */
  readonly entries: readonly string[];
  /** `tcp 10250`, `udp 8472`. */
  readonly ports: readonly string[];
  readonly ways: ReadonlyMap<string, ProbeTarget>;
}

function ringEntry(node: NodeNetwork, network: ClusterNetwork): string {
  const all = [node.address, kubeletAddress(node, network), node.flannelAddress];
  return new Set(all).size === 1 ? node.address : all.join(',');
}

/** With `flannel-external-ip`, k3s prefers the external addresses of kubelets too. Source: `addrTypesPrioTemplate` in pkg/server of k3s. */
function kubeletAddress({ address, externalIps }: NodeNetwork, { flannel }: ClusterNetwork): string {
  return (flannel.usesExternalIps ? externalIps[0] : undefined) ?? address;
}

/** The addresses at which k3s uses a port of a node. */
function addressesFor(
  { what, protocol }: ResolvedOpening,
  on: NodeNetwork,
  network: ClusterNetwork,
): readonly string[] {
  if (what === 'API' && on.role === 'server') {
    const asEndpoint = on.externalIps.filter(
      (address) => address === network.input.endpoint && address !== on.ssh,
    );
    return [...new Set([on.join, on.advertised, ...asEndpoint])];
  }
  if (what === 'etcd') return [on.address];
  return [protocol === 'udp' ? on.flannelAddress : kubeletAddress(on, network)];
}

/** A target under the key that its result has in `Reached.ways`. */
function wayOf({ protocol, address, port, what, host }: Target): readonly [string, ProbeTarget] {
  return [`${protocol} ${address} ${port}`, { what, host }];
}

function portsOf(opening: ResolvedOpening, on: NodeNetwork, network: ClusterNetwork): readonly Target[] {
  const { what, group, protocol, first, last } = opening;
  return addressesFor(opening, on, network)
    .filter((address) => !isLoopback(address))
    .flatMap((address) =>
      Array.from({ length: last - first + 1 }, (_, index) => ({
        what,
        host: on.name,
        protocol,
        address,
        port: first + index,
        from: group === 'servers' ? 'servers' : 'nodes',
      })),
    );
}

/** The download URL, if nodes fetch k3s themselves. */
function downloadTargets({ settings }: K3sNodeView): readonly Target[] {
  const hasProxy = environmentOf(settings).some((one) => /^https?_proxy=/i.test(one));
  if (settings.airgapDir !== undefined || settings.binarySource !== 'node' || hasProxy) return [];
  if (!URL.canParse(settings.artifactUrl)) return [];
  const { hostname, port } = hostAndPort(new URL(settings.artifactUrl));
  return [
    {
      what: 'artifact_url, with binary_source: node',
      host: undefined,
      protocol: 'tcp',
      address: hostname,
      port,
      from: 'nodes',
    },
  ];
}
