import { isIPv4 } from 'node:net';
import { basename } from 'node:path/posix';
import { kept, oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import { askEach, type EachQuery, type Fact } from '../../engine/fact.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { sshAddressOf, virtualAddresses } from '../inventory/server-addresses.ts';
import { desiredSettings } from '../node-view/host-settings.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting, writtenSettings } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';
import type { SettingSources } from '../rules/effective-setting.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import type { ClusterNetwork, Installed, NetworkInput, NodeInput, NodeNetwork } from './cluster-network.ts';
import { needsIpv6 } from './cluster-networks.ts';
import { decideNetwork } from './decide-network.ts';
import { type NetworkReport, networkReport } from './facts/network-report.ts';
import { targetsIn } from './node-networks.ts';
import { isRemoteIp } from './rules/address-kinds.ts';

/** Passes the inventory and the facts of hosts to `decideNetwork`. */

/** By inventory name; `undefined` for a host that is unreachable. */
export type NetworkReports = ReadonlyMap<string, NetworkReport | undefined>;

/** Without the facts beside `report`, an installed node is taken to run with the files on its disk. */
export interface ObservedNetwork {
  readonly report: NetworkReport | undefined;
  readonly inUse?: InUse | undefined;
  /** See `keptFleetConfig`. */
  readonly keptConfig?: string | undefined;
  readonly there?: Installation | undefined;
}

type Observer = (name: string) => ObservedNetwork | undefined;

/** The report that all nodes of a cluster give. */
export function reportOf(cluster: Cluster, fleet: Fleet): Fact<NetworkReport> {
  return kept(reportsByCluster(fleet), cluster, () => {
    const { endpoint = '', firstAgents } = clusterSettingsOf(cluster, fleet);
    const targets = [
      ...[...cluster.servers.map((host) => inputOf(host, cluster, fleet)), ...firstAgents].flatMap(targetsIn),
      ...(isIPv4(endpoint) && isRemoteIp(endpoint) ? [endpoint] : []),
    ];
    return networkReport([...new Set(targets)]);
  });
}

const reportsByCluster = oncePer((_fleet: Fleet) => new Map<Cluster, Fact<NetworkReport>>());

/** No step changes the addresses that follow from a report, so a plan uses the present ones. */
export function askReports(
  { cluster }: K3sNodeView,
  fleet: Fleet,
  hosts: readonly string[],
): EachQuery<NetworkReports> {
  return { ...askEach(hosts, reportOf(cluster, fleet)), isContext: true, isStable: true };
}

/** The addresses of all nodes of a cluster. */
export function clusterNetwork(cluster: Cluster, fleet: Fleet, observe: Observer): ClusterNetwork {
  return networkAmong(cluster.nodes, cluster, fleet, observe);
}

/** The addresses of all nodes, as far as the inventory gives them. */
export function writtenNetwork(cluster: Cluster, fleet: Fleet): ClusterNetwork {
  return kept(networksByCluster(fleet), cluster, () => clusterNetwork(cluster, fleet, () => undefined));
}

const networksByCluster = oncePer((_fleet: Fleet) => new Map<Cluster, ClusterNetwork>());

/** The addresses of one node and of the servers. The work does not grow with the number of agents. */
export function networkAround(
  { cluster, host, role }: K3sNodeView,
  fleet: Fleet,
  reports: NetworkReports,
  own?: ObservedNetwork,
): ClusterNetwork {
  const self = role === 'agent' ? fleet.hosts.get(host) : undefined;
  const observe: Observer = (name) => (name === host ? own : undefined) ?? { report: reports.get(name) };
  return networkAmong([...cluster.servers, ...(self ? [self] : [])], cluster, fleet, observe);
}

export function nodeIn({ nodes }: ClusterNetwork, name: string): NodeNetwork {
  const node = nodes.get(name);
  if (node === undefined) throw new Error(`no addresses were decided for ${name}`);
  return node;
}

/** The addresses of a node, as far as the inventory gives them. */
export function writtenNetworkOf({ cluster, host }: K3sNodeView, fleet: Fleet): NodeNetwork {
  return nodeIn(writtenNetwork(cluster, fleet), host);
}

function networkAmong(
  hosts: readonly Host[],
  cluster: Cluster,
  fleet: Fleet,
  observe: Observer,
): ClusterNetwork {
  return decideNetwork({
    ...clusterSettingsOf(cluster, fleet),
    nodes: hosts.map((host) => inputOf(host, cluster, fleet, observe(host.name))),
  });
}

type ClusterSettings = Omit<NetworkInput, 'nodes'>;

const settingsByCluster = oncePer((_fleet: Fleet) => new Map<Cluster, ClusterSettings>());

function clusterSettingsOf(cluster: Cluster, fleet: Fleet): ClusterSettings {
  return kept(settingsByCluster(fleet), cluster, () => readClusterSettings(cluster, fleet));
}

function readClusterSettings(cluster: Cluster, fleet: Fleet): ClusterSettings {
  const first = cluster.servers[0] ?? cluster.agents[0];
  const view = first && viewOf(first, fleet);
  const node = view && k3sNode(view);
  return {
    firstAgents: cluster.agents.slice(0, 5).map((host) => inputOf(host, cluster, fleet)),
    endpoint: node?.settings.apiEndpoint,
    virtualIps: virtualAddresses(cluster),
    hasIpv6: view !== undefined && needsIpv6(view),
    hasEtcd:
      node?.role === 'server' &&
      !node.externalDatastore &&
      (cluster.servers.length > 1 || k3sSetting(node, 'cluster-init') === 'true'),
  };
}

const noSettings: SettingSources = { args: [], env: new Map(), configs: [] };

function inputOf(host: Host, cluster: Cluster, fleet: Fleet, observed?: ObservedNetwork): NodeInput {
  // The settings of an unreachable host may refer to its facts.
  const node = ifReadable(() => k3sNode(viewOf(host, fleet)));
  const written = node === undefined ? noSettings : writtenSettings(node);
  const input: NodeInput = {
    name: host.name,
    role: cluster.servers.includes(host) ? 'server' : 'agent',
    ssh: sshAddressOf(host),
    own: node?.own ?? {},
    written,
    desired: written,
  };
  if (node === undefined || observed?.report === undefined) return input;
  const { report, there } = observed;
  return {
    ...input,
    desired: desiredSettings(node, report, there),
    routes: report.routes,
    installed: installedOn(report, observed),
  };
}

function installedOn(
  report: NetworkReport,
  { inUse, keptConfig, there }: ObservedNetwork,
): Installed | undefined {
  if (inUse === undefined ? !report.isInstalled : inUse.state === 'absent') return undefined;
  const onDisk = configOf(report.parts.find(({ name }) => name === basename(fleetConfigPath))?.text);
  const isActive = inUse === undefined || inUse.state === 'active';
  const isInUse = isActive && inUse?.newerThanStart.includes(fleetConfigPath) !== true;
  const earlier = keptConfig === undefined ? (isActive ? onDisk : undefined) : configOf(keptConfig);
  return {
    onDisk,
    proven: isInUse ? onDisk : earlier,
    hasFailed: inUse?.state === 'activating' || inUse?.state === 'failed',
    args: there?.args?.slice(1),
  };
}
