import { parseAddresses } from '../../../ansible/facts/host-network.ts';
import { raw, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { innerInterfaces, outerAddresses } from '../../facts/firewall.ts';

export interface NodeAddress {
  readonly interface: string;
  readonly address: string;
}

/** How a host reaches the other nodes. */
export interface NodeRoutes {
  /** The first address of each interface through which other nodes may be reached. */
  readonly candidates: readonly NodeAddress[];
  /** Whether there is a default route. */
  readonly hasDefault: boolean;
  /** The address on the default route, which k3s uses by default. `undefined` also if that route is a tunnel. */
  readonly usual: NodeAddress | undefined;
  /** Addresses on default routes with the same metric. The kernel uses the one that was added first. */
  readonly asUsual: readonly NodeAddress[];
  /** For each other node, the address from which it is reached, and addresses on routes with equal prefix length and metric. */
  readonly toOthers: readonly NodeAddress[];
  /** The first global IPv6 address of each interface. */
  readonly ipv6?: readonly NodeAddress[];
  /** All addresses with global scope; missing if the host cannot list them. */
  readonly all?: readonly NodeAddress[];
}

/** The host's own addresses, and its IPv4 routes to other nodes. Source: `ip addr`, `ip -4 route`. */
export function nodeRoutes(others: readonly string[]): Fact<NodeRoutes> {
  return {
    key: `address:routes ${others.join(' ')}`,
    // With a single address there is no need to ask for the routes to each node.
    sh: sh`a=$(ip -o -4 addr show 2>/dev/null); printf '%s\\n' "$a"; echo =; ip -4 route show default 2>/dev/null; echo =
own=0; while read -r _ name _ address rest; do
  case $name in ${raw(innerInterfaces.map((name) => `${name}*`).join('|'))}) continue ;; esac
  case "$address $rest" in */32' '*'scope global'*) own=$((own + 2)) ;; *'scope global'*) own=$((own + 1)) ;; esac
done <<ADDRESSES
$a
ADDRESSES
[ "$own" = 1 ] || for o in ${others}; do ip -4 route get "$o" 2>/dev/null | head -n 1; ip -4 route show match "$o" 2>/dev/null | sed 's/^/+ /'; done
echo =; ip -o -6 addr show scope global 2>/dev/null; true`,
    parse: ({ stdout }) => parseNodeRoutes(stdout),
  };
}

export function parseNodeRoutes(stdout: string): NodeRoutes {
  const [addresses = '', defaults = '', routes = '', sixes = ''] = stdout.split(/^=$/m);
  const candidates = new Map<string, string>();
  for (const { interface: name, address, prefixLength } of outerAddresses(addresses.split('\n'), [
    'secondary',
  ])) {
    // A /32 is usually a virtual IP that can move to another host.
    if (prefixLength !== 32 && !candidates.has(name)) candidates.set(name, address);
  }
  const ipv6 = new Map<string, string>();
  // Temporary addresses change every day, and the others cannot be used for new connections.
  const unusable = ['temporary', 'deprecated', 'tentative', 'dadfailed', 'peer'];
  for (const { interface: name, address } of outerAddresses(sixes.split('\n'), unusable))
    if (!ipv6.has(name)) ipv6.set(name, address);
  const [usual, ...asUsual] = bestRoutes(defaults.split('\n'), candidates);
  // 10.0.0.6 dev eth0 src 10.0.0.5 uid 0
  // + 10.0.0.0/24 dev eth0 proto kernel scope link src 10.0.0.5 metric 100
  const toOthers = routes.split(/^(?!\+ )/m).flatMap((about) => {
    const [taken = '', ...matching] = about.split('\n');
    const [name, address] = [wordAfter('dev', taken), wordAfter('src', taken)];
    if (name === undefined || address === undefined || name === 'lo') return [];
    const equal = bestRoutes(
      matching.map((line) => line.slice('+ '.length)),
      candidates,
    );
    const isAmong = equal.some((way) => way.interface === name);
    const rivals = isAmong ? equal.filter((way) => way.interface !== name) : [];
    return [{ interface: name, address }, ...rivals];
  });
  const all = parseAddresses(`${addresses}\n${sixes}`.split('\n'))
    .filter(({ scope }) => scope === 'global')
    .map(({ interface: name, address }) => ({ interface: name, address }));
  return {
    ...(addresses.trim() === '' ? {} : { all }),
    candidates: addressesOf(candidates),
    hasDefault: /^default/m.test(defaults),
    usual,
    asUsual,
    toOthers,
    ...(ipv6.size === 0 ? {} : { ipv6: addressesOf(ipv6) }),
  };
}

function addressesOf(byInterface: ReadonlyMap<string, string>): readonly NodeAddress[] {
  return [...byInterface].map(([name, address]) => ({ interface: name, address }));
}

/** The addresses on the routes with the longest prefix and, among these, the lowest metric. */
function bestRoutes(
  lines: readonly string[],
  candidates: ReadonlyMap<string, string>,
): readonly NodeAddress[] {
  // default via 10.0.0.1 dev eth0 proto dhcp src 10.0.0.5 metric 100
  const routes = lines
    .filter((line) => /\bdev \S/.test(line))
    .map((line) => ({
      line,
      prefix: Number(/^\S+\/(\d+)/.exec(line)?.[1] ?? (line.startsWith('default') ? 0 : 32)),
      metric: Number(wordAfter('metric', line) ?? 0),
    }))
    .sort((one, other) => other.prefix - one.prefix || one.metric - other.metric);
  const [best] = routes;
  const ways = routes
    .filter(({ prefix, metric }) => prefix === best?.prefix && metric === best.metric)
    .flatMap(({ line }) => {
      const name = wordAfter('dev', line) ?? '';
      const address = candidates.get(name);
      return address === undefined ? [] : [[name, { interface: name, address }] as const];
    });
  return [...new Map(ways).values()];
}

function wordAfter(key: string, line: string): string | undefined {
  return new RegExp(`\\b${key} (\\S+)`).exec(line)?.[1];
}

/**
 * The node IP to configure: `usual` if the k3s default is right, `explicit` if a different address reaches the other nodes, and
 * `unclear` if several addresses reach them or are equally good.
 */
export function chooseNodeIp(
  routes: NodeRoutes,
):
  | { readonly is: 'usual' }
  | ({ readonly is: 'explicit' } & NodeAddress)
  | { readonly is: 'unclear'; readonly among: readonly NodeAddress[] } {
  const ways = new Map(routes.toOthers.map((way) => [way.address, way]));
  const [way, second] = [...ways.values()];
  if (second !== undefined) return { is: 'unclear', among: [...ways.values()] };
  const { usual, asUsual, candidates } = routes;
  const equal = usual === undefined ? candidates : [usual, ...asUsual];
  const isAmbiguous = way === undefined && equal.length > 1 && (usual !== undefined || !routes.hasDefault);
  if (isAmbiguous) return { is: 'unclear', among: equal };
  const desired = way ?? (usual === undefined && candidates.length === 1 ? candidates[0] : undefined);
  if (desired === undefined || desired.address === usual?.address) return { is: 'usual' };
  return { is: 'explicit', interface: desired.interface, address: desired.address };
}
