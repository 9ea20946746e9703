import type { FleetError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { commaParts } from '../../core/words.ts';
import type { AnyFact, FactReader } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { installedBinary } from '../facts/binary.ts';
import { type EtcdHealth, etcdHealth } from '../facts/etcd-health.ts';
import { etcdClusterMinor } from '../facts/etcd-history.ts';
import { type EtcdMembers, etcdMembers } from '../facts/etcd-members.ts';
import { inUse, isStopped } from '../facts/in-use.ts';
import { installation } from '../facts/installation.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { type NextToken, nextToken, oldTokens } from '../facts/old-tokens.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { mergeCopies } from '../history/history.ts';
import { historyCopy, type StoredEntry } from '../history/history-file.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { isLoopback } from '../network/rules/address-kinds.ts';
import { isNodeOf } from '../node/cluster-nodes.ts';
import { whyNotReady } from '../node/facts/ready.ts';
import { hasAddressOf } from '../node/node-owner.ts';
import { usesCustomCni } from '../node/readiness.ts';
import { nodeNameOf, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { HostQueries, QueryResult } from '../operation/query-hosts.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';
import type { ServerTokens } from '../planner/outdated-token.ts';
import type { K3sVersion } from '../rules/version.ts';
import {
  hasExternalDatastore,
  type ServerState,
  serverFacts,
  serverStatesOf,
} from '../snapshots/server-states.ts';
import type { GoneMachine } from './rules/recovery-decision.ts';

/** What the machines have. Every way back to a working cluster is decided on it, and so is the advice of `status`. */

/** A host of the inventory that answers. */
export interface Machine {
  readonly host: string;
  /** The name of its Node, or the one that it would get. */
  readonly node: string;
  readonly isInstalled: boolean;
  readonly isStopped: boolean;
  /** k3s on it has joined a cluster. */
  readonly hasJoined: boolean;
  readonly isNodeReady: boolean;
  /** The Node of that name has its address, so it is of no other machine. */
  readonly hasNodeAddress: boolean;
  /** The others need `allFacts`. */
  readonly version?: K3sVersion | undefined;
  readonly isInOtherRole?: boolean;
  /** Its containers are not those of k3s' containerd. */
  readonly hasOwnRuntime?: boolean;
}

/** `isReady`: its API works. */
export interface ObservedServer extends Machine, ServerTokens {
  readonly health: EtcdHealth | undefined;
  readonly etcd: EtcdMembers;
  readonly nextToken?: NextToken | undefined;
  /** The stamps under which its database is moved aside. */
  readonly movedAside: readonly string[];
}

/** A host that is unreachable, or was not queried. Its Node is a guess. */
export interface SilentMachine extends GoneMachine {
  readonly isServer: boolean;
  readonly failed?: FleetError | undefined;
}

export interface Observation {
  readonly identity: ClusterIdentity;
  readonly isExternal: boolean;
  readonly servers: readonly ObservedServer[];
  readonly agents: readonly Machine[];
  readonly silent: readonly SilentMachine[];
  /** `undefined` if no API of the cluster works. */
  readonly nodes: readonly K3sNode[] | undefined;
  /** The Nodes of no host in the inventory. */
  readonly unmanaged: readonly K3sNode[];
  /** The snapshots and tokens of `servers`. They and the history need `allFacts`. */
  readonly stores: readonly (ServerState & { readonly etcdMinor: number | undefined })[];
  readonly history: readonly StoredEntry[];
}

export function machinesOf({ servers, agents }: Pick<Observation, 'servers' | 'agents'>): readonly Machine[] {
  return [...servers, ...agents];
}

/** The first one of the cluster whose API works. */
export function workingServer({ identity, servers }: Observation): ObservedServer | undefined {
  return servers.find(({ host, isReady }) => isReady && hostsThatAre(identity, 'current').includes(host));
}

function factsOf({ role, settings }: K3sNodeView) {
  const folder = settings.k3sServerLocation;
  return {
    ofNode: { service: inUse(role, settings.systemdDir), name: nodeIdentity(folder) },
    ofServer: {
      identity: serverIdentity(settings),
      nodes: k3sNodes,
      health: etcdHealth(folder),
      etcd: etcdMembers(folder),
      oldTokens: oldTokens(folder),
      nextToken: nextToken(folder),
    },
    installed: installation(role, settings.systemdDir),
    etcdMinor: etcdClusterMinor(folder),
  };
}

type FactsOfNode = (node: K3sNodeView) => readonly AnyFact<unknown>[];

/** Enough for advice. */
export const basicFacts: FactsOfNode = (node) => {
  const { ofNode, ofServer } = factsOf(node);
  return Object.values(node.role === 'server' ? { ...ofNode, ...ofServer } : ofNode);
};

export const allFacts: FactsOfNode = (node) => {
  const { installed, etcdMinor } = factsOf(node);
  const ofServer =
    node.role === 'server' ? [...Object.values(serverFacts(node)), historyCopy, etcdMinor] : [];
  return [...basicFacts(node), installed, installedBinary, ...ofServer];
};

/** The settings of an unreachable host may refer to its facts. */
function viewIfReadable(loaded: LoadedCluster, host: Host): K3sNodeView | undefined {
  return ifReadable(() => nodeViewOf(loaded, host));
}

/** In one round trip for each host. */
export async function queryMachines(
  loaded: LoadedCluster,
  query: HostQueries,
  facts: FactsOfNode,
  hosts: readonly Host[] = loaded.cluster().nodes,
): Promise<ReadonlyMap<string, QueryResult>> {
  const results = hosts.map(async (host) => {
    const node = viewIfReadable(loaded, host);
    return [host.name, await query.host(host.name, node === undefined ? [] : facts(node))] as const;
  });
  return new Map(await Promise.all(results));
}

/** @param results with at least `basicFacts`, by host */
export async function observationOf(
  loaded: LoadedCluster,
  results: ReadonlyMap<string, QueryResult>,
  reader: Pick<FactReader, 'ask'>,
): Promise<Observation> {
  const states = await serverStatesOf(loaded, results, reader);
  const { identity } = states;
  const answering = loaded.cluster().nodes.flatMap((host) => {
    const view = viewIfReadable(loaded, host);
    if (view === undefined) return [];
    const facts = factsOf(view);
    const of = <Value>(fact: AnyFact<Value>): Value | undefined => results.get(host.name)?.of(fact);
    const [service, listed] = [of(facts.ofNode.service), of(k3sNodes)];
    // A server whose data is unknown must not be taken for one without data.
    if (service === undefined || (view.role === 'server' && of(facts.ofServer.identity) === undefined))
      return [];
    return { host, view, of, facts, service, nodes: listed && 'nodes' in listed ? listed.nodes : undefined };
  });
  const current = hostsThatAre(identity, 'current');
  const nodes = answering.find(({ host, nodes }) => nodes && current.includes(host.name))?.nodes;
  const machineOf = ({ host, view, of, facts, service }: (typeof answering)[number]): Machine => {
    const name = of(facts.ofNode.name);
    const node = observedNodeName(view, name);
    const own = nodes?.find((one) => one.name === node);
    return {
      host: host.name,
      node,
      isInstalled: service.state !== 'absent',
      isStopped: service.state !== 'absent' && isStopped(service),
      hasJoined: name?.registered !== undefined,
      isNodeReady: whyNotReady(own, service, usesCustomCni(view)) === undefined,
      hasNodeAddress: own !== undefined && hasAddressOf(own, viewOf(host, loaded.fleet)),
      version: of(installedBinary)?.version,
      isInOtherRole: Boolean(of(facts.installed)?.otherRole),
      hasOwnRuntime:
        k3sSetting(view, 'docker') === 'true' || k3sSetting(view, 'container-runtime-endpoint') !== undefined,
    };
  };
  const asServers = answering.filter(({ view }) => view.role === 'server');
  const servers = asServers.map((server): ObservedServer => {
    const { host, of, facts } = server;
    const data = identity.servers.find((one) => one.host === host.name);
    const health = of(facts.ofServer.health);
    return {
      ...machineOf(server),
      isReady: server.nodes !== undefined && (health?.revision === undefined || health.hasLeader),
      health,
      etcd: of(facts.ofServer.etcd) ?? { members: [], isLive: false, addresses: [], movedFrom: undefined },
      token: data?.token,
      oldTokens: of(facts.ofServer.oldTokens) ?? [],
      nextToken: of(facts.ofServer.nextToken),
      movedAside: data?.movedAside ?? [],
    };
  });
  const agents = answering.filter(({ view }) => view.role === 'agent').map(machineOf);
  const others = (nodes ?? []).filter(
    ({ name }) => ![...servers, ...agents].some(({ node }) => node === name),
  );
  const nodeOf = (host: Host): K3sNode | undefined =>
    others.find((one) => ifReadable(() => isNodeOf(viewOf(host, loaded.fleet), one)));
  const isSilent = (host: Host): boolean => !answering.some((one) => one.host === host);
  return {
    identity,
    isExternal: hasExternalDatastore(states),
    servers,
    agents,
    silent: loaded
      .cluster()
      .nodes.filter(isSilent)
      .map((host) => silentMachine(loaded, host, nodeOf(host), results.get(host.name))),
    nodes,
    unmanaged: others.filter((one) => !loaded.cluster().nodes.some((host) => nodeOf(host) === one)),
    stores: asServers.flatMap(({ host, of, facts }) =>
      states.servers
        .filter((one) => one.host === host)
        .map((one) => ({ ...one, etcdMinor: of(facts.etcdMinor) })),
    ),
    history: mergeCopies(new Map(asServers.map(({ host, of }) => [host.name, of(historyCopy)]))),
  };
}

function silentMachine(
  loaded: LoadedCluster,
  host: Host,
  node: K3sNode | undefined,
  result: QueryResult | undefined,
): SilentMachine {
  const view = viewIfReadable(loaded, host);
  const addresses = [addressOf(host), ...commaParts((view && k3sSetting(view, 'node-ip')) ?? '')];
  return {
    host: host.name,
    node: node?.name ?? (view === undefined ? host.name : nodeNameOf(view, host.name)),
    addresses: [...new Set(addresses)].filter((one) => !isLoopback(one)),
    isServer: loaded.cluster().servers.includes(host),
    failed: result?.failed,
  };
}

/** @param earlier the Nodes that the hosts had at a backup, which count for silent ones unless the cluster no longer has them */
export function withEarlierNodes(
  observation: Observation,
  earlier: readonly { readonly host: string; readonly node: string }[],
): Observation {
  const { silent, nodes } = observation;
  const exists = (node: string): boolean => nodes?.some(({ name }) => name === node) ?? true;
  const nodeOf = ({ host, node }: SilentMachine): string =>
    earlier.find((one) => one.host === host && exists(one.node))?.node ?? node;
  return { ...observation, silent: silent.map((one) => ({ ...one, node: nodeOf(one) })) };
}
