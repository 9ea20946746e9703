import { linesOf } from '../../../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../../../core/shell.ts';
import { scaled } from '../../../../core/timeout-factor.ts';
import type { Fact } from '../../../../engine/fact.ts';
import { defaultDataFolder } from '../../../rules/paths.ts';
import { connectFunction, inNamespace } from '../../facts/connect.ts';

export interface Destination {
  readonly address: string;
  readonly port: number;
  /** The name of the network namespace in which the packets start. Default: that of the host. */
  readonly netns?: string | undefined;
  /** Sends a DNS query over UDP instead of opening a TCP connection. */
  readonly isDnsQuery?: boolean;
}

/** The result of one attempt to reach a destination, and the way that the kernel has chosen. */
export interface Connection {
  /**
   * `refused` shows the path as well as `open`. `forbidden`: a firewall has rejected it. `barred`: the sender's own firewall lets
   * no packet out to it. `unknown`: the node has no program for it.
   */
  readonly end: 'open' | 'refused' | 'forbidden' | 'barred' | 'silent' | 'unknown';
  readonly isPing: boolean;
  readonly interface: string | undefined;
  readonly source: string | undefined;
  /** The destinations of all routes that match; `undefined` if the node cannot list its routes. */
  readonly routes: readonly string[] | undefined;
}

/** Defines `reach ADDRESS PORT SECONDS`: like `connect`, but with ping as a last resort. It also sets `by`. */
export const reachFunction = sh`${connectFunction}
reach() {
  by=tcp; connect "$@"
  if [ "$end" = unknown ] && command -v ping > /dev/null 2>&1; then
    by=ping; said=$(timeout "$3" ${inNamespace} ping -c 1 "$1" 2>&1); ended $? "$said" open
  fi
}`;

/** Appends the programs that k3s has unpacked to PATH, and sets `packaged` to their directory. */
export function packagedPrograms(dataFolder: string): ShellScript {
  return sh`packaged=${dataFolder}/data/current/bin; [ -d "$packaged" ] || packaged=${defaultDataFolder}/data/current/bin
PATH=$PATH:$packaged:$packaged/aux`;
}

/**
 * Defines `lookup ADDRESS SECONDS`, which asks a DNS server for the name of its own address. CoreDNS knows it whatever the cluster's
 * domain is, so the query is not forwarded. Any answer shows the path.
 */
const lookupFunction = sh`lookup() {
  by=udp; [ -x "$packaged/busybox" ] || { end=unknown; return; }
  said=$(${inNamespace} "$packaged/busybox" nslookup -timeout="$2" -retry=2 "$1" "$1" 2>&1)
  case $said in *'name = '*|*"can't find"*) end=open ;; *) ended 1 "$(printf '%s\\n' "$said" | grep -v 'no servers could')" ;; esac
}`;

/** Defines `is_barred ADDRESS PORT`. Unlike TCP, a datagram fails at once if the sender's firewall drops it. gVisor leaves a pod no route. */
const barredFunction = sh`is_barred() {
  if [ -n "$bash" ]; then said=$(${inNamespace} bash -c 'echo > "/dev/udp/$0/$1"' "$1" "$2" 2>&1); else said=$(timeout ${scaled(1)} ${inNamespace} ping -c 1 "$1" 2>&1); fi
  case $said in *'not permitted'*) ;; *'Network is unreachable'*) [ -n "$netns" ] ;; *) false ;; esac
}`;

/** TCP repeats a lost SYN after a second. So does a rejection that Linux has held back (icmp_ratelimit). */
const timeoutS = 2;

/** Connects to all destinations at the same time. The results are in their order. Source: bash's /dev/tcp, nc or ping; nslookup; `ip route`. */
export function connectionsTo(
  dataFolder: string,
  destinations: readonly Destination[],
): Fact<readonly (Connection | undefined)[]> {
  const words = destinations.map(
    ({ address, port, netns = 'host', isDnsQuery }, index) =>
      `${index} ${address} ${port} ${netns} ${isDnsQuery ? 'dns' : 'tcp'}`,
  );
  return {
    key: `port:connections ${words.join(',')}`,
    volatile: true,
    overlaps: true,
    sh: sh`${packagedPrograms(dataFolder)}
${reachFunction}
${lookupFunction}
${barredFunction}
attempt() {
  case $2 in *:*) family=-6 ;; *) family=-4 ;; esac
  [ "$4" = host ] || netns=/run/netns/$4
  if [ "$5" = dns ]; then lookup "$2" ${Math.ceil(scaled(timeoutS))}; else reach "$2" "$3" ${scaled(timeoutS)}; fi
  if [ "$end" != open ]; then
    if ! ${inNamespace} true 2> /dev/null; then end=unknown; elif is_barred "$2" "$3"; then end=barred; fi
  fi
  way=$(ip route get "$2" 2> /dev/null | head -n 1)
  # The kernel reports a gateway that is off with the same error as a firewall's rejection.
  case "$end $way" in forbidden*' via '*)
    gateway=\${way#* via }
    ip $family neigh show 2> /dev/null | grep -q "^\${gateway%% *} .*lladdr" || end=silent ;;
  esac
  routes=$(ip $family route show table all match "$2" 2> /dev/null) || routes=unknown
  echo "connection $1 $end $by|$way|$(printf '%s\\n' "$routes" | awk '{ printf "%s ", $1 }')"
}
for way in ${words}; do attempt $way & done
wait`,
    parse: ({ stdout }) => {
      const found = new Map(linesOf(stdout, 'connection').map(connectionIn));
      return destinations.map((_, index) => found.get(index));
    },
  };
}

// 0 refused tcp|10.42.1.5 via 10.42.1.0 dev flannel.1 src 10.42.0.0 uid 0|default 10.42.1.0/24
function connectionIn(line: string): readonly [number, Connection] {
  const [result = '', way = '', routes = ''] = line.split('|').map((part) => part.trim());
  const [index, end, by] = result.split(' ');
  return [
    Number(index),
    {
      end: end as Connection['end'],
      isPing: by === 'ping',
      interface: / dev (\S+)/.exec(way)?.[1],
      source: / src (\S+)/.exec(way)?.[1],
      routes: routes === 'unknown' ? undefined : routes.split(' '),
    },
  ];
}
