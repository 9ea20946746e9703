import { contentOf, touchesOfPath } from '../../ansible/facts/file.ts';
import type { UfwState } from '../../ansible/facts/firewall.ts';
import { argumentsOf, choice, list } from '../../ansible/steps/arguments.ts';
import { oncePer } from '../../core/once-per.ts';
import { type Danger, dangerSubject } from '../../engine/danger.ts';
import { ask, askEach, askStable, type Queries } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type Change, change, type Plan, unchanged } from '../../engine/step.ts';
import {
  firewalldFolder,
  type K3sFirewalld,
  nodeAddresses,
  ufwFiltersIpv6,
  ufwSupportsVrrp,
} from '../facts/firewall.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { virtualAddresses } from '../inventory/server-addresses.ts';
import { askKeptPorts } from '../network/api-address.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import { askNodes, companions } from './companions.ts';
import { type FirewallPart, needsText } from './firewall-needs.ts';
import { pathsText } from './firewall-paths.ts';
import {
  closedPathsOn,
  type FirewallVerdict,
  firewallFacts,
  firewallVerdict,
  type ObservedFirewalls as Observed,
  untestedText,
} from './firewall-verdict.ts';
import { planWithoutFirewalld } from './firewalld.ts';
import { planWithoutNftables } from './nftables.ts';
import { planWithoutUfw } from './ufw.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent'],
    'present (the default): follows manage_firewall; absent: removes all rules that fleet added.',
  ),
  api_clients: list(
    'Addresses and networks that may reach the API, besides the nodes. Default: any with manage_firewall: true, otherwise the control node.',
  ),
});

