import { isIP } from 'node:net';
import { type Network, parseNetwork } from '../../core/ip.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { clusterCidrStrings, clusterNetworks } from '../network/cluster-networks.ts';
import { cidrText } from '../network/rules/cidr.ts';
import {
  type NetworkProblem,
  type NetworkSettings,
  networkFixText,
  networksOf,
} from '../network/rules/network-settings.ts';
import { networkProblems } from '../network/rules/networks.ts';
import { addressText, clashOf, freeValue, missingFamilies } from '../network/rules/node-addresses.ts';
import { isInAllocatedSubnet } from '../network/rules/pod-networks.ts';
import { isSet } from '../rules/effective-setting.ts';
import type { CheckQueries } from './check-query.ts';
import { addressesOf, type CheckedHost, configQueries, isFresh, runs } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { routesInto } from './facts/routes-into.ts';
import type { Problem } from './finding.ts';
import { ipv6Queries, lacksIpv6 } from './ipv6-findings.ts';

const queries = {
  ...configQueries,
  ...ipv6Queries,
  routes: (_node, host) => routesInto(clusterCidrStrings(host)),
} satisfies CheckQueries;

type RoutedHost = CheckedHost<typeof queries>;

export const networksCheck = defineCheck({
  name: 'networks',
  seen: "The network for pods (`cluster-cidr`) or for services (`service-cidr`) has no room for all nodes, overlaps the other one, or contains the host's address, its gateway, its DNS server, or a network that it has a route to. An error if a new cluster would not work, else a warning.",
  why: 'Each node gets a pod subnet, allocated from the start of the network. A host whose address is in such a subnet is cut off from the others. Pods cannot reach other machines with an address in the network. A node without a subnet runs no pods.',
  fix: 'Set `cluster_cidr` or `service_cidr` to a network that nothing else uses, before the cluster is created. It cannot be changed later.',
  onRunningNode: 'warning',
  queries,
  judgeAll(hosts) {
    const server = hosts.find(({ role }) => role === 'server') ?? hosts[0];
    if (server === undefined) return [];
    const settings = networkSettingsOf(server);
    const taken = hosts.flatMap((host) => networksInUse(host));
    const hasRun = hosts.some((host) => host.role === 'server' && runs(host));
    const found = (host: string, problem: NetworkProblem): Problem => ({
      severity: problem.harm === 'doubt' || hasRun ? 'warning' : 'error',
      host,
      evidence: `${problem.setting} ${problem.because}`,
      fix: networkFixText(settings, problem, hasRun),
    });
    const problems = networkProblems(settings, taken);
    return [
      ...problems.map((problem) => found(server.host, problem)),
      ...(problems.some(({ harm }) => harm === 'start')
        ? []
        : hosts.flatMap((host) =>
            clashes(host, settings, hosts, taken).map((problem) => found(host.host, problem)),
          )),
    ];
  },
});

/** The cluster networks. For a server, config.yaml on the host counts too. */
export function networkSettingsOf(host: CheckedHost<typeof configQueries>): NetworkSettings {
  return clusterNetworks(host.node, host.fleet, host.config?.text, host.facts);
}

