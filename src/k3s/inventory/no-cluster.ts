import { type FleetError, usageError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Fleet, Group } from '../../engine/fleet.ts';
import { inventoryEmpty, serverGroupEmpty } from './error-codes.ts';
import { defaultOf } from './variables.ts';

/** Names that other tools and people give to the groups of servers and of agents, without a prefix such as `k3s_`. */
const serverNames = /^(?:masters?|servers?|control_?planes?|controllers?|managers?)$/;
const agentNames = /^(?:nodes?|workers?|agents?|minions?)$/;
/** Common group name prefixes, and common names for the group of a whole cluster. */
const prefix = /^(?:k3s|k8s|kube|kubernetes|rke2?)_/;
const clusterNames = /^(?:k3s|k8s|kube|kubernetes)(?:_?cluster)?$/;

/** Hypervisors, which are not meant to become k3s nodes. */
const hypervisorNames =
  /(?:^|[^a-z])(?:proxmox|pve|hypervisors?|esxi?|vmware|vsphere|xen|kvm|libvirt|hyper-?v|vm_?hosts?)/i;

/** The error for an inventory without a cluster. */
export function noCluster(fleet: Fleet): FleetError {
  if (fleet.hosts.size === 0) return usageError(inventoryEmpty());
  const set = [...fleet.hosts.values()]
    .map(({ vars }) => ifReadable(() => vars.get('server_group')))
    .find((value) => typeof value === 'string' && value !== '');
  const group = typeof set === 'string' ? set : defaultOf('server_group');
  const likely = likelyGroups(fleet);
  const hasOnlyAgents =
    likely === undefined && (fleet.groups.get(defaultOf('agent_group'))?.hosts.length ?? 0) > 0;
  return usageError(
    serverGroupEmpty({
      group,
      isConfigured: set !== undefined,
      likely: likely && { server: likely.server.name, agent: likely.agent?.name, above: likely.above },
      hasOnlyAgents,
    }),
  );
}

export function hasLikelyServers(fleet: Fleet): boolean {
  return likelyGroups(fleet) !== undefined;
}

interface LikelyGroups {
  readonly server: Group;
  readonly agent: Group | undefined;
  /** The group of the whole cluster. */
  readonly above: string | undefined;
}

/**
 * The groups that probably hold the servers and agents. Without a cluster group or a Kubernetes-related name, `servers` could be any
 * machines, so it counts only if there is an agent group too.
 */
function likelyGroups(fleet: Fleet): LikelyGroups | undefined {
  const groups = [...fleet.groups.values()].filter((group) => mayBeNodes(fleet, group));
  const above = groups.find(({ name }) => clusterNames.test(normalized(name)));
  const inside = groups.filter(
    (group) =>
      above === undefined || (group !== above && group.hosts.every((host) => above.hosts.includes(host))),
  );
  const named = (names: RegExp): readonly Group[] =>
    inside
      .filter(({ name }) => names.test(normalized(name).replace(prefix, '')))
      .toSorted(
        (one, other) =>
          Number(prefix.test(normalized(other.name))) - Number(prefix.test(normalized(one.name))),
      );
  const [server] = named(serverNames);
  if (server === undefined) return undefined;
  const agent = named(agentNames).find(({ hosts }) => !hosts.some((host) => server.hosts.includes(host)));
  const hasKubernetesName =
    prefix.test(normalized(server.name)) || /^control_?planes?$/.test(normalized(server.name));
  if (above === undefined && agent === undefined && !hasKubernetesName) return undefined;
  return { server, agent: agent?.name === 'agent' ? undefined : agent, above: above?.name };
}

function normalized(name: string): string {
  return name.toLowerCase().replaceAll('-', '_');
}

/** False for a group that is empty, has only the control node, or has a hypervisor. */
function mayBeNodes(fleet: Fleet, { name, hosts }: Group): boolean {
  if (hosts.length === 0 || name === 'all' || name === 'ungrouped') return false;
  const isLocal = (host: string): boolean =>
    ifReadable(() => fleet.hosts.get(host)?.vars.get('ansible_connection')) === 'local';
  const isHypervisor = (host: string): boolean =>
    [host, ...(fleet.hosts.get(host)?.groups ?? [])].some((word) => hypervisorNames.test(word));
  return !hosts.every(isLocal) && !hosts.some(isHypervisor);
}
