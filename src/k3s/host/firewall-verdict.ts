import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { Content } from '../../ansible/facts/file.ts';
import { type UfwState, ufwState } from '../../ansible/facts/firewall.ts';
import { oncePer } from '../../core/once-per.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { shortened } from '../../core/shortened.ts';
import { oneLine } from '../../core/wording.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type HostView, type Refuse, refuse, viewOf } from '../../engine/step.ts';
import { hasK3sUnit, type K3sFirewalld, k3sFirewalld, managedPrefix } from '../facts/firewall.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { defaultOf } from '../inventory/variables.ts';
import { loadBalancerOf } from '../network/api-address.ts';
import { isLoopback } from '../network/rules/address-kinds.ts';
import { containsNetwork } from '../network/rules/network-needs.ts';
import { usesCustomCni } from '../node/readiness.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { type ClosedPaths, closedPaths, type Filter } from './facts/closed-paths.ts';
import { fragmentPath, type K3sNftables, k3sNftables } from './facts/nftables.ts';
import { type FirewallNeeds, type FirewallPart, firewallNeeds, needsOf } from './firewall-needs.ts';
import { type Path, pathsOf } from './firewall-paths.ts';
import { planFirewalld } from './firewalld.ts';
import { firewalldClients, policyPath } from './firewalld-files.ts';
import { nftablesClients, nftablesFilters, planNftables } from './nftables.ts';
import { planUfw, ufwClients } from './ufw.ts';

export interface ObservedFirewalls {
  readonly ufw?: UfwState;
  readonly ufwIpv6?: boolean;
  readonly ufwVrrp?: boolean;
  readonly firewalld?: K3sFirewalld;
  readonly nftables?: K3sNftables;
  readonly closedPaths?: ClosedPaths;
  readonly addresses: ReadonlyMap<string, readonly string[] | undefined>;
  readonly ports: ReadonlyMap<string, Content | undefined>;
}

/** The programs of ufw and firewalld take seconds, so they run only where fleet may change their rules. */
function onlyIf<Value>(condition: ShellScript, fact: Fact<Value>): Fact<Value | undefined> {
  return {
    key: `${fact.key} if manageable`,
    sh: sh`if ${condition}; then\n${fact.sh}\nfi`,
    parse: (answer) => (answer.stdout === '' ? undefined : fact.parse(answer)),
  };
}

const mayManageUfw = sh`[ -e /etc/ufw/ufw.conf ] && grep -q '^ENABLED=yes' /etc/ufw/ufw.conf &&
  { ! ${hasK3sUnit} || grep -qs ${`comment=${Buffer.from(managedPrefix).toString('hex')}`} /etc/ufw/user.rules /etc/ufw/user6.rules; }`;

/** The configuration of the firewalls. `unset` reads only those of a node without k3s, and those that have rules of fleet. */
export const firewallFacts = {
  all: { ufw: ufwState, firewalld: k3sFirewalld, nftables: k3sNftables },
  unset: {
    ufw: onlyIf(mayManageUfw, ufwState),
    firewalld: onlyIf(sh`[ -e ${policyPath} ] || ! ${hasK3sUnit}`, k3sFirewalld),
    nftables: onlyIf(sh`[ -e ${fragmentPath} ] || ! ${hasK3sUnit}`, k3sNftables),
  },
};

/** All agents try the same paths. */
export function closedPathsOn(node: K3sNodeView, fleet: Fleet): Fact<ClosedPaths> {
  const host = node.role === 'agent' ? node.cluster.agents[0] : fleet.hosts.get(node.host);
  if (host === undefined) throw new Error(`${node.host} is not in the inventory`);
  return closedPathsOf(host, fleet);
}

const closedPathsOf = oncePer((host: Host, fleet: Fleet): Fact<ClosedPaths> => {
  const node = k3sNode(viewOf(host, fleet));
  return closedPaths({
    paths: pathsOf(host, fleet),
    pods: needsOf(host, fleet).pods,
    hasCustomCni: usesCustomCni(node),
    balancer: node.role === 'server' ? loadBalancerOf(node) : undefined,
  });
});

/** A firewall that fleet can manage on this node. */
interface ActiveFirewall {
  readonly name: 'ufw' | 'firewalld' | 'nftables';
  /** The filters that fleet's rules would be part of. */
  readonly filters: readonly Filter[];
  /** The API clients in fleet's rules; `undefined` if the firewall has no rules of fleet. */
  readonly clients: readonly string[] | undefined;
  plan(needs: FirewallNeeds): FirewallPart;
}

/** What `fleet up` does with the firewalls of a node. The step and the preflight checks share it. */
export interface FirewallVerdict {
  readonly needs: FirewallNeeds;
  readonly filters: readonly Filter[];
  readonly active: readonly Pick<ActiveFirewall, 'name' | 'filters'>[];
  readonly managed: readonly (Pick<ActiveFirewall, 'name' | 'filters'> & { readonly part: FirewallPart })[];
}

