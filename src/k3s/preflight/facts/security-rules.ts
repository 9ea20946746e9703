import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { NodeDirectory } from '../rules/node-directories.ts';

/** The SELinux and fapolicyd rules that apply to k3s' directories. Both match paths with symlinks resolved. */
export interface SecurityRules {
  /** With their symlinks resolved, if SELinux or fapolicyd is enabled. */
  readonly directories: readonly NodeDirectory[];
  /** SELinux labels the first path like the second (`semanage fcontext -e`). */
  readonly equivalences: readonly (readonly [string, string])[];
  /** The patterns of the file contexts that the administrator has added. */
  readonly localContexts: readonly string[];
  /** In the order of evaluation; empty unless fapolicyd runs or is enabled, and enforces. */
  readonly fapolicydRules: readonly string[];
  /** Whether fapolicyd's trust files list programs in a data directory of k3s. */
  readonly trustsK3s: boolean;
}

/**
 * Source: the local file contexts in /etc/selinux, and /etc/fapolicyd. On startup fapolicyd compiles rules.d, unless the host has the
 * single fapolicyd.rules of older versions.
 */
export function securityRules(directories: readonly NodeDirectory[]): Fact<SecurityRules> {
  const paths = directories.map(({ path }) => path);
  return {
    key: `selinux:directory-rules ${JSON.stringify(directories)}`,
    sh: sh`on=
if [ -r /sys/fs/selinux/enforce ]; then
  on=yes; files=/etc/selinux/$(sed -n 's/^SELINUXTYPE=//p' /etc/selinux/config | tr -d '" ')/contexts/files
  cat "$files/file_contexts.subs" "$files/file_contexts.subs_dist" | sed -n 's,^/,equivalence /,p'
  sed -n 's,^/,context /,p' "$files/file_contexts.local"
fi 2> /dev/null
if [ -f /etc/fapolicyd/fapolicyd.conf ] && ! grep -Eq '^[[:space:]]*permissive[[:space:]]*=[[:space:]]*1' /etc/fapolicyd/fapolicyd.conf &&
  { systemctl is-active -q fapolicyd || systemctl is-enabled -q fapolicyd; }; then
  on=yes
  if [ -f /etc/fapolicyd/fapolicyd.rules ]; then set -- /etc/fapolicyd/fapolicyd.rules; else set -- /etc/fapolicyd/compiled.rules; fi
  [ -f "$1" ] || set -- /etc/fapolicyd/rules.d/*.rules
  awk '/^[ \\t]*(allow|deny|%)/ { print "rule", $0 }' "$@"
  if grep -qs '^/.*/data/[^/]*/bin/k3s ' /etc/fapolicyd/fapolicyd.trust /etc/fapolicyd/trust.d/*; then echo trusts k3s; fi
fi 2> /dev/null
[ -z "$on" ] || for path in ${paths}; do
  rest=; while [ -n "$path" ] && [ ! -d "$path" ]; do rest=/\${path##*/}$rest; path=\${path%/*}; done
  path=$(cd -P "$path/" && pwd); printf 'real %s\\n' "\${path%/}$rest"
done; true`,
    parse: ({ stdout }) => ({
      directories: directories.map((one, index) => ({
        ...one,
        path: linesOf(stdout, 'real')[index] ?? one.path,
      })),
      equivalences: linesOf(stdout, 'equivalence').map((line) => {
        const [path = '', original = ''] = line.split(/\s+/);
        return [path, original];
      }),
      localContexts: linesOf(stdout, 'context').map((line) => line.split(/\s/)[0] ?? ''),
      fapolicydRules: linesOf(stdout, 'rule').map((line) => line.trim()),
      trustsK3s: linesOf(stdout, 'trusts').length > 0,
    }),
  };
}
