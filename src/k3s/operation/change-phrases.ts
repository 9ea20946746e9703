import { describeAction } from '../../engine/actions/action-text.ts';
import type { ChangeSummary } from '../../engine/change-summary.ts';
import type { AnyChange } from '../../engine/step.ts';
import { compareVersions, parseVersion } from '../rules/version.ts';

/** Each clause begins with a verb in the imperative, and leaves out the host, so that hosts can share a line. */
type Phrase =
  | string
  | ({ readonly does: string | readonly string[] } & Omit<ChangeSummary, 'imperative' | 'past'>);

interface Known {
  readonly args: Readonly<Record<string, unknown>>;
  /** Absent if a plan cannot decide the task yet. */
  readonly change: AnyChange | undefined;
}

type Entry = Phrase | ((known: Known) => Phrase);

const minor = (does: string): Phrase => ({ does, minor: true });
const hostless = (does: string | readonly string[]): Phrase => ({ does, hostless: true });

/** For steps whose `state` or whose inventory variable can also undo them. */
function reversible(does: string, undoes: string): Entry {
  return ({ args, change }) =>
    args.state === 'absent' || args.state === 'restored' || onlyRemoves(change) ? undoes : does;
}

function onlyRemoves(change: AnyChange | undefined): boolean {
  const { actions = [], diff = [] } = change ?? {};
  return diff.length > 0
    ? diff.every(({ after }) => after === undefined)
    : actions.length > 0 && actions.every(({ kind }) => kind === 'remove');
}

function hasAction({ change }: Known, start: string): boolean {
  return change?.actions.some((action) => describeAction(action).startsWith(start)) === true;
}

function andReboot(does: string): Entry {
  return (known) => ({ does: hasAction(known, 'reboot') ? [does, 'reboot'] : does });
}

/** The argument after a space, if it is known. */
function named(value: unknown, prefix = ''): string {
  return typeof value === 'string' && value !== '' ? ` ${prefix}${value}` : '';
}

/** The k3s version in the reason or the actions of a change. */
function versionOf({ change }: Known): string | undefined {
  const texts = change === undefined ? [] : [change.because, ...change.actions.map(describeAction)];
  return /\bv\d+\.\d+\.\d+[\w.-]*\+k3s\d+/.exec(texts.join('\n'))?.[0];
}

function binaryPhrase({ change }: Known): Phrase {
  const { before, after } = change?.diff?.[0] ?? {};
  const [from, to] = [parseVersion(before ?? ''), parseVersion(after ?? '')];
  if (from === undefined || to === undefined) return `install k3s${named(after)}`;
  return `${compareVersions(from, to) > 0 ? 'downgrade' : 'upgrade'} k3s from ${from.text} to ${to.text}`;
}

function servicePhrase(known: Known): Phrase {
  if (known.change === undefined) return 'start or restart k3s';
  if (hasAction(known, 'restart')) return 'restart k3s';
  return hasAction(known, 'start') ? 'start k3s' : 'enable k3s at boot';
}

function kubeconfigPhrase({ args, change }: Known): Phrase {
  const { subject = 'the kubeconfig', before, after } = change?.diff?.[0] ?? {};
  const context = `the context${named(/^context (.+?)(?: at \S+)?$/m.exec(after ?? before ?? '')?.[1])}`;
  return hostless(
    args.state === 'absent' ? `remove ${context} from ${subject}` : `write ${context} to ${subject}`,
  );
}

