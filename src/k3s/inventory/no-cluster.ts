import { type FleetError, usageError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Fleet, Group } from '../../engine/fleet.ts';

/** Names that other tools and people give to the groups of servers and of agents, without a prefix such as `k3s_`. */
const serverNames = /^(?:masters?|servers?|control_?planes?|controllers?|managers?)$/;
const agentNames = /^(?:nodes?|workers?|agents?|minions?)$/;
/** The prefixes, and names of a group with a whole cluster. */
const prefix = /^(?:k3s|k8s|kube|kubernetes|rke2?)_/;
const clusterNames = /^(?:k3s|k8s|kube|kubernetes)(?:_?cluster)?$/;

/** Machines that carry others. k3s would not go onto these. */
const carrier =
  /(?:^|[^a-z])(?:proxmox|pve|hypervisors?|esxi?|vmware|vsphere|xen|kvm|libvirt|hyper-?v|vm_?hosts?)/i;

/** The error for an inventory without a cluster. */
export function noCluster(fleet: Fleet): FleetError {
  if (fleet.hosts.size === 0) {
    return usageError({
      code: 'HOSTS_NONE',
      message: 'the inventory has no hosts',
      fix: 'Add hosts below "hosts:" of the group server, or let `fleet init` write an inventory.',
    });
  }
  const set = [...fleet.hosts.values()]
    .map(({ vars }) => ifReadable(() => vars.get('server_group')))
    .find((value) => typeof value === 'string' && value !== '');
  const group = typeof set === 'string' ? set : 'server';
  const likely = likelyGroups(fleet);
  const settings = [
    ...(likely === undefined ? [] : [`"server_group: ${likely.server.name}"`]),
    ...(likely?.agent === undefined ? [] : [`"agent_group: ${likely.agent.name}"`]),
  ].join(' and ');
  const hasOnlyAgents = likely === undefined && (fleet.groups.get('agent')?.hosts.length ?? 0) > 0;
  const elsewhere = hasOnlyAgents
    ? ' For agents of a server that is managed elsewhere, set api_endpoint to its address, and token.'
    : '';
  return usageError({
    code: 'CLUSTER_NONE',
    message: `no host is in the group "${group}"${set === undefined ? '' : ' (server_group)'}, so there is no cluster`,
    fix: `Put at least one host into the group ${group}.${settings === '' ? '' : ` Or set ${settings} in the vars of "${likely?.above ?? 'all'}".`}${elsewhere}`,
  });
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
 * The groups that probably are the servers and agents. Without a group for the cluster, or a name of Kubernetes, `servers` may be any
 * machines, so they count only beside agents.
 */
function likelyGroups(fleet: Fleet): LikelyGroups | undefined {
  const groups = [...fleet.groups.values()].filter((group) => mayBeNodes(fleet, group));
  const above = groups.find(({ name }) => clusterNames.test(plain(name)));
  const inside = groups.filter(
    (group) =>
      above === undefined || (group !== above && group.hosts.every((host) => above.hosts.includes(host))),
  );
  const named = (names: RegExp): readonly Group[] =>
    inside
      .filter(({ name }) => names.test(plain(name).replace(prefix, '')))
      .toSorted(
        (one, other) => Number(prefix.test(plain(other.name))) - Number(prefix.test(plain(one.name))),
      );
  const [server] = named(serverNames);
  if (server === undefined) return undefined;
  const agent = named(agentNames).find(({ hosts }) => !hosts.some((host) => server.hosts.includes(host)));
  const isOfKubernetes = prefix.test(plain(server.name)) || /^control_?planes?$/.test(plain(server.name));
  if (above === undefined && agent === undefined && !isOfKubernetes) return undefined;
  return { server, agent: agent?.name === 'agent' ? undefined : agent, above: above?.name };
}

function plain(name: string): string {
  return name.toLowerCase().replaceAll('-', '_');
}

/** Whether the group has hosts, and neither only the machine that Ansible runs on nor machines that carry others. */
function mayBeNodes(fleet: Fleet, { name, hosts }: Group): boolean {
  if (hosts.length === 0 || name === 'all' || name === 'ungrouped') return false;
  const isHere = (host: string): boolean =>
    ifReadable(() => fleet.hosts.get(host)?.vars.get('ansible_connection')) === 'local';
  const isCarrier = (host: string): boolean =>
    [host, ...(fleet.hosts.get(host)?.groups ?? [])].some((word) => carrier.test(word));
  return !hosts.every(isHere) && !hosts.some(isCarrier);
}
