import { familyOf } from '../../ansible/facts/ansible-facts.ts';
import type { HostFacts } from '../../ansible/facts/host.ts';
import type { NextBootInstaller } from '../../ansible/facts/read-only-system.ts';
import { type Notice, type Refuse, refuseWith, type Unchanged, unchangedBut } from '../../engine/step.ts';
import { policyKeyUrl, policyRepository, selinuxTarget } from '../rules/selinux-source.ts';
import { noSelinuxPolicy, selinuxPolicyReadOnly } from './error-codes.ts';
import type { SelinuxPolicy } from './facts/selinux-policy.ts';

type System = Pick<HostFacts, 'os'> & Partial<Pick<HostFacts, 'packageManager'>>;

/** k3s' policy exists only as an RPM package: not for Debian, Arch, Alpine or Flatcar. */
export function hasPolicyPackage(system: System): boolean {
  const { os, packageManager = '' } = system;
  const isRpmFamily = ['RedHat', 'Suse'].includes(familyOf(system) ?? '');
  return isRpmFamily || ['dnf', 'yum', 'zypper'].includes(packageManager) || os.ostreeVersion !== undefined;
}

export function noPolicyNotice({ mode }: Pick<SelinuxPolicy, 'mode'>, { os }: System): Notice {
  return noSelinuxPolicy({ mode, system: os.prettyName });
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
  return selinuxPolicyReadOnly({ mode: policy.mode, installer, isOffline: source.isOffline, url, key });
}

/** k3s runs without its policy only if SELinux is permissive. */
export function withoutPolicy({ mode }: SelinuxPolicy, notice: Notice): Unchanged | Refuse {
  if (mode === 'enforcing') return refuseWith(notice);
  return unchangedBut("SELinux is permissive, and fleet cannot install k3s' policy", notice);
}
