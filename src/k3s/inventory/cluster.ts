import { usageError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { clusterAmbiguous, clusterUnknown, groupMixesClusters, serverNeeded } from './error-codes.ts';
import { inventoryName, isGeneric } from './inventory-name.ts';
import { hasLikelyServers, noCluster } from './no-cluster.ts';
import { isOfTechnoTim } from './techno-tim/values.ts';
import { defaultOf } from './variables.ts';

/** One k3s cluster of an inventory. */
export interface Cluster {
  /** The name of its group, for `--cluster`. */
  readonly name: string;
  /** Empty if the servers are managed elsewhere. */
  readonly servers: readonly Host[];
  readonly agents: readonly Host[];
  /** Servers, then agents; a host that is in both groups by mistake appears once. */
  readonly nodes: readonly Host[];
  readonly serverGroup: string;
  readonly agentGroup: string;
}

/** The group of a cluster in inventories of k3s-ansible. */
const DEFAULT_NAME = 'k3s_cluster';

/** The name and kubeconfig context of a cluster that nothing else names, as in k3s-ansible. */
export const defaultClusterName = defaultOf('cluster_context');

/**
 * The clusters of an inventory. Hosts belong to different clusters if `server_group` or `agent_group` differ, or if their servers
 * have a different `token`, `cluster_context` or `api_endpoint`.
 * @throws FleetError when the groups would mix clusters, or a group name cannot be templated.
 */
export const clustersOf: (fleet: Fleet) => readonly Cluster[] = oncePer(findClusters);

/**
 * The cluster with this name, or the only one. The name can also be that of its group, its `cluster_context`, or a group of its nodes.
 * @throws FleetError `CLUSTER_UNKNOWN`, `CLUSTER_AMBIGUOUS` or `CLUSTER_NONE`.
 */
export function clusterOf(fleet: Fleet, name?: string): Cluster {
  const clusters = clustersOf(fleet);
  const [first, second] = clusters;
  const names = (): readonly string[] => {
    const all = clusters.map((cluster) => clusterName(fleet, cluster));
    // Clusters in different kubeconfig files may have the same `cluster_context`.
    return new Set(all).size === all.length ? all : clusters.map((cluster) => cluster.name);
  };
  if (name !== undefined) {
    const match =
      clusters.find((cluster) => cluster.name === name) ??
      clusters.find((cluster) => contextValue(firstNodeOf(cluster)) === name) ??
      clusterInGroup(fleet, clusters, name) ??
      clusters.find((cluster) => clusterName(fleet, cluster) === name);
    if (match !== undefined) return match;
    throw usageError(clusterUnknown({ name, known: names() }));
  }
  if (first === undefined) throw noCluster(fleet);
  if (second === undefined) return first;
  throw usageError(clusterAmbiguous({ clusters: names() }));
}

/**
 * The one name of a cluster for people, which is also its kubeconfig context: its `cluster_context`, or else the name that `--all` gives
 * it: that of its inventory, or of its group if the inventory has several clusters.
 */
export function clusterName(fleet: Fleet, cluster: Cluster): string {
  const context = contextValue(firstNodeOf(cluster));
  if (context !== undefined && context !== '' && context !== defaultClusterName) return context;
  const { name } = wholeCluster(fleet, cluster);
  if (clustersOf(fleet).length > 1) return name;
  return inventoryName(fleet.sources) ?? (isGeneric(name) ? defaultClusterName : name);
}

/** The cluster that contains this host. */
export function clusterContaining(fleet: Fleet, host: string): Cluster | undefined {
  return clustersByHost(fleet).get(host);
}

/** Reversed, so that the first cluster of a host counts. */
const clustersByHost = oncePer(
  (fleet: Fleet): ReadonlyMap<string, Cluster> =>
    new Map(
      clustersOf(fleet)
        .toReversed()
        .flatMap((cluster) => cluster.nodes.map(({ name }) => [name, cluster] as const)),
    ),
);

/** The full cluster with its canonical name, if `--cluster` selected it by another group. */
export function wholeCluster(fleet: Fleet, part: Cluster): Cluster {
  return clusterContaining(fleet, firstNodeOf(part).name) ?? part;
}

/** The host whose variables are the settings of the whole cluster: its first server, or without servers its first agent. */
export function firstNodeOf({ name, nodes: [first] }: Cluster): Host {
  if (first === undefined) throw new Error(`the cluster ${name} has no node`);
  return first;
}

/** @param command such as `fleet kubeconfig` @throws FleetError NO_SERVER for agents whose servers are managed elsewhere */
export function requireServer({ servers, agentGroup }: Cluster, command: string): void {
  if (servers.length > 0) return;
  throw usageError(serverNeeded({ command, agentGroup }));
}

interface Node {
  readonly host: Host;
  readonly serverGroup: string;
  readonly agentGroup: string;
  readonly isServer: boolean;
  readonly isAgent: boolean;
}

function findClusters(fleet: Fleet): readonly Cluster[] {
  const defaults = defaultGroups(fleet);
  const nodes = [...fleet.hosts.values()].flatMap((host) => nodeOf(host, defaults));
  const servers = nodes.filter((node) => node.isServer);
  const parts = groupBy([...servers, ...agentsOfOutsideServers(fleet, nodes)], signatureOf);
  refuseMixedGroups(fleet, servers);
  const taken = new Set<string>();
  return parts.map((members) => {
    const others = parts.filter((part) => part !== members).flat();
    const ownServers = members.filter((node) => node.isServer);
    const agents = nodes.filter(
      (node) =>
        node.isAgent &&
        node.agentGroup === members[0]?.agentGroup &&
        (others.length === 0 || belongs(node, members, others)),
    );
    const inside = [...ownServers, ...agents];
    const name = nameOf(fleet, inside, others, taken);
    taken.add(name);
    const cluster = {
      name,
      servers: Object.freeze(ownServers.map((node) => node.host)),
      agents: Object.freeze(agents.map((node) => node.host)),
      nodes: Object.freeze([...new Set(inside.map((node) => node.host))]),
      serverGroup: members[0]?.serverGroup ?? defaults.serverGroup,
      agentGroup: members[0]?.agentGroup ?? defaults.agentGroup,
    };
    return Object.freeze(cluster);
  });
}

/**
 * Agents that name a server outside of the inventory, by `api_endpoint` and `token`. Excludes agents whose group also serves the
 * inventory's servers, and all agents if another group looks like servers: a wrong group or variable is then more likely.
 */
function agentsOfOutsideServers(fleet: Fleet, nodes: readonly Node[]): readonly Node[] {
  const served = new Set(nodes.flatMap((node) => (node.isServer ? [node.agentGroup] : [])));
  if (served.size === 0 && hasLikelyServers(fleet)) return [];
  return nodes.filter(
    ({ host: { vars }, agentGroup }) =>
      !served.has(agentGroup) &&
      (vars.raw('token') ?? '') !== '' &&
      (ifReadable(() => vars.get('api_endpoint')) ?? '') !== '',
  );
}

type RoleGroups = Pick<Cluster, 'serverGroup' | 'agentGroup'>;

/**
 * `server` and `agent`, or the names in old versions and forks of k3s-ansible: `master` and `node`, if they are below `k3s_cluster` or
 * they have the variables of a fork.
 */
function defaultGroups(fleet: Fleet): RoleGroups {
  const hostsOf = (group: string): readonly string[] => fleet.groups.get(group)?.hosts ?? [];
  const masters = hostsOf('master');
  const isOld = hostsOf(defaultOf('server_group')).length === 0 && masters.length > 0;
  const isMaster = (name: string): boolean =>
    hostsOf(DEFAULT_NAME).includes(name) || isOfTechnoTim(fleet.hosts.get(name)?.vars ?? fleet.vars);
  return isOld && masters.every(isMaster)
    ? { serverGroup: 'master', agentGroup: 'node' }
    : { serverGroup: defaultOf('server_group'), agentGroup: defaultOf('agent_group') };
}

function nodeOf(host: Host, defaults: RoleGroups): readonly Node[] {
  const serverGroup = groupName(host, 'server_group') ?? defaults.serverGroup;
  const agentGroup = groupName(host, 'agent_group') ?? defaults.agentGroup;
  const isServer = host.groups.includes(serverGroup);
  const isAgent = host.groups.includes(agentGroup);
  return isServer || isAgent ? [{ host, serverGroup, agentGroup, isServer, isAgent }] : [];
}

function groupName(host: Host, variable: string): string | undefined {
  if (!host.vars.has(variable)) return undefined;
  const value = host.vars.get(variable);
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Identifies a cluster by the settings that all its servers share. Compares templates as written, because their results differ by host. */
function signatureOf(node: Node): string {
  const { vars } = node.host;
  const shared = ['token', 'cluster_context', 'api_endpoint'].map((name) => jsonText(vars.raw(name) ?? null));
  return jsonText([node.serverGroup, node.agentGroup, ...shared]);
}

/** Whether an agent belongs to these servers and not to others: it has their settings, or shares a group only with them. */
function belongs(agent: Node, members: readonly Node[], others: readonly Node[]): boolean {
  const signature = signatureOf(agent);
  if (members.some((node) => signatureOf(node) === signature)) return true;
  if (others.some((node) => signatureOf(node) === signature)) return false;
  const exclusive = exclusiveGroups(members, others);
  return agent.host.groups.some((group) => exclusive.includes(group));
}

/** Groups with some of the members and none of the others. */
function exclusiveGroups(members: readonly Node[], others: readonly Node[]): readonly string[] {
  return [...new Set(members.flatMap((node) => node.host.groups))].filter(
    (group) => group !== 'ungrouped' && !others.some((node) => node.host.groups.includes(group)),
  );
}

function nameOf(
  fleet: Fleet,
  inside: readonly Node[],
  others: readonly Node[],
  taken: ReadonlySet<string>,
): string {
  const [first] = inside;
  if (first === undefined) return DEFAULT_NAME;
  const roles = new Set([first.serverGroup, first.agentGroup, 'ungrouped']);
  const candidates = first.host.groups
    .filter((name) => !roles.has(name) && !taken.has(name))
    .filter((name) => inside.every((node) => node.host.groups.includes(name)))
    .filter((name) => !others.some((node) => node.host.groups.includes(name)));
  if (candidates.includes(DEFAULT_NAME)) return DEFAULT_NAME;
  // Groups such as `backup` can hold the same hosts: prefer a parent of the role groups.
  const ancestors = candidates.filter((name) =>
    isAncestorOf(fleet, name, [first.serverGroup, first.agentGroup]),
  );
  const named =
    ancestors.length > 0
      ? ancestors
      : candidates.filter((name) => others.length > 0 || /k[38]s|kube/i.test(name));
  // Of the groups that contain only this cluster, the largest names it.
  const widest = named.toSorted((a, b) => sizeOf(fleet, b) - sizeOf(fleet, a))[0];
  if (widest !== undefined) return widest;
  if (others.length === 0) return DEFAULT_NAME;
  return contextValue(first.host) ?? first.serverGroup;
}

function isAncestorOf(fleet: Fleet, name: string, below: readonly string[]): boolean {
  const children = fleet.groups.get(name)?.children ?? [];
  return children.some((child) => below.includes(child) || isAncestorOf(fleet, child, below));
}

/** The group whose `vars` apply to all these hosts: the cluster group, their role group, or `all`. */
export function groupToSetIn(fleet: Fleet, cluster: Cluster, hosts: readonly Host[]): string {
  const groups = [cluster.name, cluster.serverGroup, cluster.agentGroup];
  return (
    groups.find((name) => {
      const members = fleet.groups.get(name)?.hosts ?? [];
      return hosts.every((host) => members.includes(host.name));
    }) ?? 'all'
  );
}

function sizeOf(fleet: Fleet, group: string): number {
  return fleet.groups.get(group)?.hosts.length ?? 0;
}

function contextValue(host: Host): string | undefined {
  const value = ifReadable(() => host.vars.get('cluster_context'));
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}

/** The cluster whose servers are in a group, limited to the group's hosts. `undefined` if several clusters match. */
function clusterInGroup(fleet: Fleet, clusters: readonly Cluster[], name: string): Cluster | undefined {
  const group = fleet.groups.get(name);
  if (group === undefined) return undefined;
  const members = new Set(group.hosts);
  const matching = clusters.filter(({ servers, agents }) =>
    (servers.length > 0 ? servers : agents).some((host) => members.has(host.name)),
  );
  const [only] = matching;
  if (only === undefined || matching.length > 1) return undefined;
  if (only.nodes.every((host) => members.has(host.name))) return { ...only, name };
  const inGroup = (hosts: readonly Host[]): readonly Host[] => hosts.filter((host) => members.has(host.name));
  return {
    ...only,
    name,
    servers: inGroup(only.servers),
    agents: inGroup(only.agents),
    nodes: inGroup(only.nodes),
  };
}

/** Ansible treats a group that is listed below two parents as one group, so every node would get the variables of both clusters. */
function refuseMixedGroups(fleet: Fleet, servers: readonly Node[]): void {
  for (const name of new Set(servers.map((node) => node.serverGroup))) {
    const group = fleet.groups.get(name);
    const parents = group?.writtenBelow ?? [];
    if (group === undefined || parents.length < 2) continue;
    throw usageError({ ...groupMixesClusters({ group: name, parents }), where: group.where });
  }
}
