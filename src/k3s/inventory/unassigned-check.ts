import { usageError } from '../../core/errors.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { type Cluster, clustersOf } from './cluster.ts';
import type { SharedFindings } from './shared-findings.ts';

const mostNames = 5;

/** Warns of hosts in a cluster's groups that are no node of any cluster: no command would work on them, or mention them. */
export function warnOfUnassigned(fleet: Fleet, cluster: Cluster, findings: SharedFindings): void {
  const nodes = new Set(clustersOf(fleet).flatMap((one) => one.nodes.map(({ name }) => name)));
  const { name, serverGroup, agentGroup } = cluster;
  const outside = (group: string): readonly string[] =>
    (fleet.groups.get(group)?.hosts ?? []).filter((host) => !nodes.has(host));
  const agents = outside(agentGroup);
  const roleless = name === 'all' ? [] : outside(name).filter((host) => !agents.includes(host));
  const warn = (hosts: readonly string[], because: string, fix: string): void => {
    const [first] = hosts;
    if (first === undefined) return;
    const more = hosts.length > mostNames ? ` and ${hosts.length - mostNames} more` : '';
    const message = `${hosts.slice(0, mostNames).join(', ')}${more} ${hosts.length === 1 ? 'is' : 'are'} skipped: ${because}`;
    findings.report(
      'warning',
      usageError({ code: 'HOST_SKIPPED', message, fix, where: fleet.hosts.get(first)?.where }),
    );
  };
  warn(
    agents,
    `in the group "${agentGroup}", but without the token, cluster_context and api_endpoint of any servers`,
    'Give an agent the settings of its servers, or put it into a group with only them.',
  );
  warn(
    roleless,
    `in the group "${name}", but in neither "${serverGroup}" nor "${agentGroup}"`,
    `Put nodes into one of these groups, and other hosts outside of "${name}".`,
  );
}
