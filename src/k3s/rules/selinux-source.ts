/** The systems that k3s' SELinux policy is built for: the name in the package release, and the directory in the repository. */
const repositoryPaths = {
  el7: 'centos/7',
  el8: 'centos/8',
  el9: 'centos/9',
  coreos: 'coreos',
  microos: 'microos',
  slemicro: 'slemicro',
} as const;

export type SelinuxTarget = keyof typeof repositoryPaths;

/** Rancher's repositories. @see https://docs.k3s.io/advanced#selinux-support */
const policyRepositories = 'https://rpm.rancher.io/k3s/stable/common';
/** The key that signs the packages in them. */
export const policyKeyUrl = 'https://rpm.rancher.io/public.key';

export const selinuxTargets = Object.keys(repositoryPaths) as readonly SelinuxTarget[];

/** From os-release. */
export interface SystemNames {
  readonly id: string;
  readonly like: readonly string[];
  readonly version: string;
  readonly variant?: string | undefined;
  readonly ostreeVersion?: string | undefined;
}

const microSystems: ReadonlySet<string> = new Set(['sle-micro', 'sl-micro', 'sle-micro-rancher']);
const microVariants: ReadonlySet<string> = new Set(['sle-micro', 'transactional']);

/** The build of the policy for a system. The conditions and their order are those of `setup_selinux` in k3s' install script. */
export function selinuxTarget({ id, like, version, variant, ostreeVersion }: SystemNames): SelinuxTarget {
  const major = version.split('.')[0] ?? '';
  if (like.some((name) => name.includes('suse'))) {
    const isMicro = microSystems.has(id) || microVariants.has(variant ?? '');
    return isMicro || (id === 'sles' && Number(major) >= 16) ? 'slemicro' : 'microos';
  }
  const isFedora = id === 'fedora' || like.join(' ') === 'fedora';
  if (isFedora && ostreeVersion !== undefined) return 'coreos';
  if (major === '' || major === '7' || (id === 'amzn' && major === '2')) return 'el7';
  // Fedora from 37 on, and Amazon Linux 2023. V10 is Kylin.
  return major === '8' || major === 'V10' || Number(major) > 36 ? 'el8' : 'el9';
}

/** The URL of the repository for a build. */
export function policyRepository(target: SelinuxTarget, base: string = policyRepositories): string {
  return `${base.replace(/\/+$/, '')}/${repositoryPaths[target]}/noarch`;
}
