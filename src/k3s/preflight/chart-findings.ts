import { parseNetwork } from '../../core/ip.ts';
import { withSecretsRevealed } from '../../core/secrets/secret.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { withoutIscsi } from '../host/longhorn.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { isWithin, rangeOf, rangeText } from '../inventory/charts/known/address-range.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { managerPlacement } from '../inventory/charts/known/longhorn.ts';
import { bgpProblems, type Pool, poolsOf, releaseProblems } from '../inventory/charts/known/problems.ts';
import { labelsAndTaints, tolerates } from '../inventory/charts/known/scheduling.ts';
import { writtenNode } from '../inventory/written-node.ts';
import { clusterCharts, iscsiFor } from '../node-view/cluster-charts.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import { archOf } from '../rules/version.ts';
import { type CheckedHost, isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, type Problem, warning } from './finding.ts';

export const chartCheck = defineCheck({
  name: 'chart-needs',
  seen: 'MetalLB has addresses in `charts` that belong to a host or its gateway (an error), or that are outside the subnets of the nodes (a warning). Or Longhorn is in `charts`, and the kernel has no `iscsi_tcp` or the system is 32-bit ARM; or Rancher, or MetalLB before 0.16 with BGP, does not work with the desired Kubernetes version. These are errors; ARM and BGP are warnings where the cluster may work already.',
  why: 'MetalLB answers for each of its addresses: two machines with one address cut each other off, and addresses of another network are reachable only with a route. Longhorn mounts its volumes by iSCSI.',
  fix: 'Set `addresses` to a free range in the network of the nodes, outside the DHCP range. For Longhorn install a kernel with iSCSI, such as linux-modules-extra on Ubuntu, and a 64-bit system. For Rancher and MetalLB set a newer `version`.',
  onRunningNode: 'error',
  queries: { iscsi: iscsiFor },
  judgeAll(hosts) {
    const charts = hosts[0] === undefined ? [] : clusterCharts(hosts[0].node);
    const isAnnounced = charts.some(
      ({ source }) =>
        source.from === 'objects' && source.objects.some(({ kind }) => kind === 'L2Advertisement'),
    );
    return [
      ...hosts
        .slice(0, 1)
        .flatMap(({ host, release }) =>
          releaseProblems(charts, release).map(({ because, fix }) =>
            error(host, `the chart ${because}`, fix),
          ),
        ),
      ...hosts.slice(0, 1).flatMap((host) => bgpFindings(host, charts)),
      ...armFindings(hosts, charts),
      ...hosts.flatMap(({ host, iscsi }) =>
        iscsi === 'missing' ? [error(host, withoutIscsi.because, withoutIscsi.fix)] : [],
      ),
      ...poolsOf(charts).flatMap((pool) => {
        const clashes = hosts.flatMap((host) => poolConflicts(pool, host)).slice(0, 1);
        return clashes.length > 0 || !isAnnounced ? clashes : unreachable(pool, hosts);
      }),
    ];
  },
});

/** Existing BGPPeers keep working, so a cluster that already runs such a version only gets a warning. */
function bgpFindings(
  { host, release, installed }: CheckedHost,
  charts: readonly Chart[],
): readonly Problem[] {
  const report = installed !== undefined && hasFeature(installed, 'strictIntegerFormats') ? warning : error;
  return bgpProblems(charts, release).map(({ because, fix }) => report(host, `the chart ${because}`, fix));
}

/** Longhorn has images for amd64 and arm64 only. In a cluster that runs, it may already work on the other nodes. */
function armFindings(hosts: readonly CheckedHost[], charts: readonly Chart[]): readonly Problem[] {
  const chart = charts.find((one) => hasChart([one], 'longhorn'));
  if (chart === undefined) return [];
  const placement = managerPlacement(withSecretsRevealed(chart.values) as Chart['values']);
  // A node selector may name labels that fleet does not know, such as the architecture.
  if (Object.keys(placement.nodeSelector).length > 0) return [];
  const eligible = hosts.filter(({ inventoryHost, role }) =>
    tolerates(placement, labelsAndTaints(writtenNode(inventoryHost, role)).taints),
  );
  const arm = eligible.filter(({ facts }) => archOf(facts.architecture) === 'arm');
  const hasAllServers =
    hosts.filter(({ role }) => role === 'server').length === hosts[0]?.node.servers.length;
  const runsNowhere = hasAllServers && arm.length === eligible.length;
  return arm.map((host) =>
    (chart.valuesFiles.length === 0 && (isFresh(host) || runsNowhere) ? error : warning)(
      host.host,
      `the chart ${chart.name} has no images for 32-bit ARM (${host.facts.architecture})`,
      'Install a 64-bit system, keep Longhorn off the node with a NoSchedule taint in node_taints, or remove longhorn from charts.',
    ),
  );
}

function poolConflicts({ chart, range }: Pool, host: CheckedHost): readonly Problem[] {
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
  const evidence = `the chart ${chart} has ${rangeText(range)}, and would give ${taken[0]}, ${taken[1]}, to a Service`;
  const fix = 'Give it free addresses that nothing else uses and no DHCP server hands out.';
  return [error(host.host, evidence, fix)];
}

/** In layer 2 mode, an address is reachable only within its subnet. */
function unreachable({ chart, range }: Pool, hosts: readonly CheckedHost[]): readonly Problem[] {
  const [first] = hosts;
  const networks = hosts
    .flatMap(subnetAddresses)
    .flatMap(({ address, prefixLength }) => parseNetwork(`${address}/${prefixLength}`) ?? []);
  if (first === undefined || networks.some((network) => isWithin(range, rangeOf(network)))) return [];
  const evidence = `the chart ${chart} has ${rangeText(range)}, which is outside the subnets of the nodes: other machines cannot reach these addresses`;
  const fix =
    'Choose addresses of the network that the nodes are in. Or add a route to them on your router, or set mode: bgp.';
  return [warning(first.host, evidence, fix)];
}

/** Excludes /32 and /128 addresses: they are virtual IPs, such as kube-vip's for Services. */
function subnetAddresses({ facts }: CheckedHost): CheckedHost['facts']['addresses'] {
  return facts.addresses.filter(
    ({ scope, interface: name, family, prefixLength }) =>
      scope === 'global' && !isInnerInterface(name) && prefixLength < (family === 'ipv6' ? 128 : 32),
  );
}
