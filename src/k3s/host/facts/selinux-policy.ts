import { detectNextBootInstaller, parseNextBootInstaller } from '../../../ansible/facts/read-only-system.ts';
import type { SelinuxMode } from '../../../ansible/facts/selinux.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** The mode of SELinux, and the installed policy packages for k3s. */
export interface SelinuxPolicy {
  readonly mode: SelinuxMode;
  /** The installed ones of `selinuxPackages`. */
  readonly installed: readonly string[];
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

/** Source: /sys/fs/selinux/enforce, `rpm -q`. @see https://docs.k3s.io/advanced#selinux-support */
export const selinuxPolicy: Fact<SelinuxPolicy> = {
  key: 'selinux:k3s-policy',
  sh: sh`if [ -r /sys/fs/selinux/enforce ]; then cat /sys/fs/selinux/enforce; echo; else echo off; fi
if command -v rpm > /dev/null 2>&1; then rpm -q --qf '%{NAME}\\n' ${[...selinuxPackages]} 2> /dev/null; fi
${detectNextBootInstaller}
if [ -e ${nextBootMark} ]; then echo next-boot; fi`,
  parse: ({ stdout }) => {
    const [enforce = '', ...rest] = stdout.split('\n').map((line) => line.trim());
    const installer = parseNextBootInstaller(stdout);
    return {
      mode: enforce === '1' ? 'enforcing' : enforce === '0' ? 'permissive' : 'disabled',
      installed: selinuxPackages.filter((name) => rest.includes(name)),
      isTransactional: installer === 'transactional-update' ? true : undefined,
      isOstree: installer === 'rpm-ostree' ? true : undefined,
      isInNextBoot: rest.includes('next-boot') ? true : undefined,
    };
  },
};
