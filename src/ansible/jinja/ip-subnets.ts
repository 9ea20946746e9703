import { contains, firstOf, type Network, parseNetwork, sizeOf, width, withPrefix } from '../../core/ip.ts';
import type { FilterArguments } from './arguments.ts';
import { TemplateError } from './error.ts';
import { indexIn } from './ip-queries.ts';
import { toText } from './python-text.ts';

/** The number of subnets of a size, one of them, or the index of this network in a larger one. */
export function ipsubnet(value: unknown, args: FilterArguments): unknown {
  const network = parseNetwork(toText(value));
  if (network === undefined) return false;
  const query = toText(args.get(0, 'query') ?? '');
  if (query === '') return withPrefix(network, firstOf(network));
  if (!/^\d+$/.test(query)) {
    const outer = parseNetwork(query);
    if (outer === undefined || !contains(outer, network))
      throw new TemplateError('failed', `${toText(value)} is not in the subnet ${query}`);
    return Number((firstOf(network) - firstOf(outer)) / sizeOf(network)) + 1;
  }
  const prefix = Number(query);
  const index = args.get(1, 'index') === undefined ? undefined : args.number(1, 'index');
  if (prefix > width(network.version)) return false;
  if (prefix < network.prefix) {
    // A shorter prefix selects an enclosing supernet.
    if (index === undefined)
      throw new TemplateError('failed', `Requested subnet size of ${query} is invalid`);
    const levels = indexIn(index, BigInt(network.prefix - prefix));
    if (levels === undefined) return false;
    const outer = { ...network, prefix: prefix + Number(levels) };
    return withPrefix(outer, firstOf(outer));
  }
  const count = 1n << BigInt(prefix - network.prefix);
  if (index === undefined) return Number(count);
  const place = indexIn(index, count);
  if (place === undefined) return false;
  const subnet = { ...network, prefix };
  return withPrefix(subnet, firstOf(network) + place * sizeOf(subnet));
}

/** The smallest network that contains all of these. */
export function spanOf(networks: readonly Network[]): string | null {
  const [first] = networks;
  if (first === undefined) return null;
  if (networks.some(({ version }) => version !== first.version))
    throw new TemplateError('failed', 'cidr_merge cannot span IPv4 and IPv6');
  let span = first;
  while (!networks.every((network) => contains(span, network))) span = { ...span, prefix: span.prefix - 1 };
  return withPrefix(span, firstOf(span));
}

/** The network that two halves make up; `undefined` for others. */
function joined(lower: Network | undefined, upper: Network): Network | undefined {
  if (lower === undefined || lower.prefix === 0 || lower.prefix !== upper.prefix) return undefined;
  const whole = { ...lower, prefix: lower.prefix - 1 };
  return firstOf(whole) === lower.value && contains(whole, upper) ? whole : undefined;
}

/** The fewest networks with exactly these addresses. */
export function mergeNetworks(networks: readonly Network[]): readonly string[] {
  const order = (a: Network, b: Network): number =>
    a.version - b.version || Number(a.value > b.value) - Number(a.value < b.value) || a.prefix - b.prefix;
  const kept: Network[] = [];
  for (let next of networks.map((network) => ({ ...network, value: firstOf(network) })).sort(order)) {
    const last = kept.at(-1);
    if (last !== undefined && contains(last, next)) continue;
    for (let whole = joined(last, next); whole !== undefined; whole = joined(kept.at(-1), next)) {
      kept.pop();
      next = whole;
    }
    kept.push(next);
  }
  return kept.map((network) => withPrefix(network));
}

export function isUsable(outer: Network, inner: Network): boolean {
  if (!contains(outer, inner)) return false;
  const [first, last] = [firstOf(outer), firstOf(outer) + sizeOf(outer) - 1n];
  const end = firstOf(inner) + sizeOf(inner) - 1n;
  return sizeOf(outer) <= 2n || (firstOf(inner) > first && end < last);
}
