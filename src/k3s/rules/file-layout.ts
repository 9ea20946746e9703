/**
 * The files that k3s, its components and fleet create, by directory. Any directory can be a disk of the user or a link to one, so a name
 * that is not listed here belongs to neither k3s nor fleet.
 * Source: the paths under `DataDir` in pkg/ and cmd/ of k3s 1.36, and under the root directory in pkg/kubelet of Kubernetes 1.37.
 */

/**
 * - `file`: a file, or a link that k3s made.
 * - `state`: a file that k3s writes in place, so its content follows a symlink that the user created.
 * - `kubeconfig`: the same, but k3s makes the link itself (`write-kubeconfig`).
 * - `recorded`: a file that users add too. It is fleet's if fleet's records name it.
 * - `config`: the same, and also the cluster's if it has the cluster's token or address.
 * - `identity`: a file from which the host's next Node gets the name of the present one.
 * - `tree`: a directory with all that is in it, except for mounts.
 * - `runtime`: a tree in which the kubelet or containerd mount volumes and root file systems.
 * - `pod`: a runtime tree, if it has the name or the content of a pod's directory.
 * - `volume`: a tree that the local-path provisioner made.
 */
export type LeafKind =
  | 'file'
  | 'state'
  | 'kubeconfig'
  | 'recorded'
  | 'config'
  | 'identity'
  | 'tree'
  | 'runtime'
  | 'pod'
  | 'volume';

export type DirectoryKind =
  | 'etc_rancher'
  | 'settings'
  | 'drop_ins'
  | 'startup_files'
  | 'node'
  | 'lib_rancher'
  | 'data_dir'
  | 'programs'
  | 'storage'
  | 'server'
  | 'server_etc'
  | 'tls'
  | 'cred'
  | 'manifests'
  | 'static'
  | 'charts'
  | 'db'
  | 'database'
  | 'replaced'
  | 'old_db'
  | 'snapshots'
  | 'etcd'
  | 'etcd_member'
  | 'etcd_log'
  | 'agent'
  | 'agent_etc'
  | 'containerd_etc'
  | 'containerd_drop_ins'
  | 'kubelet_etc'
  | 'empty'
  | 'images'
  | 'containerd'
  | 'kubelet'
  | 'pods'
  | 'run'
  | 'flannel'
  | 'cni'
  | 'cni_state'
  | 'fleet';

export type FileKind = LeafKind | DirectoryKind;

/** Shell patterns of names, separated by spaces, and the kind of a matching entry. The first match wins. */
export type Entries = readonly (readonly [patterns: string, kind: FileKind])[];

const unixTime = '[0-9]'.repeat(10);
/** `NAME-NODE-TIME`, as k3s names a snapshot inside its zip file. Before March 2026 a restore unpacked it into `server`. */
export const unpackedSnapshot = `*-*-${unixTime}`;
const sha256 = `${'[0-9a-f]'.repeat(8)}${'?'.repeat(56)}`;

/** Both halves of key pairs. */
function pairs(...names: readonly string[]): string {
  return names.map((name) => `${name}.crt ${name}.key`).join(' ');
}

/** The entries of `server/db` that a restore replaces. */
const database: Entries = [
  ['etcd', 'etcd'],
  ['state.db', 'state'],
  ['state.db-wal state.db-shm state.db-journal state.db.migrated reset-flag', 'file'],
];

const history: Entries = [
  ['snapshots', 'snapshots'],
  ['etcd-old-[0-9]* etcd-backup-[0-9]*', 'old_db'],
  ['etcd-tmp .metadata', 'tree'],
];

/** The entries of `server` that a restore replaces. */
const credentials: Entries = [
  ['tls', 'tls'],
  ['cred', 'cred'],
  ['token', 'state'],
  ['node-token agent-token fleet-token-rotation*', 'file'],
  ['fleet-ca-rotation*', 'tree'],
];

const etcd: Entries = [
  ['member', 'etcd_member'],
  ['name config tombstone', 'file'],
];