const hostPhrases: Readonly<Record<string, Entry>> = {
  file: ({ args }) =>
    String(args.path).endsWith('db-unpacked-by-fleet')
      ? 'remove the unpacked snapshot'
      : "remove fleet's boot settings",
  k3s_airgap_selinux: andReboot('install the SELinux policy of k3s'),
  k3s_apparmor: 'install the AppArmor parser',
  k3s_cgroup_mounts: reversible('mount cgroups', 'disable the cgroups service'),
  k3s_cgroups: andReboot('enable memory cgroups'),
  k3s_cloud_network: reversible('disable nm-cloud-setup', 'enable nm-cloud-setup'),
  k3s_firewall: ({ args }) =>
    args.state === 'absent' ? 'remove the firewall rules for k3s' : 'update the firewall rules for k3s',
  k3s_host_name: 'set the hostname',
  k3s_hosts: ({ args }) =>
    args.state === 'absent'
      ? 'remove the cluster nodes from /etc/hosts'
      : 'write the cluster nodes to /etc/hosts',
  k3s_ipv6: reversible('enable IPv6', 'remove the IPv6 settings'),
  k3s_ipv6_forwarding: reversible('enable IPv6 forwarding', 'remove the IPv6 forwarding settings'),
  k3s_keepalived: 'install keepalived',
  k3s_kernel_packages: (known) =>
    !hasAction(known, 'reboot')
      ? 'install the kernel module packages'
      : hasAction(known, 'run')
        ? 'install the kernel module packages and reboot'
        : 'reboot into the new kernel',
  k3s_kubelet_kernel: reversible(
    'set the kernel parameters for protect-kernel-defaults',
    'remove the kernel parameters for protect-kernel-defaults',
  ),
  k3s_kubelet_swap: reversible('allow pods to use swap', 'remove the swap settings of the kubelet'),
  k3s_longhorn: 'set up the prerequisites of Longhorn',
  k3s_policy_boot: 'reboot to activate the SELinux policy of k3s',
  k3s_selinux: 'install the SELinux policy of k3s',
  k3s_service_route: reversible(
    'add a route to the service network',
    'remove the route to the service network',
  ),
  k3s_sudo_path: reversible("add /usr/local/bin to sudo's path", "restore sudo's path"),
  k3s_time_sync: 'synchronize the clock',
  k3s_time_zone: ({ args }) => `set the time zone${named(args.name, 'to ')}`,
  kernel_module: 'load the kernel modules for k3s',
  leftovers: 'clean up after an interrupted run',
  package_lists: 'update the package lists',
  reboot: 'reboot',
  swap: ({ args }) => (args.state === 'restored' ? 'restore swap' : 'disable swap'),
  sysctl: ({ args }) => (args.state === 'absent' ? 'remove obsolete IPv6 settings' : 'enable IP forwarding'),
  system_upgrade: (known) => {
    const upgrades = known.change === undefined || hasAction(known, 'upgrade');
    if (!hasAction(known, 'reboot')) return 'upgrade all packages';
    return { does: upgrades ? ['upgrade all packages', 'reboot'] : 'reboot' };
  },
};

const nodePhrases: Readonly<Record<string, Entry>> = {
  k3s_absent: 'uninstall k3s',
  k3s_authorities: 'install the CAs from ca_dir',
  k3s_binary: binaryPhrase,
  k3s_config: reversible('write config.yaml', 'remove config.yaml'),
  k3s_drain: 'drain the node',
  k3s_empty_etcd: 'clean up after a failed first start',
  k3s_images: (known) =>
    hasAction(known, 'send') ? 'upload the container images' : 'update the container images',
  k3s_install: ({ change }) =>
    change?.diff?.some(({ before }) => before === undefined)
      ? 'install the k3s service'
      : 'update the k3s service',
  k3s_keep: minor('save the k3s files for a rollback'),
  k3s_membership: 'write config.yaml.d/90-fleet.yaml',
  k3s_node_absent: ({ args }) =>
    typeof args.node === 'string'
      ? hostless(`remove ${args.node} from the cluster`)
      : 'remove the node from the cluster',
  k3s_node_labels: 'update labels and taints',
  k3s_other_role: 'uninstall k3s to change its role',
  k3s_quorum: 'start k3s',
  k3s_ready: 'wait for the node to be Ready',
  k3s_registries: reversible('write registries.yaml', 'remove registries.yaml'),
  k3s_removed_member: 'check the etcd membership',
  k3s_rollback: (known) => `roll back k3s${named(versionOf(known), 'to ')}`,
  k3s_running: ({ args }) =>
    `${args.state === 'stopped' ? 'stop' : args.state === 'started' ? 'start' : 'restart'} k3s`,
  k3s_selinux_labels: 'restore the SELinux labels',
  k3s_service: servicePhrase,
  k3s_stage: (known) =>
    hasAction(known, 'remove') ? 'remove an unused k3s download' : `download k3s${named(versionOf(known))}`,
  k3s_stale_node: 'delete the old Node object',
  k3s_uncordon: 'uncordon the node',
  k3s_user_kubectl: ({ args }) =>
    args.state === 'absent' ? "remove the login user's kubeconfig" : 'set up kubectl for the login user',
};

