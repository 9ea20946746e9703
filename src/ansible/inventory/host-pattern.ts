import { inventoryLimits } from './inventory-limits.ts';

/** The host names of one inventory entry, with its port if it has one. */
export interface ExpandedHosts {
  readonly names: readonly string[];
  readonly port?: number;
}

export class HostRangeError extends Error {
  override readonly name = 'HostRangeError';
}

/** Counts the hosts of an entry without expanding it. @throws HostRangeError for an invalid range */
export function countHosts(pattern: string): number {
  const host = splitPort(pattern)?.host ?? pattern;
  return host.includes('[') ? countOf(partsOf(host)) : 1;
}

/**
 * Expands `node[01:20]`, `db[a:f]`, `n[1:9:2].[x:y].example`, `10.0.0.1:2222` and `[fd00::1]:22` as Ansible does.
 * @throws HostRangeError for an invalid range
 */
export function expandHostPattern(pattern: string): ExpandedHosts {
  const { host, port } = splitPort(pattern) ?? { host: pattern, port: undefined };
  const names = host.includes('[') ? expandRanges(host) : [host];
  return port === undefined ? { names } : { names, port };
}

const NUMERIC = String.raw`\[(?:[0-9]+:[0-9]+)(?::[0-9]+)?\]`;
const HEXADECIMAL = String.raw`\[(?:[0-9a-f]+:[0-9a-f]+)(?::[0-9]+)?\]`;
const ALPHANUMERIC = String.raw`\[(?:[a-z]:[a-z]|[0-9]+:[0-9]+)(?::[0-9]+)?\]`;
const IPV4_OCTET = `(?:[01]?[0-9]{1,2}|2[0-4][0-9]|25[0-5]|${NUMERIC})`;
const IPV6_GROUP = `(?:[0-9a-f]{1,4}|${HEXADECIMAL})`;
const LABEL = String.raw`(?:[\p{L}\p{N}_]|${ALPHANUMERIC})(?:[\p{L}\p{N}_-]|${ALPHANUMERIC})*(?<![_-])`;

const IPV4 = new RegExp(`^(?:${IPV4_OCTET}\\.){3}${IPV4_OCTET}$`, 'i');
const IPV6 = new RegExp(
  `^(?:(?:${IPV6_GROUP}:){7}${IPV6_GROUP}|(?:${IPV6_GROUP}:){1,6}:|(?:${IPV6_GROUP}:)(?::${IPV6_GROUP}){1,6}|(?:${IPV6_GROUP}:){2}(?::${IPV6_GROUP}){1,5}|` +
    `(?:${IPV6_GROUP}:){3}(?::${IPV6_GROUP}){1,4}|(?:${IPV6_GROUP}:){4}(?::${IPV6_GROUP}){1,3}|(?:${IPV6_GROUP}:){5}(?::${IPV6_GROUP}){1,2}|(?:${IPV6_GROUP}:){6}(?::${IPV6_GROUP})|` +
    `:(?::${IPV6_GROUP}){1,6}|${IPV6_GROUP}?::|(?:0:){6}(?:${IPV4_OCTET}\\.){3}${IPV4_OCTET}|::(?:ffff:)?(?:${IPV4_OCTET}\\.){3}${IPV4_OCTET}|(?:0:){5}ffff:(?:${IPV4_OCTET}\\.){3}${IPV4_OCTET})$`,
  'i',
);
const HOST_NAME = new RegExp(`^${LABEL}(?:\\.${LABEL})*$`, 'iu');

/** Matches most host names. Compiling the patterns above takes as long as reading a small inventory. */
const PLAIN_NAME =
  /^(?!-)(?:[a-z0-9]|[a-z0-9][a-z0-9-]*[a-z0-9])(?:\.(?!-)(?:[a-z0-9]|[a-z0-9][a-z0-9-]*[a-z0-9]))*$/i;