/** Unmanaged rules are never changed. fleet's rules contain its name, so that they can be removed. */
export const k3sFirewallStep = k3sStep<typeof args, Observed>({
  name: 'k3s_firewall',
  nodeEffect: 'live',
  k3s: { isDocumented: true },
  summary:
    'An active ufw, firewalld or nftables allows what k3s needs on this node, as far as `manage_firewall` lets fleet change it.',
  does: ({ state }) => `${state === 'absent' ? 'remove' : 'update'} the firewall rules for k3s`,
  args,
  examples: ['- k3s_firewall:\n', "- k3s_firewall:\n    api_clients: [10.0.0.0/8, 'fd00::/8']\n"],
  look(args, host): Queries<Observed> {
    const node = k3sNode(host);
    const { settings, cluster } = node;
    const isUnset = args.state !== 'absent' && settings.manageFirewall === undefined;
    const facts = isUnset ? firewallFacts.unset : firewallFacts.all;
    // Any package could bring a firewall. That is no reason to announce rules in every plan that installs one.
    const read = isUnset ? askStable : ask;
    const firewalls = {
      ufw: read(facts.ufw),
      firewalld: read(facts.firewalld),
      nftables: read(facts.nftables),
    };
    const noPeers = { addresses: askEach([], nodeAddresses), ports: askEach([], contentOf(fleetConfigPath)) };
    if (args.state === 'absent') return { ...firewalls, ...noPeers };
    if (settings.manageFirewall === false) return noPeers;
    return {
      ...firewalls,
      ufwIpv6: read(ufwFiltersIpv6),
      closedPaths: read(closedPathsOn(node, host.fleet)),
      ...(virtualAddresses(cluster).length === 0 ? {} : { ufwVrrp: read(ufwSupportsVrrp) }),
      addresses: askNodes(isUnset ? withServers(companions(host), cluster) : cluster.nodes, nodeAddresses),
      ports: askKeptPorts(node),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const node = k3sNode(host);
    const { ufw, firewalld, nftables } = observed;
    if (args.state === 'absent') {
      const parts = [
        ...(ufw === undefined ? [] : [planWithoutUfw(ufw)]),
        ...(firewalld === undefined ? [] : [planWithoutFirewalld(firewalld)]),
        ...(nftables === undefined ? [] : [planWithoutNftables(nftables)]),
      ];
      return mergePlans(parts, 'no firewall has fleet-managed rules');
    }
    const { manageFirewall } = node.settings;
    if (manageFirewall === false) return unchanged('manage_firewall is false');
    const verdict = firewallVerdict(observed, host, args.api_clients);
    if (verdict === undefined) return unchanged(`no firewall is active${inactiveNote(ufw, firewalld)}`);
    if ('because' in verdict) return verdict;
    if (manageFirewall === 'check')
      return unchanged(report(verdict, 'manage_firewall is check: nothing is changed'));
    // Without an order to manage the firewall, the preflight checks report what stays closed.
    const managed = verdict.managed.filter(
      ({ part }) => manageFirewall === true || part.verdict !== 'refuse',
    );
    const plan = mergePlans(
      managed.map(({ part }) => part),
      report(verdict, 'fleet leaves it alone'),
    );
    if (plan.verdict !== 'change' || manageFirewall === true) return plan;
    return { ...plan, dangers: openings(verdict, host.name, observed.closedPaths?.client) };
  },
});

/** A node needs the addresses of the servers even if `--limit` excludes them. */
const withServers = oncePer((nodes: readonly Host[], { servers }: Cluster): readonly Host[] =>
  servers.every((server) => nodes.includes(server)) ? nodes : [...new Set([...servers, ...nodes])],
);

/** The inventory has not asked for these rules, so the plan names them first. */
function openings(
  { managed, needs }: FirewallVerdict,
  host: string,
  controlNode: string | undefined,
): readonly Danger[] {
  const values = needs.openings.flatMap(({ group, protocol, first, sources }) => [
    `${first}/${protocol}`,
    ...(group === 'clients' ? sources : [group]),
  ]);
  return managed
    .filter(({ part }) => part.verdict === 'change')
    .map(({ name }) => ({
      kind: 'opens',
      subject: dangerSubject('firewall', name, ...values, ...needs.pods, ...needs.services),
      what: `open ${name} on ${host}: ${needsText(needs, controlNode)}`,
    }));
}

function inactiveNote(ufw: UfwState | undefined, firewalld: K3sFirewalld | undefined): string {
  const names = [...(ufw?.installed ? ['ufw'] : []), ...(firewalld?.installed === true ? ['firewalld'] : [])];
  return names.length === 0 ? '' : ` (${names.join(' and ')}: installed, off)`;
}

function report({ active, filters }: FirewallVerdict, note: string): string {
  const names = new Set([...active.map(({ name }) => name), ...filters.map(({ firewall }) => firewall)]);
  const reports = [...names].map((name) => {
    const own = filters.filter(({ firewall }) => firewall === name);
    const closed = own.flatMap((filter) => filter.closed ?? []);
    if (closed.length > 0) return `warning: ${name} would block ${pathsText(closed)} (${note})`;
    const untested = own.find((filter) => filter.closed === undefined);
    return untested === undefined
      ? `${name} is active and allows what k3s needs`
      : `warning: ${name} is active, and its rules ${untestedText(untested)} (${note})`;
  });
  return reports.join('; ');
}

/** If a host has two firewalls, both must allow the same. */
function mergePlans(parts: readonly FirewallPart[], idle: string): Plan<Observed> {
  const refused = parts.find((part) => part.verdict === 'refuse');
  if (refused !== undefined) return refused;
  const changes = parts.filter((part): part is Change<never> => part.verdict === 'change');
  const [first, ...rest] = changes.flatMap((part) => part.actions);
  if (first === undefined) return unchanged(parts.map((part) => part.because).join('; ') || idle);
  return change(changes.map((part) => part.because).join('; '), [first, ...rest], {
    diff: changes.flatMap((part) => part.diff ?? []),
    after: {},
    touches: ['firewall:*', ...['/etc/ufw', firewalldFolder].flatMap((path) => touchesOfPath(path, 'below'))],
  });
}
