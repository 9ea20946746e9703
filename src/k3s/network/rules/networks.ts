import { contains, firstOf, formatAddress, type Network, parseNetwork, width } from '../../../core/ip.ts';
import { type CidrSetting, cidrText, freeNetwork, readCidr, resized } from './cidr.ts';
import {
  type ClusterNetworks,
  type NetworkProblem,
  type NetworkSettings,
  networksOf,
} from './network-settings.ts';
import { podNetworkProblems } from './pod-networks.ts';

/**
 * Checks the networks of a cluster with each other.
 * @param taken the networks in use on the hosts, which a suggested CIDR must avoid
 * @see in k3s: pkg/cli/server/server.go; in Kubernetes: cmd/kube-apiserver/app/options/validation.go
 */
export function networkProblems(
  settings: NetworkSettings,
  taken: readonly Network[] = [],
): readonly NetworkProblem[] {
  const written = [
    ['cluster-cidr', settings.pods],
    ['service-cidr', settings.services],
  ] as const;
  const unreadable = written.flatMap(([setting, text]) => invalidNetworks(setting, text));
  if (unreadable.length > 0) return unreadable;
  const networks = networksOf(settings);
  const surplus = [...tooMany('cluster-cidr', networks.pods), ...tooMany('service-cidr', networks.services)];
  const families = surplus.length > 0 ? surplus : familiesDiffer(settings, networks);
  if (families.length > 0) return families;
  return [
    ...written.flatMap(([setting, text]) => hostBits(setting, text)),
    ...networks.services.flatMap((network) => serviceSize(settings, network, networks)),
    ...podNetworkProblems(settings, networks, taken),
    ...dnsAddresses(settings, networks),
  ];
}

const defaultPrefix = { 'cluster-cidr': { 4: 16, 6: 56 }, 'service-cidr': { 4: 16, 6: 112 } } as const;

function invalidNetworks(setting: CidrSetting, text: string | undefined): readonly NetworkProblem[] {
  const parts = text?.split(',') ?? [];
  const wrong = parts.find((part) => readCidr(part) === undefined);
  if (wrong === undefined) return [];
  const words = (text ?? '').split(/[\s,]+/).filter((word) => word !== '');
  const intended = words.map((word) => intendedNetwork(word, defaultPrefix[setting]));
  const isKnown = intended.length > 0 && intended.every((network) => network !== undefined);
  const value = isKnown ? intended : [freeNetwork(setting, 4, [])];
  const hasBlanks = wrong.trim() !== wrong;
  return [
    {
      setting,
      harm: 'start',
      because: `has ${JSON.stringify(wrong)}, which is not a network${hasBlanks ? ': k3s allows no spaces there' : ''}`,
      cure: { value: value.map(cidrText).join(',') },
    },
  ];
}

/** The network that a string probably means: without spaces, with a prefix in place of a mask, with the usual prefix. */
function intendedNetwork(text: string, prefixes: Readonly<Record<4 | 6, number>>): Network | undefined {
  const network = parseNetwork(text);
  if (network?.sized === true) return network;
  const [address = '', size = ''] = text.trim().split('/');
  const alone = /^\d*$/.test(size) ? parseNetwork(address) : undefined;
  return alone && resized(alone, prefixes[alone.version]);
}

function hostBits(setting: CidrSetting, text: string | undefined): readonly NetworkProblem[] {
  const networks = text?.split(',').flatMap((part) => readCidr(part) ?? []) ?? [];
  if (networks.every((network) => firstOf(network) === network.value)) return [];
  const value = networks.map(cidrText).join(',');
  return [{ setting, harm: 'doubt', because: `is ${text}, which k3s reads as ${value}`, cure: { value } }];
}

function tooMany(setting: CidrSetting, networks: readonly Network[]): readonly NetworkProblem[] {
  const firsts = ([4, 6] as const).flatMap(
    (version) => networks.find((network) => network.version === version) ?? [],
  );
  if (firsts.length === networks.length) return [];
  const value = networks.filter((network) => firsts.includes(network)).map(cidrText);
  return [
    {
      setting,
      harm: 'start',
      because: `is ${networks.map(cidrText).join(',')}, but there can be only one IPv4 and one IPv6 network`,
      cure: { value: value.join(',') },
    },
  ];
}

