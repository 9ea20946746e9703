import { withSbin } from '../../../ansible/facts/sbin.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { managedPrefix } from '../../facts/firewall.ts';

/** The file with fleet's rules, which nftables reads at boot. */
export const fragmentPath = `/etc/nftables.d/${managedPrefix}.nft`;

/** A chain at a hook of the kernel. */
export interface BaseChain {
  /** `inet`, `ip`, `ip6`. */
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  readonly hook: 'input' | 'forward';
  /** The configuration does not create it at boot. */
  readonly isTemporary: boolean;
}

/** The rules from nftables' own configuration file, without those of ufw, firewalld, iptables and k3s. */
export interface K3sNftables {
  readonly chains: readonly BaseChain[];
  /** The file that is loaded at boot; its path depends on the distribution. */
  readonly config: { readonly path: string; readonly text: string } | undefined;
  readonly fragment: string | undefined;
  /** The checksum in the comment of each active fleet rule. */
  readonly marks: readonly string[];
}

/** Source: `nft list chains`, `nft -a list ruleset`, the files that nftables.service loads. */
export const k3sNftables: Fact<K3sNftables> = {
  key: 'firewall:k3s-nftables',
  sh: sh`${withSbin}
if [ -f ${fragmentPath} ]; then echo =fragment; cat ${fragmentPath}; fi
for f in /etc/nftables.conf /etc/sysconfig/nftables.conf /etc/nftables.nft; do if [ -f "$f" ]; then echo "=config $f"; cat "$f"; echo; break; fi; done
if command -v nft >/dev/null 2>&1; then
  chains=$(nft list chains 2>/dev/null); echo =chains; echo "$chains"
  # With -c the kernel only checks whether the chain would exist after a boot.
  echo =temporary; echo "$chains" | awk '$1 == "table" { table = $2 " " $3 } $1 == "chain" { chain = $2 } /filter hook (input|forward) / { print table, chain }' |
    while read -r family table chain; do
      printf '%s\\n' "delete table $family $table" "include \\"$f\\"" "insert rule $family $table $chain counter" | nft -c -f - >/dev/null 2>&1 || echo "$family $table $chain"
    done
  echo =marks; nft list ruleset 2>/dev/null | sed -n ${`s/.*comment "${managedPrefix} \\([0-9a-f]*\\)".*/\\1/p`}
fi; true`,
  parse: ({ stdout }) => parseK3sNftables(stdout),
};

/** The output has sections, each starting with a line `=kind path`. */
export function parseK3sNftables(stdout: string): K3sNftables {
  const parts = `\n${stdout}`.split(/\n(?==(?:fragment|config .*|chains|temporary|marks)\n)/).slice(1);
  const part = (name: string) => parts.find((each) => new RegExp(`^=${name}\\b`).test(each));
  const body = (text: string | undefined) => text?.slice(text.indexOf('\n') + 1);
  const config = part('config');
  const ended = (text: string | undefined) => text?.replace(/\n*$/, '\n');
  return {
    chains: parseChains(body(part('chains')) ?? '', (body(part('temporary')) ?? '').split('\n')),
    config:
      config === undefined
        ? undefined
        : { path: config.slice('=config '.length, config.indexOf('\n')), text: ended(body(config)) ?? '' },
    fragment: ended(body(part('fragment'))),
    marks: (body(part('marks')) ?? '').split('\n').filter((line) => line !== ''),
  };
}

/** Tables of other programs. */
const foreignTables = /^(?:firewalld|kube-proxy|kube-router|docker|cni|flannel|libvirt|podman|netavark)/;

// table inet filter {
// 	chain input {
// 		type filter hook input priority filter; policy drop;
function parseChains(listing: string, temporary: readonly string[]): readonly BaseChain[] {
  const found: BaseChain[] = [];
  let [family, table, chain] = ['', '', ''];
  for (const line of listing.split('\n')) {
    [, family = family, table = table] = /^table (\S+) (\S+) \{/.exec(line) ?? [];
    [, chain = chain] = /^\s+chain (\S+) \{/.exec(line) ?? [];
    const [, hook] = /\btype filter hook (input|forward) /.exec(line) ?? [];
    // Names in capitals are from iptables, which has no tables of the family inet.
    const isOwn =
      /^(?:inet|ip|ip6)$/.test(family) &&
      !foreignTables.test(table) &&
      (family === 'inet' || chain !== chain.toUpperCase());
    if (isOwn && (hook === 'input' || hook === 'forward'))
      found.push({
        family,
        table,
        chain,
        hook,
        isTemporary: temporary.includes(`${family} ${table} ${chain}`),
      });
  }
  return found;
}
