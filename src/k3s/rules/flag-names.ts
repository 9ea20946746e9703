import type { Role } from './paths.ts';

/** A flag and key of config.yaml that only some releases have. */
export interface VersionedSetting {
  readonly setting: string;
  /** The replacement of a removed setting, for messages. */
  readonly correction?: string;
  /** The first release with the setting in each minor version, as for `isSince`. */
  readonly since?: readonly string[];
  /** The first minor version without it, `v1.26`. */
  readonly until?: string;
  readonly where: Role | 'both';
}

/**
 * Settings that were added or removed since v1.25, except those that every release since v1.30.0 has.
 * @see https://github.com/k3s-io/k3s/pull/6574 (removed in v1.26)
 * @see https://docs.k3s.io/installation/registry-mirror and https://docs.k3s.io/installation/private-registry (January 2024)
 * @see https://docs.k3s.io/release-notes/v1.36.X and those of the other minor versions, for the rest
 */
export const versionedSettings: readonly VersionedSetting[] = [
  { setting: 'no-deploy', correction: '`disable`', until: 'v1.26', where: 'server' },
  { setting: 'no-flannel', correction: '`flannel-backend: none`', until: 'v1.26', where: 'both' },
  { setting: 'cluster-secret', correction: '`token`', until: 'v1.26', where: 'both' },
  {
    setting: 'disable-selinux',
    correction: 'no setting (SELinux support is off unless `selinux` is set)',
    until: 'v1.26',
    where: 'both',
  },
  ...addedIn('server', ['v1.26.13', 'v1.27.10', 'v1.28.6', 'v1.29.1'], 'embedded-registry'),
  ...addedIn('both', ['v1.26.13', 'v1.27.10', 'v1.28.6', 'v1.29.1'], 'disable-default-registry-endpoint'),
  ...addedIn(
    'server',
    ['v1.27.15', 'v1.28.11', 'v1.29.6', 'v1.30.2'],
    'write-kubeconfig-group',
    'supervisor-metrics',
  ),
  ...addedIn('agent', ['v1.27.15', 'v1.28.11', 'v1.29.6', 'v1.30.2'], 'bind-address', 'enable-pprof'),
  ...addedIn(
    'server',
    ['v1.27.16', 'v1.28.12', 'v1.29.7', 'v1.30.3', 'v1.31.0'],
    'etcd-s3-config-secret',
    'etcd-s3-proxy',
  ),
  ...addedIn('both', ['v1.29.11', 'v1.30.7', 'v1.31.3'], 'nonroot-devices'),
  ...addedIn('both', ['v1.29.12', 'v1.30.8', 'v1.31.4'], 'node-internal-dns', 'node-external-dns'),
  ...addedIn(
    'server',
    ['v1.29.12', 'v1.30.8', 'v1.31.4'],
    'supervisor-port',
    'apiserver-port',
    'apiserver-bind-address',
  ),
  ...addedIn('server', ['v1.29.14', 'v1.30.10', 'v1.31.6', 'v1.32.2'], 'etcd-s3-session-token'),
  ...addedIn('server', ['v1.29.15', 'v1.30.11', 'v1.31.7', 'v1.32.3'], 'etcd-snapshot-reconcile-interval'),
  ...addedIn('server', ['v1.30.12', 'v1.31.8', 'v1.32.4'], 'secrets-encryption-provider'),
  ...addedIn('server', ['v1.30.13', 'v1.31.9', 'v1.32.5', 'v1.33.1'], 'etcd-s3-bucket-lookup-type'),
  ...addedIn('server', ['v1.31.12', 'v1.32.8', 'v1.33.4'], 'etcd-s3-retention'),
  ...addedIn('server', ['v1.34.10', 'v1.35.7', 'v1.36.3'], 'helm-controller-arg'),
  ...addedIn('server', ['v1.37.0'], 'write-kubeconfig-name'),
  ...addedIn('server', ['v1.34.13', 'v1.35.10', 'v1.36.6', 'v1.37.2'], 'etcd-snapshot-restrictions'),
];

/** @param since without the suffix `+k3s1` */
function addedIn(
  where: VersionedSetting['where'],
  since: readonly string[],
  ...settings: readonly string[]
): readonly VersionedSetting[] {
  return settings.map((setting) => ({ setting, since: since.map((first) => `${first}+k3s1`), where }));
}

/** Settings of agents. Servers have them too, because they also run an agent. @see https://docs.k3s.io/cli/agent */
export const agentSettings =
  `config c debug v vmodule log l alsologtostderr token t token-file server s data-dir d node-name with-node-id
node-label node-taint image-credential-provider-bin-dir image-credential-provider-config selinux lb-server-port
protect-kernel-defaults docker container-runtime-endpoint default-runtime image-service-endpoint pause-image
snapshotter private-registry airgap-extra-registry node-ip i node-external-ip resolv-conf flannel-iface
flannel-conf flannel-cni-conf kubelet-arg kube-proxy-arg rootless prefer-bundled-bin vpn-auth
vpn-auth-file`.split(/\s+/);

export const agentOnly = ['disable-apiserver-lb'];

/** @see https://docs.k3s.io/cli/server */
export const serverOnly =
  `https-listen-port bind-address enable-pprof advertise-address advertise-port tls-san
tls-san-security cluster-cidr service-cidr service-node-port-range cluster-dns cluster-domain flannel-backend
flannel-ipv6-masq flannel-external-ip egress-selector-mode servicelb-namespace write-kubeconfig o
write-kubeconfig-mode helm-job-image agent-token agent-token-file cluster-init cluster-reset
cluster-reset-restore-path kube-apiserver-arg etcd-arg kube-controller-manager-arg kube-scheduler-arg
kube-cloud-controller-manager-arg kube-controller-arg kube-cloud-controller-arg datastore-endpoint datastore-cafile
datastore-certfile datastore-keyfile kine-tls etcd-expose-metrics etcd-disable-snapshots etcd-snapshot-name
etcd-snapshot-schedule-cron etcd-snapshot-retention etcd-snapshot-dir etcd-snapshot-compress etcd-s3 etcd-s3-endpoint
etcd-s3-endpoint-ca etcd-s3-skip-ssl-verify etcd-s3-access-key etcd-s3-secret-key etcd-s3-bucket etcd-s3-region
etcd-s3-folder etcd-s3-insecure etcd-s3-timeout default-local-storage-path disable disable-scheduler
disable-cloud-controller disable-kube-proxy disable-network-policy disable-helm-controller disable-apiserver
disable-controller-manager disable-etcd disable-agent system-default-registry secrets-encryption`.split(
    /\s+/,
  );

/** The settings of both roles in all known releases. */
export const allSettings: ReadonlySet<string> = new Set([
  ...agentSettings,
  ...agentOnly,
  ...serverOnly,
  ...versionedSettings.map(({ setting }) => setting),
]);
