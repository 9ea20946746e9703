import { type K3sVersion, mustParseVersion, parseVersion } from '../rules/version.ts';
import type {
  DesiredCluster,
  DesiredNode,
  ObservedCluster,
  ObservedHost,
  ObservedNode,
  Policy,
} from './cluster-plan.ts';

/** The desired and observed state of one host. */
export interface NodeView {
  readonly host: string;
  readonly desired: DesiredNode;
  /** `undefined` if the host is unreachable. */
  readonly seen: ObservedHost | undefined;
  /** `undefined` if the cluster has no such node, or no API answers. */
  readonly node: ObservedNode | undefined;
  readonly inLimit: boolean;
  /** The host is within `--limit`, reachable, and not yet handled in this run. */
  readonly workable: boolean;
  /** The running version, or the last one that ran. */
  readonly version: K3sVersion | undefined;
  readonly target: K3sVersion | undefined;
}

/** The planner's complete input. */
export interface ClusterView {
  readonly desired: DesiredCluster;
  readonly policy: Policy;
  readonly servers: readonly NodeView[];
  readonly agents: readonly NodeView[];
  /** Nodes that are not in the inventory. */
  readonly strangers: readonly ObservedNode[];
  /** `undefined` if no API answers. */
  readonly nodes: readonly ObservedNode[] | undefined;
  readonly readyApis: ReadonlySet<string>;
  readonly joinedAgents: readonly string[];
}

/** @throws FleetError K3S_VERSION_FORM if the inventory's version is not valid */
export function viewOf(desired: DesiredCluster, observed: ObservedCluster, policy: Policy): ClusterView {
  const nodes = new Map(observed.nodes?.map((node) => [node.name, node]));
  const limit = policy.limit && new Set(policy.limit);
  const over = new Set([...(policy.failed ?? []), ...(policy.done ?? [])]);
  const view = (wanted: DesiredNode): NodeView => {
    const seen = observed.hosts.get(wanted.host);
    const node = nodes.get(wanted.nodeName);
    const inLimit = limit === undefined || limit.has(wanted.host);
    // The cluster may still report the version of a machine that was reinstalled since.
    const isBlank = seen !== undefined && seen.installedRole === undefined && seen.data === 'none';
    const version = isBlank ? undefined : (seen?.runningVersion ?? (node?.version || seen?.lastVersion));
    return {
      host: wanted.host,
      desired: wanted,
      seen,
      node,
      inLimit,
      workable: inLimit && seen !== undefined && !over.has(wanted.host),
      version: version === undefined ? undefined : parseVersion(version),
      target: wanted.version === undefined ? undefined : mustParseVersion(wanted.version),
    };
  };
  const servers = desired.servers.map(view);
  const agents = desired.agents.map(view);
  const known = new Set([...servers, ...agents].map(({ desired: { nodeName } }) => nodeName));
  return {
    desired,
    policy,
    servers,
    agents,
    strangers: observed.nodes?.filter(({ name }) => !known.has(name)) ?? [],
    nodes: observed.nodes,
    readyApis: new Set(observed.readyApis),
    joinedAgents: observed.joinedAgents ?? [],
  };
}

/** Whether a server has joined the cluster in the role that the inventory gives it. */
export function hasJoined(view: ClusterView, server: NodeView): boolean {
  const { data = 'none', installedRole } = server.seen ?? {};
  if (installedRole === 'agent') return false;
  if (view.desired.datastore === 'external' || !server.desired.holdsEtcd) return data !== 'none';
  return data === 'etcd' || data === 'sqlite';
}

/** Whether there is a cluster: a reachable server has data, or the servers are managed elsewhere. */
export function hasBegun(view: ClusterView): boolean {
  return (
    view.desired.hasOutsideServers === true ||
    view.servers.some(({ seen }) => (seen?.data ?? 'none') !== 'none')
  );
}

/** Whether its SQLite database must become etcd. */
export function isToMigrate(view: ClusterView, server: NodeView): boolean {
  const { data, pending } = server.seen ?? {};
  return view.desired.datastore === 'etcd' && data === 'sqlite' && pending === 'restart';
}

export function isStopped(one: NodeView): boolean {
  const service = one.seen?.service;
  return service === 'inactive' || service === 'failed' || service === 'absent';
}

/** Whether the host is currently a server, but an agent in the inventory. */
export function isToStepDown(one: NodeView): boolean {
  if (one.desired.role === 'server' || one.seen === undefined) return false;
  return one.seen.data !== 'none' || (one.seen.installedRole === 'server' && one.node?.role === 'server');
}

/** The host itself must be reachable, because the API shows a node as Ready for 40 seconds after it dies. */
export function isWell(view: ClusterView, server: NodeView): boolean {
  const { seen, node } = server;
  if (seen === undefined || seen.service !== 'active' || seen.data === 'none') return false;
  if (node === undefined || !node.ready) return false;
  if (seen.data === 'etcd' && server.desired.holdsEtcd && node.etcdVoter !== true) return false;
  return server.desired.role === 'agent' || view.readyApis.has(server.host);
}

export function hostsOf(nodes: readonly NodeView[]): string[] {
  return nodes.map(({ host }) => host);
}

/** Sorts by rank, then canaries first, then in inventory order. */
export function inTurn(
  view: ClusterView,
  nodes: readonly NodeView[],
  rank: (one: NodeView) => number,
): NodeView[] {
  const canary = new Set(view.policy.canary);
  const place = (one: NodeView): number => rank(one) * 2 + (canary.has(one.host) ? 0 : 1);
  return [...nodes].sort((a, b) => place(a) - place(b));
}
