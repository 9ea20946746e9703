import { contains, firstOf, parseNetwork, sizeOf, width, withPrefix } from '../../core/ip.ts';
import { onValue } from './arguments.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { address, addressText, bracketed, indexIn, needNetwork, queryAddress } from './ip-queries.ts';
import { ipsubnet, isUsable, mergeNetworks, spanOf } from './ip-subnets.ts';
import { toText } from './python-text.ts';
import { iterate } from './value.ts';

/** Applies a query to one value or to a list, dropping the items to which it does not apply. */
function family(version?: 4 | 6): Filter {
  return onValue((value, args) => {
    const query = args.get(0, 'query');
    if (!Array.isArray(value)) return queryAddress(value, query, version);
    return value
      .map((item) => queryAddress(item, query, version))
      .filter((item) => item !== null && item !== false);
  });
}

/** The filters of ansible.utils for addresses. */
export const IP_FILTERS: Readonly<Record<string, Filter>> = {
  ipaddr: family(),
  ipv4: family(4),
  ipv6: family(6),
  ipwrap: onValue((value) => {
    const one = (item: unknown): unknown => {
      const network = parseNetwork(addressText(item));
      return network === undefined
        ? item
        : bracketed(network, network.sized ? withPrefix(network) : address(network));
    };
    return Array.isArray(value) ? value.map(one) : one(value);
  }),
  ipsubnet: onValue(ipsubnet),
  ipmath: onValue((value, args) => {
    const network = needNetwork(toText(value).split('/')[0]);
    const sum = network.value + BigInt(Math.trunc(args.number(0, 'amount')));
    if (sum >= 0n && sum < 1n << BigInt(width(network.version))) return address(network, sum);
    throw new TemplateError('failed', 'the result of ipmath is outside the address range');
  }),
  nthhost: onValue((value, args) => {
    const network = needNetwork(value);
    const place = indexIn(args.number(0, 'query'), sizeOf(network));
    return place === undefined ? false : address(network, firstOf(network) + place);
  }),
  network_in_network: onValue((value, args) =>
    contains(needNetwork(value), needNetwork(args.get(0, 'test'))),
  ),
  network_in_usable: onValue((value, args) => isUsable(needNetwork(value), needNetwork(args.get(0, 'test')))),
  reduce_on_network: onValue((value, args) => {
    const outer = needNetwork(args.get(0, 'network'));
    return iterate(value).filter((item) => contains(outer, needNetwork(item)));
  }),
  cidr_merge: onValue((value, args) => {
    const action = args.text(0, 'action', 'merge');
    const networks = iterate(value).map(needNetwork);
    if (action === 'span') return spanOf(networks);
    if (action === 'merge') return mergeNetworks(networks);
    throw new TemplateError('failed', `cidr_merge has no action "${action}"`);
  }),
};
