import { type Network, parseNetwork } from '../../core/ip.ts';

export const otherApiVip =
  'Set api_vip to a free address in the network of the servers, outside of the range that DHCP gives away.';

/** The virtual addresses of the API, at most one of each family; or what is wrong with the texts. */
export function readApiVip(
  texts: readonly string[],
): { readonly addresses: readonly Network[] } | { readonly fault: string } {
  const addresses: Network[] = [];
  for (const text of texts) {
    const address = parseNetwork(text);
    if (address === undefined || address.sized)
      return { fault: `api_vip is ${JSON.stringify(text)}, which is not an address` };
    if (addresses.some(({ version }) => version === address.version))
      return { fault: `api_vip has two IPv${address.version} addresses, and can have one` };
    addresses.push(address);
  }
  return { addresses };
}
