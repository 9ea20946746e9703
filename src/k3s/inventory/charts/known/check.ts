import { FleetError } from '../../../../core/errors.ts';
import { parseNetwork } from '../../../../core/ip.ts';
import { ifReadable } from '../../../../core/or-else.ts';
import type { Host } from '../../../../engine/fleet.ts';
import { loginAndAddress } from '../../../../engine/hosts/connection-settings.ts';
import { defaultNetworks } from '../../../network/rules/network-needs.ts';
import { disabledComponents } from '../../../rules/addons.ts';
import { effectiveSetting, settingValues } from '../../../rules/effective-setting.ts';
import { parseVersion } from '../../../rules/version.ts';
import { type NodeSettings, settingsOf } from '../../settings.ts';
import type { SharedFindings } from '../../shared-findings.ts';
import { mergedCharts } from '../../techno-tim/merged-charts.ts';
import { variableProblem } from '../../variable-problem.ts';
import { settingOf } from '../../variables.ts';
import { nodeIpOf, sourcesOf, type WrittenNode } from '../../written-node.ts';
import type { Chart } from '../chart.ts';
import { chartConflict, chartNotDict, chartsNotList } from '../error-codes.ts';
import { bootstrapProblem } from './network-plugin.ts';
import { bgpProblems, chartProblems, type TakenNetwork } from './problems.ts';

/**
 * Checks the charts of a cluster using only the inventory. The charts come from the first server's variables.
 * @param asksHosts whether preflight checks follow, which know the running k3s version
 */
export function checkCharts(
  [server, ...servers]: readonly WrittenNode[],
  agents: readonly WrittenNode[],
  findings: SharedFindings,
  asksHosts = false,
): void {
  if (server === undefined) return;
  const charts = chartsIn(server.host, findings);
  const settings = ifReadable(() => settingsOf(server.host));
  if (charts.length === 0 || settings === undefined) return;
  const release = parseVersion(ifReadable(() => settingOf(server.host, 'k3s_version')) ?? '');
  const problems = chartProblems(charts, {
    release,
    disabled: disabledComponents(server.config, server.args),
    proxyArgs: settingValues('kube-proxy-arg', sourcesOf(server)).map((one) => one.replace(/^--/, '')),
    taken: [
      ...[server, ...servers, ...agents].flatMap(addressesOf),
      ...networks('the virtual IP of the API server', settings.apiVip),
      ...clusterNetworks(server, settings),
    ],
  });
  for (const { severity, because, fix } of [
    ...problems,
    ...[bootstrapProblem(charts, effectiveSetting('flannel-backend', sourcesOf(server))) ?? []].flat(),
    ...(asksHosts ? [] : bgpProblems(charts, release)),
  ]) {
    const problem = chartConflict({ reason: because, correction: fix });
    findings.report(severity, variableProblem(server.host, 'charts', problem));
  }
}

function chartsIn(host: Host, findings: SharedFindings): readonly Chart[] {
  try {
    const { charts, errors } = mergedCharts(host);
    // The check of each variable has reported wrong types.
    const isType = (error: FleetError): boolean =>
      error.code === chartsNotList.code || chartNotDict.detailsOf(error) !== undefined;
    findings.reportAll(
      'error',
      errors.filter((error) => !isType(error)),
    );
    return charts;
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    // The per-variable check may already have reported this error.
    findings.report('error', error);
    return [];
  }
}

/** The addresses of a node according to the inventory. */
function addressesOf(node: WrittenNode): readonly TakenNetwork[] {
  const login = ifReadable(() => node.values.text('ansible_host')) ?? node.host.name;
  return networks(`the address of ${node.host.name}`, [
    loginAndAddress(login).address,
    ...(nodeIpOf(node) ?? '').split(','),
  ]);
}

function clusterNetworks(
  server: WrittenNode,
  { clusterCidr, serviceCidr }: NodeSettings,
): readonly TakenNetwork[] {
  const sources = sourcesOf(server);
  const defaults = defaultNetworks(false);
  const pods = effectiveSetting('cluster-cidr', sources) ?? clusterCidr ?? defaults.pods;
  const services = effectiveSetting('service-cidr', sources) ?? serviceCidr ?? defaults.services;
  return [
    ...networks('pod addresses (cluster-cidr)', pods.split(',')),
    ...networks('service addresses (service-cidr)', services.split(',')),
  ];
}

function networks(what: string, texts: readonly string[]): readonly TakenNetwork[] {
  return texts.flatMap((text) => {
    const network = parseNetwork(text);
    return network === undefined ? [] : [{ what, network }];
  });
}
