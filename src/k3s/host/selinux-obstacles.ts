import { familyOf } from '../../ansible/facts/ansible-facts.ts';
import type { HostFacts } from '../../ansible/facts/host.ts';
import { manualInstallHint, type NextBootInstaller } from '../../ansible/facts/read-only-system.ts';
import { type Notice, type Refuse, refuse, type Unchanged, unchangedBut } from '../../engine/step.ts';
import { policyKeyUrl, policyRepository, selinuxTarget } from '../rules/selinux-source.ts';
import type { SelinuxPolicy } from './facts/selinux-policy.ts';

type System = Pick<HostFacts, 'os'> & Partial<Pick<HostFacts, 'packageManager'>>;

/** k3s' policy exists only as an RPM package: not for Debian, Arch, Alpine or Flatcar. */
export function hasPolicyPackage(system: System): boolean {
  const { os, packageManager = '' } = system;
  const isRpmFamily = ['RedHat', 'Suse'].includes(familyOf(system) ?? '');
  return isRpmFamily || ['dnf', 'yum', 'zypper'].includes(packageManager) || os.ostreeVersion !== undefined;
}

export function noPolicyNotice({ mode }: Pick<SelinuxPolicy, 'mode'>, { os }: System): Notice {
  return {
    code: 'SELINUX_POLICY_NONE',
    message: `SELinux is ${mode}, and k3s has no policy for ${os.prettyName}`,
    fix: 'Set SELinux to permissive, or write a policy: k3s is not tested with yours.',
  };
}

export function installerOf(
  policy: SelinuxPolicy | undefined,
  { os }: System,
): NextBootInstaller | undefined {
  if (policy?.isTransactional === true) return 'transactional-update';
  return policy?.isOstree === true || os.ostreeVersion !== undefined ? 'rpm-ostree' : undefined;
}

/** Where the policy would come from. */
interface PolicySource {
  readonly isOffline: boolean;
  readonly url?: string;
  readonly key?: string;
}

/** Why the user must install the missing policy: /usr is read-only. fleet does it only with transactional-update and airgap_dir. */
export function readOnlyNotice(
  policy: SelinuxPolicy,
  system: System,
  source: PolicySource,
): Notice | undefined {
  const installer = installerOf(policy, system);
  if (installer === undefined || (installer === 'transactional-update' && source.isOffline)) return undefined;
  const { url = policyRepository(selinuxTarget(system.os)), key = policyKeyUrl } = source;
  const repository = `the repository ${url}${key === 'none' ? '' : ` (key: ${key})`}`;
  const how = source.isOffline
    ? `Copy the packages of airgap_dir to the host, ${manualInstallHint(installer, ['./k3s-selinux-VERSION.rpm'])}.`
    : `Add ${repository} on the host, ${manualInstallHint(installer, ['k3s-selinux'])}.`;
  const alternative =
    installer === 'transactional-update' ? ' Or set airgap_dir and allow_reboot: true.' : '';
  const fix = `${how}${alternative}`;
  return {
    code: 'SELINUX_POLICY_READ_ONLY',
    message: `SELinux is ${policy.mode}, k3s-selinux is not installed, and /usr is read-only`,
    fix,
  };
}

/** k3s runs without its policy only if SELinux is permissive. */
export function withoutPolicy({ mode }: SelinuxPolicy, notice: Notice): Unchanged | Refuse {
  if (mode === 'enforcing') return refuse(notice.message, notice.fix ?? '', notice.code);
  return unchangedBut("SELinux is permissive, and fleet cannot install k3s' policy", notice);
}
