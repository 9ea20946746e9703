import { isIP } from 'node:net';
import { type Network, parseNetwork } from '../../core/ip.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { cidrText } from '../rules/cidr.ts';
import {
  type NetworkProblem,
  type NetworkSettings,
  networkFixText,
  networksOf,
} from '../rules/network-settings.ts';
import { networkProblems } from '../rules/networks.ts';
import { addressText, clashOf, freeValue, missingFamilies } from '../rules/node-addresses.ts';
import { isInAllocatedSubnet } from '../rules/pod-networks.ts';
import { type Found, isFresh, type PreflightHost, runs } from './finding.ts';
import { lacksIpv6 } from './ipv6-findings.ts';

/** Checks the cluster networks against each other and against the addresses and routes of the hosts. */
export function addressFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const server = hosts.find(({ role, networks }) => role === 'server' && networks !== undefined) ?? hosts[0];
  const settings = server?.networks;
  if (server === undefined || settings === undefined) return [];
  const taken = hosts.flatMap((host) => networksInUse(host));
  const hasRun = hosts.some((host) => host.role === 'server' && runs(host));
  const found = (host: string, problem: NetworkProblem): Found => ({
    severity: problem.harm === 'doubt' || hasRun ? 'warning' : 'error',
    check: 'networks',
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
}

function clashes(
  host: PreflightHost,
  settings: NetworkSettings,
  hosts: readonly PreflightHost[],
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
  const missing = missingFamilies(settings, nodeFamilies(host));
  if (missing !== '' && !(missing === 'IPv6' && lacksIpv6(host)))
    problems.set('node-ip', {
      setting: 'cluster-cidr',
      harm: 'start',
      because: `has an ${missing} network, but the host has no ${missing} address for k3s`,
      cure: { fix: `Give the host one (in node_ip too, if that is set), or remove the ${missing} networks.` },
    });
  for (const address of nodeAddresses(host))
    compare(address, (shown) => `contains the host's address ${shown}`);
  // After k3s has run, the host's routes include pod routes, also through other nodes.
  if (!isFresh(host)) return [...problems.values()];
  const { defaultIpv4, defaultIpv6, nameServers } = host.facts;
  for (const gateway of [defaultIpv4?.gateway, defaultIpv6?.gateway])
    compare(gateway, (shown) => `contains the gateway ${shown}: pods cannot reach it`);
  for (const address of nameServers)
    compare(address, (shown) => `contains the DNS server ${shown}: pods cannot reach it`);
  const nodes = new Set(hosts.flatMap((other) => nodeAddresses(other)));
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

/** The addresses that k3s uses: those in `node-ip`, or else those of the default routes. */
function nodeAddresses({ nodeIps, facts }: PreflightHost): readonly string[] {
  if (nodeIps !== undefined && nodeIps.length > 0) return nodeIps;
  const routes = [facts.defaultIpv4?.address, facts.defaultIpv6?.address].filter((one) => one !== undefined);
  const first = facts.addresses.find((one) => one.scope === 'global' && !isInnerInterface(one.interface));
  return routes.length > 0 || first === undefined ? routes : [first.address];
}

/** Without `node-ip`, k3s takes an address of each family that the host has. */
function nodeFamilies({ nodeIps = [], facts }: PreflightHost): readonly Pick<Network, 'version'>[] {
  if (nodeIps.length > 0) return nodeIps.flatMap((text) => parseNetwork(text) ?? []);
  return facts.addresses
    .filter(({ scope, interface: name }) => scope === 'global' && !isInnerInterface(name))
    .map(({ family }) => ({ version: family === 'ipv6' ? 6 : 4 }));
}

/** The networks in use around a host, which a suggested CIDR must avoid. */
function networksInUse({ facts, routes = [] }: PreflightHost): readonly Network[] {
  return [
    ...facts.addresses
      .filter((one) => !isPodInterface(one.interface))
      .map(({ address, prefixLength }) => `${address}/${prefixLength}`),
    ...routes.filter((one) => !isPodInterface(one.interface)).map(({ network }) => network),
    ...facts.nameServers.filter((address) => isIP(address) !== 0),
  ].flatMap((text) => parseNetwork(text) ?? []);
}
