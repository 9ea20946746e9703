import { firstOf, type Network, parseNetwork, sizeOf } from '../../core/ip.ts';
import { vipResponders } from '../api-vip/facts/api-vip.ts';
import { type VipNetwork, vipNetwork } from '../api-vip/facts/vip-network.ts';
import { hasVirtualAddress } from '../api-vip/keepalived-files.ts';
import { vipSourceAddress } from '../api-vip/source-address.ts';
import { type VipService, vipService, vipUnneeded } from '../facts/keepalived.ts';
import { readOnlySystem } from '../facts/preflight.ts';
import { virtualAddresses } from '../inventory/server-addresses.ts';
import { readApiVip } from '../network/rules/api-vip.ts';
import { cidrText, normalAddresses } from '../network/rules/cidr.ts';
import { networksOf } from '../network/rules/network-settings.ts';
import { addressText, clashOf } from '../network/rules/node-addresses.ts';
import { writtenAddresses } from '../node/node-owner.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { apiVipFix } from '../rules/api-vip-fix.ts';
import { networkSettingsOf } from './address-findings.ts';
import type { CheckQueries } from './check-query.ts';
import { type CheckedHost, configQueries } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, type Problem, warning } from './finding.ts';

const hasVip = ({ cluster }: K3sNodeView): boolean => virtualAddresses(cluster).length > 0;

export const vipQueries = {
  vipService: (node) => (hasVip(node) ? vipService : vipUnneeded),
  vipNetwork: (node) => (hasVip(node) ? vipNetwork : vipUnneeded),
  vipAnswering: (node) =>
    hasVip(node) ? vipResponders(virtualAddresses(node.cluster).map(normalAddresses)) : vipUnneeded,
} satisfies CheckQueries;

interface VipFacts {
  readonly service: VipService;
  readonly network: VipNetwork;
  /** See `vipResponders`. */
  readonly answering: ReadonlyMap<string, string>;
}

/** `undefined` without virtual IPs, or if a query has no result. */
export function vipOf(host: CheckedHost<typeof vipQueries>): VipFacts | undefined {
  const { vipService: service, vipNetwork: network, vipAnswering: answering } = host;
  return service && network && answering && { service, network, answering };
}

const queries = { ...configQueries, ...vipQueries, isReadOnly: readOnlySystem };

type VipHost = CheckedHost<typeof queries>;

/**
 * Virtual IPs that the servers cannot share. These are errors even on a running cluster: `fleet up` would restart its servers for nothing.
 */
export const apiVipCheck = defineCheck({
  name: 'api-vip',
  seen: 'The servers cannot share the address in `api_vip`: another machine has it, it is the address of a node, it is in the pod or service network, a server has no network that it belongs to, or the k3s of a server serves its API only at another address (`bind-address`). Or a server has neither keepalived nor a way to install it.',
  why: 'The virtual IP moves to a running server, whose network card then answers for it. That works only in a network that all servers are directly connected to, and for an address that nobody else uses.',
  fix: 'Choose a free address in the network of the servers, outside the DHCP range. Many clouds ignore addresses that they have not assigned: use their load balancer there, and `api_endpoint`.',
  onRunningNode: 'error',
  queries,
  judgeAll(hosts) {
    const servers = hosts.filter(({ role }) => role === 'server');
    const [first] = servers;
    if (first === undefined || !hasVip(first.node)) return [];
    const found = (evidence: string): Problem => error(first.host, evidence, apiVipFix);
    const read = readApiVip(virtualAddresses(first.node.cluster));
    if ('error' in read) return [found(read.error.message)];
    const { addresses } = read;
    const problems = addresses.flatMap((address) => {
      const problem = clusterConflict(address, hosts) ?? externalConflict(address, hosts, servers);
      return problem === undefined ? [] : [found(`api_vip: ${addressText(address)} ${problem}`)];
    });
    return [
      ...problems,
      ...(problems.length > 0
        ? []
        : servers.flatMap((server) => addresses.flatMap((one) => subnetFindings(server, one)))),
      ...servers.flatMap(keepalivedFindings),
    ];
  },
});

