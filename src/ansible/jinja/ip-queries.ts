import {
  contains,
  firstOf,
  formatAddress,
  maskOf,
  type Network,
  parseNetwork,
  sizeOf,
  withPrefix,
} from '../../core/ip.ts';
import { TemplateError } from './error.ts';
import { toText } from './python-text.ts';
import { isNumber, numberOf } from './value.ts';

const LOOPBACK = ['127.0.0.0/8', '::1/128'];
const LINK_LOCAL = ['169.254.0.0/16', 'fe80::/10'];
const MULTICAST = ['224.0.0.0/4', 'ff00::/8'];
const RESERVED = ['0.0.0.0/8', '240.0.0.0/4', '192.0.2.0/24'];
/** The private ranges of netaddr, which include shared and link-local ones. */
const PRIVATE = [
  ...['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.0.0.0/24', '192.168.0.0/16'],
  ...['198.18.0.0/15', '239.0.0.0/8', 'fc00::/7', ...LINK_LOCAL],
];

function isIn(network: Network, ranges: readonly string[]): boolean {
  return ranges.some((range) => contains(needNetwork(range), network));
}

/** `null` (None in Ansible) if a query does not apply to the address, `false` if it has no result. */
type QueryResult = string | number | boolean | null;
type Query = (network: Network, text: string) => QueryResult;

/** Whether this is the network address rather than a host address. */
function isNetworkAddress(network: Network): boolean {
  return network.sized && sizeOf(network) > 2n && network.value === firstOf(network);
}

/** Like `isNetworkAddress`, but also true for a network of two addresses. */
function denotesNetwork(network: Network): boolean {
  return network.sized && sizeOf(network) > 1n && network.value === firstOf(network);
}

function usable(network: Network, compute: (first: bigint, last: bigint) => string | null): string | null {
  if (!network.sized) throw new TemplateError('failed', 'Not a network address');
  const size = sizeOf(network);
  if (size === 1n) return null;
  const first = firstOf(network);
  return size === 2n ? compute(first, first + 1n) : compute(first + 1n, first + size - 2n);
}

/** The next or previous address, if it is a usable host address. */
function neighbour(step: bigint): Query {
  return (network) => {
    const value = network.value + step;
    return usable(network, (first, last) =>
      value >= first && value <= last ? address(network, value) : null,
    );
  };
}

export function address(network: Network, value = network.value): string {
  return formatAddress(network.version, value);
}

/** The text of an address or network that is in one of the ranges. */
function within(ranges: readonly string[]): Query {
  return (network, text) => (isIn(network, ranges) ? text : null);
}

/** Restricts a query to host addresses with a prefix length. */
function ofHost(compute: Query): Query {
  return (network, text) =>
    !network.sized || sizeOf(network) === 1n || isNetworkAddress(network) ? null : compute(network, text);
}

