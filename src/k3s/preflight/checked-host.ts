import { contentOf } from '../../ansible/facts/file.ts';
import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { oncePer } from '../../core/once-per.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { installedBinary } from '../facts/binary.ts';
import { configParts } from '../facts/config-parts.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { installation } from '../facts/installation.ts';
import { keptFleetConfig } from '../facts/kept-config.ts';
import { writtenFiles } from '../facts/written-files.ts';
import { type Preparation, preparationOf } from '../host/preparation.ts';
import {
  clusterNetwork,
  type NetworkReports,
  nodeIn,
  type ObservedNetwork,
  reportOf,
} from '../network/addresses.ts';
import type { ClusterNetwork, NodeNetwork } from '../network/cluster-network.ts';
import type { PodNetworkResult } from '../network/probe/pod-network-test.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { configPath, type Role } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { type CheckQueries, perNode, type ResultsOf } from './check-query.ts';
import type { ApiFailure } from './facts/api-access.ts';
import { type HostSetup, hostSetup } from './host-setup.ts';

/** What a check sees of a reachable host: the part that all checks share, and the results of its own queries. */
export type CheckedHost<Queries = unknown> = CommonView & ResultsOf<Queries>;

interface CommonView {
  readonly host: string;
  readonly role: Role;
  readonly node: K3sNodeView;
  readonly inventoryHost: Host;
  readonly fleet: Fleet;
  /** The host preparation that the inventory allows before k3s is installed. */
  readonly preparation: Preparation;
  readonly facts: HostFacts;
  readonly service: InUse | undefined;
  /** The k3s settings, from the inventory and from the config files on the host. */
  readonly setup: HostSetup;
  readonly network: ObservedNetwork;
  /** The desired version; `undefined` if the channel could not be resolved. */
  readonly release: K3sVersion | undefined;
  readonly installed: K3sVersion | undefined;
  /** How long connecting and querying took. The clock was read at some time in between. */
  readonly askedMs: number;
  /** The nodes of the cluster that `--limit` excludes. */
  readonly excluded?: ReadonlySet<string>;
  /** The reports of the servers that `--limit` excludes. Only `fleet up` has them. */
  readonly serverReports?: NetworkReports;
  /** The checksums of their CAs. */
  readonly serverCas?: ReadonlyMap<string, string | undefined>;
  /** Only `fleet check` tests this before the run. */
  readonly apiFailure?: ApiFailure;
  /** Only `fleet check` has it: `fleet up` tests the pod network after its changes. */
  readonly podNetwork?: PodNetworkResult | undefined;
}

/** The config files and the unit of k3s. */
export const configQueries = {
  config: contentOf(configPath),
  parts: configParts,
  written: writtenFiles,
  installation: perNode(({ role, settings }) => installation(role, settings.systemdDir)),
};

export const commonQueries = {
  facts: hostFacts,
  server: ({ settings }) => inUse('server', settings.systemdDir),
  agent: ({ settings }) => inUse('agent', settings.systemdDir),
  binary: installedBinary,
  report: ({ cluster }, { fleet }) => reportOf(cluster, fleet),
  keptConfig: keptFleetConfig,
  ...configQueries,
} satisfies CheckQueries;

/** Combines the query results of a node with its inventory settings; `undefined` if the node is unreachable. */
export function checkedHost(
  inventoryHost: Host,
  fleet: Fleet,
  results: Partial<ResultsOf<typeof commonQueries>>,
  run: Pick<
    CommonView,
    'askedMs' | 'release' | 'excluded' | 'serverReports' | 'serverCas' | 'apiFailure' | 'podNetwork'
  >,
): CheckedHost | undefined {
  const { facts, server, agent, config, parts, written, report, keptConfig } = results;
  if (facts === undefined) return undefined;
  const node = k3sNode(viewOf(inventoryHost, fleet));
  const [own, other] = node.role === 'server' ? [server, agent] : [agent, server];
  return {
    ...results,
    ...run,
    host: inventoryHost.name,
    role: node.role,
    node,
    inventoryHost,
    fleet,
    preparation: preparationOf(inventoryHost),
    facts,
    // If only the service of the other role runs, the ports in use belong to k3s too.
    service: other?.state === 'active' && own?.state !== 'active' ? other : own,
    setup: hostSetup(node, config && parts && written && { config, parts, written }, results.installation),
    installed: results.binary?.version,
    network: { report, inUse: own, keptConfig, there: results.installation },
  };
}

/** The addresses of all nodes of the cluster. */
export const networkOf = oncePer((hosts: readonly CheckedHost[]): ClusterNetwork => {
  const [first] = hosts;
  if (first === undefined) throw new Error('no host was checked');
  const observed = new Map(hosts.map(({ host, network }) => [host, network]));
  return clusterNetwork(
    first.node.cluster,
    first.fleet,
    (name) => observed.get(name) ?? { report: first.serverReports?.get(name) },
  );
});

/** The addresses of one of the checked hosts. */
export function addressesOf({ host }: CheckedHost, hosts: readonly CheckedHost[]): NodeNetwork {
  return nodeIn(networkOf(hosts), host);
}

/** The interface that carries a host's pod traffic. */
export function podInterfaceOf(host: CheckedHost, hosts: readonly CheckedHost[]): string | undefined {
  const { defaultIpv4, defaultIpv6 } = host.facts;
  return addressesOf(host, hosts).flannelInterface ?? (defaultIpv4 ?? defaultIpv6)?.interface;
}

export function excludedNodes(all: readonly Host[], selected: readonly Host[]): ReadonlySet<string> {
  const names = new Set(all.map(({ name }) => name));
  for (const { name } of selected) names.delete(name);
  return names;
}

/** Whether the k3s service is active. */
export function runs({ service }: CheckedHost): boolean {
  return service?.state === 'active';
}

/** Whether k3s is not installed on the host. */
export function isFresh({ service }: CheckedHost): boolean {
  return service === undefined || service.state === 'absent';
}
