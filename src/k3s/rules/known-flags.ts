import { nearest } from '../../core/nearest.ts';
import { kept } from '../../core/once-per.ts';
import { disabledComponents } from './addons.ts';
import { normalAddresses, normalCidrs } from './cidr.ts';
import { clusterDnsOf } from './cluster-dns.ts';
import { effectiveSetting } from './effective-setting.ts';
import type { Role } from './paths.ts';
import { readFlags } from './read-flags.ts';
import { newerVersionWarning, supportedReleases } from './supported-releases.ts';
import { isBeforeMinor, isSince, type K3sVersion } from './version.ts';

/** A flag and key of config.yaml that only some releases have. */
interface VersionedSetting {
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
 * Settings that were added or removed since v1.25, except those that every release since v1.30.2 has.
 * @see https://github.com/k3s-io/k3s/pull/6574 (removed in v1.26)
 * @see https://docs.k3s.io/installation/registry-mirror and https://docs.k3s.io/installation/private-registry (January 2024)
 * @see https://docs.k3s.io/release-notes/v1.36.X and those of the other minor versions, for the rest
 */
const versionedSettings: readonly VersionedSetting[] = [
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
    ['v1.27.16', 'v1.28.12', 'v1.29.7', 'v1.30.3', 'v1.31.0'],
    'etcd-s3-config-secret',
    'etcd-s3-proxy',
  ),
  ...addedIn('both', ['v1.29.11', 'v1.30.7', 'v1.31.3'], 'nonroot-devices'),
  ...addedIn('both', ['v1.29.12', 'v1.30.8', 'v1.31.4'], 'node-internal-dns', 'node-external-dns'),
  ...addedIn('server', ['v1.29.14', 'v1.30.10', 'v1.31.6', 'v1.32.2'], 'etcd-s3-session-token'),
  ...addedIn('server', ['v1.29.15', 'v1.30.11', 'v1.31.7', 'v1.32.3'], 'etcd-snapshot-reconcile-interval'),
  ...addedIn('server', ['v1.30.12', 'v1.31.8', 'v1.32.4'], 'secrets-encryption-provider'),
  ...addedIn('server', ['v1.30.13', 'v1.31.9', 'v1.32.5', 'v1.33.1'], 'etcd-s3-bucket-lookup-type'),
  ...addedIn('server', ['v1.31.12', 'v1.32.8', 'v1.33.4'], 'etcd-s3-retention'),
  ...addedIn('server', ['v1.34.10', 'v1.35.7', 'v1.36.3'], 'helm-controller-arg'),
  ...addedIn('server', ['v1.37.0'], 'write-kubeconfig-name'),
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
const agentSettings =
  `config c debug v vmodule log l alsologtostderr token t token-file server s data-dir d node-name with-node-id
node-label node-taint image-credential-provider-bin-dir image-credential-provider-config selinux lb-server-port
protect-kernel-defaults docker container-runtime-endpoint default-runtime image-service-endpoint pause-image
snapshotter private-registry airgap-extra-registry node-ip i bind-address node-external-ip resolv-conf flannel-iface
flannel-conf flannel-cni-conf kubelet-arg kube-proxy-arg enable-pprof rootless prefer-bundled-bin vpn-auth
vpn-auth-file`.split(/\s+/);

const agentOnly = ['disable-apiserver-lb'];

/** @see https://docs.k3s.io/cli/server */
const serverOnly =
  `https-listen-port supervisor-port apiserver-port apiserver-bind-address advertise-address advertise-port tls-san
tls-san-security cluster-cidr service-cidr service-node-port-range cluster-dns cluster-domain flannel-backend
flannel-ipv6-masq flannel-external-ip egress-selector-mode servicelb-namespace write-kubeconfig o
write-kubeconfig-mode write-kubeconfig-group helm-job-image agent-token agent-token-file cluster-init cluster-reset
cluster-reset-restore-path kube-apiserver-arg etcd-arg kube-controller-manager-arg kube-scheduler-arg
kube-cloud-controller-manager-arg kube-controller-arg kube-cloud-controller-arg datastore-endpoint datastore-cafile
datastore-certfile datastore-keyfile kine-tls etcd-expose-metrics etcd-disable-snapshots etcd-snapshot-name
etcd-snapshot-schedule-cron etcd-snapshot-retention etcd-snapshot-dir etcd-snapshot-compress etcd-s3 etcd-s3-endpoint
etcd-s3-endpoint-ca etcd-s3-skip-ssl-verify etcd-s3-access-key etcd-s3-secret-key etcd-s3-bucket etcd-s3-region
etcd-s3-folder etcd-s3-insecure etcd-s3-timeout default-local-storage-path disable disable-scheduler
disable-cloud-controller disable-kube-proxy disable-network-policy disable-helm-controller disable-apiserver
disable-controller-manager disable-etcd disable-agent supervisor-metrics system-default-registry secrets-encryption`.split(
    /\s+/,
  );

/** A setting that k3s would not accept. */
export interface UnknownSetting {
  readonly name: string;
  /** With dashes if it is a flag. */
  readonly setting: string;
  /** Whether the setting is a flag, and not a config key. */
  readonly isFlag: boolean;
  /** The index of the flag among the arguments. */
  readonly word?: number | undefined;
  readonly because: string;
  readonly fix: string;
  /** False if k3s only warns, as servers do about unknown keys in config.yaml; and for releases newer than fleet knows. */
  readonly isFatal: boolean;
  /** False if no release that a channel can resolve to has the setting: it is removed, misspelt, or for the other role. */
  readonly dependsOnRelease: boolean;
}

/**
 * The settings of a node that its k3s release does not have. With an unknown flag k3s does not start; with an unknown key in the
 * config file an agent does not start, and a server ignores the key.
 * @param versionName for messages, if `version` only stands for a minor version
 */
export function unknownSettings(
  role: Role,
  version: K3sVersion,
  config: Readonly<Record<string, unknown>>,
  args: readonly string[],
  versionName = version.text,
): readonly UnknownSetting[] {
  const names = namesOf(role, version);
  // A newer release can have settings that fleet does not know.
  const isKnown = newerVersionWarning(version) === undefined;
  const known = isKnown ? versionName : supportedReleases.newest;
  const keys = Object.keys(config).map((key) => ({
    name: key.replace(/\+$/, ''),
    isFlag: false,
    word: undefined,
  }));
  const flags = readFlags(args).flags.map(({ name, at }) => ({ name, isFlag: true, word: at }));
  return [...keys, ...flags].flatMap(({ name, isFlag, word }): UnknownSetting[] => {
    if (names.has(name)) return [];
    const setting = isFlag ? `--${name}` : name;
    const entry = versionedSettings.find((one) => one.setting === name && appliesTo(one.where, role));
    if (entry !== undefined) {
      const isFatal = entry.until !== undefined || role === 'agent' || isFlag;
      return [{ name, setting, isFlag, word, ...whyNot(entry, version, versionName), isFatal }];
    }
    const other = role === 'agent' ? namesOf('server', version) : undefined;
    if (other?.has(name) === true) {
      return [
        {
          name,
          setting,
          isFlag,
          word,
          because: 'is a setting of servers, and agents do not start with it',
          fix: `Move ${setting} to the servers (server_config_yaml, extra_server_args).`,
          isFatal: isKnown,
          dependsOnRelease: false,
        },
      ];
    }
    const near = suggestedSetting(name, names);
    return [
      {
        name,
        setting,
        isFlag,
        word,
        because: `is not a setting of a k3s ${role} ${known}`,
        fix:
          near === undefined
            ? `Remove ${setting}; see https://docs.k3s.io/cli/${role}.`
            : `Did you mean \`${near}\`?`,
        isFatal: isKnown && (role === 'agent' || isFlag || near !== undefined),
        dependsOnRelease: near === undefined,
      },
    ];
  });
}

/** Whether a release has a setting, for nodes of a role. */
export function isKnownSetting(role: Role, version: K3sVersion, name: string): boolean {
  return namesOf(role, version).has(name);
}

function appliesTo(where: VersionedSetting['where'], role: Role): boolean {
  return where === 'both' || where === role;
}

/** Cached by role and version, because thousands of nodes share them. */
const namesByVersion = new Map<string, ReadonlySet<string>>();

function namesOf(role: Role, version: K3sVersion): ReadonlySet<string> {
  return kept(namesByVersion, `${role} ${version.text}`, () => {
    const versioned = versionedSettings.filter(
      (entry) => appliesTo(entry.where, role) && existsIn(entry, version),
    );
    return new Set([
      ...agentSettings,
      ...(role === 'server' ? serverOnly : agentOnly),
      ...versioned.map(({ setting }) => setting),
    ]);
  });
}

function existsIn({ since, until }: VersionedSetting, version: K3sVersion): boolean {
  if (until !== undefined && !isBeforeMinor(version, until)) return false;
  return since === undefined || isSince(version, since);
}

function whyNot(
  entry: VersionedSetting,
  version: K3sVersion,
  versionName: string,
): Pick<UnknownSetting, 'because' | 'fix' | 'dependsOnRelease'> {
  if (entry.until !== undefined && !isBeforeMinor(version, entry.until)) {
    return {
      because: `was removed in ${entry.until}`,
      fix: entry.correction === undefined ? 'Remove it.' : `Use ${entry.correction} instead.`,
      dependsOnRelease: false,
    };
  }
  return {
    because: `is not in ${versionName} yet; the first releases with it are ${entry.since?.join(', ')}`,
    fix: 'Remove it, or upgrade first.',
    dependsOnRelease: true,
  };
}

/** The known setting that a similar name probably means. */
function suggestedSetting(name: string, names: ReadonlySet<string>): string | undefined {
  const dashed = name.replaceAll('_', '-').toLowerCase();
  if (names.has(dashed)) return dashed;
  // Stricter than other guesses, because a setting with a likely typo is an error and stops the run.
  const maxEdits = Math.max(1, Math.min(3, Math.floor(name.length / 4)));
  return nearest(
    dashed,
    [...names].filter((known) => known.length > 2),
    maxEdits,
  );
}

/**
 * Settings that must be the same on all servers, with their defaults: k3s compares them when a server joins.
 * Source: `CriticalControlArgs` in pkg/daemons/config/types.go of k3s
 * @see https://docs.k3s.io/cli/server#critical-configuration-values
 */
const critical: Readonly<Record<string, string>> = {
  'cluster-cidr': '10.42.0.0/16',
  'cluster-dns': '',
  'cluster-domain': 'cluster.local',
  'disable-cloud-controller': 'false',
  'disable-helm-controller': 'false',
  'disable-network-policy': 'false',
  'egress-selector-mode': 'agent',
  'embedded-registry': 'false',
  'flannel-backend': 'vxlan',
  'flannel-external-ip': 'false',
  'flannel-ipv6-masq': 'false',
  'secrets-encryption': 'false',
  'secrets-encryption-provider': 'aescbc',
  'service-cidr': '10.43.0.0/16',
  'supervisor-metrics': 'false',
};

/** Settings that k3s does not compare, although each server then treats agents differently. */
const shouldMatch: Readonly<Record<string, string>> = { 'agent-token': '', 'disable-kube-proxy': 'false' };

/** The settings of one server in the inventory. */
export interface ServerSettings {
  readonly host: string;
  readonly config: Readonly<Record<string, unknown>>;
  readonly args: readonly string[];
}

/** A critical setting with the value of each server, by host. */
export interface Disagreement {
  readonly setting: string;
  readonly values: ReadonlyMap<string, string>;
  /** Whether k3s refuses to start a server because of the difference. */
  readonly isFatal: boolean;
}

/** k3s compares networks and addresses, in their order, not as strings. */
function asCompared(setting: string, text: string): string {
  if (setting === 'cluster-cidr' || setting === 'service-cidr') return normalCidrs(text);
  return setting === 'cluster-dns' ? normalAddresses(text) : text.replaceAll(/\s/g, '');
}

/**
 * The settings that differ between the servers of a cluster. k3s accepts a different `disable: servicelb`, but then its controller
 * is on or off depending on which server leads.
 */
export function disagreements(servers: readonly ServerSettings[]): readonly Disagreement[] {
  const valuesBy = (read: (server: ServerSettings) => string): ReadonlyMap<string, string> =>
    new Map(servers.map((server) => [server.host, read(server)]));
  const found = Object.entries({ ...critical, ...shouldMatch }).map(([setting, byDefault]) => ({
    setting,
    values: valuesBy(({ args, config }) => {
      const sources = { args, env: new Map(), configs: [config] };
      const fallback = setting === 'cluster-dns' ? clusterDnsOf(sources) : byDefault;
      return asCompared(setting, effectiveSetting(setting, sources) ?? fallback);
    }),
    isFatal: setting in critical,
  }));
  const balancer = valuesBy(({ args, config }) =>
    disabledComponents(config, args).has('servicelb') ? 'off' : 'on',
  );
  return [...found, { setting: 'disable: servicelb', values: balancer, isFatal: false }].filter(
    ({ values }) => new Set(values.values()).size > 1,
  );
}
