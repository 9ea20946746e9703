import { type Network, parseNetwork } from '../../core/ip.ts';

export const apiVipFix =
  'Set api_vip to a free address in the network of the servers, outside the DHCP range.';

/** Parses the virtual IPs of the API server, at most one per IP family, or returns the error message. */
export function readApiVip(
  texts: readonly string[],
): { readonly addresses: readonly Network[] } | { readonly error: string } {
  const addresses: Network[] = [];
  for (const text of texts) {
    const address = parseNetwork(text);
    if (address === undefined || address.sized)
      return { error: `api_vip is ${JSON.stringify(text)}, which is not an address` };
    if (addresses.some(({ version }) => version === address.version))
      return { error: `api_vip has two IPv${address.version} addresses, but only one is allowed` };
    addresses.push(address);
  }
  return { addresses };
}
