import { compareVersions, type K3sVersion, mustParseVersion, parseVersion } from '../rules/version.ts';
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
  readonly observed: ObservedHost | undefined;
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
}

/** @throws FleetError K3S_VERSION_FORM if the inventory's version is not valid */
export function viewOf(desired: DesiredCluster, observed: ObservedCluster, policy: Policy): ClusterView {
  const nodes = new Map(observed.nodes?.map((node) => [node.name, node]));
  const limit = policy.limit && new Set(policy.limit);
  const over = new Set([...(policy.failed ?? []), ...(policy.done ?? [])]);
  const view = (spec: DesiredNode): NodeView => {
    const state = observed.hosts.get(spec.host);
    const node = nodes.get(spec.nodeName);
    const inLimit = limit === undefined || limit.has(spec.host);
    // The cluster may still report the version of a machine that was reinstalled since.
    const isBlank = state !== undefined && state.installedRole === undefined && state.data === 'none';
    const version = isBlank ? undefined : (state?.runningVersion ?? (node?.version || state?.lastVersion));
    return {
      host: spec.host,
      desired: spec,
      observed: state,
      node,
      inLimit,
      workable: inLimit && state !== undefined && !over.has(spec.host),
      version: version === undefined ? undefined : parseVersion(version),
      target: spec.version === undefined ? undefined : mustParseVersion(spec.version),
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
  };
}

/** Whether a server has joined the cluster in the role that the inventory gives it. */
export function hasJoined(view: ClusterView, server: NodeView): boolean {
  const { data = 'none', installedRole } = server.observed ?? {};
  if (installedRole === 'agent') return false;
  if (view.desired.datastore === 'external' || !server.desired.holdsEtcd) return data !== 'none';
  return data === 'etcd' || data === 'sqlite';
}

/** Whether there is a cluster: a reachable server has data, or the servers are managed elsewhere. */
export function hasBegun(view: ClusterView): boolean {
  return (
    view.desired.hasOutsideServers === true ||
    view.servers.some(({ observed }) => (observed?.data ?? 'none') !== 'none')
  );
}

/** Whether its SQLite database must become etcd. */
export function needsMigration(view: ClusterView, server: NodeView): boolean {
  const { data, pending } = server.observed ?? {};
  return view.desired.datastore === 'etcd' && data === 'sqlite' && pending === 'restart';
}

/** Whether a server runs with expired certificates. It may then reject fleet while its etcd member still votes. */
export function hasExpired(server: NodeView): boolean {
  return server.observed?.expired !== undefined;
}

export function isDisrupted({ workable, observed }: NodeView): boolean {
  return workable && observed?.pending === 'restart';
}

export function keepsVersion({ version, target }: NodeView): boolean {
  return version === undefined || target === undefined || compareVersions(version, target) === 0;
}

export function isStopped(one: NodeView): boolean {
  const service = one.observed?.service;
  return service === 'inactive' || service === 'failed' || service === 'absent';
}

/** Whether the host is currently a server, but an agent in the inventory. */
export function needsDemotion(one: NodeView): boolean {
  if (one.desired.role === 'server' || one.observed === undefined) return false;
  return (
    one.observed.data !== 'none' || (one.observed.installedRole === 'server' && one.node?.role === 'server')
  );
}

/** The host itself must be reachable, because the API shows a node as Ready for 40 seconds after it dies. */
export function isHealthy(view: ClusterView, server: NodeView): boolean {
  const { observed, node } = server;
  if (observed === undefined || observed.service !== 'active' || observed.data === 'none') return false;
  if (node === undefined || !node.ready) return false;
  if (observed.data === 'etcd' && server.desired.holdsEtcd && node.etcdVoter !== true) return false;
  return server.desired.role === 'agent' || view.readyApis.has(server.host);
}

export function hostsOf(nodes: readonly NodeView[]): string[] {
  return nodes.map(({ host }) => host);
}

/** The group of a host in `repairOrder`. All other hosts follow. */
export function repairRank({ policy: { repairOrder = [] } }: ClusterView, host: string): number {
  const rank = repairOrder.findIndex((hosts) => hosts.includes(host));
  return rank === -1 ? repairOrder.length : rank;
}

/** The sort key of a node: by `repairOrder`, then canaries first. */
export function placeInRollout(view: ClusterView): (one: NodeView) => number {
  const canary = new Set(view.policy.canary);
  return ({ host }) => repairRank(view, host) * 2 + (canary.has(host) ? 0 : 1);
}

/** Sorts by rank, then by `placeInRollout`, then in inventory order. */
export function inRolloutOrder(
  view: ClusterView,
  nodes: readonly NodeView[],
  rank: (one: NodeView) => number,
): NodeView[] {
  const place = placeInRollout(view);
  return [...nodes].sort((a, b) => rank(a) - rank(b) || place(a) - place(b));
}
