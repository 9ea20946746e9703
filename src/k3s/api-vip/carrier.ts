import { contains, parseNetwork } from '../../core/ip.ts';
import { normalAddresses } from '../rules/cidr.ts';
import type { NetworkAddress } from './facts/vip-network.ts';

/**
 * The address of a server whose network a virtual address belongs to: its interface gets the virtual address, and the servers agree
 * through these addresses on who has it.
 * @param preferred the address at which other nodes reach the server, if it has several in that network
 */
export function carrierOf(
  virtual: string,
  addresses: readonly NetworkAddress[],
  preferred: string,
): NetworkAddress | undefined {
  const desired = parseNetwork(virtual);
  if (desired === undefined) return undefined;
  const inside = addresses.filter(({ address, prefix }) => {
    const network = parseNetwork(`${address}/${prefix}`);
    // A /32 is itself a virtual address, or stands alone in the network of a cloud.
    return network !== undefined && prefix < (network.version === 4 ? 32 : 128) && contains(network, desired);
  });
  return inside.find(({ address }) => address === normalAddresses(preferred)) ?? inside[0];
}