/**
 * `undefined` if the node has no firewall.
 * @param apiClients the step's argument, in which the playbooks pass the default if `firewall_api_clients` is unset
 */
export function firewallVerdict(
  observed: ObservedFirewalls,
  host: HostView,
  apiClients: readonly string[] | undefined,
): FirewallVerdict | Refuse | undefined {
  const node = k3sNode(host);
  const { manageFirewall } = node.settings;
  const isUnset = manageFirewall === undefined;
  const filters = (observed.closedPaths?.filters ?? []).map((filter) => ({
    ...filter,
    closed: filter.closed?.filter((path) => isUsed(path, observed)),
  }));
  const active = activeFirewalls(observed, filters, isUnset);
  if (active.length + filters.length === 0) return undefined;
  const chosen = active.filter((one) =>
    isUnset ? one.clients !== undefined || one.filters.some(blocksCluster) : manageFirewall === true,
  );
  const areClientsSet =
    apiClients !== undefined &&
    (hasApiClients(host) || !isDeepStrictEqual(apiClients, defaultOf('firewall_api_clients')));
  const clients =
    manageFirewall === true || areClientsSet ? apiClients : controlNodes(chosen, observed, host);
  const needs = firewallNeeds(node, host, clients, observed.addresses, observed.ports);
  if ('because' in needs) return refuse(needs.because, needs.fix);
  return { needs, filters, active, managed: chosen.map((one) => ({ ...one, part: one.plan(needs) })) };
}

/** A key without a value counts as unset: its default would open the API to everyone. */
export function hasApiClients({ vars }: Pick<Host, 'vars'>): boolean {
  return (vars.get('firewall_api_clients') ?? '') !== '';
}

/** A node behind NAT does not use its address in the inventory. */
function isUsed({ peer }: Path, { addresses }: ObservedFirewalls): boolean {
  if (peer === undefined || isIP(peer.address) === 0) return true;
  return addresses.get(peer.name)?.some((one) => containsNetwork(one, peer.address)) !== false;
}

/** The end of a sentence about rules that the node could not test. */
export function untestedText({ failure }: Filter): string {
  return `could not be tested${failure ? `: ${shortened(oneLine(failure))}` : ''}`;
}

/** Rules that cannot be tested count as closed, which a preflight warning says. */
function blocksCluster({ closed }: Filter): boolean {
  return closed?.some(({ kind }) => kind === 'node' || kind === 'pod') !== false;
}

function activeFirewalls(
  { ufw, ufwIpv6, ufwVrrp, firewalld, nftables }: ObservedFirewalls,
  all: readonly Filter[],
  isUnset: boolean,
): readonly ActiveFirewall[] {
  const named = (name: ActiveFirewall['name']) => ({
    name,
    filters: all.filter(({ firewall }) => firewall === name),
  });
  const active: ActiveFirewall[] = [];
  if (ufw?.active)
    active.push({
      ...named('ufw'),
      clients: ufwClients(ufw),
      plan: (needs) => planUfw(ufw, needs, ufwIpv6 !== false, ufwVrrp),
    });
  if (firewalld?.running)
    active.push({
      ...named('firewalld'),
      clients: firewalldClients(firewalld),
      plan: (needs) => planFirewalld(firewalld, needs),
    });
  if (nftables === undefined) return active;
  // At boot, a rule for a chain that the configuration does not create would keep the whole firewall from loading.
  const own = { ...nftables, chains: nftables.chains.filter(({ isTemporary }) => !(isUnset && isTemporary)) };
  const filters = all.filter((filter) =>
    own.chains.some(({ family, table }) => filter.table === `${family} ${table}`),
  );
  if (nftablesFilters(own) || filters.length > 0)
    active.push({
      name: 'nftables',
      filters,
      clients: nftablesClients(own),
      plan: (needs) => planNftables(own, needs),
    });
  return active;
}

/**
 * The API clients if the inventory names none: the control node, and the load balancer through which nodes join. Earlier clients stay,
 * so that a colleague's run locks nobody out. That the machine of a drift report is none of them is no drift.
 */
function controlNodes(
  managed: readonly ActiveFirewall[],
  { closedPaths, addresses }: ObservedFirewalls,
  host: HostView,
): readonly string[] {
  if (k3sNode(host).role !== 'server') return [];
  const earlier = managed.flatMap(({ clients = [] }) => clients);
  const allowed = [...earlier, ...[...addresses.values()].flatMap((own) => own ?? [])];
  const { client = [], balancers = [] } = closedPaths ?? {};
  const present = [inputOf(host, 'reports_drift') ? [] : client, balancers].flat();
  return [
    ...earlier,
    ...present.filter((one) => !isLoopback(one) && !allowed.some((other) => containsNetwork(other, one))),
  ];
}