/** The conflict, if the cluster already uses the address. */
function clusterConflict(address: Network, hosts: readonly VipHost[]): string | undefined {
  const text = addressText(address);
  const clash = hosts[0] && clashOf(networksOf(networkSettingsOf(hosts[0])), address);
  if (clash !== undefined)
    return `is in the ${clash.setting === 'cluster-cidr' ? 'pod' : 'service'} network (${cidrText(clash.network)})`;
  const owner = hosts.find(
    ({ inventoryHost, fleet, facts }) =>
      writtenAddresses(inventoryHost, fleet).includes(text) ||
      facts.addresses.some((one) => one.address === text && one.prefixLength < 32),
  );
  return owner === undefined ? undefined : `is already the address of ${owner.host}`;
}

/** The conflict, if a machine outside the cluster answers at the address. */
function externalConflict(
  address: Network,
  hosts: readonly VipHost[],
  servers: readonly VipHost[],
): string | undefined {
  const text = addressText(address);
  const responders = servers.map((server) => vipOf(server)?.answering.get(text));
  const foreignMac = responders.find((one) => one !== undefined && one !== 'own');
  const isOurs = hosts.some(
    ({ facts }) => foreignMac !== undefined && [...facts.macs.values()].includes(foreignMac),
  );
  if (foreignMac === undefined || isOurs || responders.includes('own')) return undefined;
  // A server that was excluded from the run, or is unreachable, may hold the virtual IP.
  const isShared = servers.some((server) => hasVirtualAddress(vipOf(server)?.service.config, text));
  if (isShared && servers.length < (servers[0]?.node.servers.length ?? 0)) return undefined;
  return `is taken by another machine (${foreignMac})`;
}

/** Checks that the address is a usable host address in a subnet of the server. */
function subnetFindings(server: VipHost, address: Network): readonly Problem[] {
  const { host } = server;
  const vip = vipOf(server);
  if (vip === undefined) return [];
  const text = addressText(address);
  const carrier = vipSourceAddress(text, vip.network.addresses, '');
  const subnet = carrier && parseNetwork(`${carrier.address}/${carrier.prefix}`);
  if (subnet === undefined) {
    const has = vip.network.addresses.map((one) => `${one.address}/${one.prefix}`).join(', ');
    const evidence = `api_vip: ${text} is in none of its networks (${has || 'it has none'})`;
    const fix =
      'Set api_vip to a free address in a network that all servers share. In clouds without such a network, use a load balancer and api_endpoint.';
    return [error(host, evidence, fix)];
  }
  const isFirst = address.value === firstOf(subnet);
  const isLast = address.version === 4 && address.value === firstOf(subnet) + sizeOf(subnet) - 1n;
  if (subnet.prefix >= (subnet.version === 4 ? 31 : 127) || (!isFirst && !isLast)) return [];
  const what = isLast
    ? 'broadcast address'
    : subnet.version === 4
      ? 'address'
      : 'subnet-router anycast address';
  return [error(host, `api_vip: ${text} is the ${what} of the network ${cidrText(subnet)}`, apiVipFix)];
}

/** Checks that a server can run keepalived, and serves its API at the address. */
function keepalivedFindings(server: VipHost): readonly Problem[] {
  const { host, node, facts, isReadOnly } = server;
  const vip = vipOf(server);
  const bindAddress = k3sSetting(node, 'bind-address');
  if (vip === undefined) return [];
  const found: Problem[] = [];
  if (bindAddress !== undefined && !['0.0.0.0', '::'].includes(bindAddress))
    found.push(
      error(
        host,
        `its k3s serves the API only at ${bindAddress} (bind-address), and not at api_vip`,
        'Remove bind-address from its configuration, or api_vip.',
      ),
    );
  const hasKubeVip = virtualAddresses(node.cluster).some((address) =>
    vip.network.kubeVip.includes(normalAddresses(address)),
  );
  if (hasKubeVip) return found;
  if (vip.service.init !== 'systemd')
    found.push(
      error(
        host,
        'api_vip needs systemd, which the host does not run',
        'Use servers with systemd, or a load balancer and api_endpoint.',
      ),
    );
  else if (vip.service.program === '' && (facts.packageManager === undefined || isReadOnly === true))
    found.push(
      error(
        host,
        'api_vip needs keepalived, which is missing and which fleet cannot install here',
        isReadOnly === true
          ? 'Run transactional-update pkg install keepalived, and reboot.'
          : 'Install keepalived by hand.',
      ),
    );
  else if (vip.service.program === '' && node.settings.airgapDir !== undefined)
    found.push(
      warning(
        host,
        'api_vip needs keepalived, which is missing and not in airgap_dir',
        'fleet up installs it from the package repositories of the host: make sure that they have it, or install it first.',
      ),
    );
  return found;
}
