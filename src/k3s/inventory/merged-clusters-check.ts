import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Declarations } from '../../ansible/inventory/inventory-draft.ts';
import { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { VaultText } from '../../ansible/inventory/vault-text.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Fleet } from '../../engine/fleet.ts';
import type { Cluster } from './cluster.ts';
import { type ClusterDifference, clustersMerged } from './error-codes.ts';

/** Variables that have a single value per cluster. */
const identity = ['token', 'k3s_token', 'cluster_context', 'api_endpoint', 'api_vip', 'apiserver_endpoint'];

/** The part of a cluster that one inventory file declares. */
interface Part {
  readonly file: string;
  readonly hasServers: boolean;
  /** Its servers, or else its agents: the address and port by name, if the file has them. */
  readonly machines: ReadonlyMap<string, string | undefined>;
  /** The variables for these machines, as written. */
  readonly values: ReadonlyMap<string, unknown>;
}

/**
 * Ansible merges the groups of all inventory files, so the inventories of several clusters in one directory would become one cluster. Files
 * that only add hosts or override variables are parts of one inventory.
 * @returns the error for the first two files that clearly describe different clusters
 */
export function mergedClusters(fleet: Fleet, cluster: Cluster): FleetError | undefined {
  if (!(fleet instanceof LoadedFleet) || fleet.declarations.size < 2) return undefined;
  const parts = [...fleet.declarations].flatMap(
    ([file, declared]) => partOf(fleet, cluster, file, declared) ?? [],
  );
  const candidates = parts.filter((part) => part.values.size > 0 || hasUnreadGroupVars(fleet, part));
  for (const [index, later] of candidates.entries()) {
    for (const earlier of candidates.slice(0, index)) {
      const difference = whyDifferent(fleet, earlier, later);
      if (difference === undefined || shareMachine(earlier, later)) continue;
      return usageError({
        ...clustersMerged({ earlier: earlier.file, later: later.file, difference }),
        where: { file: later.file },
      });
    }
  }
  return undefined;
}

function partOf(
  fleet: Fleet,
  cluster: Cluster,
  file: string,
  { hosts, groupVars }: Declarations,
): Part | undefined {
  const membersOf = (role: string): ReadonlySet<string> => {
    const groups = new Set([role]);
    for (const name of groups) for (const child of fleet.groups.get(name)?.children ?? []) groups.add(child);
    const names = hosts.flatMap((entry) => (groups.has(entry.group.name) ? entry.names : []));
    return new Set(names.filter((name) => nodes.has(name)));
  };
  const nodes = new Set(cluster.nodes.map(({ name }) => name));
  const servers = membersOf(cluster.serverGroup);
  const members = servers.size > 0 ? servers : membersOf(cluster.agentGroup);
  const [first] = members;
  if (first === undefined) return undefined;
  const groups = new Set(['all', ...(fleet.hosts.get(first)?.groups ?? [])]);
  const written = [
    ...groupVars.flatMap(([group, name, value]) => (groups.has(group.name) ? [[name, value] as const] : [])),
    ...hosts.flatMap(({ names, vars }) => (names.includes(first) ? vars : [])),
  ].filter(([name, { value }]) => [...identity, 'k3s_version'].includes(name) && (value ?? '') !== '');
  const machines = new Map<string, string | undefined>([...members].map((name) => [name, undefined]));
  for (const { names, vars } of hosts) {
    const [address, port] = ['ansible_host', 'ansible_port'].map((name) => new Map(vars).get(name)?.value);
    if (address === undefined) continue;
    for (const name of names) if (members.has(name)) machines.set(name, jsonText([address, port]));
  }
  const values = new Map(written.map(([name, { value }]) => [name, value]));
  return { file, hasServers: servers.size > 0, machines, values };
}

function whyDifferent(fleet: LoadedFleet, one: Part, other: Part): ClusterDifference | undefined {
  const inBoth = identity.filter((name) => one.values.has(name) && other.values.has(name));
  const different = inBoth.filter(
    (name) => comparable(one.values.get(name)) !== comparable(other.values.get(name)),
  );
  const because = { kind: 'variables', names: different } as const;
  // The agents of one cluster may have a separate token or endpoint.
  if (!one.hasServers || !other.hasServers) {
    const areAlike = one.hasServers === other.hasServers || (isSelfContained(one) && isSelfContained(other));
    return different.includes('cluster_context') || (different.length > 1 && areAlike) ? because : undefined;
  }
  if (different.length > 0) return because;
  if (
    hasUnreadGroupVars(fleet, one) &&
    hasUnreadGroupVars(fleet, other) &&
    dirname(one.file) !== dirname(other.file)
  )
    return { kind: 'unread-group-vars' };
  // Without a token the first server generates one, so such inventories need nothing else.
  const [name] = one.machines.keys();
  const tokenFile = fleet.hosts.get(name ?? '')?.vars.where('token')?.file;
  const hasCommonToken = tokenFile !== undefined && !fleet.declarations.get(tokenFile)?.hosts.length;
  const isOneCluster = hasCommonToken || inBoth.some((each) => identifiesCluster(each, one.values.get(each)));
  return isSelfContained(one) && isSelfContained(other) && !isOneCluster
    ? { kind: 'self-contained' }
    : undefined;
}

/**
 * Whether sharing this value shows that two files describe one cluster. Copies often keep the virtual IP, and the sample's template for
 * the endpoint.
 */
function identifiesCluster(name: string, value: unknown): boolean {
  return (
    name.endsWith('token') ||
    (['cluster_context', 'api_endpoint'].includes(name) && !String(value).includes('{{'))
  );
}

/** Whether the file would be a valid inventory by itself. */
function isSelfContained({ values }: Part): boolean {
  return values.has('k3s_version');
}

/** Whether a file in a subdirectory has group_vars beside it, which Ansible does not read there. */
function hasUnreadGroupVars({ folders }: LoadedFleet, { file }: Part): boolean {
  return !folders.includes(resolve(dirname(file))) && existsSync(join(dirname(file), 'group_vars'));
}

/** Decrypts vault values, because the same plaintext gives a different ciphertext each time. */
function comparable(value: unknown): string {
  return (
    (value instanceof VaultText ? ifReadable(() => jsonText(value.decrypt().reveal())) : undefined) ??
    jsonText(value)
  );
}

function shareMachine(one: Part, other: Part): boolean {
  const addresses = new Set(one.machines.values());
  return [...other.machines].some(([name, address]) =>
    address === undefined
      ? one.machines.has(name)
      : addresses.has(address) || (one.machines.has(name) && one.machines.get(name) === undefined),
  );
}
