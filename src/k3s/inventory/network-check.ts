import { isIP } from 'node:net';
import { type Network, parseNetwork } from '../../core/ip.ts';
import { ifReadable } from '../../core/or-else.ts';
import { loginAndAddress } from '../../engine/hosts/connection-settings.ts';
import { readApiVip } from '../network/rules/api-vip.ts';
import {
  type NetworkSettings,
  networkFixText,
  networkSettings,
  networksOf,
} from '../network/rules/network-settings.ts';
import { networkProblems } from '../network/rules/networks.ts';
import {
  addressProblems,
  addressText,
  clashOf,
  type HostAddress,
  missingFamilies,
} from '../network/rules/node-addresses.ts';
import { apiVipInClusterNetwork, apiVipOfNode } from '../rules/error-codes.ts';
import { parseVersion } from '../rules/version.ts';
import { listErrors } from './entry-problems.ts';
import { networkInvalid, nodeIpLacksFamily } from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableProblem } from './variable-problem.ts';
import { settingOf } from './variables.ts';
import { nodeIpOf, sourcesOf, type WrittenNode } from './written-node.ts';

/**
 * Compares the networks of a cluster with each other, and with the addresses that the inventory has for its nodes.
 * @param asksHosts whether preflight checks follow, which compare the real addresses and know whether the cluster runs. If so, only errors
 * that stop k3s from starting are reported
 */
export function checkNetworks(
  servers: readonly WrittenNode[],
  agents: readonly WrittenNode[],
  asksHosts: boolean,
  findings: SharedFindings,
): void {
  const [server] = servers;
  if (server === undefined) return;
  const nodes = [...servers, ...agents];
  const settings = networkSettings(sourcesOf(server), {
    variables: {
      pods: ifReadable(() => settingOf(server.host, 'cluster_cidr')),
      services: ifReadable(() => settingOf(server.host, 'service_cidr')),
      nodeIp: ifReadable(() => settingOf(server.host, 'node_ip')),
    },
    configName: 'server_config_yaml',
    nodes: nodes.length,
    version: parseVersion(ifReadable(() => settingOf(server.host, 'k3s_version')) ?? ''),
  });
  const addresses = nodes.flatMap((node) =>
    addressesOf(node).map((address) => ({ host: node.host.name, address })),
  );
  const taken = addresses.map(({ address }) => address);
  const problems = networkProblems(settings, taken);
  if (!asksHosts) checkApiVip(server, settings, addresses, findings);
  const isReadable = !problems.some(({ harm }) => harm === 'start');
  if (isReadable) for (const node of nodes) checkFamilies(node, settings, findings);
  for (const one of isReadable ? [...problems, ...addressProblems(settings, addresses)] : problems) {
    if (one.harm !== 'start' && asksHosts) continue;
    const problem = networkInvalid({
      setting: one.setting,
      reason: one.because,
      correction: networkFixText(settings, one, undefined),
    });
    const where = settings.writtenIn[one.setting];
    findings.report(one.harm === 'doubt' ? 'warning' : 'error', variableProblem(server.host, where, problem));
  }
}

function checkApiVip(
  { host }: WrittenNode,
  settings: NetworkSettings,
  nodes: readonly HostAddress[],
  findings: SharedFindings,
): void {
  const accepted: string[] = [];
  const errors = listErrors(host, 'api_vip', (entry) => {
    const read = readApiVip([...accepted, entry]);
    if ('error' in read) return read.error;
    accepted.push(entry);
    const address = read.addresses.at(-1);
    if (address === undefined) return undefined;
    const text = addressText(address);
    const owner = nodes.find((node) => addressText(node.address) === text);
    if (owner !== undefined) return apiVipOfNode({ address: text, host: owner.host });
    const clash = clashOf(networksOf(settings), address);
    return clash === undefined ? undefined : apiVipInClusterNetwork({ address: text });
  });
  findings.reportAll('error', errors);
}

function checkFamilies(node: WrittenNode, settings: NetworkSettings, findings: SharedFindings): void {
  const nodeIp = nodeIpOf(node);
  // A malformed address is reported by the address check.
  if (nodeIp === undefined || nodeIp.split(',').some((one) => isIP(one.trim()) === 0)) return;
  const missing = missingFamilies(settings, readAddresses(nodeIp));
  if (missing === '') return;
  const problem = nodeIpLacksFamily({ nodeIp, family: missing });
  findings.report('error', variableProblem(node.host, 'node_ip', problem));
}

/** The IP addresses of a node according to the inventory. DNS names are skipped: only the host can resolve them. */
function addressesOf(node: WrittenNode): readonly Network[] {
  const address = ifReadable(() => node.values.text('ansible_host')) ?? node.host.name;
  return readAddresses(nodeIpOf(node) ?? loginAndAddress(address).address);
}

function readAddresses(text: string): readonly Network[] {
  return text.split(',').flatMap((one) => (isIP(one.trim()) === 0 ? [] : (parseNetwork(one) ?? [])));
}
