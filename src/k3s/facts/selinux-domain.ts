import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { binaryPath, orFormerUnit, type Role, unitName } from '../rules/paths.ts';
import { typeOf, type WrongLabel } from './selinux-labels.ts';

/** The domain in which k3s' policy runs it. */
export const k3sDomain = 'container_runtime_t';

/** A k3s process that runs outside of `k3sDomain` while SELinux is enforcing. */
export interface WrongDomain {
  readonly domain: string;
  /**
   * The binary has the right label, and a label or the policy has changed since the start. Otherwise a restart would give the same
   * domain again, as with a wrapper script or `SELinuxContext=`.
   */
  readonly needsRestart: boolean;
}

/** Source: /proc/PID/attr/current. A new label changes the ctime of a file, and `semodule` writes the policy file again. */
export function wrongDomain(role: Role): Fact<WrongDomain | undefined> {
  return {
    key: `selinux:domain:${role}`,
    sh: sh`enforce=; [ ! -r /sys/fs/selinux/enforce ] || read -r enforce < /sys/fs/selinux/enforce
[ "$enforce" = 1 ] && [ -d /run/systemd/system ] || exit 0
unit=${unitName(role)}; ${orFormerUnit}
pid=$(systemctl show -p MainPID "$unit.service"); pid=\${pid#*=}
context=$(tr -d '\\0' 2> /dev/null < "/proc/$pid/attr/current")
case $context in *:${k3sDomain}:*) exit 0 ;; *:*:*) echo "context $context" ;; *) exit 0 ;; esac
case $(stat -L -c %C ${binaryPath}) in *:container_runtime_exec_t:*)
  find -L ${binaryPath} "/proc/$pid/exe" /etc/selinux/*/policy/policy.* -cnewer "/run/systemd/units/invocation:$unit.service" | sed 's/^/changed /' ;;
esac 2> /dev/null; true`,
    parse: ({ stdout }) => {
      const [context] = linesOf(stdout, 'context');
      if (context === undefined) return undefined;
      return { domain: typeOf(context), needsRestart: linesOf(stdout, 'changed').length > 0 };
    },
  };
}

/** Whether k3s gets its domain from one of these files: the installed binary, or the one that it unpacks and executes. */
export function decidesDomain(labels: readonly WrongLabel[]): boolean {
  return labels.some(({ path }) => path.endsWith('/bin/k3s'));
}
