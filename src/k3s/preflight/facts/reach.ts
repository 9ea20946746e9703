import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { kept, oncePer } from '../../../core/once-per.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { connectFunction } from '../../network/facts/connect.ts';

interface ReachTarget {
  readonly address: string;
  readonly port: number;
}

/** The targets of the connectivity tests on a host without k3s. */
export interface ReachTargets {
  readonly tcp: readonly ReachTarget[];
  readonly udp: readonly ReachTarget[];
  /** Addresses to test with packets of the interface's full size (MTU). */
  readonly paths: readonly string[];
  /** Names that must resolve. */
  readonly names: readonly string[];
  /** The file with the host's DNS servers, which are tested too. */
  readonly resolvConf: string;
  /**
   * Every node tests these ports on the next node in a ring. So each firewall is tested, without a test from every node to every other.
   * Each of the `addresses` is a node IP, which may be followed by its addresses for TCP and for UDP: `10.0.0.2,192.0.2.2,192.0.2.2`.
   * Those in `skip` are tested by all nodes anyway.
   */
  readonly circle: {
    readonly addresses: readonly string[];
    readonly skip: readonly string[];
    /** `tcp 10250`, `udp 8472`. */
    readonly ports: readonly string[];
  };
}

/**
 * `refused`: nothing listens, and no firewall blocks the port. `silent`: there was no answer, mostly because of a firewall; for UDP a
 * program may also be listening. `forbidden`: a firewall refused. `elsewhere`: a name that neither /etc/hosts nor DNS knows, but another
 * NSS module (mDNS, LDAP, WINS) does; k3s, a static Go binary, does not use those. `loopback`: a name that has only loopback
 * addresses. `unresolved`: no connection was tried, because the name has no address.
 */
export type Reach =
  | 'open'
  | 'refused'
  | 'silent'
  | 'forbidden'
  | 'unknown'
  | 'elsewhere'
  | 'loopback'
  | 'unresolved';

/** The result for a packet of the interface's full size, after a small one has arrived. */
export interface PathFound {
  readonly size: number;
  /** `lost` without an answer, or the largest size according to a router. */
  readonly end: 'open' | 'lost' | number;
  /** Sent by `ping`, or as a UDP `datagram` to a port without a listener. */
  readonly by: 'ping' | 'datagram';
}

/** The test results of a host without k3s. */
export interface FreshReach {
  readonly isNew: true;
  /** The keys are `tcp 10.0.0.1 6443`, `name k3s.example.org` (`refused` if it does not resolve) and `dns 10.0.0.53`. */
  readonly ways: ReadonlyMap<string, Reach>;
  /** The addresses of names that are known `elsewhere`, or as `loopback`. */
  readonly heard?: ReadonlyMap<string, string>;
  /** By address. */
  readonly paths: ReadonlyMap<string, PathFound>;
}

/** On a host with k3s, only name resolution is tested. */
export type Reached =
  | {
      readonly isNew: false;
      readonly ways?: FreshReach['ways'];
      readonly heard?: FreshReach['heard'];
    }
  | FreshReach;

/** traceroute also uses this port, because programs do not listen on it. */
const unusedPort = 33434;

/** A DNS query for the NS records of the root zone. Every DNS server answers it, at least with a refusal. Its id begins with `f`. */
const rootQuery = 'fl\\001\\000\\000\\001\\000\\000\\000\\000\\000\\000\\000\\000\\002\\000\\001';

/**
 * Tests whether a host reaches the other nodes and its DNS servers, also with large packets. Hosts with k3s are skipped, because their
 * cluster already uses the network; only their names are tested. All tests run at the same time and take three seconds at most, or about
 * six if a port is silent or large packets are lost.
 * Source: bash's /dev/tcp and /dev/udp, or else nc and nslookup; getent; ping, or else datagrams; `ip route get`; resolv.conf.
 */
export function reachOf(targets: ReachTargets): Fact<Reached> {
  const { addresses, ...circle } = targets.circle;
  return kept(factsByRing(addresses), JSON.stringify({ ...targets, circle }), () => reachFact(targets));
}

/** The script lists all nodes, and most of them have the same. */
const factsByRing = oncePer((_addresses: readonly string[]) => new Map<string, Fact<Reached>>());

/** Resolvers wait 5 s for a DNS server before they ask the next, for each family of addresses. */
export const lookupS = 12;

