import { isIPv4 } from 'node:net';
import {
  contains,
  firstOf,
  formatAddress,
  type Network,
  parseNetwork,
  withPrefix,
} from '../../../core/ip.ts';

/** The settings of k3s for the networks of pods and services. */
export type CidrSetting = 'cluster-cidr' | 'service-cidr';

/** Parses like Go's `net.ParseCIDR`: `10.42.0.0/16`, with a prefix length and without spaces. */
export function readCidr(text: string): Network | undefined {
  return /^[0-9a-fA-F.:]+\/\d+$/.test(text) ? parseNetwork(text) : undefined;
}

export function overlap(one: Network, other: Network): boolean {
  return contains(one, other) || contains(other, one);
}

/** Formats a network with its host bits cleared. */
export function cidrText(network: Network): string {
  return withPrefix(network, firstOf(network));
}

/** Networks as k3s reads them: `10.42.1.0/16` is `10.42.0.0/16`. Other strings only lose their whitespace. */
export function normalCidrs(text: string): string {
  return text
    .replaceAll(/\s/g, '')
    .split(',')
    .map((part) => {
      const network = readCidr(part);
      return network === undefined ? part : cidrText(network);
    })
    .join(',');
}

/** Addresses as k3s reads them: `fd00:0::a` is `fd00::a`. Other strings only lose their whitespace. */
export function normalAddresses(text: string): string {
  if (isIPv4(text)) return text;
  return text
    .replaceAll(/\s/g, '')
    .split(',')
    .map((part) => {
      const address = part.includes('/') ? undefined : parseNetwork(part);
      return address === undefined ? part : formatAddress(address.version, address.value);
    })
    .join(',');
}

export function resized(network: Network, prefix: number): Network {
  const other = { ...network, prefix };
  return { ...other, value: firstOf(other) };
}

/** Networks to suggest in fixes. The first of each list is the k3s default. */
const suggestedNetworks: Readonly<Record<CidrSetting, Readonly<Record<4 | 6, readonly string[]>>>> = {
  'cluster-cidr': {
    4: ['10.42.0.0/16', '10.44.0.0/16', '10.142.0.0/16', '172.28.0.0/16', '10.212.0.0/16'],
    6: ['fd00:42::/56', 'fd00:44::/56', 'fd00:142::/56'],
  },
  'service-cidr': {
    4: ['10.43.0.0/16', '10.47.0.0/16', '10.143.0.0/16', '172.31.0.0/16', '10.215.0.0/16'],
    6: ['fd00:43::/112', 'fd00:45::/112', 'fd00:143::/112'],
  },
};

/**
 * A network that overlaps none of `taken`.
 * @param prefix of the network, if the usual one is too small
 * @param preferred is taken if it is free
 */
export function freeNetwork(
  setting: CidrSetting,
  version: 4 | 6,
  taken: readonly Network[],
  { prefix = 128, preferred }: { readonly prefix?: number; readonly preferred?: Network } = {},
): Network {
  const suggested = suggestedNetworks[setting][version].flatMap((text) => parseNetwork(text) ?? []);
  const candidates = [...(preferred === undefined ? [] : [preferred]), ...suggested].map((one) =>
    resized(one, Math.min(one.prefix, prefix)),
  );
  const found = candidates.find((one) => !taken.some((other) => overlap(one, other))) ?? candidates[0];
  if (found === undefined) throw new Error(`no network for ${setting}`);
  return found;
}