function clashes(
  host: RoutedHost,
  settings: NetworkSettings,
  hosts: readonly RoutedHost[],
  taken: readonly Network[],
): readonly NetworkProblem[] {
  const networks = networksOf(settings);
  const problems = new Map<string, NetworkProblem>();
  const compare = (text: string | undefined, what: (address: string) => string): void => {
    const address = text === undefined ? undefined : parseNetwork(text);
    const clash = address && clashOf(networks, address);
    if (address === undefined || clash === undefined) return;
    const { setting, network } = clash;
    const harm = isInAllocatedSubnet(settings, networks, address) ? 'cluster' : 'doubt';
    const known = problems.get(setting)?.harm;
    if (known !== undefined && (known === 'cluster' || harm === 'doubt')) return;
    const isWritten = (setting === 'cluster-cidr' ? settings.pods : settings.services) !== undefined;
    const shown = address.sized ? cidrText(address) : addressText(address);
    problems.set(setting, {
      setting,
      harm,
      because: `is ${cidrText(network)}${isWritten ? '' : ' by default'}, which ${what(shown)}`,
      cure: { value: freeValue(networks, setting, taken) },
    });
  };
  const missing = missingFamilies(settings, nodeFamilies(host, hosts));
  if (missing !== '' && !(missing === 'IPv6' && lacksIpv6(host)))
    problems.set('node-ip', {
      setting: 'cluster-cidr',
      harm: 'start',
      because: `has an ${missing} network, but the host has no ${missing} address for k3s`,
      cure: { fix: `Give the host one (in node_ip too, if that is set), or remove the ${missing} networks.` },
    });
  for (const address of nodeAddresses(host, hosts))
    compare(address, (shown) => `contains the host's address ${shown}`);
  // After k3s has run, the host's routes include pod routes, also through other nodes.
  if (!isFresh(host)) return [...problems.values()];
  const { defaultIpv4, defaultIpv6, nameServers } = host.facts;
  for (const gateway of [defaultIpv4?.gateway, defaultIpv6?.gateway])
    compare(gateway, (shown) => `contains the gateway ${shown}: pods cannot reach it`);
  for (const address of nameServers)
    compare(address, (shown) => `contains the DNS server ${shown}: pods cannot reach it`);
  const nodes = new Set(hosts.flatMap((other) => nodeAddresses(other, hosts)));
  for (const { network, interface: name, gateway } of host.routes ?? []) {
    if (isPodInterface(name) || (gateway !== undefined && nodes.has(gateway))) continue;
    compare(network, (shown) => `overlaps the route to ${shown} (${name}): pods cannot reach that network`);
  }
  return [...problems.values()];
}

/** Docker, Podman and VM bridges are internal interfaces too, but carry no pods. */
function isPodInterface(name: string): boolean {
  return isInnerInterface(name) && !/^(?:docker|br-|virbr|podman)/.test(name);
}

/** The node IPs, or the addresses of the default routes if they are unknown. */
function nodeAddresses(host: RoutedHost, hosts: readonly RoutedHost[]): readonly string[] {
  const { facts } = host;
  const { nodeIps } = addressesOf(host, hosts);
  if (nodeIps.length > 0) return nodeIps;
  const routes = [facts.defaultIpv4?.address, facts.defaultIpv6?.address].filter((one) => one !== undefined);
  const first = facts.addresses.find((one) => one.scope === 'global' && !isInnerInterface(one.interface));
  return routes.length > 0 || first === undefined ? routes : [first.address];
}

/** Without `node-ip`, k3s takes an address of each family that the host has. */
function nodeFamilies(host: RoutedHost, hosts: readonly RoutedHost[]): readonly Pick<Network, 'version'>[] {
  const { nodeIps } = addressesOf(host, hosts);
  if (isSet('node-ip', host.setup.desired)) return nodeIps.flatMap((text) => parseNetwork(text) ?? []);
  return host.facts.addresses
    .filter(({ scope, interface: name }) => scope === 'global' && !isInnerInterface(name))
    .map(({ family }) => ({ version: family === 'ipv6' ? 6 : 4 }));
}

/** The networks in use around a host, which a suggested CIDR must avoid. */
function networksInUse({ facts, routes = [] }: RoutedHost): readonly Network[] {
  return [
    ...facts.addresses
      .filter((one) => !isPodInterface(one.interface))
      .map(({ address, prefixLength }) => `${address}/${prefixLength}`),
    ...routes.filter((one) => !isPodInterface(one.interface)).map(({ network }) => network),
    ...facts.nameServers.filter((address) => isIP(address) !== 0),
  ].flatMap((text) => parseNetwork(text) ?? []);
}
