import type { Filter } from '../host/facts/closed-paths.ts';
import { type FirewallNeeds, openingText, vrrpText } from '../host/firewall-needs.ts';
import type { Path } from '../host/firewall-paths.ts';
import { type FirewallVerdict, hasApiClients } from '../host/firewall-verdict.ts';
import { portText } from '../network/rules/network-needs.ts';
import type { CheckedHost } from './checked-host.ts';

/** Paths that one filter of a node closes, and that `fleet up` does not open. */
export interface Closure {
  readonly filter: Filter;
  readonly paths: readonly Path[];
}

/** How to open the paths. It names `manage_firewall` only where that would help. */
export function firewallAdvice(
  { host, node, role, inventoryHost }: CheckedHost,
  { needs, active, managed }: FirewallVerdict,
  { filter, paths }: Closure,
): string {
  const { firewall, table, denied = [] } = filter;
  if (firewall === 'iptables')
    return `fleet does not manage plain iptables rules. Add these on ${host}, and to the rules that it loads at boot: ${iptablesCommands(paths, needs).join('; ')}`;
  const byHand = `Allow this traffic in ${filterText(filter)} on ${host}`;
  if (paths.some(({ kind }) => kind === 'outgoing'))
    return `${byHand}: fleet adds no rules for outgoing traffic.`;
  if (paths.some((path) => denied.includes(path)))
    return `A rule on ${host} denies this traffic, and fleet does not overrule it. Find it with ufw status numbered, and narrow it.`;
  const hasFilter = ({ filters }: { readonly filters: readonly Filter[] }): boolean =>
    filters.includes(filter);
  const part = managed.find(hasFilter)?.part;
  if (part?.verdict === 'refuse') return `fleet cannot open it: ${part.because}. ${part.fix}`;
  if (part !== undefined || node.settings.manageFirewall === true)
    return `${byHand}: fleet's rules do not open it.`;
  const condition =
    table === undefined || active.some(hasFilter)
      ? ''
      : ', if the configuration of nftables creates this table at boot,';
  const isForAll = role === 'server' && !hasApiClients(inventoryHost);
  return `${byHand}, or${condition} set manage_firewall: true${isForAll ? ', with firewall_api_clients unless everyone may reach the API' : ''}.`;
}

export function filterText({ firewall, table }: Filter): string {
  return table === undefined ? firewall : `${firewall} (table ${table})`;
}

function iptablesCommands(
  paths: readonly Path[],
  { openings, vrrp, pods }: FirewallNeeds,
): readonly string[] {
  const rule = (start: string, addresses: readonly string[], match = ''): readonly string[] =>
    ['iptables', 'ip6tables'].flatMap((program) => {
      const own = addresses
        .map((one) => (one === 'any' ? '0.0.0.0/0' : one))
        .filter((one) => one.includes(':') === (program === 'ip6tables'));
      return own.length === 0 ? [] : [`${program} -I ${start} ${own.join(',')}${match} -j ACCEPT`];
    });
  const commands = paths.flatMap(({ kind, what, to, peer }) => {
    if (kind === 'outgoing')
      return rule(
        'OUTPUT -d',
        peer === undefined ? pods : (openings.find(({ what }) => what === 'kubelet')?.sources ?? [to]),
      );
    if (kind === 'pod')
      return to === 'self'
        ? rule('INPUT -s', pods)
        : [...rule('FORWARD -s', pods), ...rule('FORWARD -d', pods)];
    if (what === vrrpText) return rule('INPUT -s', vrrp, ' -p 112');
    return openings
      .filter((opening) => openingText(opening) === what)
      .filter(
        ({ group, sources }) => (group === 'clients') === (kind === 'client') || sources.includes('any'),
      )
      .flatMap((opening) =>
        rule('INPUT -s', opening.sources, ` -p ${opening.protocol} --dport ${portText(opening, ':')}`),
      );
  });
  return [...new Set(commands)];
}