/**
 * The nodes compare the families of both networks. The API server announces its own address in the Service `kubernetes`, which has the
 * first family of the services.
 * @see in k3s: pkg/agent/run.go
 */
function familiesDiffer(
  { pods: written, family }: NetworkSettings,
  { pods, services }: ClusterNetworks,
): readonly NetworkProblem[] {
  const chosen = (written === undefined ? services : pods).map(({ version }) => version);
  const desired = family === undefined ? chosen : [family, ...chosen.filter((version) => version !== family)];
  const cidrs = { 'cluster-cidr': pods, 'service-cidr': services } as const;
  return (['cluster-cidr', 'service-cidr'] as const).flatMap((setting): readonly NetworkProblem[] => {
    const actual = cidrs[setting];
    if (actual.map(({ version }) => version).join() === desired.join()) return [];
    const value = desired.map(
      (version) => actual.find((one) => one.version === version) ?? freeNetwork(setting, version, []),
    );
    return [
      {
        setting,
        harm: 'start',
        because: `has ${familiesOf(actual)}, but needs ${familiesOf(desired.map((version) => ({ version })))}: pods and services need the same IP families, in the order of the servers' addresses`,
        cure: { value: value.map(cidrText).join(',') },
      },
    ];
  });
}

const familyName = { 4: 'IPv4', 6: 'IPv6' } as const;

/** `IPv4 and IPv6`, in their order. */
export function familiesOf(networks: readonly Pick<Network, 'version'>[]): string {
  return [...new Set(networks.map(({ version }) => familyName[version]))].join(' and ');
}

function serviceSize(
  { dns, hasBitmap }: NetworkSettings,
  network: Network,
  { services }: ClusterNetworks,
): readonly NetworkProblem[] {
  const bits = width(network.version);
  // The API needs eight addresses; the tenth is the default for DNS.
  const smallest = bits - (dns === undefined ? 4 : 3);
  const largest = hasBitmap ? bits - 20 : network.version === 6 ? 64 : 0;
  const isSmall = network.prefix > smallest;
  if (!isSmall && network.prefix >= largest) return [];
  const better = resized(network, defaultPrefix['service-cidr'][network.version]);
  return [
    {
      setting: 'service-cidr',
      harm: 'start',
      because: isSmall
        ? `is ${cidrText(network)}, which is too small: k3s needs at least a /${smallest}`
        : `is ${cidrText(network)}, which is too large: k3s takes at most a /${largest}`,
      cure: { value: services.map((one) => cidrText(one === network ? better : one)).join(',') },
    },
  ];
}

function dnsAddresses(
  { dns, hasCoreDns }: NetworkSettings,
  { services }: ClusterNetworks,
): readonly NetworkProblem[] {
  const [first] = services;
  const value = services.map((one) => formatAddress(one.version, firstOf(one) + 10n)).join(',');
  return (dns?.split(',') ?? []).flatMap((text): readonly NetworkProblem[] => {
    const problem = (harm: NetworkProblem['harm'], because: string): readonly NetworkProblem[] => [
      { setting: 'cluster-dns', harm, because, cure: { value } },
    ];
    const address = /^[0-9a-fA-F.:]+$/.test(text) ? parseNetwork(text) : undefined;
    if (address === undefined)
      return problem('start', `has ${JSON.stringify(text)}, which is not an address`);
    if (!hasCoreDns || first === undefined) return [];
    if (!services.some((network) => contains(network, address)))
      return problem(
        'cluster',
        `is ${text}, which is outside the service network ${services.map(cidrText).join(',')}, so CoreDNS cannot use it`,
      );
    return address.version === first.version && address.value === firstOf(first) + 1n
      ? problem('cluster', `is ${text}, which is the address of the kubernetes Service`)
      : [];
  });
}
