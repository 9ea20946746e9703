import { contains, parseNetwork } from '../../core/ip.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import type { NetworkAddress } from './facts/vip-network.ts';

/**
 * The server's address in the subnet of a virtual IP. Its interface gets the virtual IP, and VRRP runs between these addresses.
 * @param preferred the address at which other nodes reach the server, if it has several in that network
 */
export function vipSourceAddress(
  virtual: string,
  addresses: readonly NetworkAddress[],
  preferred: string,
): NetworkAddress | undefined {
  const desired = parseNetwork(virtual);
  if (desired === undefined) return undefined;
  const inside = addresses.filter(({ address, prefix }) => {
    const network = parseNetwork(`${address}/${prefix}`);
    // A /32 is either a virtual IP itself, or a cloud address without a subnet.
    return network !== undefined && prefix < (network.version === 4 ? 32 : 128) && contains(network, desired);
  });
  return inside.find(({ address }) => address === normalAddresses(preferred)) ?? inside[0];
}
