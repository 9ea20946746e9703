import { isIPv4, isIPv6 } from 'node:net';

/** An IP address with an optional prefix length. */
export interface Network {
  readonly version: 4 | 6;
  readonly value: bigint;
  readonly prefix: number;
  /** Whether the input had a prefix length or netmask. */
  readonly sized: boolean;
}

export function width(version: 4 | 6): number {
  return version === 4 ? 32 : 128;
}

/** The canonical text of an IPv6 address, as in RFC 5952, which the URL parser follows. */
function canonical(address: string): string {
  return new URL(`http://[${address}]`).hostname.slice(1, -1);
}

function parseAddress(text: string): { version: 4 | 6; value: bigint } | undefined {
  if (isIPv4(text)) {
    return { version: 4, value: text.split('.').reduce((sum, part) => sum * 256n + BigInt(part), 0n) };
  }
  if (!isIPv6(text) || text.includes('%')) return undefined;
  const [left = [], right = []] = canonical(text)
    .split('::')
    .map((half) => half.split(':').filter((part) => part !== ''));
  const middle = Array.from({ length: 8 - left.length - right.length }, () => '0');
  const value = [...left, ...middle, ...right].reduce((sum, part) => sum * 65536n + BigInt(`0x${part}`), 0n);
  return { version: 6, value };
}

/** Reads `10.0.0.1`, `10.0.0.0/24`, `10.0.0.0/255.255.255.0`, `fd00::1/64`; `undefined` for anything else. */
export function parseNetwork(text: string): Network | undefined {
  const [host = '', size, ...rest] = text
    .trim()
    .replace(/^\[([^\]]*)\]/, '$1')
    .split('/');
  const address = rest.length > 0 ? undefined : parseAddress(host);
  if (address === undefined) return undefined;
  const bits = width(address.version);
  if (size === undefined) return { ...address, prefix: bits, sized: false };
  if (/^\d+$/.test(size) && Number(size) <= bits) return { ...address, prefix: Number(size), sized: true };
  const mask = parseAddress(size);
  if (mask === undefined || mask.version !== address.version) return undefined;
  const ones = mask.value.toString(2).padStart(bits, '0');
  if (!/^1*0*$/.test(ones)) return undefined;
  return { ...address, prefix: ones.replaceAll('0', '').length, sized: true };
}

/** The canonical text of an address. */
export function formatAddress(version: 4 | 6, value: bigint): string {
  if (version === 4) return [24n, 16n, 8n, 0n].map((shift) => String((value >> shift) & 255n)).join('.');
  // An IPv4-mapped address keeps its dotted form.
  if (value >> 32n === 0xffffn) return `::ffff:${formatAddress(4, value & 0xffffffffn)}`;
  return canonical(
    value
      .toString(16)
      .padStart(32, '0')
      .replace(/.{4}(?=.)/g, '$&:'),
  );
}

export function maskOf(network: Network): bigint {
  return (1n << BigInt(width(network.version))) - sizeOf(network);
}

export function sizeOf(network: Network): bigint {
  return 1n << BigInt(width(network.version) - network.prefix);
}

export function firstOf(network: Network): bigint {
  return network.value & maskOf(network);
}

export function withPrefix(network: Network, value = network.value): string {
  return `${formatAddress(network.version, value)}/${network.prefix}`;
}

export function contains(outer: Network, inner: Network): boolean {
  if (outer.version !== inner.version || outer.prefix > inner.prefix) return false;
  return (inner.value & maskOf(outer)) === firstOf(outer);
}
