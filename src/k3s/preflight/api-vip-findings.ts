import { firstOf, type Network, parseNetwork, sizeOf } from '../../core/ip.ts';
import { hasVirtualAddress } from '../api-vip/keepalived-files.ts';
import { vipSourceAddress } from '../api-vip/source-address.ts';
import { readApiVip } from '../rules/api-vip.ts';
import { apiVipFix } from '../rules/api-vip-fix.ts';
import { cidrText, normalAddresses } from '../rules/cidr.ts';
import { networksOf } from '../rules/network-settings.ts';
import { addressText, clashOf } from '../rules/node-addresses.ts';
import { error, type Found, type PreflightHost, warning } from './finding.ts';

/**
 * Virtual IPs that the servers cannot share. These are errors even on a running cluster: `fleet up` would restart its servers for nothing.
 */
export function apiVipFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const servers = hosts.filter(({ role }) => role === 'server');
  const [first] = servers;
  const texts = first?.apiVip ?? [];
  if (first === undefined || texts.length === 0) return [];
  const found = (evidence: string): Found => error('api-vip', first.host, evidence, apiVipFix);
  const read = readApiVip(texts);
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
}

/** The conflict, if the cluster already uses the address. */
function clusterConflict(address: Network, hosts: readonly PreflightHost[]): string | undefined {
  const text = addressText(address);
  const settings = hosts.find(({ networks }) => networks !== undefined)?.networks;
  const clash = settings && clashOf(networksOf(settings), address);
  if (clash !== undefined)
    return `is in the ${clash.setting === 'cluster-cidr' ? 'pod' : 'service'} network (${cidrText(clash.network)})`;
  const owner = hosts.find(
    ({ address: written, nodeIps = [], facts }) =>
      [written ?? '', ...nodeIps].some((one) => normalAddresses(one) === text) ||
      facts.addresses.some((one) => one.address === text && one.prefixLength < 32),
  );
  return owner === undefined ? undefined : `is already the address of ${owner.host}`;
}

/** The conflict, if a machine outside the cluster answers at the address. */
function externalConflict(
  address: Network,
  hosts: readonly PreflightHost[],
  servers: readonly PreflightHost[],
): string | undefined {
  const text = addressText(address);
  const responders = servers.map(({ vip }) => vip?.answering.get(text));
  const foreignMac = responders.find((one) => one !== undefined && one !== 'own');
  const isOurs = hosts.some(
    ({ facts }) => foreignMac !== undefined && [...facts.macs.values()].includes(foreignMac),
  );
  if (foreignMac === undefined || isOurs || responders.includes('own')) return undefined;
  // A server that was excluded from the run, or is unreachable, may hold the virtual IP.
  const isShared = servers.some(({ vip }) => hasVirtualAddress(vip?.service.config, text));
  if (isShared && servers.length < (servers[0]?.serverCount ?? 0)) return undefined;
  return `is taken by another machine (${foreignMac})`;
}

/** Checks that the address is a usable host address in a subnet of the server. */
function subnetFindings({ host, vip }: PreflightHost, address: Network): readonly Found[] {
  if (vip === undefined) return [];
  const text = addressText(address);
  const carrier = vipSourceAddress(text, vip.network.addresses, '');
  const subnet = carrier && parseNetwork(`${carrier.address}/${carrier.prefix}`);
  if (subnet === undefined) {
    const has = vip.network.addresses.map((one) => `${one.address}/${one.prefix}`).join(', ');
    return [
      error(
        'api-vip',
        host,
        `api_vip: ${text} is in none of its networks (${has || 'it has none'})`,
        'Set api_vip to a free address in a network that all servers share. In clouds without such a network, use a load balancer and api_endpoint.',
      ),
    ];
  }
  const isFirst = address.value === firstOf(subnet);
  const isLast = address.version === 4 && address.value === firstOf(subnet) + sizeOf(subnet) - 1n;
  if (subnet.prefix >= (subnet.version === 4 ? 31 : 127) || (!isFirst && !isLast)) return [];
  const what = isLast
    ? 'broadcast address'
    : subnet.version === 4
      ? 'address'
      : 'subnet-router anycast address';
  return [
    error('api-vip', host, `api_vip: ${text} is the ${what} of the network ${cidrText(subnet)}`, apiVipFix),
  ];
}

/** Checks that a server can run keepalived, and serves its API at the address. */
function keepalivedFindings({
  host,
  facts,
  vip,
  apiVip = [],
  bindAddress,
  isReadOnly,
  isOffline,
}: PreflightHost): readonly Found[] {
  if (vip === undefined) return [];
  const found: Found[] = [];
  if (bindAddress !== undefined && !['0.0.0.0', '::'].includes(bindAddress))
    found.push(
      error(
        'api-vip',
        host,
        `its k3s serves the API only at ${bindAddress} (bind-address), and not at api_vip`,
        'Remove bind-address from its configuration, or api_vip.',
      ),
    );
  const hasKubeVip = apiVip.some((address) => vip.network.kubeVip.includes(normalAddresses(address)));
  if (hasKubeVip) return found;
  if (vip.service.init !== 'systemd')
    found.push(
      error(
        'api-vip',
        host,
        'api_vip needs systemd, which the host does not run',
        'Use servers with systemd, or a load balancer and api_endpoint.',
      ),
    );
  else if (vip.service.program === '' && (facts.packageManager === undefined || isReadOnly === true))
    found.push(
      error(
        'api-vip',
        host,
        'api_vip needs keepalived, which is missing and which fleet cannot install here',
        isReadOnly === true
          ? 'Run transactional-update pkg install keepalived, and reboot.'
          : 'Install keepalived by hand.',
      ),
    );
  else if (vip.service.program === '' && isOffline === true)
    found.push(
      warning(
        'api-vip',
        host,
        'api_vip needs keepalived, which is missing and not in airgap_dir',
        'fleet up installs it from the package repositories of the host: make sure that they have it, or install it first.',
      ),
    );
  return found;
}
