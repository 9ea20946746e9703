import { isIP } from 'node:net';
import { containsNetwork } from './network-needs.ts';

/**
 * The ranges that an organization may use for itself: RFC 1918, 6598 (carriers, Tailscale), 2544, 3927 and 4193. The ranges for
 * documentation are not among them, because they stand for public addresses.
 */
const privateNetworks: readonly string[] = [
  ...['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '198.18.0.0/15', '169.254.0.0/16'],
  ...['fc00::/7', 'fe80::/10'],
];

/** False for a name. */
export function isPublic(address: string): boolean {
  return (
    isIP(address) !== 0 &&
    !isLoopback(address) &&
    !privateNetworks.some((network) => containsNetwork(network, address))
  );
}

export function isLoopback(address: string): boolean {
  return /^(?:127\.[\d.]+|::1|localhost)$/i.test(address);
}

/** Whether it is an IP address that can mean the same host on another machine. */
export function isRemoteIp(address: string): boolean {
  return isIP(address) !== 0 && !isLoopback(address);
}
