import { isBeforeMinor, isSince, type K3sVersion, mustParseVersion } from './version.ts';

/** The first release in each minor version, oldest first, or a whole minor version. All later minor versions count too. */
type FirstReleases = readonly `v1.${number}.${string}+k3s${number}`[] | `v1.${number}`;

/** Something that fleet relies on, and that not every k3s version has. */
export interface K3sFeature {
  readonly kind: 'subcommand' | 'flag' | 'file' | 'API' | 'log text' | 'behavior' | 'component';
  readonly what: string;
  /** For a regression that `since` has fixed: older releases have the feature. */
  readonly brokenSince?: FirstReleases;
  readonly since: FirstReleases;
  /** A commit or pull request of k3s-io/k3s, unless it names another project. */
  readonly source: string;
  /** What fleet does with a version that lacks it. */
  readonly before: string;
}

/**
 * Every version threshold of fleet. The versions of user settings have their own tables: flag-names.ts, setting-values.ts,
 * component-history.ts, etcd-path.ts and preflight/rules/removed-apis.ts.
 */
export const k3sFeatures = {
  bootstrapTokens: {
    kind: 'behavior',
    what: 'Agents join with a bootstrap token',
    since: ['v1.23.17+k3s1', 'v1.24.11+k3s1', 'v1.25.7+k3s1', 'v1.26.2+k3s1'],
    source: '992e64993',
    before: 'Agents get the shared token',
  },
  rotateCa: {
    kind: 'subcommand',
    what: '`k3s certificate rotate-ca`',
    since: ['v1.26.2+k3s1'],
    source: 'https://docs.k3s.io/cli/certificate',
    before: '`fleet rotate ca` fails',
  },
  tokenRotate: {
    kind: 'subcommand',
    what: '`k3s token rotate`',
    since: ['v1.28.3+k3s1'],
    source: '#8265',
    before: '`fleet rotate token` fails',
  },
  voterCondition: {
    kind: 'API',
    what: 'The Node condition `EtcdIsVoter`',
    since: ['v1.25.16+k3s1', 'v1.26.11+k3s1', 'v1.27.8+k3s1', 'v1.28.4+k3s1'],
    source: '#8724',
    before: 'Assumes that an etcd member votes if its node is Ready',
  },
  wildcardMirror: {
    kind: 'behavior',
    what: 'The embedded registry accepts the mirror `*`',
    since: ['v1.26.15+k3s1', 'v1.27.12+k3s1', 'v1.28.8+k3s1', 'v1.29.3+k3s1'],
    source: '#9728',
    before: 'Refuses `embedded_registry` without a list of mirrors',
  },
  snapshotFileObjects: {
    kind: 'API',
    what: 'ETCDSnapshotFile objects',
    since: ['v1.28.4+k3s2'],
    source: 'pkg/etcd/snapshot_controller.go',
    before: 'Lists no snapshots of the object store',
  },
  agentCertificateRotate: {
    kind: 'subcommand',
    what: '`k3s certificate rotate` on agents',
    since: ['v1.29.4+k3s1'],
    source: '#9902',
    before: '`fleet rotate certs` fails',
  },
  localSnapshotCommands: {
    kind: 'subcommand',
    what: '`k3s etcd-snapshot` ignores `server` in the config files',
    brokenSince: ['v1.27.13+k3s1', 'v1.28.9+k3s1', 'v1.29.4+k3s1'],
    since: ['v1.27.16+k3s1', 'v1.28.12+k3s1', 'v1.29.7+k3s1', 'v1.30.3+k3s1'],
    source: '37830fe17',
    before: 'Names the local server with `--server`',
  },
  dropInsWithoutConfig: {
    kind: 'file',
    what: '`prefer-bundled-bin` in `config.yaml.d` counts also without a `config.yaml`',
    since: ['v1.27.16+k3s1', 'v1.28.12+k3s1', 'v1.29.7+k3s1', 'v1.30.3+k3s1'],
    source: 'e51494002',
    before: 'Warns of a faulty iptables that k3s would use',
  },
  rotateKeys: {
    kind: 'subcommand',
    what: '`k3s secrets-encrypt rotate-keys` does the whole rotation',
    since: ['v1.30.5+k3s1', 'v1.31.1+k3s1'],
    source: '85e02e10d',
    before: 'Refuses `fleet rotate encryption-keys`',
  },
  rotateCaKeepsCredentials: {
    kind: 'subcommand',
    what: '`k3s certificate rotate-ca` keeps the passwords and the encryption keys in the datastore',
    brokenSince: ['v1.30.5+k3s1', 'v1.31.1+k3s1'],
    since: ['v1.30.6+k3s1', 'v1.31.2+k3s1'],
    source: 'c6392c9ff',
    before: 'Refuses `fleet rotate ca`',
  },
  disarmsOnlyOwnAlarm: {
    kind: 'behavior',
    what: 'At its start, a server disarms only the `NOSPACE` alarm of its own etcd member',
    since: ['v1.30.7+k3s1', 'v1.31.3+k3s1'],
    source: '095e34d81',
    before: 'Nothing to do: k3s disarms all alarms',
  },
  kubeletDropIns: {
    kind: 'file',
    what: "k3s keeps copies of the kubelet's configuration in `agent/etc/kubelet.conf.d`",
    since: 'v1.32',
    source: '6381ae93e',
    before: 'Finds no copies to check or remove',
  },
  certificateRequests: {
    kind: 'log text',
    what: 'An agent whose Node is missing fails with `ContentLength=… with Body length 0`',
    since: ['v1.30.9+k3s1', 'v1.31.5+k3s1', 'v1.32.1+k3s1'],
    source: 'caeebc52b',
    before: 'Nothing: the agent falls back to its token',
  },
  agentsPatchNodes: {
    kind: 'API',
    what: 'Every agent may patch `nodes/status` of all Nodes',
    since: ['v1.30.9+k3s1', 'v1.31.5+k3s1', 'v1.32.0+k3s1'],
    source: '763188d64',
    before: 'The same: `CREDENTIALS_LEFT` warns of it',
  },
  containerd2: {
    kind: 'component',
    what: 'containerd 2, and the template `config-v3.toml.tmpl`',
    since: ['v1.31.6+k3s1', 'v1.32.2+k3s1'],
    source: 'bc4597239',
    before: 'Checks only `config.toml.tmpl` before an upgrade',
  },
  wildcardMirrorWithContainerd2: {
    kind: 'behavior',
    what: 'containerd 2 pulls images with the mirror `*`',
    brokenSince: ['v1.31.6+k3s1', 'v1.32.2+k3s1'],
    since: ['v1.31.7+k3s1', 'v1.32.3+k3s1'],
    source: '#11857',
    before: 'Refuses `embedded_registry` without a list of mirrors',
  },
  traefikChart34: {
    kind: 'component',
    what: 'Traefik 3, in chart 34',
    since: ['v1.32.2+k3s1'],
    source: '77cf99aa5',
    before: 'Warns of custom values and routes before the upgrade',
  },
  joinErrorPrefix: {
    kind: 'log text',
    what: '`Failed to validate connection to cluster` before the join errors of an agent',
    since: ['v1.30.12+k3s1', 'v1.31.8+k3s1', 'v1.32.4+k3s1'],
    source: 'c11c06cad',
    before: 'Reads the errors without it',
  },
  chartValuesSecrets: {
    kind: 'API',
    what: '`valuesSecrets` of a HelmChart',
    since: ['v1.30.12+k3s1', 'v1.31.8+k3s1', 'v1.32.4+k3s1'],
    source: '2fdc6fab0',
    before: 'Refuses secrets in the values of a chart, after reading the CRD',
  },
  noServiceBitmap: {
    kind: 'behavior',
    what: 'The API server keeps no bitmap of Service addresses',
    since: 'v1.34',
    source: 'Kubernetes: `DisableAllocatorDualWrite`',
    before: 'Limits the size of `service_cidr`',
  },
  renewal120Days: {
    kind: 'behavior',
    what: 'A start renews certificates that expire within 120 days, not 90',
    since: ['v1.30.13+k3s1', 'v1.31.9+k3s1', 'v1.32.5+k3s1', 'v1.33.1+k3s1'],
    source: '0b48e363b',
    before: 'The same: it warns only of certificates that all versions renew',
  },
  imageImportCache: {
    kind: 'file',
    what: '`agent/images/.cache.json` limits the import to changed archives',
    since: ['v1.30.13+k3s1', 'v1.31.9+k3s1', 'v1.32.5+k3s1', 'v1.33.1+k3s1'],
    source: '67291090c',
    before: 'Waits for the import of all archives',
  },
  sqliteMigration: {
    kind: 'behavior',
    what: '`cluster-init` migrates a SQLite database to etcd',
    brokenSince: ['v1.30.13+k3s1', 'v1.31.9+k3s1', 'v1.32.5+k3s1', 'v1.33.1+k3s1'],
    since: ['v1.30.14+k3s1', 'v1.31.10+k3s1', 'v1.32.6+k3s1', 'v1.33.2+k3s1'],
    source: '5cc51edaf',
    before: 'Refuses the migration',
  },
  rotateCaRenewsServingCertificate: {
    kind: 'subcommand',
    what: '`k3s certificate rotate-ca` makes the next start renew the certificate on the API port',
    since: ['v1.32.10+k3s1', 'v1.33.6+k3s1', 'v1.34.2+k3s1'],
    source: '565d50a3b',
    before: 'Requests that itself, with `tls/dynamic-cert-regenerate`',
  },
  shutdownRequestLogged: {
    kind: 'log text',
    what: '`Shutdown request received:` before the reason for an exit',
    since: ['v1.32.10+k3s1', 'v1.33.6+k3s1', 'v1.34.2+k3s1'],
    source: '274498fb4',
    before: 'Reads `kubelet exited:` and the same for other components',
  },
  stagesDisabledAddons: {
    kind: 'file',
    what: 'A start writes the manifests of disabled add-ons too, and then deletes them',
    since: ['v1.31.12+k3s1', 'v1.32.8+k3s1', 'v1.33.4+k3s1'],
    source: '8fff7f573',
    before: 'The same: it reads `disable`',
  },
  agentAwaitsHeartbeat: {
    kind: 'behavior',
    what: 'An agent notifies systemd only after the next heartbeat of its Node',
    since: ['v1.32.10+k3s1', 'v1.33.6+k3s1', 'v1.34.2+k3s1'],
    source: '7e253dbf0',
    before: 'The same: an agent has started when its kubelet listens',
  },
  digestImageNames: {
    kind: 'behavior',
    what: 'An imported image also gets a name with its digest',
    since: ['v1.32.11+k3s1', 'v1.33.7+k3s1', 'v1.34.3+k3s1'],
    source: '`retagImages` in pkg/agent/containerd',
    before: 'Writes that name into the image archive',
  },
  cgroupV1Refused: {
    kind: 'behavior',
    what: 'The kubelet exits on cgroup v1, unless `fail-cgroupv1` is false',
    since: 'v1.35',
    source: 'Kubernetes: `FailCgroupV1`',
    before: 'Accepts hosts with cgroup v1',
  },
  enableEncryptionLater: {
    kind: 'subcommand',
    what: '`k3s secrets-encrypt enable` on a cluster that was created without encryption',
    since: ['v1.32.11+k3s3', 'v1.33.7+k3s3', 'v1.34.3+k3s3', 'v1.35.0+k3s3'],
    source: 'fd48cd623',
    before: 'Refuses to enable `secrets-encryption`',
  },
  copiesOnlyEtcdDatabase: {
    kind: 'file',
    what: 'At its start, a server copies only the etcd database to `db/etcd-tmp`, not all of `db/etcd`',
    since: ['v1.33.9+k3s1', 'v1.34.5+k3s1', 'v1.35.2+k3s1'],
    source: 'd300004f2',
    before: 'Also needs free space for the write-ahead logs',
  },
  refusesRemovedFirstServer: {
    kind: 'log text',
    what: 'A removed server without `server` exits with `tombstone file has been detected but --server is empty`',
    since: ['v1.32.12+k3s1', 'v1.33.8+k3s1', 'v1.34.4+k3s1', 'v1.35.1+k3s1'],
    source: '499e1b564',
    before: 'Reads the file `db/etcd/tombstone`',
  },
  traefikChart39: {
    kind: 'component',
    what: 'Traefik chart 39',
    since: ['v1.32.13+k3s1', 'v1.33.9+k3s1', 'v1.34.5+k3s1', 'v1.35.2+k3s1'],
    source: '019561dec',
    before: 'Warns of custom values before the upgrade',
  },
  containerdDropIns: {
    kind: 'file',
    what: 'containerd imports `config.toml.d` and `config-v3.toml.d`',
    since: ['v1.33.10+k3s1', 'v1.34.6+k3s1', 'v1.35.3+k3s1'],
    source: 'b51167a99',
    before: '`fleet try` writes a template instead, where it needs a setting',
  },
  unpacksBesideSnapshot: {
    kind: 'file',
    what: 'A restore unpacks a compressed snapshot beside it, not into `server`',
    since: ['v1.33.10+k3s1', 'v1.34.6+k3s1', 'v1.35.3+k3s1'],
    source: '4cc440f2c',
    before: 'Removes the copy from `server`',
  },
  strictIntegerFormats: {
    kind: 'API',
    what: 'The API server rejects the AS numbers in the BGPPeer CRD of MetalLB before 0.16',
    since: 'v1.36',
    source: 'metallb/metallb#3034',
    before: 'Accepts a BGPPeer with those charts',
  },
  traefikChart40: {
    kind: 'component',
    what: 'Traefik chart 40',
    since: ['v1.33.13+k3s1', 'v1.34.9+k3s1', 'v1.35.6+k3s1', 'v1.36.2+k3s1'],
    source: '1e24944d7',
    before: 'Warns of custom values before the upgrade',
  },
  importedImageCount: {
    kind: 'log text',
    what: '`Imported N images from`',
    since: ['v1.34.10+k3s1', 'v1.35.7+k3s1', 'v1.36.3+k3s1'],
    source: 'aed887daf',
    before: 'Reads the line without the number',
  },
  chartForceConflicts: {
    kind: 'API',
    what: '`forceConflicts` of a HelmChart',
    since: ['v1.34.10+k3s1', 'v1.35.7+k3s1', 'v1.36.3+k3s1'],
    source: '4f443a64e',
    before: 'Lets the API drop the field',
  },
  traefikChart41: {
    kind: 'component',
    what: 'Traefik chart 41',
    since: 'v1.37',
    source: 'manifests/traefik.yaml',
    before: 'Warns of custom values before the upgrade',
  },
  gatewayAddon: {
    kind: 'component',
    what: 'The add-on `gateway-api-crd`',
    since: 'v1.37',
    source: '#14565',
    before: 'Accepts a manifest with that name, and warns of other Gateway API CRDs before the upgrade',
  },
  kubeletPodsApi: {
    kind: 'file',
    what: 'The kubelet makes the directory `pods-api`',
    since: 'v1.37',
    source: 'Kubernetes: `PodsAPI`',
    before: 'Has less to remove in `fleet reset`',
  },
  noExperimentalEtcdFlags: {
    kind: 'flag',
    what: 'etcd 3.7, which ignores the flags `experimental-*`',
    since: 'v1.37',
    source: 'go.mod',
    before: 'Accepts them in `etcd-arg`',
  },
} as const satisfies Readonly<Record<string, K3sFeature>>;

export type FeatureName = keyof typeof k3sFeatures;

export function hasFeature(version: K3sVersion, name: FeatureName): boolean {
  const { since, brokenSince }: K3sFeature = k3sFeatures[name];
  const hasReached = (firsts: FirstReleases): boolean =>
    typeof firsts === 'string' ? !isBeforeMinor(version, firsts) : isSince(version, firsts);
  return hasReached(since) || (brokenSince !== undefined && !hasReached(brokenSince));
}

/** Whether an upgrade brings a feature. */
export function gainsFeature(from: K3sVersion, to: K3sVersion, name: FeatureName): boolean {
  return hasFeature(to, name) && !hasFeature(from, name);
}

/** The version to advise instead of one that lacks a feature: the nearest that has it. */
export function firstWithFeature(version: K3sVersion, name: FeatureName): string {
  const { since } = k3sFeatures[name];
  if (typeof since === 'string') return since;
  return since.find((first) => mustParseVersion(first).minor >= version.minor) ?? version.text;
}

/** The same advice for all minor versions. */
export function upgradeFor(name: FeatureName): string {
  return `Upgrade first: ${[k3sFeatures[name].since].flat().join(', ')} and later versions support it.`;
}
