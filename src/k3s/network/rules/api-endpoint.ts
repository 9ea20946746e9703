import { isIPv6 } from 'node:net';
import { whyNotAnAddress } from '../../../core/host-address.ts';

export interface ApiEndpoint {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  /** The port that is written after the host. */
  readonly port: number | undefined;
  /** Written with `https://`, so that a missing port means 443. */
  readonly isUrl: boolean;
}

/**
 * Reads `HOST`, `HOST:PORT`, `[IPV6]:PORT`, or one of these after `https://`. A user name before the host is dropped, because inventories
 * often take the endpoint from `ansible_host`.
 * @returns the endpoint, or why the string is invalid, as the end of a sentence
 */
export function parseApiEndpoint(text: string): ApiEndpoint | { readonly because: string } {
  const [, scheme, authority = '', path = ''] = /^(?:([a-z][\w+.-]*):\/\/)?([^/]*)(.*)$/is.exec(text) ?? [];
  const isUrl = scheme !== undefined;
  if (isUrl && scheme.toLowerCase() !== 'https')
    return { because: `uses ${scheme}, but k3s serves only https` };
  if (path !== '' && path !== '/') return { because: 'has a path or a prefix length after the host' };
  if (isUrl && authority.includes('@')) return { because: 'has a user name, which k3s does not use' };
  const address = authority.slice(authority.lastIndexOf('@') + 1);
  if (isUrl && isIPv6(address)) return { because: 'has an IPv6 address without brackets' };
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*))(?::([^:]*))?$/.exec(address) ?? [];
  const host = bracketed ?? plain ?? address;
  const because = whyNotAnAddress(host);
  if (because !== undefined) return { because };
  if (port === undefined) return { host, port, isUrl };
  return /^\d{1,5}$/.test(port) && Number(port) >= 1 && Number(port) <= 65535
    ? { host, port: Number(port), isUrl }
    : { because: 'has a port that is not a number from 1 to 65535' };
}
