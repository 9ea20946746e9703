import { basename } from 'node:path';
import { amended } from '../../core/declare-error.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { whyNoEmbeddedRegistry } from '../registries/rules/embedded-registry.ts';
import { disabledComponents, manifestProblems } from '../rules/addons.ts';
import { secretKeys } from '../rules/config-text.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';
import { disagreements } from '../settings/shared-settings.ts';
import { checkAddressForms, checkEndpointPort } from './address-check.ts';
import { checkCharts } from './charts/known/check.ts';
import { type Cluster, clusterName, groupToSetIn } from './cluster.ts';
import { listEntries, listErrors } from './entry-problems.ts';
import {
  addressTwice,
  embeddedRegistryUnsupported,
  hostInBothRoles,
  localHostTwice,
  serversDisagree,
  serversEven,
  versionMissing,
} from './error-codes.ts';
import { checkNetworks } from './network-check.ts';
import { checkNodeNames } from './node-name-check.ts';
import { checkK3sSettings } from './settings-check.ts';
import type { SharedFindings } from './shared-findings.ts';
import { checkTechnoTim } from './techno-tim/check.ts';
import { checkToken } from './token-check.ts';
import { variableProblem } from './variable-problem.ts';
import { settingOf } from './variables.ts';
import { sourcesOf, type WrittenNode, writtenNode } from './written-node.ts';

/** Checks the nodes of a cluster together, and their settings against what their k3s release accepts. */
export function checkCluster(
  fleet: Fleet,
  cluster: Cluster,
  asksHosts: boolean,
  findings: SharedFindings,
): void {
  const servers = cluster.servers.map((host) => writtenNode(host, 'server'));
  const agents = cluster.agents.map((host) => writtenNode(host, 'agent'));
  checkRoles(cluster, findings);
  checkAddresses(cluster, findings);
  checkServerCount(fleet, cluster, servers, findings);
  checkVersionSet(fleet, cluster, findings);
  for (const node of [...servers, ...agents]) checkSettings(node, findings);
  // Only a warning before a run, which tests whether an unusual address works, and also checks node names that come from the hosts.
  for (const node of [...servers, ...agents])
    checkAddressForms(node, asksHosts ? 'warning' : 'error', findings);
  if (!asksHosts) checkNodeNames([...servers, ...agents], findings);
  checkToken([...servers, ...agents], findings);
  checkEndpointPort(servers, findings);
  checkAgreement(fleet, cluster, servers, findings);
  checkNetworks(servers, agents, asksHosts, findings);
  for (const node of servers) checkManifestNames(node, findings);
  checkCharts(servers, agents, findings, asksHosts);
  for (const host of cluster.servers) checkTechnoTim(host, findings);
}

function checkRoles(cluster: Cluster, findings: SharedFindings): void {
  const agents = new Set(cluster.agents);
  for (const host of cluster.servers.filter((server) => agents.has(server))) {
    findings.error({
      ...hostInBothRoles({
        host: host.name,
        serverGroup: cluster.serverGroup,
        agentGroup: cluster.agentGroup,
      }),
      host: host.name,
      where: host.where,
    });
  }
}

function checkAddresses(cluster: Cluster, findings: SharedFindings): void {
  const byAddress = new Map<string, Host>();
  for (const host of cluster.nodes) {
    const connection = ifReadable(() => connectionSettingsOf(host));
    const { ansible_host: address = host.name, ansible_port: port = 22 } = connection ?? {};
    const isLocal = connection?.ansible_connection === 'local';
    const key = isLocal ? 'local' : `${address.toLowerCase()} ${port}`;
    const other = byAddress.get(key);
    if (other === undefined) {
      byAddress.set(key, host);
      continue;
    }
    const pair = { host: host.name, other: other.name };
    findings.error({
      ...(isLocal ? localHostTwice(pair) : addressTwice({ ...pair, address, port })),
      host: host.name,
      where: host.vars.where('ansible_host') ?? host.where,
    });
  }
}

