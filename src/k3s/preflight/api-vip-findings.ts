import { firstOf, type Network, parseNetwork, sizeOf } from '../../core/ip.ts';
import { carrierOf } from '../api-vip/carrier.ts';
import { hasVirtualAddress } from '../api-vip/keepalived-files.ts';
import { otherApiVip, readApiVip } from '../rules/api-vip.ts';
import { cidrText, normalAddresses } from '../rules/cidr.ts';
import { networksOf } from '../rules/network-settings.ts';
import { addressText, clashOf } from '../rules/node-addresses.ts';
import { error, type Found, type PreflightHost, warning } from './finding.ts';

/** Virtual addresses that the servers cannot share. Errors also on a running cluster: `fleet up` would restart its servers in vain. */
export function apiVipFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const servers = hosts.filter(({ role }) => role === 'server');
  const [first] = servers;
  const texts = first?.apiVip ?? [];
  if (first === undefined || texts.length === 0) return [];
  const found = (evidence: string): Found => error('api-vip', first.host, evidence, otherApiVip);
  const read = readApiVip(texts);
  if ('fault' in read) return [found(read.fault)];
  const { addresses } = read;
  const problems = addresses.flatMap((address) => {
    const problem = ofCluster(address, hosts) ?? takenBy(address, hosts, servers);
    return problem === undefined ? [] : [found(`api_vip: ${addressText(address)} ${problem}`)];
  });
  return [
    ...problems,
    ...(problems.length > 0
      ? []
      : servers.flatMap((server) => addresses.flatMap((one) => network(server, one)))),
    ...servers.flatMap(ability),
  ];
}

/** An address that the cluster uses for something else. */
function ofCluster(address: Network, hosts: readonly PreflightHost[]): string | undefined {
  const text = addressText(address);
  const settings = hosts.find(({ networks }) => networks !== undefined)?.networks;
  const clash = settings && clashOf(networksOf(settings), address);
  if (clash !== undefined)
    return `is in the network of the ${clash.setting === 'cluster-cidr' ? 'pods' : 'services'} (${cidrText(clash.network)})`;
  const owner = hosts.find(
    ({ address: written, nodeIps = [], facts }) =>
      [written ?? '', ...nodeIps].some((one) => normalAddresses(one) === text) ||
      facts.addresses.some((one) => one.address === text && one.prefixLength < 32),
  );
  return owner === undefined ? undefined : `is the own address of ${owner.host}`;
}

/** An address that a machine outside of the cluster answers at. */
function takenBy(
  address: Network,
  hosts: readonly PreflightHost[],
  servers: readonly PreflightHost[],
): string | undefined {
  const text = addressText(address);
  const answers = servers.map(({ vip }) => vip?.answering.get(text));
  const stranger = answers.find((one) => one !== undefined && one !== 'own');
  const isOurs = hosts.some(
    ({ facts }) => stranger !== undefined && [...facts.macs.values()].includes(stranger),
  );
  if (stranger === undefined || isOurs || answers.includes('own')) return undefined;
  // A server that fleet was not to ask, or could not, may have it.
  const isShared = servers.some(({ vip }) => hasVirtualAddress(vip?.service.config, text));
  if (isShared && servers.length < (servers[0]?.serverCount ?? 0)) return undefined;
  return `is taken by another machine (${stranger})`;
}

/** Whether a server has a network that the address belongs to. */
function network({ host, vip }: PreflightHost, address: Network): readonly Found[] {
  if (vip === undefined) return [];
  const text = addressText(address);
  const carrier = carrierOf(text, vip.network.addresses, '');
  const own = carrier && parseNetwork(`${carrier.address}/${carrier.prefix}`);
  if (own === undefined) {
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
  const isFirst = address.value === firstOf(own);
  const isLast = address.version === 4 && address.value === firstOf(own) + sizeOf(own) - 1n;
  if (own.prefix >= (own.version === 4 ? 31 : 127) || (!isFirst && !isLast)) return [];
  const what = isLast ? 'broadcast address' : own.version === 4 ? 'address' : 'address of all routers';
  return [
    error('api-vip', host, `api_vip: ${text} is the ${what} of the network ${cidrText(own)}`, otherApiVip),
  ];
}

/** Whether a server can run keepalived, and serves its API at the address. */
function ability({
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
  const hasOther = apiVip.some((address) => vip.network.kubeVip.includes(normalAddresses(address)));
  if (hasOther) return found;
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
        'fleet up installs it from the package sources of the host: make sure that they have it, or install it before.',
      ),
    );
  return found;
}