const clusterPhrases: Readonly<Record<string, Entry>> = {
  k3s_addons: hostless('wait for the add-ons'),
  k3s_api_vip: reversible('set up the virtual IP', 'remove the virtual IP'),
  k3s_api_vip_deprecated: 'mark the virtual IP as deprecated',
  k3s_api_vip_held: hostless('wait for the virtual IP'),
  k3s_applied_manifests: hostless('apply the manifests'),
  k3s_charts: 'upload the Helm charts from airgap_dir',
  k3s_helm_charts: hostless('update the Helm charts'),
  k3s_kubeconfig: kubeconfigPhrase,
  k3s_manifests: 'update the manifests',
  k3s_removed_manifests: hostless('clean up after removed manifests'),
  k3s_strangers: hostless('remove the nodes that are not in the inventory'),
};

const snapshotPhrases: Readonly<Record<string, Entry>> = {
  k3s_restore_address: 'update the server address',
  k3s_restore_aside: 'move the old database aside',
  k3s_restore_back: 'put the old database back',
  k3s_restore_begin: ({ args }) => `begin the restore${named(args.snapshot, 'of ')}`,
  k3s_restore_end: hostless('finish the restore'),
  k3s_restore_reset: ({ args }) => `restore etcd${named(args.snapshot, 'from ')}`,
  k3s_restore_sqlite: ({ args }) => `restore SQLite${named(args.snapshot, 'from ')}`,
  k3s_restore_started: 'start k3s with the restored data',
  k3s_restore_stopped: 'stop k3s',
  k3s_restore_unpacked: { does: ['unpack the snapshot', 'verify it'] },
  k3s_saved_before: 'save a snapshot of the datastore',
  k3s_snapshot: ({ args }) => `save a snapshot${named(args.name, 'named ')}`,
  k3s_snapshot_absent: ({ args }) => `delete the snapshot${named(args.name)}`,
  k3s_snapshot_schedule: reversible('schedule snapshots', 'remove the snapshot schedule'),
};

const rotationPhrases: Readonly<Record<string, Entry>> = {
  k3s_ca_rotation: hostless('load new CAs into the datastore'),
  k3s_ca_rotation_end: hostless('finish the CA rotation'),
  k3s_certificates: { does: ['rotate the certificates', 'restart k3s'] },
  k3s_encryption_agreed: hostless('wait for all servers to have the same encryption keys'),
  k3s_encryption_begun: hostless('enable the encryption of Secrets'),
  k3s_encryption_keys: hostless('encrypt all Secrets with a new key'),
  k3s_token_held: 'update the token',
  k3s_token_noted: ({ args }) => hostless(`save the token${named(args.path, 'to ')}`),
  k3s_token_rotation: hostless('create a new cluster token'),
  k3s_token_rotation_end: hostless('finish the token rotation'),
};

/** What each step does where a bundled playbook uses it. A change with `does` of its own replaces the words, and keeps the marks. */
export const changePhrases: ReadonlyMap<string, Entry> = new Map(
  Object.entries({
    ...hostPhrases,
    ...nodePhrases,
    ...clusterPhrases,
    ...snapshotPhrases,
    ...rotationPhrases,
  }),
);