function checkServerCount(
  fleet: Fleet,
  cluster: Cluster,
  servers: readonly WrittenNode[],
  findings: SharedFindings,
): void {
  const count = servers.length;
  if (count === 0 || count % 2 === 1 || servers.some(hasExternalDatastore)) return;
  findings.warn({
    ...serversEven({ cluster: clusterName(fleet, cluster), count, agentGroup: cluster.agentGroup }),
    where: servers[0]?.host.where,
  });
}

/** Set by `use_external_database`, or by `datastore-endpoint` in flags, config file or environment. */
function hasExternalDatastore(node: WrittenNode): boolean {
  if (ifReadable(() => settingOf(node.host, 'use_external_database')) === true) return true;
  return effectiveSetting('datastore-endpoint', sourcesOf(node)) !== undefined;
}

function checkVersionSet(fleet: Fleet, cluster: Cluster, findings: SharedFindings): void {
  const missing = cluster.nodes.filter(({ vars }) => (vars.raw('k3s_version') ?? '') === '');
  const [first] = missing;
  if (first === undefined) return;
  const isEmpty = first.vars.has('k3s_version');
  findings.error({
    ...versionMissing({
      cluster: clusterName(fleet, cluster),
      hosts: missing.length === cluster.nodes.length ? undefined : missing.map((host) => host.name),
      group: isEmpty ? undefined : groupToSetIn(fleet, cluster, missing),
    }),
    where: isEmpty ? first.vars.where('k3s_version') : first.where,
  });
}

/** Reports settings that the node's k3s release does not accept. */
function checkSettings(node: WrittenNode, findings: SharedFindings): void {
  const { host, role } = node;
  checkK3sSettings(host, role, findings);
  const version = parseVersion(ifReadable(() => settingOf(host, 'k3s_version')) ?? '');
  if (version !== undefined) checkEmbeddedRegistry(node, version, findings);
}

function checkEmbeddedRegistry({ host }: WrittenNode, version: K3sVersion, findings: SharedFindings): void {
  if (ifReadable(() => settingOf(host, 'embedded_registry')) !== true) return;
  const registries = ifReadable(() => settingOf(host, 'registries_config_yaml'));
  const registryProblem = whyNoEmbeddedRegistry(version, registries);
  if (registryProblem === undefined) return;
  const { because: reason, fix: correction } = registryProblem;
  const problem = embeddedRegistryUnsupported({ setting: 'embedded-registry', reason, correction });
  findings.report('error', variableProblem(host, 'embedded_registry', problem), 'embedded_registry');
}

function checkAgreement(
  fleet: Fleet,
  cluster: Cluster,
  servers: readonly WrittenNode[],
  findings: SharedFindings,
): void {
  const settings = servers.map(({ host, config, args }) => ({ host: host.name, config, args }));
  for (const { setting, values, isFatal } of disagreements(settings)) {
    const problem = serversDisagree({
      cluster: clusterName(fleet, cluster),
      serverGroup: cluster.serverGroup,
      setting,
      servers: [...values].map(([host, value]) => (secretKeys.has(setting) ? { host } : { host, value })),
      isFatal,
    });
    if (isFatal) findings.error(problem);
    else findings.warn(problem);
  }
}

/** Checks only the names: removing or stopping a cluster needs none of the files. */
function checkManifestNames({ host, config, args }: WrittenNode, findings: SharedFindings): void {
  const names = listEntries(host, 'extra_manifests').map(({ text }) => basename(text));
  const version = ifReadable(() => settingOf(host, 'k3s_version'));
  const problems = manifestProblems(names, disabledComponents(config, args), version);
  const errors = listErrors(host, 'extra_manifests', (_path, index) => {
    const problem = problems[index];
    return (
      problem && amended(problem, ({ message, fix }) => ({ message: `"extra_manifests": ${message}`, fix }))
    );
  });
  findings.reportAll('error', errors);
}