/** Defines `try PROTOCOL ADDRESS PORT [DATAGRAMS]`, which prints its first three arguments and a `Reach`. */
const tryFunction = sh`${connectFunction}
# At least three times, because hosts limit their answers to unexpected packets.
datagrams='exec 3<>"/dev/udp/$0/$1" || exit 1; for ((i = \${3:-3}; i > 0; i--)); do dd if=/dev/zero bs="$2" count=1 2>&1 >&3 || exit 1; sleep 0.3; done'
try() {
  case $2 in *:*) lookup=0 ;; *[!0-9.]*) lookup=${scaled(lookupS)} ;; *) lookup=0 ;; esac
  if [ "$1" = tcp ]; then
    # A busy host may need two seconds only to start the program: the second try has more time.
    for seconds in 2 $((${scaled(4)} + lookup)); do
      connect "$2" "$3" $seconds
      [ "$end" = silent ] || break
    done
  elif [ -n "$bash" ]; then
    # It ends by itself after 0.3 s for each datagram, except on a busy host.
    said=$(timeout ${scaled(6)} bash -c "$datagrams" "$2" "$3" 1 "\${4:-}" 2>&1); ended $? "$said" silent
  else end=unknown; fi
  echo "$1 $2 $3 $end"
}`;

/** Only TCP connections, and also from a host that has k3s. */
export function tcpReachOf(targets: readonly ReachTarget[]): Fact<Reached> {
  const ways = targets.map(({ address, port }) => `tcp ${address} ${port}`);
  return {
    key: `port:reach-tcp ${ways.join(',')}`,
    volatile: true,
    sh: sh`${tryFunction}
for way in ${ways}; do try $way & done
wait`,
    parse: ({ stdout }) => parseReached(stdout),
  };
}

