import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { inEnglish } from './english.ts';
import { withSbin } from './sbin.ts';

export interface IptablesTable {
  readonly program: 'iptables' | 'ip6tables';
  readonly table: string;
  /** How long to wait for the lock, which kube-proxy takes too. */
  readonly waitS: string;
}

export interface IptablesEntry {
  /** Whether the rule or chain exists. */
  readonly exists: boolean;
  /** Of a built-in chain. */
  readonly policy?: string;
  /** Why the rules cannot be read. */
  readonly error?: { readonly isMissing: boolean; readonly text: string };
}

/** Defines the shell function `table`, which runs iptables on the table. */
export function tableFunction({ program, table, waitS }: IptablesTable): ShellScript {
  return sh`${withSbin}
table() { ${program} -w ${waitS} -t ${table} "$@"; }`;
}

/** The common start of the keys of a chain's facts, or of all facts of the table. */
export function keyPrefix({ program, table }: IptablesTable, chain?: string): string {
  return `firewall:${program} ${table} ${chain === undefined ? '' : `${chain} `}`;
}

/** Source: `iptables -S`. */
export function iptablesChain(table: IptablesTable, chain: string): Fact<IptablesEntry> {
  const query = sh`rules=$(table -S ${chain}) || exit
printf '%s\\n' "$rules" | sed -n '/^-P /p'`;
  return entryFact(table, `${keyPrefix(table, chain)}itself`, query);
}

/** Source: `iptables -C`. */
export function iptablesRule(
  table: IptablesTable,
  chain: string,
  rule: readonly string[],
): Fact<IptablesEntry> {
  const query = sh`table -C ${chain} ${rule} >/dev/null`;
  return entryFact(table, `${keyPrefix(table, chain)}${JSON.stringify(rule)}`, query);
}

function entryFact(table: IptablesTable, key: string, query: ShellScript): Fact<IptablesEntry> {
  return {
    key,
    sh: sh`${inEnglish}\n${tableFunction(table)}\n${query}`,
    parse({ code, stdout, stderr }) {
      // Other exit codes are for a missing rule, chain, target or table. A wrong rule is reported when it is added.
      const isUnreadable = code === 127 || code === 4 || (code !== 0 && /Permission denied/.test(stderr));
      if (isUnreadable) return { exists: false, error: { isMissing: code === 127, text: stderr.trim() } };
      return { exists: code === 0, policy: /^-P \S+ (\w+)/.exec(stdout)?.[1] };
    },
  };
}
