import { isIP, isIPv6 } from 'node:net';

/**
 * Why a text can be neither an IP address nor a host name, as the end of a sentence. Names are not held to RFC 1123: resolvers and
 * ssh_config also know names with `_` and other letters.
 */
export function whyNotAnAddress(text: string): string | undefined {
  if (isIP(text) !== 0) return undefined;
  if (text === '') return 'has no host';
  if (/^[\d.]+$/.test(text)) return 'is not a valid IPv4 address';
  if (/^[\da-f.]*:[\da-f.]*:[\da-f:.]*$/i.test(text)) return 'is not a valid IPv6 address';
  const [character] = /[^\p{L}\p{M}\p{N}._-]/u.exec(text) ?? [];
  if (character !== undefined)
    return `contains ${character === ' ' ? 'a space' : JSON.stringify(character)}, which is not valid in a host name`;
  return /^[.-]|\.\./.test(text) ? 'is not a valid host name' : undefined;
}

/** A host as it is written before a port: an IPv6 address gets brackets. */
export function urlHost(host: string): string {
  return host.includes(':') && isIPv6(host) ? `[${host}]` : host;
}