function reachFact(targets: ReachTargets): Fact<Reached> {
  const ways = [
    ...targets.tcp.map(({ address, port }) => `tcp ${address} ${port}`),
    ...targets.udp.map(({ address, port }) => `udp ${address} ${port}`),
  ];
  const { circle } = targets;
  return {
    key: `port:reach ${[...ways, ...targets.paths, ...targets.names, ...circle.addresses, ...circle.ports].join(',')}`,
    volatile: true,
    sh: sh`LC_ALL=C; export LC_ALL
# musl has no modules for names, and its getent no option for them.
if [ ${targets.names.length} -gt 0 ] && getent -s files passwd root >/dev/null 2>&1; then own='-s hosts:files\\ dns'; else own=; fi
# /etc/hosts alone comes first: getent asks DNS for IPv6 before it looks there for IPv4, and a name server may be silent.
for name in ${targets.names}; do
  ( if ! command -v getent >/dev/null 2>&1; then echo "name $name unknown"
    elif { [ -n "$own" ] && heard=$(getent -s hosts:files hosts "$name"); } ||
      heard=$(eval "timeout ${scaled(lookupS)} getent $own hosts \\"\\$name\\"" 2>/dev/null); then
      if printf '%s\\n' "$heard" | grep -Eqv '^(127\\.|::1[[:space:]])'; then echo "name $name open"
      else echo "name $name loopback"; echo "heard $name \${heard%%[[:space:]]*}"; fi
    elif [ -n "$own" ] && heard=$(timeout ${scaled(2)} getent ahostsv4 "$name" 2>/dev/null) && [ -n "$heard" ]; then
      echo "name $name elsewhere"; echo "heard $name \${heard%% *}"
    else echo "name $name refused"; fi ) &
done
if [ -x /usr/local/bin/k3s ]; then wait; echo installed; exit 0; fi
${tryFunction}
serves() {
  if [ -n "$bash" ]; then
    said=$(timeout ${scaled(6)} bash -c 'exec 3<>"/dev/udp/$0/53" || exit 1
for i in 1 2 3; do printf "$1" >&3 || exit 1; if read -r -n 1 -t ${scaled(0.5)} -u 3 f && [ "$f" = f ]; then exit 0; fi; done; exit 9' "$1" ${rootQuery} 2>&1)
    ended $? "$said" open
  elif command -v nslookup >/dev/null 2>&1; then
    case $(timeout ${scaled(3)} nslookup -type=ns . "$1" 2>&1) in
      *refused*) end=refused ;;
      ''|*timed\\ out*|*no\\ servers*|*nreachable*) end=silent ;;
      *) end=open ;;
    esac
  else end=unknown; fi
  echo "dns $1 $end"
}
echoes() {
  if ping -V 2>&1 | grep -q iputils; then ping -M do -n -c 1 -W ${scaled(1)} -s "$1" "$2"; else timeout ${scaled(2)} ping -c 1 -W ${scaled(1)} -s "$1" "$2"; fi >/dev/null 2>&1
}
bounces() { timeout ${scaled(6)} bash -c "$datagrams" "$2" ${unusedPort} "$1" 2>&1 | grep -q refused; }
path() {
  set -- "$1" "$(ip route get "$1" 2>/dev/null | sed -n '1s/.* dev \\([^ ]*\\).*/\\1/p')"
  if [ -z "$2" ] || [ "$2" = lo ]; then return; fi
  size=$(cat "/sys/class/net/$2/mtu" 2>/dev/null) || return
  case $1 in *:*) payload=$((size - 48)) ;; *) payload=$((size - 28)) ;; esac
  if command -v ping >/dev/null 2>&1 && echoes 56 "$1"; then by=ping; arrives=echoes
  elif [ -n "$bash" ] && bounces 1 "$1"; then by=datagram; arrives=bounces
  else return; fi
  if $arrives "$payload" "$1"; then end=open
  else
    # The packet may be lost by chance, or the host limits its answers. Try again, then check with a small packet that it still answers.
    sleep 2
    if $arrives "$payload" "$1"; then end=open
    else
      sleep 2
      $arrives 56 "$1" || return
      end=lost
    fi
  fi
  # The kernel remembers a smaller size that a router has reported, and splits datagrams to it.
  told=$(ip route get "$1" 2>/dev/null | sed -n 's/.* mtu \\([0-9]*\\).*/\\1/p')
  if [ "\${told:-$size}" -lt "$size" ]; then end=$told; fi
  echo "path $1 $size $end $by"
}
test_all() {
  for way in ${ways}; do try $way & done
  for address in ${targets.paths}; do path "$address" & done
  # Resolvers on the host itself are skipped, because they depend on other servers.
  for server in $(awk '$1 == "nameserver" && $2 !~ /^127\\./ && $2 != "::1" && ++n <= 3 { print $2 }' ${targets.resolvConf} 2>/dev/null); do serves "$server" & done
  mine=" $(ip -o addr show 2>/dev/null | awk '{ sub("/.*", "", $4); printf "%s ", $4 }')"
  found= next= first=
  for address in ${circle.addresses}; do
    first=\${first:-$address}
    if [ -n "$found" ]; then next=$address; break; fi
    case $mine in *" \${address%%,*} "*) found=yes ;; esac
  done
  next=\${next:-\${found:+$first}}
  for address in ${circle.skip}; do [ "$address" != "$next" ] || next=; done
  next=\${next#*,}
  if [ -n "$next" ]; then for port in ${circle.ports}; do
    case $port in tcp*) try tcp "\${next%,*}" "\${port#* }" ;; *) try udp "\${next#*,}" "\${port#* }" ;; esac &
  done; fi
  wait
}
results=$(test_all); wait; printf '%s\\n' "$results"
# Linux sends a peer six ICMP errors, and then one a second (icmp_ratelimit). The other tests or an earlier run may have used them up,
# so a silent UDP port is tested again, for long enough that two ports get an answer. A host with an open TCP port runs k3s, which
# does not answer; one with a silent TCP port has a firewall.
for way in $(printf '%s\\n' "$results" | awk '$1 == "tcp" && $4 ~ /^(open|silent)$/ { explained[$2] }
  $1 == "udp" && $4 == "silent" { silent[$2 "/" $3] = $2 }
  END { for (way in silent) if (!(silent[way] in explained)) print way }'); do
  try udp "\${way%/*}" "\${way#*/}" 9 &
done
wait`,
    parse: ({ stdout }) => parseReached(stdout),
  };
}

/** Of two results for one way, the later one counts. */
export function parseReached(stdout: string): Reached {
  const ways = new Map<string, Reach>();
  for (const [, way = '', end = ''] of stdout.matchAll(/^((?:tcp|udp|name|dns) .+) (\w+)$/gm))
    ways.set(way, end as Reach);
  const heard = new Map(
    linesOf(stdout, 'heard').map((line): [string, string] => {
      const [name = '', address = ''] = line.split(' ');
      return [name, address];
    }),
  );
  if (/^installed$/m.test(stdout)) return { isNew: false, ways, ...(heard.size > 0 ? { heard } : {}) };
  const paths = new Map<string, PathFound>();
  // path 10.0.0.1 1500 lost ping
  for (const [, address = '', size = '', end = '', by = ''] of stdout.matchAll(
    /^path (\S+) (\d+) (open|lost|\d+) (ping|datagram)$/gm,
  )) {
    const found = end === 'open' || end === 'lost' ? end : Number(end);
    paths.set(address, { size: Number(size), end: found, by: by as PathFound['by'] });
  }
  return { isNew: true, ways, ...(heard.size > 0 ? { heard } : {}), paths };
}
