import { parseNetwork } from '../../core/ip.ts';
import { withSecretsRevealed } from '../../core/secret.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { withoutIscsi } from '../host/longhorn.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { isWithin, rangeOf, rangeText } from '../inventory/charts/known/address-range.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { managerPlacement } from '../inventory/charts/known/longhorn.ts';
import {
  bgpProblems,
  type Pool,
  poolsOf,
  releaseProblems,
  strictAsnMinor,
} from '../inventory/charts/known/problems.ts';
import { tolerates } from '../inventory/charts/known/scheduling.ts';
import { archOf } from '../rules/version.ts';
import { error, type Found, isFresh, type PreflightHost, warning } from './finding.ts';

/** Checks the charts' requirements on the hosts and their networks. */
export function chartFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const charts = hosts[0]?.charts ?? [];
  const isAnnounced = charts.some(
    ({ source }) =>
      source.from === 'objects' && source.objects.some(({ kind }) => kind === 'L2Advertisement'),
  );
  return [
    ...hosts
      .slice(0, 1)
      .flatMap(({ host, release }) =>
        releaseProblems(charts, release).map(({ because, fix }) =>
          error('chart-needs', host, `the chart ${because}`, fix),
        ),
      ),
    ...hosts.slice(0, 1).flatMap((host) => bgpFindings(host, charts)),
    ...armFindings(hosts, charts),
    ...hosts.flatMap(({ host, iscsi }) =>
      iscsi === 'missing' ? [error('chart-needs', host, withoutIscsi.because, withoutIscsi.fix)] : [],
    ),
    ...poolsOf(charts).flatMap((pool) => {
      const clashes = hosts.flatMap((host) => poolConflicts(pool, host)).slice(0, 1);
      return clashes.length > 0 || !isAnnounced ? clashes : unreachable(pool, hosts);
    }),
  ];
}

/** Existing BGPPeers keep working, so a cluster that already runs such a version only gets a warning. */
function bgpFindings(
  { host, release, installed }: PreflightHost,
  charts: readonly Chart[],
): readonly Found[] {
  const report = (installed?.minor ?? 0) >= strictAsnMinor ? warning : error;
  return bgpProblems(charts, release).map(({ because, fix }) =>
    report('chart-needs', host, `the chart ${because}`, fix),
  );
}

/** Longhorn has images for amd64 and arm64 only. In a cluster that runs, it may already work on the other nodes. */
function armFindings(hosts: readonly PreflightHost[], charts: readonly Chart[]): readonly Found[] {
  const chart = charts.find((one) => hasChart([one], 'longhorn'));
  if (chart === undefined) return [];
  const placement = managerPlacement(withSecretsRevealed(chart.values) as Chart['values']);
  // A node selector may name labels that fleet does not know, such as the architecture.
  if (Object.keys(placement.nodeSelector).length > 0) return [];
  const eligible = hosts.filter(({ taints = [] }) => tolerates(placement, taints));
  const arm = eligible.filter(({ facts }) => archOf(facts.architecture) === 'arm');
  const hasAllServers = hosts.filter(({ role }) => role === 'server').length === hosts[0]?.serverCount;
  const runsNowhere = hasAllServers && arm.length === eligible.length;
  return arm.map((host) =>
    (chart.valuesFiles.length === 0 && (isFresh(host) || runsNowhere) ? error : warning)(
      'chart-needs',
      host.host,
      `the chart ${chart.name} has no images for 32-bit ARM (${host.facts.architecture})`,
      'Install a 64-bit system, keep Longhorn off the node with a NoSchedule taint in node_taints, or remove longhorn from charts.',
    ),
  );
}

function poolConflicts({ chart, range }: Pool, host: PreflightHost): readonly Found[] {
  const { defaultIpv4, defaultIpv6 } = host.facts;
  const known: readonly (readonly [string | undefined, string])[] = [
    ...subnetAddresses(host).map(({ address }) => [address, 'which the host has'] as const),
    [defaultIpv4?.gateway, 'its gateway'],
    [defaultIpv6?.gateway, 'its gateway'],
  ];
  const taken = known.find(([address = '']) => {
    const network = parseNetwork(address);
    return network !== undefined && isWithin(rangeOf(network), range);
  });
  if (taken === undefined) return [];
  return [
    error(
      'chart-needs',
      host.host,
      `the chart ${chart} has ${rangeText(range)}, and would give ${taken[0]}, ${taken[1]}, to a Service`,
      'Give it free addresses that nothing else uses and no DHCP server hands out.',
    ),
  ];
}

/** In layer 2 mode, an address is reachable only within its subnet. */
function unreachable({ chart, range }: Pool, hosts: readonly PreflightHost[]): readonly Found[] {
  const [first] = hosts;
  const networks = hosts
    .flatMap(subnetAddresses)
    .flatMap(({ address, prefixLength }) => parseNetwork(`${address}/${prefixLength}`) ?? []);
  if (first === undefined || networks.some((network) => isWithin(range, rangeOf(network)))) return [];
  return [
    warning(
      'chart-needs',
      first.host,
      `the chart ${chart} has ${rangeText(range)}, which is outside the subnets of the nodes: other machines cannot reach these addresses`,
      'Choose addresses of the network that the nodes are in. Or add a route to them on your router, or set mode: bgp.',
    ),
  ];
}

/** Excludes /32 and /128 addresses: they are virtual IPs, such as kube-vip's for Services. */
function subnetAddresses({ facts }: PreflightHost): PreflightHost['facts']['addresses'] {
  return facts.addresses.filter(
    ({ scope, interface: name, family, prefixLength }) =>
      scope === 'global' && !isInnerInterface(name) && prefixLength < (family === 'ipv6' ? 128 : 32),
  );
}
