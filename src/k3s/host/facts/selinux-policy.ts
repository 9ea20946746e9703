import { detectNextBootInstaller, parseNextBootInstaller } from '../../../ansible/facts/read-only-system.ts';
import type { SelinuxMode } from '../../../ansible/facts/selinux.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import { listed } from '../../../core/words.ts';
import type { Fact } from '../../../engine/fact.ts';

/** The mode of SELinux, and the packages and loaded modules of k3s' policy. */
export interface SelinuxPolicy {
  readonly mode: SelinuxMode;
  /** The installed ones of `selinuxPackages`. */
  readonly installed: readonly string[];
  /** The ones of `policyModules` that the kernel lacks. Absent if it cannot be asked. */
  readonly missingModules?: readonly string[];
  /** The root file system is read-only, so transactional-update installs packages for the next boot. */
  readonly isTransactional?: true;
  /** /usr is read-only, and rpm-ostree installs packages for the next boot. */
  readonly isOstree?: true;
  /** fleet has installed k3s' policy for the next boot, which is still to come. */
  readonly isInNextBoot?: true;
}

/** Marks that the policy is installed for the next boot. A reboot removes the file. */
export const nextBootMark = '/run/fleet/k3s-selinux-in-next-boot';

/** In the order of their dependencies. */
const selinuxPackages = ['selinux-policy', 'container-selinux', 'k3s-selinux'] as const;

/** The modules of k3s' policy, each with a type that it defines. The package of a module is `NAME-selinux`. */
const policyModules = { container: 'container_runtime_exec_t', k3s: 'k3s_data_t' } as const;

/**
 * Prints `modules` and the names of those that are not loaded. The kernel rejects a context with an unknown type, as for
 * security_check_context(3); `semodule -l` would only read the store on the disk. Prints nothing if it also rejects a type of every policy.
 */
export const missingModulesScript: ShellScript = sh`is_loaded() { printf system_u:object_r:%s:s0 "$1" | tee /sys/fs/selinux/context > /dev/null 2>&1; }
if [ -e /sys/fs/selinux/context ] && is_loaded etc_t; then
  printf modules
  for module in ${Object.entries(policyModules).map((pair) => pair.join(':'))}; do is_loaded "\${module#*:}" || printf ' %s' "\${module%:*}"; done
  echo
fi`;

/** Whether k3s' policy is in force. The packages' scripts ignore a module that fails to load, so rpm is believed only without the kernel's answer. */
export function isLoaded({ installed, missingModules }: SelinuxPolicy): boolean {
  return missingModules === undefined ? installed.includes('k3s-selinux') : missingModules.length === 0;
}

/** The policy as a plan expects it after its installation. */
export function withLoaded(policy: SelinuxPolicy): SelinuxPolicy {
  return { ...policy, installed: [...new Set([...policy.installed, 'k3s-selinux'])], missingModules: [] };
}

/** Source: /sys/fs/selinux, `rpm -q`. @see https://docs.k3s.io/advanced#selinux-support */
export const selinuxPolicy: Fact<SelinuxPolicy> = {
  key: 'selinux:k3s-policy',
  sh: sh`if [ -r /sys/fs/selinux/enforce ]; then cat /sys/fs/selinux/enforce; echo; else echo off; fi
if command -v rpm > /dev/null 2>&1; then rpm -q --qf '%{NAME}\\n' ${[...selinuxPackages]} 2> /dev/null; fi
${missingModulesScript}
${detectNextBootInstaller}
if [ -e ${nextBootMark} ]; then echo next-boot; fi`,
  parse: ({ stdout }) => {
    const [enforce = '', ...rest] = stdout.split('\n').map((line) => line.trim());
    const installer = parseNextBootInstaller(stdout);
    return {
      mode: enforce === '1' ? 'enforcing' : enforce === '0' ? 'permissive' : 'disabled',
      installed: selinuxPackages.filter((name) => rest.includes(name)),
      missingModules: rest
        .find((line) => line.startsWith('modules'))
        ?.split(' ')
        .slice(1),
      isTransactional: installer === 'transactional-update' ? true : undefined,
      isOstree: installer === 'rpm-ostree' ? true : undefined,
      isInNextBoot: rest.includes('next-boot') ? true : undefined,
    };
  },
};

export function notLoadedMessage({ mode, installed, missingModules = [] }: SelinuxPolicy): string {
  if (!installed.includes('k3s-selinux')) return `SELinux is ${mode}, and k3s-selinux is not installed`;
  const modules = `module${missingModules.length === 1 ? '' : 's'} ${listed(missingModules)}`;
  return `SELinux is ${mode} and k3s-selinux is installed, but the loaded policy lacks the ${modules}`;
}
