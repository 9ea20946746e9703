import { linesOf } from '../../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../../core/shell.ts';
import { scaled } from '../../../../core/timeout-factor.ts';
import type { Fact } from '../../../../engine/fact.ts';
import { connectFunction } from '../../facts/connect.ts';

export interface Destination {
  readonly address: string;
  readonly port: number;
}

/** The result of one attempt to reach a destination, and the way that the kernel has chosen. */
export interface Connection {
  /** `refused` shows the path as well as `open`. `forbidden`: a firewall has rejected it. `unknown`: the node has no program for it. */
  readonly end: 'open' | 'refused' | 'forbidden' | 'silent' | 'unknown';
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
    by=ping; said=$(timeout "$3" ping -c 1 "$1" 2>&1); ended $? "$said" open
  fi
}`;

/** TCP repeats a lost SYN after a second. So does a rejection that Linux has held back (icmp_ratelimit). */
const timeoutS = 2;

/** Connects to all destinations at the same time. The results are in their order. Source: bash's /dev/tcp, nc or ping; `ip route`. */
export function connectionsTo(
  destinations: readonly Destination[],
): Fact<readonly (Connection | undefined)[]> {
  const words = destinations.map(({ address, port }, index) => `${index} ${address} ${port}`);
  return {
    key: `port:connections ${words.join(',')}`,
    volatile: true,
    overlaps: true,
    sh: sh`${reachFunction}
attempt() {
  case $2 in *:*) family=-6 ;; *) family=-4 ;; esac
  reach "$2" "$3" ${scaled(timeoutS)}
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
