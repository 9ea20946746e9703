import { createHash } from 'node:crypto';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { withSbin } from '../../../ansible/facts/sbin.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { hasK3sUnit } from '../../facts/firewall.ts';
import type { Path } from '../firewall-paths.ts';
import { resolvePaths, testCopy } from './firewall-copy.ts';

/** Rules that drop or reject packets. A packet must pass each filter of a node. */
export interface Filter {
  readonly firewall: 'firewalld' | 'ufw' | 'nftables' | 'iptables';
  /** Of nftables: `inet filter`. */
  readonly table?: string;
  /** `undefined` if the node could not test its rules. */
  readonly closed: readonly Path[] | undefined;
  /** The closed paths that further rules would not open, because earlier ones deny them. */
  readonly denied?: readonly Path[];
}

export interface ClosedPaths {
  readonly filters: readonly Filter[];
  /** The address from which the SSH connection comes. Only read if the node has a filter, as is `balancers`. */
  readonly client?: string;
  readonly balancers: readonly string[];
}

export interface TestedPaths {
  readonly paths: readonly Path[];
  /** The networks of pods. */
  readonly pods: readonly string[];
  /** Whether another network plugin than flannel is used. Once it runs, its own rules decide about pods. */
  readonly hasCustomCni: boolean;
  /** The name or address of a load balancer in front of the servers. */
  readonly balancer: string | undefined;
}

/** The chains of Kubernetes and its network plugins, which are no part of the node's firewall. */
const ofCluster = 'KUBE-|FLANNEL|CNI-|CILIUM|cali-';

/** Tables of the cluster, of iptables besides `filter`, and lists of attackers, which can be huge. */
const skippedTables =
  '^(ip6? (mangle|raw|nat|security)$|[^ ]+ (kube-|flannel|cni|calico|f2b|crowdsec|sshguard))';

/** Prints `FAMILY:NAME` of the tables that filter. iptables writes its chains in capitals. */
const filteringTables = `$1 == "table" { table = $2 " " $3 } $1 == "chain" { chain = $2 }
/type filter hook (input|forward|output) / && table ~ /^(inet|ip6?) / && table !~ /${skippedTables}/ &&
  !(readable && table ~ /^ip6? filter$/ && chain == toupper(chain)) && !seen[table]++ { name = table; sub(" ", ":", name); print name }`;

/** A table with an owner would end with the nft that loads it. */
const ownNftRules = `/^\\tchain (${ofCluster})/ { skips = 1 } !skips && !/${ofCluster}|^\\tflags .*owner/ { print } /^\\t}/ { skips = 0 }`;

/**
 * In place of the rules of k3s stands what they mean for a pod without network policies: kube-router accepts its packets where its
 * rule is, and flannel forwards them after all other rules.
 */
const ownIptablesRules = `function accept(chain,  all, i) {
  split(pods, all, " ")
  for (i in all) if ((all[i] ~ /:/) == (family == 6)) print family, "-A", chain, "-s", all[i], "-j ACCEPT\\n" family, "-A", chain, "-d", all[i], "-j ACCEPT"
}
/KUBE-ROUTER.*0x20000.* -j ACCEPT/ { accept($2) } /^COMMIT/ { accept("FORWARD") } !/^#|${ofCluster}|cali:/ { print family, $0 }`;

/** sudo removes SSH_CONNECTION from the environment, but an ancestor of this process has it. */
const findClient = sh`pid=$$ client=
while [ -z "$client" ] && [ "\${pid:-0}" -gt 1 ]; do
  client=$(tr '\\0' '\\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=\\([^ %]*\\).*/\\1/p')
  pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
done`;

/** For one copy of the rules, which usually takes less than a second. */
const copyTimeoutS = 15;

/**
 * The paths that the firewalls of a node close. fleet interprets no rule: the kernel filters real packets with a copy of the rules, in a
 * network namespace of its own. So no packet leaves the node, and neither pods nor listeners are needed.
 * Source: `nft list table`, `iptables-save`, `ip route get`; bash, unshare and nsenter; python3 for VRRP.
 */
