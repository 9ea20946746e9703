import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { withSbin } from '../../../ansible/facts/sbin.ts';
import { kept } from '../../../core/once-per.ts';
import { packageRoot } from '../../../core/package-root.ts';
import { raw, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { hasK3sUnit, innerInterfaces } from '../../facts/firewall.ts';
import type { Path } from '../firewall-paths.ts';

/** Rules that drop or reject packets. A packet must pass each filter of a node. */
export interface Filter {
  readonly firewall: 'firewalld' | 'ufw' | 'nftables' | 'iptables';
  /** Of nftables: `inet filter`. */
  readonly table?: string;
  /** `undefined` if the node could not test its rules. */
  readonly closed: readonly Path[] | undefined;
  /** Why it could not, in the words of the probe and of the programs on the node. */
  readonly failure?: string;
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
const clusterChains = 'KUBE-|FLANNEL|CNI-|CILIUM|cali-';

const probeFiles = new Map<string, string>();

/** A file of probes/firewall/ without its comments, which every run would send to every node. */
function probeFile(name: string): string {
  return kept(probeFiles, name, () =>
    readFileSync(join(packageRoot(), 'probes', 'firewall', name), 'utf8').replace(/^ *#.*\n/gm, ''),
  );
}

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
  const script = sh`${withSbin}
if ${hasK3sUnit}; then has_k3s=true; else has_k3s=false; fi
seconds=${Math.ceil(scaled(copyTimeoutS))} pods=${pods.join(' ')} has_custom_cni=${String(hasCustomCni)} balancer=${balancer ?? ''}
cluster_chains=${clusterChains} inner_interfaces=${innerInterfaces.join('|')}
resolve_paths=${probeFile('resolve-paths.bash')}
test_copy=${probeFile('test-copy.bash')}
send_vrrp=${probeFile('send-vrrp.py')}
filtering_tables=${probeFile('filtering-tables.awk')}
own_nft_rules=${probeFile('own-nft-rules.awk')}
own_iptables_rules=${probeFile('own-iptables-rules.awk')}
with_ufw_rule=${probeFile('with-ufw-rule.awk')}
set -- ${words}
${raw(probeFile('find-filters.sh'))}`;
  return {
    key: `firewall:closed-paths ${createHash('sha256').update(script.text).digest('hex').slice(0, 16)}`,
    sh: sh`(${script})`,
    parse: ({ stdout }) => parseClosedPaths(stdout, paths),
  };
}

// filter ufw 0 1 4
// filter inet:filter untested the node lacks bash
function parseClosedPaths(stdout: string, paths: readonly Path[]): ClosedPaths {
  const copies = linesOf(stdout, 'filter').map(
    (line): Pick<Filter, 'closed' | 'failure'> & { label: string } => {
      const [label = '', ...words] = line.split(' ');
      return words[0] === 'untested'
        ? { label, closed: undefined, failure: words.slice(1).join(' ') }
        : { label, closed: words.flatMap((id) => paths[Number(id)] ?? []) };
    },
  );
  const closedBy = (copy: string): readonly Path[] =>
    copies.flatMap(({ label, closed = [] }) => (label === copy ? closed : []));
  const filters = copies.flatMap(({ label, ...result }): readonly Filter[] => {
    if (label === 'ufw-appended') return [];
    if (label === 'iptables' || label === 'nftables') return [{ firewall: label, ...result }];
    if (label === 'firewalld' || label === 'inet:firewalld') return [{ firewall: 'firewalld', ...result }];
    if (label !== 'ufw') return [{ firewall: 'nftables', table: label.replace(':', ' '), ...result }];
    // ufw shares its table with plain rules of iptables.
    const ofIptables = closedBy('iptables');
    return [
      {
        firewall: label,
        ...result,
        closed: result.closed?.filter((path) => !ofIptables.includes(path)),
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
