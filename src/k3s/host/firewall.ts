import { type Content, contentOf, touchesOfPath } from '../../ansible/facts/file.ts';
import { type UfwState, ufwState } from '../../ansible/facts/firewall.ts';
import { argumentsOf, choice, list } from '../../ansible/steps/arguments.ts';
import { ask, askEach, type Queries } from '../../engine/fact.ts';
import { type Change, change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import {
  firewalldFolder,
  type K3sFirewalld,
  k3sFirewalld,
  nodeAddresses,
  ufwFiltersIpv6,
  ufwSupportsVrrp,
} from '../facts/firewall.ts';
import { defaultOf } from '../inventory/variables.ts';
import { askKeptPorts, virtualAddresses } from '../node/api-address.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import { askNodes } from './companions.ts';
import { type K3sNftables, k3sNftables } from './facts/nftables.ts';
import { type FirewallPart, firewallNeeds } from './firewall-needs.ts';
import { blockedByFirewalld, planFirewalld, planWithoutFirewalld } from './firewalld.ts';
import { blockedByNftables, nftablesFilters, planNftables, planWithoutNftables } from './nftables.ts';
import { blockedByUfw, planUfw, planWithoutUfw } from './ufw.ts';

interface Observed {
  readonly ufw?: UfwState;
  readonly ufwIpv6?: boolean;
  readonly ufwVrrp?: boolean;
  readonly firewalld?: K3sFirewalld;
  readonly nftables?: K3sNftables;
  readonly addresses: ReadonlyMap<string, readonly string[] | undefined>;
  readonly ports: ReadonlyMap<string, Content | undefined>;
}

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent'],
    'present (the default): follows manage_firewall; absent: removes all rules that fleet added.',
  ),
  api_clients: list(
    `Addresses and networks that may reach the API, besides the nodes. Default ${defaultOf('firewall_api_clients')}.`,
  ),
});

/** Unmanaged rules are never changed. fleet's rules contain its name, so that they can be removed. */
export const k3sFirewallStep = k3sStep<typeof args, Observed>({
  name: 'k3s_firewall',
  nodeEffect: 'live',
  k3s: { isDocumented: true },
  summary:
    'With `manage_firewall: true`, an active ufw, firewalld or nftables allows exactly what k3s needs on this node. With `check`, the plan reports what would be blocked.',
  does: ({ state }) => `${state === 'absent' ? 'remove' : 'update'} the firewall rules for k3s`,
  args,
  examples: ['- k3s_firewall:\n', "- k3s_firewall:\n    api_clients: [10.0.0.0/8, 'fd00::/8']\n"],
  look(args, host): Queries<Observed> {
    const node = k3sNode(host);
    const { settings, cluster } = node;
    const firewalls = { ufw: ask(ufwState), firewalld: ask(k3sFirewalld), nftables: ask(k3sNftables) };
    const noPeers = { addresses: askEach([], nodeAddresses), ports: askEach([], contentOf(fleetConfigPath)) };
    if (args.state === 'absent') return { ...firewalls, ...noPeers };
    if (settings.manageFirewall === false) return noPeers;
    return {
      ...firewalls,
      ufwIpv6: ask(ufwFiltersIpv6),
      ...(virtualAddresses(cluster).length === 0 ? {} : { ufwVrrp: ask(ufwSupportsVrrp) }),
      addresses: askNodes(cluster.nodes, nodeAddresses),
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
    const ufwIsOn = ufw?.active === true;
    const firewalldIsOn = firewalld?.running === true;
    const nftablesIsOn = nftables !== undefined && nftablesFilters(nftables);
    if (!ufwIsOn && !firewalldIsOn && !nftablesIsOn)
      return unchanged(`no firewall is active${inactiveNote(ufw, firewalld)}`);
    const needs = firewallNeeds(node, host, args.api_clients, observed.addresses, observed.ports);
    if ('because' in needs) return refuse(needs.because, needs.fix);
    const ipv6 = observed.ufwIpv6 !== false;
    if (manageFirewall === 'check') {
      return unchanged(
        [
          ...(ufwIsOn ? [report('ufw', blockedByUfw(ufw, needs, ipv6))] : []),
          ...(firewalldIsOn ? [report('firewalld', blockedByFirewalld(firewalld, needs))] : []),
          ...(nftablesIsOn ? [report('nftables', blockedByNftables(nftables, needs))] : []),
        ].join('; '),
      );
    }
    const parts = [
      ...(ufwIsOn ? [planUfw(ufw, needs, ipv6, observed.ufwVrrp)] : []),
      ...(firewalldIsOn ? [planFirewalld(firewalld, needs)] : []),
      ...(nftablesIsOn ? [planNftables(nftables, needs)] : []),
    ];
    return mergePlans(parts, 'everything that k3s needs is allowed');
  },
});

function inactiveNote(ufw: UfwState | undefined, firewalld: K3sFirewalld | undefined): string {
  const names = [...(ufw?.installed ? ['ufw'] : []), ...(firewalld?.installed === true ? ['firewalld'] : [])];
  return names.length === 0 ? '' : ` (${names.join(' and ')}: installed, off)`;
}

function report(firewall: string, blocked: readonly string[]): string {
  return blocked.length === 0
    ? `${firewall} is active and allows what k3s needs`
    : `warning: ${firewall} would block ${blocked.join(', ')} (manage_firewall is check: nothing is changed)`;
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
