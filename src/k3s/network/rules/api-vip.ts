import type { DeclaredProblem } from '../../../core/declare-error.ts';
import { type Network, parseNetwork } from '../../../core/ip.ts';
import { apiVipMalformed, apiVipTwice } from '../../rules/error-codes.ts';

/** Parses the virtual IPs of the API server, at most one per IP family, or returns the error. */
export function readApiVip(
  texts: readonly string[],
): { readonly addresses: readonly Network[] } | { readonly error: DeclaredProblem } {
  const addresses: Network[] = [];
  for (const text of texts) {
    const address = parseNetwork(text);
    if (address === undefined || address.sized) return { error: apiVipMalformed({ value: text }) };
    if (addresses.some(({ version }) => version === address.version))
      return { error: apiVipTwice({ family: address.version }) };
    addresses.push(address);
  }
  return { addresses };
}
