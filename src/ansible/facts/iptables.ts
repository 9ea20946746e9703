import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { withSbin } from './sbin.ts';

/** The iptables of the host; `undefined` if it has none. */
export type Iptables = { readonly version: string; readonly flavour: 'nf_tables' | 'legacy' } | undefined;

/** Source: `iptables --version`. */
export const iptables: Fact<Iptables> = {
  key: 'package:iptables-version',
  sh: sh`${withSbin}; iptables --version 2>/dev/null; true`,
  // iptables v1.8.9 (nf_tables)
  parse: ({ stdout }) => {
    const match = /v(\d+(?:\.\d+)+)(?: \((\w+)\))?/.exec(stdout);
    return match?.[1] === undefined
      ? undefined
      : { version: match[1], flavour: match[2] === 'nf_tables' ? 'nf_tables' : 'legacy' };
  },
};

/** iptables 1.8.0 to 1.8.4 with nf_tables has a bug that duplicates existing rules. */
export function duplicatesRules(found: Iptables): boolean {
  return found?.flavour === 'nf_tables' && /^1\.8\.[0-4]$/.test(found.version);
}
