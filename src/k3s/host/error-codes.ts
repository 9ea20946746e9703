import { manualInstallHint, type NextBootInstaller } from '../../ansible/facts/read-only-system.ts';
import { sysctlReplacedAtBoot } from '../../ansible/steps/error-codes.ts';
import { declareError } from '../../core/declare-error.ts';
import { count } from '../../core/wording.ts';
import { notLoadedMessage, type SelinuxPolicy } from './facts/selinux-policy.ts';

export const apiNotReached = declareError('API_NOT_REACHED', {
  explanation:
    'The cluster runs, but the control node cannot connect to the address in its kubeconfig. This is a warning.',
  message: ({ url, reason }: { url: string; reason: string }) =>
    `kubectl on this machine cannot reach the API at ${url}: ${reason}`,
  fix: 'Run fleet check: it tells whether the firewall of a server is the cause, and how to open it. Until then, use sudo k3s kubectl on a server.',
  example: { url: 'https://192.0.2.11:6443', reason: 'no answer within 3 s' },
});

export const cloudRoutesRemain = declareError('CLOUD_ROUTES_REMAIN', {
  explanation:
    'fleet has disabled nm-cloud-setup, but only a reboot removes the routing rules that it has added.',
  message:
    'the routing rules of nm-cloud-setup remain until the next boot, and cut the host off from its pods',
  fix: 'Reboot the host: fleet reboot --limit HOST.',
  library: { fix: 'Reboot the host.' },
});

export const hostsFileGenerated = declareError('HOSTS_FILE_GENERATED', {
  explanation: 'The host regenerates /etc/hosts, which removes the entries of the cluster nodes.',
  message: 'WSL writes /etc/hosts at each start, so the lines of hosts_entries will be lost',
  fix: 'Write [network] and generateHosts=false to /etc/wsl.conf.',
});

export const ipv6DisabledAtBoot = sysctlReplacedAtBoot.variant({
  message: ({ file, laterFile }: { file: string; laterFile: string }) =>
    `IPv6 is on only until the next boot, because ${laterFile} then switches it off, after ${file}`,
  fix: ({ laterFile }) => `Remove the line with disable_ipv6 from ${laterFile}.`,
  example: { file: '/etc/sysctl.d/zz-fleet-k3s-ipv6.conf', laterFile: '/etc/sysctl.conf' },
});

export const kubeletParameterReplacedAtBoot = sysctlReplacedAtBoot.variant({
  message: ({
    name,
    desired,
    laterFile,
    laterValue,
  }: {
    name: string;
    desired: string;
    laterFile: string;
    laterValue: string;
  }) =>
    `k3s will not start after the next boot, because ${laterFile} then sets ${name} to ${laterValue}, and the kubelet needs ${desired}`,
  fix: ({ laterFile }) => `Remove the line from ${laterFile}.`,
  example: { name: 'kernel.panic', desired: '10', laterFile: '/etc/sysctl.conf', laterValue: '0' },
});

export const selinuxPolicyNotLoaded = declareError('SELINUX_POLICY_NOT_LOADED', {
  explanation: 'SELinux is permissive and k3s-selinux is installed, but the kernel lacks one of its modules.',
  message: notLoadedMessage,
  fix: 'Before you set SELinux to enforcing, reinstall container-selinux and k3s-selinux, and read the errors of their scripts.',
  example: { mode: 'permissive', installed: ['k3s-selinux'], missingModules: ['k3s'] },
});

export const noSelinuxPolicy = declareError('SELINUX_POLICY_NONE', {
  explanation: 'The SELinux policy of k3s exists only as an RPM package, which this system cannot install.',
  message: ({ mode, system }: { mode: SelinuxPolicy['mode']; system: string }) =>
    `SELinux is ${mode}, and k3s has no policy for ${system}`,
  fix: 'Set SELinux to permissive, or write a policy: k3s is not tested with yours.',
  example: { mode: 'enforcing', system: 'Debian GNU/Linux 12 (bookworm)' },
});

interface ReadOnlySystem {
  readonly mode: SelinuxPolicy['mode'];
  readonly installer: NextBootInstaller;
  readonly isOffline: boolean;
  /** The repository of the policy. */
  readonly url: string;
  /** `none` for unsigned packages. */
  readonly key: string;
}

export const selinuxPolicyReadOnly = declareError('SELINUX_POLICY_READ_ONLY', {
  explanation:
    'The host has a read-only /usr, so k3s-selinux must be installed with rpm-ostree or transactional-update, followed by a reboot.',
  message: ({ mode }: ReadOnlySystem) =>
    `SELinux is ${mode}, k3s-selinux is not installed, and /usr is read-only`,
  fix: ({ installer, isOffline, url, key }) => {
    const repository = `the repository ${url}${key === 'none' ? '' : ` (key: ${key})`}`;
    const how = isOffline
      ? `Copy the packages of airgap_dir to the host, ${manualInstallHint(installer, ['./k3s-selinux-VERSION.rpm'])}.`
      : `Add ${repository} on the host, ${manualInstallHint(installer, ['k3s-selinux'])}.`;
    const alternative =
      installer === 'transactional-update' ? ' Or set airgap_dir and allow_reboot: true.' : '';
    return `${how}${alternative}`;
  },
  example: {
    mode: 'enforcing',
    installer: 'rpm-ostree',
    isOffline: false,
    url: 'https://mirror.example.com/k3s/coreos',
    key: 'https://mirror.example.com/public.key',
  },
});

export const systemUpgradeWaits = declareError('SYSTEM_UPGRADE_WAITS', {
  explanation: 'system_upgrade skips hosts that run k3s, because all nodes would reboot at once.',
  message: ({ packages }: { packages: readonly string[] }) =>
    `${count(packages.length, 'package')} could be upgraded (${packages.slice(0, 5).join(', ')}${packages.length > 5 ? ' …' : ''})`,
  fix: 'fleet play system-upgrade.yml upgrades nodes one after the other.',
  example: { packages: ['libc6', 'openssl'] },
});
