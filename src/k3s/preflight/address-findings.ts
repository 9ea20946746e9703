import { isIP } from 'node:net';
import { type Network, parseNetwork } from '../../core/ip.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { cidrText } from '../rules/cidr.ts';
import {
  cureText,
  type NetworkProblem,
  type NetworkSettings,
  networksOf,
} from '../rules/network-settings.ts';
import { networkProblems } from '../rules/networks.ts';
import { addressText, clashOf, freeValue, missingFamilies } from '../rules/node-addresses.ts';
import { isGivenAway } from '../rules/pod-networks.ts';
import { type Found, isFresh, type PreflightHost, runs } from './finding.ts';
import { lacksIpv6 } from './ipv6-findings.ts';

/** The networks of the cluster, compared with each other and with what the hosts have. */
export function addressFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const server = hosts.find(({ role, networks }) => role === 'server' && networks !== undefined) ?? hosts[0];
  const settings = server?.networks;
  if (server === undefined || settings === undefined) return [];
  const taken = hosts.flatMap((host) => networksAround(host));
  const hasRun = hosts.some((host) => host.role === 'server' && runs(host));
  const found = (host: string, problem: NetworkProblem): Found => ({
    severity: problem.harm === 'doubt' || hasRun ? 'warning' : 'error',
    check: 'networks',
    host,
    evidence: `${problem.setting} ${problem.because}`,
    fix: cureText(settings, problem, hasRun),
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
  const compare = (text: string | undefined, what: string): void => {
    const address = text === undefined ? undefined : parseNetwork(text);
    const clash = address && clashOf(networks, address);
    if (address === undefined || clash === undefined) return;
    const { setting, network } = clash;
    const harm = isGivenAway(settings, networks, address) ? 'cluster' : 'doubt';
    const known = problems.get(setting)?.harm;
    if (known !== undefined && (known === 'cluster' || harm === 'doubt')) return;
    const isWritten = (setting === 'cluster-cidr' ? settings.pods : settings.services) !== undefined;
    const shown = address.sized ? cidrText(address) : addressText(address);
    problems.set(setting, {
      setting,
      harm,
      because: `is ${cidrText(network)}${isWritten ? '' : ' by default'}, where ${what.replace('%', shown)}`,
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
  for (const address of ownAddresses(host)) compare(address, 'the host has its own address %');
  // Once k3s was there, its own routes are among them, also those that lead through other nodes.
  if (!isFresh(host)) return [...problems.values()];
  const { defaultIpv4, defaultIpv6, nameServers } = host.facts;
  for (const gateway of [defaultIpv4?.gateway, defaultIpv6?.gateway])
    compare(gateway, 'its gateway % is: pods cannot reach it');
  for (const address of nameServers) compare(address, 'its name server % is: pods cannot ask it');
  const nodes = new Set(hosts.flatMap((other) => ownAddresses(other)));
  for (const { network, interface: name, gateway } of host.routes ?? []) {
    if (isOfPods(name) || (gateway !== undefined && nodes.has(gateway))) continue;
    compare(network, `the host has a route to % (${name}): pods cannot reach what is there`);
  }
  return [...problems.values()];
}

/** Interfaces of pod networks. Those of Docker, Podman and virtual machines are inner ones too, but no pod is behind them. */
function isOfPods(name: string): boolean {
  return isInnerInterface(name) && !/^(?:docker|br-|virbr|podman)/.test(name);
}

/** The addresses that k3s uses: those in `node-ip`, or else those of the default routes. */
function ownAddresses({ nodeIps, facts }: PreflightHost): readonly string[] {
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

/** Everything that advice must not name for the cluster. */
function networksAround({ facts, routes = [] }: PreflightHost): readonly Network[] {
  return [
    ...facts.addresses
      .filter((one) => !isOfPods(one.interface))
      .map(({ address, prefixLength }) => `${address}/${prefixLength}`),
    ...routes.filter((one) => !isOfPods(one.interface)).map(({ network }) => network),
    ...facts.nameServers.filter((address) => isIP(address) !== 0),
  ].flatMap((text) => parseNetwork(text) ?? []);
}
