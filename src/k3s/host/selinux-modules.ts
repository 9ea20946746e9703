import { withSbin } from '../../ansible/facts/sbin.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { change, type Plan, unchangedBut } from '../../engine/step.ts';
import { selinuxPolicyNotLoaded } from './error-codes.ts';
import {
  missingModulesScript,
  notLoadedMessage,
  type SelinuxPolicy,
  withLoaded,
} from './facts/selinux-policy.ts';

/** The facts that are known only after k3s' policy is loaded. */
export const touchedByPolicy: readonly string[] = ['selinux:labels:*', 'selinux:domain:*'];

/**
 * The plan for a host that has the package k3s-selinux without its modules. k3s runs without them if SELinux is permissive.
 * @param installation installs the packages that the modules may need
 */
export function planLoading(
  policy: SelinuxPolicy,
  installation: readonly Action[],
  isOffline: boolean,
): Plan<{ readonly policy: SelinuxPolicy }> {
  const [first, ...rest] =
    policy.mode === 'enforcing' ? [...installation, ...loadActions(policy, isOffline)] : [];
  if (first !== undefined)
    return change(notLoadedMessage(policy), [first, ...rest], {
      does: ['load the SELinux policy of k3s'],
      after: { policy: withLoaded(policy) },
      touches: touchedByPolicy,
    });
  return unchangedBut("k3s' policy is installed", selinuxPolicyNotLoaded(policy));
}

/**
 * Loads the modules if the scripts of their packages have not, and fails with the error that those scripts ignore. 200 is the priority
 * at which they install them. None unless SELinux is enforcing and the kernel reports its modules.
 */
export function loadActions({ mode, missingModules }: SelinuxPolicy, isOffline: boolean): readonly Action[] {
  if (mode !== 'enforcing' || missingModules === undefined) return [];
  const source = isOffline ? 'Add newer versions of both to airgap_dir' : 'Upgrade both on the host';
  return [
    {
      kind: 'run',
      what: "load the SELinux modules of k3s' policy",
      danger: 'none',
      survives: true,
      deadlineMs: 30 * 60_000,
      script: sh`${withSbin}
missing() {
${missingModulesScript}
}
[ "$(missing)" != modules ] || exit 0
set --
for file in $(rpm -ql container-selinux k3s-selinux | grep -E '/(container|k3s)\\.pp(\\.bz2)?$'); do set -- "$@" -i "$file"; done
semodule -X 200 "$@" -e container -e k3s >&2 && [ "$(missing)" = modules ] && exit 0
base=selinux-policy-$(sed -n 's/^SELINUXTYPE=//p' /etc/selinux/config | tr -d '" ')
echo "The host has: $(rpm -q container-selinux k3s-selinux selinux-policy "$base" | tr '\\n' ' ')" >&2
echo "If a name cannot be resolved, the modules need a newer selinux-policy and $base." ${source}. >&2
exit 1`,
    },
  ];
}
