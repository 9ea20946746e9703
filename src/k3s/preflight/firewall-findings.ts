import { contentOf } from '../../ansible/facts/file.ts';
import { oncePer } from '../../core/once-per.ts';
import { viewOf } from '../../engine/step.ts';
import { nodeAddresses, ufwFiltersIpv6, ufwSupportsVrrp } from '../facts/firewall.ts';
import { needsText } from '../host/firewall-needs.ts';
import { type Path, pathsText } from '../host/firewall-paths.ts';
import {
  closedPathsOn,
  type FirewallVerdict,
  firewallFacts,
  firewallVerdict,
  untestedText,
} from '../host/firewall-verdict.ts';
import { settingOf } from '../inventory/variables.ts';
import { mayHaveKeptPort } from '../network/api-address.ts';
import { containsNetwork } from '../network/rules/network-needs.ts';
import { usesCustomCni } from '../node/readiness.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import { perNode } from './check-query.ts';
import { type CheckedHost, isFresh, runs } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error, type Problem, warning } from './finding.ts';
import { type Closure, filterText, firewallAdvice } from './firewall-advice.ts';

const factsOf = ({ settings }: K3sNodeView): typeof firewallFacts.unset =>
  settings.manageFirewall === true ? firewallFacts.all : firewallFacts.unset;

/** The queries of the step `k3s_firewall`, so that the checks know what it will do. */
export const firewallQueries = {
  ufw: perNode((node) => factsOf(node).ufw),
  firewalld: perNode((node) => factsOf(node).firewalld),
  nftables: perNode((node) => factsOf(node).nftables),
  ufwIpv6: ufwFiltersIpv6,
  ufwVrrp: ufwSupportsVrrp,
  closedPaths: perNode(closedPathsOn),
  nodeAddresses,
  fleetConfig: contentOf(fleetConfigPath),
};

type FirewallHost = CheckedHost<typeof firewallQueries>;

const sharedOf = oncePer((hosts: readonly FirewallHost[]) => ({
  addresses: new Map(hosts.map((one) => [one.host, one.nodeAddresses])),
  ports: new Map(
    hosts
      .filter(({ role, node }) => role === 'server' && mayHaveKeptPort(node))
      .map((one) => [one.host, one.fleetConfig]),
  ),
}));

interface Outlook {
  readonly verdict: FirewallVerdict;
  /** The firewalls that `fleet up` changes. */
  readonly changed: FirewallVerdict['managed'];
  readonly closures: readonly Closure[];
}

/** `undefined` without a firewall, and for invalid settings, which the step refuses. */
const outlookOf = oncePer((host: FirewallHost, hosts: readonly FirewallHost[]): Outlook | undefined => {
  const { inventoryHost, fleet, closedPaths } = host;
  const verdict = firewallVerdict(
    { ...host, ...sharedOf(hosts) },
    viewOf(inventoryHost, fleet),
    settingOf(inventoryHost, 'firewall_api_clients'),
  );
  if (verdict === undefined || 'because' in verdict) return undefined;
  const changed = verdict.managed.filter(({ part }) => part.verdict === 'change');
  const closures = verdict.filters.flatMap((filter): readonly Closure[] => {
    const isOpened = (path: Path): boolean =>
      changed.some(({ filters }) => filters.includes(filter)) &&
      path.kind !== 'outgoing' &&
      (path.kind !== 'client' || isApiClient(verdict, closedPaths?.client)) &&
      filter.denied?.includes(path) !== true;
    const paths = filter.closed?.filter((path) => !isOpened(path)) ?? [];
    return paths.length === 0 ? [] : [{ filter, paths }];
  });
  return { verdict, changed, closures };
});

function isApiClient({ needs }: FirewallVerdict, address = ''): boolean {
  return needs.openings.some(
    ({ what, sources }) => what === 'API' && sources.some((one) => containsNetwork(one, address)),
  );
}

/** How to open the chosen paths of a node; `undefined` if its firewalls let them through after `fleet up`. */
export function adviceForPaths(
  host: FirewallHost,
  hosts: readonly FirewallHost[],
  isChosen: (path: Path) => boolean,
): string | undefined {
  const outlook = outlookOf(host, hosts);
  const closure = outlook?.closures.find(({ paths }) => paths.some(isChosen));
  return outlook && closure && firewallAdvice(host, outlook.verdict, closure);
}

/** Whether `fleet up` changes a firewall of the node, so that a port which is closed now proves nothing. */
export function opensPorts(host: FirewallHost, hosts: readonly FirewallHost[]): boolean {
  return (outlookOf(host, hosts)?.changed.length ?? 0) > 0;
}

export const firewallCheck = defineCheck({
  name: 'firewall',
  seen: 'firewalld, ufw, nftables or iptables on a node closes a path between nodes, or from pods to their node, to other pods or to Services. An error if the node has no k3s yet, could not work, and `manage_firewall` is neither `false` nor `check`.',
  why: 'Nodes do not join, or they are Ready while their pods cannot reach each other.',
  fix: 'The finding says whether `manage_firewall` opens the path. For plain iptables it gives the rules to add.',
  onRunningNode: 'warning',
  queries: firewallQueries,
  judge(host, hosts) {
    const outlook = outlookOf(host, hosts);
    return outlook === undefined
      ? []
      : [
          ...leftClosed(host, outlook),
          ...opened(host, outlook),
          ...untested(host, outlook),
          ...pluginPorts(host, outlook),
        ];
  },
});

