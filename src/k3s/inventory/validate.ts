import type { VariableScope } from '../../ansible/inventory/variable-kinds.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { type Cluster, clusterOf, clustersOf } from './cluster.ts';
import { checkCluster } from './cluster-check.ts';
import { agentsWithoutServers, hostsWithoutRole, tooManyNodes } from './error-codes.ts';
import { warnOfUnusedGroupVars } from './group-vars-check.ts';
import { checkHost } from './host-check.ts';
import { warnOfInputs } from './input-check.ts';
import { mergedClusters } from './merged-clusters-check.ts';
import { noCluster } from './no-cluster.ts';
import { SharedFindings } from './shared-findings.ts';
import { warnOfTypos } from './typo-check.ts';

/** Warns of hosts in a cluster's groups that belong to no cluster: every command would silently skip them. */
function warnOfUnassigned(fleet: Fleet, cluster: Cluster, findings: SharedFindings): void {
  const nodes = new Set(clustersOf(fleet).flatMap((one) => one.nodes.map(({ name }) => name)));
  const { name, serverGroup, agentGroup } = cluster;
  const outside = (group: string): readonly string[] =>
    (fleet.groups.get(group)?.hosts ?? []).filter((host) => !nodes.has(host));
  const agents = outside(agentGroup);
  const roleless = name === 'all' ? [] : outside(name).filter((host) => !agents.includes(host));
  const warn = ([first]: readonly string[], problem: DeclaredProblem): void => {
    if (first !== undefined)
      findings.report('warning', usageError({ ...problem, where: fleet.hosts.get(first)?.where }));
  };
  warn(agents, agentsWithoutServers({ hosts: agents, agentGroup }));
  warn(roleless, hostsWithoutRole({ hosts: roleless, group: name, serverGroup, agentGroup }));
}

/** Four times what Kubernetes supports in one cluster. Checking a node takes much more memory than listing a host. */
const maxNodes = 20_000;

export interface ValidationResult {
  /** These stop a run. */
  readonly errors: readonly FleetError[];
  /** Includes the warnings from reading the inventory. */
  readonly warnings: readonly FleetError[];
  /** Settings that use facts (`ansible_default_ipv4` …) and can only be checked once the hosts have been queried. */
  readonly unasked: readonly FleetError[];
}

export interface ValidationOptions {
  /** `--cluster`. */
  readonly cluster?: string;
  /** `false` for inventories that may have no k3s cluster, such as those of `fleet play`. */
  readonly needsCluster?: boolean;
  /** Whether preflight checks follow. Network problems are then left to them. */
  readonly asksHosts?: boolean;
}

/** Checks everything in an inventory that can be checked without a connection, and reports all errors together. */
export function validateFleet(fleet: Fleet, options: ValidationOptions = {}): ValidationResult {
  const findings = new SharedFindings();
  findings.warnings.push(...fleet.warnings);
  const clusters = findings.gather(() => chosenClusters(fleet, options)) ?? [];
  const nodes = clusters.reduce((sum, cluster) => sum + cluster.nodes.length, 0);
  if (nodes > maxNodes) {
    const error = usageError({ ...tooManyNodes({ maxNodes }), where: clusters[0]?.nodes.at(-1)?.where });
    return { errors: [error], warnings: [], unasked: [] };
  }
  for (const cluster of clusters) {
    const merged = mergedClusters(fleet, cluster);
    if (merged === undefined) continue;
    // Other errors would only follow from this one.
    if (options.needsCluster !== false) return { errors: [merged], warnings: [], unasked: [] };
    findings.report('warning', merged);
  }
  if (options.needsCluster !== false)
    for (const cluster of clusters) {
      warnOfUnassigned(fleet, cluster, findings);
      warnOfUnusedGroupVars(fleet, cluster, findings);
    }
  const scopes = new Map<string, Set<VariableScope>>();
  for (const cluster of clusters) {
    for (const host of cluster.servers) addScope(scopes, host.name, 'server');
    for (const host of cluster.agents) addScope(scopes, host.name, 'agent');
  }
  for (const host of fleet.hosts.values()) {
    const read = scopes.get(host.name);
    // Errors in the variables of other hosts, such as switches, do not affect a cluster.
    if (read !== undefined || scopes.size === 0) checkHost(host, read ?? new Set(), findings);
    if (read !== undefined) warnOfInputs(host, findings);
  }
  warnOfTypos(
    fleet,
    scopes.size === 0 ? [] : [...fleet.hosts.values()].filter(({ name }) => scopes.has(name)),
    findings,
  );
  for (const cluster of clusters) checkCluster(fleet, cluster, options.asksHosts === true, findings);
  const unasked = findings.errors.filter(({ code }) => code === 'TEMPLATE_NEEDS_FACTS');
  const errors = findings.errors.filter((error) => !unasked.includes(error));
  return { errors, warnings: findings.warnings, unasked };
}

function chosenClusters(fleet: Fleet, options: ValidationOptions): readonly Cluster[] {
  if (options.needsCluster === false) return clustersOf(fleet);
  if (options.cluster !== undefined) return [clusterOf(fleet, options.cluster)];
  const clusters = clustersOf(fleet);
  if (clusters.length === 0) throw noCluster(fleet);
  return clusters;
}

function addScope(scopes: Map<string, Set<VariableScope>>, host: string, role: VariableScope): void {
  const known = scopes.get(host) ?? new Set<VariableScope>(['connection', 'node', 'control']);
  scopes.set(host, known.add(role));
}
