import { firstOf, formatAddress, type Network, parseNetwork, sizeOf } from '../../../../core/ip.ts';

/** Addresses from `first` to `last`, both included. */
export interface AddressRange {
  readonly version: 4 | 6;
  readonly first: bigint;
  readonly last: bigint;
}

/** Reads `192.168.1.80-192.168.1.99`, `192.168.1.80-99`, `192.168.1.64/27` and `192.168.1.80`. */
export function addressRange(text: string): AddressRange | undefined {
  const [from = '', to, ...rest] = text.split('-').map((part) => part.trim());
  const start = parseNetwork(from);
  if (start === undefined || rest.length > 0) return undefined;
  if (to === undefined) return rangeOf(start);
  const end = parseNetwork(/^\d+$/.test(to) ? from.replace(/\d+$/, to) : to);
  if (end === undefined || start.sized || end.sized) return undefined;
  if (end.version !== start.version || end.value < start.value) return undefined;
  return { version: start.version, first: start.value, last: end.value };
}

/** Formats a range in MetalLB's syntax. */
export function rangeText({ version, first, last }: AddressRange): string {
  const from = formatAddress(version, first);
  return first === last ? `${from}/${version === 4 ? 32 : 128}` : `${from}-${formatAddress(version, last)}`;
}

export function isWithin(inner: AddressRange, outer: AddressRange): boolean {
  return inner.version === outer.version && outer.first <= inner.first && inner.last <= outer.last;
}

export function rangesOverlap(one: AddressRange, other: AddressRange): boolean {
  return one.version === other.version && one.first <= other.last && other.first <= one.last;
}

export function rangeOf(network: Network): AddressRange {
  const first = firstOf(network);
  return { version: network.version, first, last: first + sizeOf(network) - 1n };
}
