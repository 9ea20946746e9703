import { parseAddresses } from '../../../ansible/facts/host-network.ts';
import { raw, type ShellScript, sh } from '../../../core/shell.ts';
import { innerInterfaces, isInnerInterface, outerAddresses } from '../../facts/firewall.ts';
import { normalNetwork } from '../rules/network-needs.ts';

export interface NodeAddress {
  readonly interface: string;
  readonly address: string;
}

/** The interface and the source address of a route. */
interface Route extends NodeAddress {
  /** An address or a network. */
  readonly to: string;
}

/** How a host reaches the other nodes. */
export interface NodeRoutes {
  /** The first address of each interface through which other nodes may be reached. */
  readonly candidates: readonly NodeAddress[];
  /** The interface of the default route, by IP version. */
  readonly defaultInterface: Readonly<Partial<Record<4 | 6, string>>>;
  /** The address on the default route, which k3s uses by default. `undefined` also if that route is a tunnel. */
  readonly usual: NodeAddress | undefined;
  /** Addresses on default routes with the same metric. The kernel uses the one that was added first. */
  readonly asUsual: readonly NodeAddress[];
  /** For each other node, the address from which it is reached, and addresses on routes with equal prefix length and metric. */
  readonly toOthers: readonly Route[];
  /** The IPv4 networks that the host is in, or has a route to. */
  readonly networks: readonly Route[];
  /** The first global IPv6 address of each interface. */
  readonly ipv6?: readonly NodeAddress[];
  /** All addresses with global scope; missing if the host cannot list them. */
  readonly all?: readonly NodeAddress[];
}

/** Some network plugins add a route for each node or pod. */
const maxRoutes = 100;

/** Prints the host's own addresses, and its IPv4 routes to other nodes. Source: `ip addr`, `ip route`. */
export function printRoutes(others: readonly string[]): ShellScript {
  // With a single address there is no need to ask for the routes to each node.
  return sh`a=$(ip -o -4 addr show 2>/dev/null); printf '%s\\n' "$a"; echo =; ip -4 route show default 2>/dev/null; echo =
own=0; while read -r _ name _ address rest; do
  case $name in ${raw(innerInterfaces.map((name) => `${name}*`).join('|'))}) continue ;; esac
  case "$address $rest" in */32' '*'scope global'*) own=$((own + 2)) ;; *'scope global'*) own=$((own + 1)) ;; esac
done <<ADDRESSES
$a
ADDRESSES
[ "$own" = 1 ] || for o in ${others}; do ip -4 route get "$o" 2>/dev/null | head -n 1; ip -4 route show match "$o" 2>/dev/null | sed 's/^/+ /'; done
echo =; a=$(ip -o -6 addr show scope global 2>/dev/null); printf '%s\\n' "$a"
echo =; [ -z "$a" ] || ip -6 route show default 2>/dev/null
echo =; [ "$own" = 1 ] || ip -4 route show table all 2>/dev/null | awk ${`/^[0-9]/ && ++n <= ${maxRoutes}`}`;
}

export function parseNodeRoutes(stdout: string): NodeRoutes {
  const [addresses = '', defaults = '', routes = '', sixes = '', sixDefaults = '', table = ''] =
    stdout.split(/^=$/m);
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
    const [to = ''] = taken.split(' ');
    return [{ interface: name, address }, ...rivals].map((way) => ({ ...way, to }));
  });
  const all = parseAddresses(`${addresses}\n${sixes}`.split('\n'))
    .filter(({ scope }) => scope === 'global')
    .map(({ interface: name, address }) => ({ interface: name, address }));
  return {
    ...(addresses.trim() === '' ? {} : { all }),
    candidates: addressesOf(candidates),
    defaultInterface: { 4: defaultInterfaceIn(defaults), 6: defaultInterfaceIn(sixDefaults) },
    usual,
    asUsual,
    toOthers,
    networks: networksIn(addresses, table),
    ...(ipv6.size === 0 ? {} : { ipv6: addressesOf(ipv6) }),
  };
}

function defaultInterfaceIn(routes: string): string | undefined {
  const metricOf = (route: string): number => Number(wordAfter('metric', route) ?? 0);
  // The next hops of a multipath route follow on indented lines.
  const [best] = routes
    .split(/^(?=\S)/m)
    .filter((route) => route.startsWith('default'))
    .sort((one, other) => metricOf(one) - metricOf(other));
  return wordAfter('dev', best ?? '');
}

function networksIn(addresses: string, table: string): readonly Route[] {
  const own = outerAddresses(addresses.split('\n'), ['secondary', 'deprecated']);
  const onLink = own
    .filter(({ prefixLength }) => prefixLength !== 32)
    .map((one) => ({
      interface: one.interface,
      address: one.address,
      to: `${one.address}/${one.prefixLength}`,
    }));
  // 10.0.0.0/16 via 10.0.0.1 dev eth1
  const routed = table.split('\n').flatMap((line) => {
    const name = wordAfter('dev', line) ?? '';
    const address = wordAfter('src', line) ?? own.find((one) => one.interface === name)?.address;
    const [to = ''] = line.split(' ');
    return address === undefined || isInnerInterface(name) ? [] : [{ interface: name, address, to }];
  });
  return [...onLink, ...routed].map((route) => ({ ...route, to: normalNetwork(route.to) ?? route.to }));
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
