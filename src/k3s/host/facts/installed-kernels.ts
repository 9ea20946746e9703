import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';

/** Only filled if some kernel of the host lacks br_netfilter or vxlan. */
export interface InstalledKernels {
  /** The kernel of the next boot, if that is not the running one, and the modules that it lacks. */
  readonly next?: { readonly release: string; readonly missing: readonly string[] };
  /** The packages with extra modules in dnf's repositories, as NAME-VERSION-RELEASE.ARCH; unset if dnf was not asked, or failed. */
  readonly available?: readonly string[];
}

/**
 * Source: the directories of modules; grubby, or else the highest version; `dnf repoquery`, only if the running or the next kernel
 * lacks br_netfilter.
 * @param isOffline never asks the repositories
 */
export function installedKernels(isOffline: boolean, modules = '/lib/modules'): Fact<InstalledKernels> {
  return {
    key: `kernel-module:kernels ${isOffline}`,
    sh: sh`cd ${modules} 2> /dev/null || exit 0
has() {
  for found in "$1/kernel/net/bridge/$2".ko* "$1/kernel/drivers/net/$2".ko* "$1/kernel/drivers/net/$2/$2".ko*; do [ ! -e "$found" ] || return 0; done
  grep -qs "/$2\\.ko" "$1/modules.builtin"
}
set --; lacks=
for kernel in *; do
  # A removed kernel can leave its directory behind.
  [ -d "$kernel/kernel" ] && [ -e "$kernel/modules.builtin" ] || continue
  set -- "$@" "$kernel"; has "$kernel" br_netfilter && has "$kernel" vxlan || lacks=yes
done
[ -n "$lacks" ] || exit 0
running=$(uname -r); next=$(grubby --default-kernel 2> /dev/null); next=\${next##*vmlinuz-}
[ -d "./$next/kernel" ] || next=$(printf '%s\\n' "$@" | sort -V | tail -n 1)
if [ "$next" != "$running" ]; then
  echo "next $next"; for module in br_netfilter vxlan; do has "$next" "$module" || echo "missing $module"; done
fi
if ${isOffline ? 'true' : 'false'} || { has "$running" br_netfilter && has "$next" br_netfilter; }; then exit 0; fi
listed=$(timeout ${scaled(45)} dnf -q -y repoquery --available --qf 'available %{name}-%{version}-%{release}.%{arch}\\n' 'kernel*-modules-extra' 2> /dev/null) &&
  printf 'asked\\n%s\\n' "$listed"
true`,
    parse: ({ stdout }) => {
      const [release] = linesOf(stdout, 'next');
      return {
        ...(release === undefined ? {} : { next: { release, missing: linesOf(stdout, 'missing') } }),
        ...(/^asked$/m.test(stdout) ? { available: linesOf(stdout, 'available') } : {}),
      };
    },
  };
}