/** The check `api-access` reports the path from the control node, if only that is closed. */
function leftClosed(host: FirewallHost, { verdict, closures }: Outlook): readonly Problem[] {
  const { manageFirewall = true } = host.node.settings;
  const { ofServer } = host.setup;
  const hasKubeRouter =
    ofServer === undefined || effectiveSetting('disable-network-policy', ofServer) !== 'true';
  return closures
    .filter(({ paths }) => paths.some(({ kind }) => kind !== 'client'))
    .map((closure) => {
      const { filter, paths } = closure;
      // kube-router accepts the packets of the pods that it knows before all other rules of iptables.
      const mayPodsPass = hasKubeRouter && (filter.firewall === 'iptables' || filter.firewall === 'ufw');
      const isFatal = ({ kind, peer, protocol }: Path): boolean =>
        kind !== 'client' && (kind === 'pod' || peer === undefined ? !mayPodsPass : protocol === 'tcp');
      const report = isFresh(host) && manageFirewall === true && paths.some(isFatal) ? error : warning;
      return report(
        host.host,
        `${filterText(filter)} blocks ${pathsText(paths)}`,
        firewallAdvice(host, verdict, closure),
      );
    });
}

function opened(
  { host, closedPaths }: FirewallHost,
  { verdict, changed, closures }: Outlook,
): readonly Problem[] {
  return changed.flatMap(({ name, filters }) => {
    const left = closures.flatMap(({ filter, paths }) => (filters.includes(filter) ? paths : []));
    const paths = filters.flatMap(({ closed = [] }) => closed).filter((path) => !left.includes(path));
    return paths.length === 0
      ? []
      : [
          autoFixed(
            host,
            `${name} blocks ${pathsText(paths)}`,
            `it opens ${needsText(verdict.needs, closedPaths?.client)}`,
          ),
        ];
  });
}

function untested(host: FirewallHost, { verdict: { filters, managed, needs } }: Outlook): readonly Problem[] {
  if (!isFresh(host) && host.node.settings.manageFirewall !== 'check') return [];
  const needed = needsText(needs, host.closedPaths?.client);
  return filters
    .filter(({ closed }) => closed === undefined)
    .map((filter) =>
      warning(
        host.host,
        `the rules of ${filterText(filter)} ${untestedText(filter)}`,
        managed.some((one) => one.filters.includes(filter))
          ? `fleet assumes that they block k3s, and opens ${needed}.`
          : `Make sure that they open ${needed}.`,
      ),
    );
}

function pluginPorts(host: FirewallHost, { changed }: Outlook): readonly Problem[] {
  if (!isFresh(host) || !usesCustomCni(host.node) || host.node.cluster.nodes.length === 1) return [];
  return changed.map(({ name }) =>
    warning(
      host.host,
      `fleet opens ${name} for k3s, but does not know the ports of your network plugin`,
      'Open them to the other nodes, or pods on different nodes cannot reach each other.',
    ),
  );
}

export const apiAccessCheck = defineCheck({
  name: 'api-access',
  seen: 'The control node cannot connect to the address in its kubeconfig. A warning, which `fleet up` gives at its end. Not tested if SSH goes through a jump host, or HTTPS through a proxy.',
  why: 'The cluster works, but `kubectl` on the control node does not.',
  fix: 'Open the port of the API for the control node, in the firewalls of the servers and in between.',
  onRunningNode: 'warning',
  queries: firewallQueries,
  judgeAll(hosts) {
    const servers = hosts.filter(({ role }) => role === 'server');
    const access = servers[0]?.apiFailure;
    if (access === undefined) return [];
    const targets = servers.filter(({ host }) => (access.server ?? host) === host);
    const evidence = `the control node cannot reach the API at ${access.url}`;
    const blocked = targets.flatMap((server): readonly Problem[] => {
      const advice = adviceForPaths(server, hosts, ({ kind }) => kind === 'client');
      const verdict = outlookOf(server, hosts)?.verdict;
      if (advice === undefined || verdict === undefined) return [];
      const client = server.closedPaths?.client;
      const fix = isApiClient(verdict, client) ? advice : `Add ${client} to firewall_api_clients.`;
      return [warning(server.host, `${evidence}: the server's firewall blocks ${client}`, fix)];
    });
    const [first] = targets;
    if (blocked.length > 0 || first === undefined || targets.some((server) => opensPorts(server, hosts)))
      return blocked;
    // Until a server runs, it refuses the connection, and a load balancer may be silent.
    if (!targets.some(runs) && (access.isRefused || access.server === undefined)) return [];
    const fix =
      'fleet has found no rule on the servers that blocks it. Check the address, and the routes, security groups and load balancers in between.';
    return [warning(first.host, `${evidence}: ${access.reason}`, fix)];
  },
});