export function closedPaths({ paths, pods, hasCustomCni, balancer }: TestedPaths): Fact<ClosedPaths> {
  const words = paths.map(({ protocol, port, from, to, service = '' }, id) =>
    `${id} ${protocol} ${port} ${from} ${to} ${service}`.trim(),
  );
  const script = sh`exec 2>/dev/null; ${withSbin}
export LC_ALL=C seconds=${Math.ceil(scaled(copyTimeoutS))} client has_pods paths links origin= program
prepare() {
  origin=$(readlink /proc/self/ns/net) links=$(ls /sys/class/net) has_pods=yes
  ${findClient}
  echo "client $client"
  for name in ${balancer ?? []}; do timeout "$seconds" getent ahosts "$name" | awk '{ print "balancer", $1 }' | sort -u; done
  # An adopted cluster may have another pod network than the inventory implies.
  if ${hasK3sUnit}; then
    if ${String(hasCustomCni)} || { [ -e /run/flannel/subnet.env ] && ! grep -qF ${`=${pods[0]}`} /run/flannel/subnet.env; }; then has_pods=; fi
  fi
  paths=$(bash -c ${resolvePaths.text} bash ${words})
}
try() {
  [ -n "$origin" ] || prepare
  if closed=$(printf '%s\\n' "$2" | timeout "$seconds" unshare -n bash -c ${testCopy.text}); then echo "filter $1$closed"; else echo "filter $1 untested"; return 1; fi
  [ -n "$closed" ]
}
with_ufw_rule() { printf '%s\\n' "$rules" | awk -v how="$1" -v chains="$2" '$2 ~ "^:ufw6?-user-(" chains ")$" { more = more $1 " " how " " substr($2, 2) " -j ACCEPT\\n" } $2 == "COMMIT" { printf "%s", more; more = "" } 1'; }
programs=iptables readable=0
if read -r _ </proc/net/ip_tables_names && iptables -V | grep -q nf_tables; then programs='iptables iptables-legacy'; fi
for program in $programs; do
  command -v "$program-save" >/dev/null || continue
  rules=$(for family in 4 6; do "ip\${family#4}\${program#ip}-save" -t filter | awk -v family=$family -v pods=${pods.join(' ')} ${ownIptablesRules}; done)
  case $rules in '4 *filter'*) readable=1 ;; esac
  case $rules in *DROP*|*REJECT*) ;; *) continue ;; esac
  for name in $(printf '%s\\n' "$rules" | grep -o -e '--match-set [^ ]*' | cut -d ' ' -f 2 | sort -u); do rules=$(printf '%s\\n' "$rules"; ipset save "$name" | sed 's/^/set /'); done
  case $rules in
    *'-j ufw-user-input'*) try ufw "$rules" && try ufw-appended "$(with_ufw_rule -A 'input|forward')" && try iptables "$(with_ufw_rule -I 'input|forward|output')" ;;
    *'-j INPUT_ZONES'*|*'-j INPUT_POLICIES'*) try firewalld "$rules" ;;
    *) try iptables "$rules" ;;
  esac
done
program=nft
if command -v nft >/dev/null; then
  for table in $(nft list chains | awk -v readable=$readable ${filteringTables}); do
    rules=$(nft -s list table "\${table%%:*}" "\${table#*:}" | awk ${ownNftRules})
    case $rules in *drop*|*reject*) try "$table" "$rules" ;; esac
  done
fi; true`;
  return {
    key: `firewall:closed-paths ${createHash('sha256').update(script.text).digest('hex').slice(0, 16)}`,
    sh: sh`(${script})`,
    parse: ({ stdout }) => parseClosedPaths(stdout, paths),
  };
}

// filter ufw 0 1 4
// filter inet:filter untested
function parseClosedPaths(stdout: string, paths: readonly Path[]): ClosedPaths {
  const copies = linesOf(stdout, 'filter').map((line) => {
    const [label = '', ...ids] = line.split(' ');
    return {
      label,
      closed: ids[0] === 'untested' ? undefined : ids.flatMap((id) => paths[Number(id)] ?? []),
    };
  });
  const closedBy = (copy: string): readonly Path[] =>
    copies.flatMap(({ label, closed = [] }) => (label === copy ? closed : []));
  const filters = copies.flatMap(({ label, closed }): readonly Filter[] => {
    if (label === 'ufw-appended') return [];
    if (label === 'iptables') return [{ firewall: label, closed }];
    if (label === 'firewalld' || label === 'inet:firewalld') return [{ firewall: 'firewalld', closed }];
    if (label !== 'ufw') return [{ firewall: 'nftables', table: label.replace(':', ' '), closed }];
    // ufw shares its table with plain rules of iptables.
    const ofIptables = closedBy('iptables');
    return [
      {
        firewall: label,
        closed: closed?.filter((path) => !ofIptables.includes(path)),
        denied: closedBy('ufw-appended'),
      },
    ];
  });
  return {
    filters,
    client: linesOf(stdout, 'client')[0] || undefined,
    balancers: linesOf(stdout, 'balancer'),
  };
}