/** Longer text is not a host name, and could make the patterns above backtrack. */
const MAX_NAME_LENGTH = 512;

/** Host and port of an address, as Ansible's `parse_address` reads them; `undefined` for other text. */
export function splitPort(address: string): { host: string; port: number | undefined } | undefined {
  if (address.length > MAX_NAME_LENGTH) return undefined;
  if (PLAIN_NAME.test(address)) return { host: address, port: undefined };
  let host = address;
  let port: number | undefined;
  const bracketed = /^\[(.+)\]:([0-9]+)$/.exec(host);
  if (bracketed !== null) {
    host = bracketed[1] ?? '';
    port = Number(bracketed[2]);
  }
  const plain = /^((?:[^:[\]]|\[[^\]]*\])*):([0-9]+)$/.exec(host);
  if (plain !== null) {
    host = plain[1] ?? '';
    port = Number(plain[2]);
  }
  return IPV4.test(host) || IPV6.test(host) || HOST_NAME.test(host) ? { host, port } : undefined;
}

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';

/** The values of a range. Literal text between ranges counts as a range with one value. */
interface Members {
  readonly count: number;
  readonly at: (index: number) => string;
}

function expandRanges(text: string): readonly string[] {
  const parts = partsOf(text);
  const most = inventoryLimits.hosts;
  if (countOf(parts) > most) throw new HostRangeError(`it expands to more than ${most} hosts`);
  return parts.reduce<readonly string[]>(
    (heads, { count, at }) =>
      heads.flatMap((head) => Array.from({ length: count }, (_, index) => head + at(index))),
    [''],
  );
}

function countOf(parts: readonly Members[]): number {
  return parts.reduce((product, { count }) => product * count, 1);
}

function partsOf(text: string): readonly Members[] {
  if (text.length > MAX_NAME_LENGTH)
    throw new HostRangeError(`it has more than ${MAX_NAME_LENGTH} characters`);
  return text.split(/\[([^\]]*)\]/).map((part, index) => {
    if (index % 2 === 1) return rangeMembers(part);
    if (part.includes('[')) throw new HostRangeError('a range is not closed by "]"');
    return { count: 1, at: () => part };
  });
}

function rangeMembers(range: string): Members {
  const bounds = range.split(':');
  const [from = '', to = '', by = '1'] = bounds;
  if (bounds.length !== 2 && bounds.length !== 3) {
    throw new HostRangeError(`"[${range}]" must be [begin:end] or [begin:end:step]`);
  }
  const begin = from === '' ? '0' : from;
  if (to === '') throw new HostRangeError(`"[${range}]" has no end`);
  if (!/^\d+$/.test(by) || Number(by) === 0) throw new HostRangeError(`"${by}" is not a valid range step`);
  const step = Number(by);
  if (/^[a-zA-Z]$/.test(begin) && /^[a-zA-Z]$/.test(to)) {
    const [first, last] = [LETTERS.indexOf(begin), LETTERS.indexOf(to)];
    if (first > last) throw new HostRangeError(`"[${range}]" ends before it begins`);
    return {
      count: Math.floor((last - first) / step) + 1,
      at: (index) => LETTERS.charAt(first + index * step),
    };
  }
  if (!/^\d{1,15}$/.test(begin) || !/^\d{1,15}$/.test(to)) {
    throw new HostRangeError(`"[${range}]" is neither a range of numbers nor of single letters`);
  }
  const padded = begin.startsWith('0') && begin.length > 1 ? begin.length : 0;
  if (padded > 0 && padded !== to.length) {
    throw new HostRangeError(`"[${range}]" must have the same number of digits at both ends`);
  }
  const [first, last] = [Number(begin), Number(to)];
  if (first > last) throw new HostRangeError(`"[${range}]" ends before it begins`);
  return {
    count: Math.floor((last - first) / step) + 1,
    at: (index) => String(first + index * step).padStart(padded, '0'),
  };
}