/** The queries of `ipaddr`. A key lists all names of a query. */
const QUERIES: Readonly<Record<string, Query>> = {
  '': (network) => (network.sized ? withPrefix(network) : address(network)),
  bool: () => true,
  'address ip': (network) => (network.version === 4 && isNetworkAddress(network) ? null : address(network)),
  host: (network) => (isNetworkAddress(network) ? null : withPrefix(network)),
  'host/prefix address/prefix gateway gw': (network) =>
    isNetworkAddress(network) ? false : withPrefix(network),
  'ip/prefix': ofHost((network) => withPrefix(network)),
  ip_netmask: ofHost((network) => `${address(network)} ${address(network, maskOf(network))}`),
  'network network_id': (network) => address(network, firstOf(network)),
  net: (network) => (denotesNetwork(network) ? withPrefix(network) : null),
  'network/prefix subnet': (network) => withPrefix(network, firstOf(network)),
  cidr: (network) => withPrefix(network),
  netmask: (network) => address(network, maskOf(network)),
  network_netmask: (network) => `${address(network, firstOf(network))} ${address(network, maskOf(network))}`,
  network_wildcard: (network) =>
    `${address(network, firstOf(network))} ${address(network, sizeOf(network) - 1n)}`,
  'hostmask wildcard': (network) => address(network, sizeOf(network) - 1n),
  prefix: (network) => network.prefix,
  broadcast: (network) =>
    sizeOf(network) > 2n ? address(network, firstOf(network) + sizeOf(network) - 1n) : null,
  size: (network) => Number(sizeOf(network)),
  version: (network) => network.version,
  type: (network) => (denotesNetwork(network) ? 'network' : 'address'),
  first_usable: (network) => usable(network, (first) => address(network, first)),
  last_usable: (network) => usable(network, (_first, last) => address(network, last)),
  range_usable: (network) =>
    usable(network, (first, last) => `${address(network, first)}-${address(network, last)}`),
  next_usable: neighbour(1n),
  previous_usable: neighbour(-1n),
  peer: (network) => {
    if (!network.sized) throw new TemplateError('failed', 'Not a network address');
    const size = sizeOf(network);
    const place = network.value - firstOf(network);
    // In a network of 4 addresses, the first and the last are not for hosts.
    if (size === 2n || (size === 4n && (place === 1n || place === 2n)))
      return address(network, firstOf(network) + size - 1n - place);
    throw new TemplateError('failed', 'Not a point-to-point network');
  },
  revdns: (network) =>
    network.version === 4
      ? `${address(network).split('.').reverse().join('.')}.in-addr.arpa.`
      : `${[...network.value.toString(16).padStart(32, '0')].reverse().join('.')}.ip6.arpa.`,
  int: ({ sized, value, prefix }) => {
    if (sized) return `${value}/${prefix}`;
    return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : String(value);
  },
  wrap: bracketed,
  private: within(PRIVATE),
  public: (network, text) =>
    isIn(network, [...PRIVATE, ...LOOPBACK, ...LINK_LOCAL, ...MULTICAST, ...RESERVED]) ||
    (network.version === 4 && isNetworkAddress(network))
      ? null
      : text,
  unicast: (network, text) => (isIn(network, MULTICAST) ? null : text),
  multicast: within(MULTICAST),
  loopback: within(LOOPBACK),
  'link-local': within(LINK_LOCAL),
  '6to4': (network) => {
    if (network.version === 6) return isIn(network, ['2002::/16']) ? withPrefix(network) : false;
    if (isNetworkAddress(network) || isIn(network, [...LOOPBACK, ...MULTICAST, ...RESERVED])) return false;
    const hex = network.value.toString(16).padStart(8, '0');
    return `2002:${hex.slice(0, 4)}:${hex.slice(4)}::1/48`;
  },
  'ipv4 v4': (network, text) => {
    if (network.version === 4) return text;
    const isMapped = network.value >> 32n === 0xffffn || network.value >> 32n === 0n;
    return isMapped && network.prefix >= 96
      ? `${formatAddress(4, network.value & 0xffffffffn)}/${network.prefix - 96}`
      : false;
  },
  'ipv6 v6': (network, text) =>
    network.version === 6
      ? text
      : `${formatAddress(6, (0xffffn << 32n) | network.value)}/${network.prefix + 96}`,
};

export function bracketed(network: Network, text: string): string {
  if (network.version === 4) return text;
  const [host = '', size] = text.replace(/^\[([^\]]*)\]/, '$1').split('/');
  return `[${host}]${size === undefined ? '' : `/${size}`}`;
}

export function queryAddress(value: unknown, query: unknown, version: 4 | 6 | undefined): QueryResult {
  const text = addressText(value);
  const network = parseNetwork(text);
  if (network === undefined || (version !== undefined && network.version !== version)) return false;
  const queryText = toText(query ?? '');
  const compute = Object.entries(QUERIES).find(([names]) => names.split(' ').includes(queryText))?.[1];
  if (compute !== undefined) return compute(network, text);
  if (/^-?\d+$/.test(queryText)) return nth(network, BigInt(queryText));
  const outer = parseNetwork(queryText);
  if (outer === undefined) throw new TemplateError('failed', `ipaddr has no query "${queryText}"`);
  return contains(outer, network) ? text : null;
}

/** The text of an address, which may be written as a number. */
export function addressText(value: unknown): string {
  const text = typeof value === 'string' ? value.trim() : isNumber(value) ? String(numberOf(value)) : '';
  if (!/^\d+$/.test(text)) return text;
  const number = BigInt(text);
  return number >= 1n << 128n ? '' : formatAddress(number < 1n << 32n ? 4 : 6, number);
}

/** Resolves an index, counting from the end if it is negative; `undefined` if it is out of range. */
export function indexIn(index: number | bigint, count: bigint): bigint | undefined {
  const whole = typeof index === 'bigint' ? index : BigInt(Math.trunc(index));
  const place = whole < 0n ? count + whole : whole;
  return place < 0n || place >= count ? undefined : place;
}

/** The address with this index; `false` if it is outside of the network. */
function nth(network: Network, index: bigint): QueryResult {
  // A single address is the whole network.
  if (sizeOf(network) === 1n) return network.sized ? withPrefix(network) : address(network);
  const place = indexIn(index, sizeOf(network));
  return place === undefined ? false : withPrefix(network, firstOf(network) + place);
}

export function needNetwork(value: unknown): Network {
  const network = parseNetwork(toText(value));
  if (network !== undefined) return network;
  throw new TemplateError('failed', `"${toText(value)}" is not an address or network`);
}