export const fileLayout: Readonly<Record<DirectoryKind, Entries>> = {
  etc_rancher: [
    ['k3s', 'settings'],
    ['node', 'node'],
  ],
  settings: [
    ['k3s.yaml', 'kubeconfig'],
    ['k3s.env k3s-agent.env fleet-kubelet.yaml fleet-cluster.json fleet-guard.sh', 'file'],
    ['config.yaml', 'config'],
    ['config.yaml.d', 'drop_ins'],
    ['registries.yaml', 'recorded'],
    ['fleet-files', 'startup_files'],
    ['fleet-kubelet.conf.d', 'tree'],
  ],
  drop_ins: [
    // The second one is on the machines of `fleet try`.
    ['90-fleet.yaml 00-container.yaml', 'file'],
    ['91-fleet-node-name.yaml', 'identity'],
    ['*.yaml *.yml', 'config'],
  ],
  startup_files: [['*', 'recorded']],
  node: [
    ['password', 'state'],
    ['id', 'identity'],
  ],
  lib_rancher: [['k3s', 'data_dir']],
  data_dir: [
    ['agent', 'agent'],
    ['server', 'server'],
    ['data', 'programs'],
    ['storage', 'storage'],
  ],
  programs: [
    ['.lock current previous', 'file'],
    [`cni ${sha256} ${sha256}-tmp`, 'tree'],
  ],
  storage: [
    ['pvc-*', 'volume'],
    ['.fleet-backup-*', 'tree'],
  ],
  server: [
    ...credentials,
    ['db', 'db'],
    ['db-before-restore-* db-discarded-* db.fleet-next', 'old_db'],
    [`tls-${unixTime}`, 'tls'],
    ['etc', 'server_etc'],
    ['manifests', 'manifests'],
    ['static', 'static'],
    ['kine.sock kubeconfig-k3s.yaml fleet-restore fleet-restore.new fleet-next-token', 'file'],
    ['db-unpacked-by-fleet fleet-old-tokens fleet-copies', 'tree'],
    [unpackedSnapshot, 'file'],
  ],
  server_etc: [['egress-selector-config.yaml cloud-config.yaml', 'file']],
  tls: [
    ['etcd kube-controller-manager kube-scheduler', 'tls'],
    ['temporary-certs', 'tree'],
    [pairs('client', 'client-*', 'server-ca*', 'server-client', 'serving-*', 'peer-*', 'kube-*'), 'file'],
    [`${pairs('request-header-ca', 'token-ca')} service.key service.current.key dynamic-cert*`, 'file'],
  ],
  cred: [['passwd node-passwd ipsec.psk encryption-*.json *.kubeconfig', 'file']],
  manifests: [
    ['ccm.yaml coredns.yaml local-storage.yaml rolebindings.yaml runtimes.yaml', 'file'],
    ['servicelb.yaml traefik.yaml gateway-api-crd.yaml', 'file'],
    ['metrics-server', 'tree'],
    ['*', 'recorded'],
  ],
  static: [['charts', 'charts']],
  charts: [['*.tgz', 'file']],
  db: [...database, ...history],
  database,
  replaced: [...database, ...credentials],
  // k3s renames `db/etcd`; fleet adds the credentials to its backup.
  old_db: [...database, ...credentials, ...history, ...etcd],
  snapshots: [
    [`*-${unixTime} *-${unixTime}.zip *-${unixTime}.part *.sqlite.tar *.sqlite.tar.gz`, 'file'],
    // From an interrupted restore of a compressed snapshot.
    ['.fleet-restore .fleet-restore.zip', 'file'],
    ['*', 'recorded'],
  ],
  etcd,
  // The start guard makes `wal-old-TIME`.
  etcd_member: [['snap wal wal.tmp wal-old-[0-9]*', 'etcd_log']],
  etcd_log: [['db db.tmp.* *.snap *.snap.db *.wal *.broken [0-9].tmp tmp[0-9]*', 'file']],
  agent: [
    [`${pairs('client-*', 'serving-*')} server-ca.crt *.kubeconfig node-password.txt`, 'file'],
    ['fleet-image-archives*', 'file'],
    ['containerd', 'containerd'],
    ['etc', 'agent_etc'],
    ['images', 'images'],
    ['kubelet', 'kubelet'],
    ['pod-manifests', 'empty'],
    [`cri-dockerd tls-${unixTime} fleet-images-of-*`, 'tree'],
  ],
  agent_etc: [
    ['crictl.yaml resolv.conf k3s-*load-balancer.json', 'file'],
    ['containerd', 'containerd_etc'],
    ['kubelet.conf.d', 'kubelet_etc'],
    ['cni flannel', 'tree'],
  ],
  containerd_etc: [
    ['config.toml', 'file'],
    ['certs.d', 'tree'],
    ['config.toml.d config-v3.toml.d', 'containerd_drop_ins'],
  ],
  // On the machines of `fleet try`.
  containerd_drop_ins: [['container.toml', 'file']],
  kubelet_etc: [
    ['00-k3s-defaults.conf 10-cli-config.conf', 'file'],
    ['20-cli-config-dir', 'tree'],
  ],
  // k3s creates the directory, and only users put files there.
  empty: [],
  images: [
    ['.cache.json k3s-airgap-images* of-the-node-k3s-airgap-images*', 'file'],
    ['*', 'recorded'],
  ],
  containerd: [
    ['io.containerd.* tmpmounts', 'runtime'],
    ['containerd.log containerd-*.log containerd-*.log.gz', 'file'],
    ['bin lib', 'empty'],
  ],
  kubelet: [
    ['pods', 'pods'],
    ['plugins plugins_registry plugin-containers csi-plugins', 'runtime'],
    ['pki pod-resources pods-api device-plugins checkpoints image_manager', 'tree'],
    ['*_manager_state *_pods_state dra_health_state graceful_node_shutdown_state', 'file'],
  ],
  pods: [['*', 'pod']],
  run: [['*', 'runtime']],
  flannel: [['subnet.env', 'file']],
  cni: [
    ['networks results cache', 'cni_state'],
    ['flannel multus', 'tree'],
  ],
  // Named by the network: Podman's are here too.
  cni_state: [
    ['results', 'cni_state'],
    ['cbr0 cbr0-* cilium cilium-* k8s-pod-network k8s-pod-network-* cni-loopback-*', 'tree'],
  ],
  fleet: [
    ['k3s-kept k3s-before-rollback', 'tree'],
    ['k3s-*', 'file'],
  ],
};

/** Directories that the kubelet of RKE2 or kubeadm uses too. */
export const sharedWithOtherKubelets: readonly DirectoryKind[] = ['node', 'kubelet', 'run', 'flannel', 'cni'];

/** Directories with the user's data. On a separate disk, or behind a symlink, they are meant to outlive the node. */
export const keptOnOwnDisk: readonly DirectoryKind[] = ['storage', 'snapshots'];
