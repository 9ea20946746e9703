import { declareError, type ProblemTexts, type Subject } from '../../core/declare-error.ts';
import { nameList } from '../../core/wording.ts';
import { refused } from '../../engine/error-codes.ts';
import { settingInvalid } from '../inventory/error-codes.ts';
import { inventoryOverridden } from '../node/error-codes.ts';
import { agentNewer, datastoreAdded } from '../planner/error-codes.ts';
import { versionTooNew } from '../rules/error-codes.ts';
import { type EtcdUpgrade, suitableReleases } from '../rules/etcd-path.ts';
import { exampleVersion } from '../rules/example-version.ts';
import { upgradeFor } from '../rules/k3s-features.ts';
import { evidenceOf, type FindingTexts, fixesOf } from './finding.ts';

export const preflightWarnings = declareError('PREFLIGHT', {
  explanation:
    'A check of `fleet check` has found a problem that does not prevent k3s from starting. docs/reference/preflight.md describes all checks.',
  message: ({ findings }: { findings: readonly FindingTexts[] }) => evidenceOf(findings),
  fix: ({ findings }) => fixesOf(findings),
  example: {
    findings: [
      {
        evidence: 'it has no file /etc/ssl/registry.pem, which ca_file in registries_config_yaml needs',
        fix: 'Create the file on the host first, for example with a playbook for fleet play. Or correct ca_file in registries_config_yaml. More: fleet explain file.',
      },
    ],
  },
});

export const overrideBlocksChange = inventoryOverridden.variant({
  message: ({ findings }: { findings: readonly FindingTexts[] }) => evidenceOf(findings),
  fix: ({ findings }) => fixesOf(findings),
  example: { findings: [{ evidence: inventoryOverridden.example().message, fix: 'Remove the file.' }] },
});

const whyFixed = {
  'cluster-cidr': 'every node has a pod subnet from it',
  'service-cidr': 'every Service has been given an address in it',
  'cluster-dns': 'running pods use that address',
  'cluster-domain': 'running pods find each other through it',
} as const;

export type FixedNetworkSetting = keyof typeof whyFixed;

interface SettingChange<Setting> {
  readonly setting: Setting;
  readonly current: string;
  readonly desired: string;
}

export const networkSettingChanged = declareError('SETTING_FIXED', {
  explanation:
    'The inventory changes a setting that k3s stores when the cluster is created. k3s would start with the new value, but the cluster would fail later.',
  message: ({ setting, current, desired }: SettingChange<FixedNetworkSetting>) =>
    `${setting} would be ${desired}, but the cluster was created with ${current}: ${whyFixed[setting]}`,
  fix: ({ setting, current }) => `Change it back to ${current}. Another ${setting} needs a new cluster.`,
  about: ({ setting, desired }) => ({ settings: [setting, desired] }),
  example: { setting: 'cluster-domain', current: 'cluster.local', desired: 'k3s.example.com' },
});

export const dataDirChanged = networkSettingChanged.variant({
  message: ({ current, desired }: SettingChange<'data-dir'>) =>
    `k3s keeps its data in ${current}. With ${desired} it would start an empty cluster`,
  fix: ({ current }) =>
    `Change it back to ${current} (k3s_server_location). To use another disk, stop k3s, copy the data there, and mount that disk at ${current}.`,
  about: ({ desired }) => ({ settings: [desired] }),
  example: { setting: 'data-dir', current: '/var/lib/rancher/k3s', desired: '/srv/k3s' },
});

export const dataDirSetOnHost = networkSettingChanged.variant({
  message: ({ directory, current, desired }: SettingChange<'data-dir'> & { directory: string }) =>
    `a file in ${directory} on the host sets data-dir to ${current}, but the inventory has ${desired}`,
  fix: ({ current }) =>
    `Write it into the inventory (k3s_server_location: ${current}). Without that setting k3s would not find its data there.`,
  example: {
    setting: 'data-dir',
    directory: '/etc/rancher/k3s',
    current: '/srv/k3s',
    desired: '/var/lib/rancher/k3s',
  },
});

interface EncryptionChange {
  readonly setting: 'secrets-encryption';
}

export const encryptionEnabled = networkSettingChanged.variant<EncryptionChange>({
  message: 'the servers would encrypt Secrets, which this cluster has not done so far',
  fix: 'Enable encryption with this inventory: fleet rotate encryption-keys.',
  about: ({ setting }) => ({ settings: [setting] }),
  example: { setting: 'secrets-encryption' },
});

export const encryptionNeedsUpgrade = networkSettingChanged.variant({
  message: ({ installed }: EncryptionChange & { installed: string }) =>
    `the servers would encrypt Secrets, which this cluster has not done so far, and ${installed} cannot enable it on an existing cluster`,
  fix: `Remove secrets-encryption from the inventory. ${upgradeFor('enableEncryptionLater')}`,
  about: ({ setting }) => ({ settings: [setting] }),
  example: { setting: 'secrets-encryption', installed: 'v1.33.4+k3s1' },
});

export const encryptionDisabled = networkSettingChanged.variant<EncryptionChange>({
  message:
    'the servers would start without secrets-encryption, and could not read the Secrets that they have encrypted',
  fix: 'Write `secrets-encryption: true` into server_config_yaml again.',
  about: ({ setting }) => ({ settings: [setting] }),
  example: { setting: 'secrets-encryption' },
});

function aboutAgentToken(): Subject {
  return { settings: ['agent-token-file', 'agent-token', 'K3S_AGENT_TOKEN_FILE', 'K3S_AGENT_TOKEN'] };
}

interface AgentTokenChange {
  readonly setting: 'agent-token';
  readonly change: 'added' | 'changed' | 'removed';
  /** A server of the cluster, and its data directory. */
  readonly server: string;
  readonly directory: string;
}

export const agentTokenChanged = networkSettingChanged.variant({
  message: ({ change }: AgentTokenChange) =>
    `agent-token would be ${change}, but the cluster keeps the password of its agents in the datastore, where k3s does not update it`,
  fix: ({ change, server, directory }) =>
    `${change === 'added' ? 'Remove it again' : `Set it to the text after "node:" in ${directory}/server/agent-token on ${server}`}. To make this change, see docs/certificates.md#agent-token.`,
  about: aboutAgentToken,
  example: {
    setting: 'agent-token',
    change: 'changed',
    server: 'server1',
    directory: '/var/lib/rancher/k3s',
  },
});

export const agentTokensDiffer = networkSettingChanged.variant({
  message: ({ server }: Pick<AgentTokenChange, 'setting' | 'server'>) =>
    `agent-token is not the same as on ${server}, but a cluster stores only one password for its agents`,
  fix: 'Give all servers the same agent-token, or none.',
  about: aboutAgentToken,
  example: { setting: 'agent-token', server: 'server1' },
});

export const agentTokenNotSaved = declareError('AGENT_TOKEN_NOT_SAVED', {
  explanation:
    'A server has started with an `agent-token` that was added, changed or removed. k3s writes that to `cred/passwd` but not to its datastore, and compares the two at each start.',
  message:
    'a change of agent-token is in cred/passwd but not in the datastore, so k3s starts again only with an up-to-date start guard',
  fix: '`fleet up` updates the guard. Then run `fleet rotate token`, which saves the change in the datastore.',
});

/** Databases are named without their credentials. */
interface Datastore {
  readonly setting: 'datastore-endpoint';
}

function aboutDatastore({ setting }: Datastore): Subject {
  return { settings: [setting, 'K3S_DATASTORE_ENDPOINT'] };
}

const exampleDatabase = 'postgres://db.example.com:5432/k3s';

export const databaseReplaced = datastoreAdded.variant({
  message: ({ current, desired }: SettingChange<Datastore['setting']>) =>
    `the database of the cluster is ${current}, but the inventory names ${desired}: the servers would write to two databases`,
  fix: "Stop the cluster first (fleet stop), copy its data to the new database with that database's tools, then run fleet up.",
  about: aboutDatastore,
  example: {
    setting: 'datastore-endpoint',
    current: exampleDatabase,
    desired: 'postgres://db2.example.com:5432/k3s',
  },
});

export const databaseOmitted = datastoreAdded.variant({
  message: ({ current = 'an external database' }: Datastore & { current?: string }) =>
    `the cluster keeps its data in ${current}, and the inventory no longer names it: k3s would start an empty cluster`,
  fix: 'Write its datastore-endpoint into the inventory again. Another kind of datastore needs a new cluster.',
  about: aboutDatastore,
  example: { setting: 'datastore-endpoint', current: exampleDatabase },
});

export const datastoreEndpointMalformed = declareError('DATASTORE_ENDPOINT', {
  explanation: 'The address of the external datastore is not a URL of a kind of database that k3s can use.',
  message: ({ setting }: Datastore) => `${setting} has a format that k3s does not support`,
  fix: 'Write it as postgres://USER:PASSWORD@HOST:5432/DATABASE, mysql://USER:PASSWORD@tcp(HOST:3306)/DATABASE, or https://HOST:2379,https://HOST:2379 for etcd.',
  about: aboutDatastore,
  example: { setting: 'datastore-endpoint' },
});

export const datastoreNotShared = datastoreEndpointMalformed.variant({
  message: ({ database }: Datastore & { database: string }) =>
    `several servers cannot share the datastore ${database}: each would start a separate cluster`,
  fix: 'Keep one server, name a database that all servers can reach, or remove datastore-endpoint to use embedded etcd.',
  about: aboutDatastore,
  example: { setting: 'datastore-endpoint', database: 'sqlite:///data/k3s.db' },
});

export const datastoreUnchecked = versionTooNew.variant({
  message: ({ setting, database }: Datastore & { database: string }) =>
    `${setting} could not be checked: the releases that fleet knows do not support ${database}, but a newer one may`,
  fix: 'Look it up in the release notes of k3s, or upgrade fleet.',
  about: aboutDatastore,
  example: { setting: 'datastore-endpoint', database: 'mongodb://' },
});

export const datastoreInMemory = declareError('DATASTORE_IN_MEMORY', {
  explanation: 'The datastore is in the memory of k3s, and nothing is written to disk. This is a warning.',
  message: ({ setting }: Datastore) =>
    `${setting} keeps the cluster in memory: all its data is lost whenever k3s stops, also when fleet restarts it`,
  fix: 'Use it only for a disposable cluster.',
  about: aboutDatastore,
  example: { setting: 'datastore-endpoint' },
});

export const datastoreUnreachable = declareError('DATASTORE_UNREACHABLE', {
  explanation:
    'A server cannot open a TCP connection to any address of the external datastore. k3s would exit at every start.',
  message: ({ database, host }: Datastore & { database: string; host: string }) =>
    `the database ${database} cannot be reached from ${host}`,
  fix: 'Start the database, or check its address, the name resolution of the host, and the firewalls in between.',
  about: aboutDatastore,
  example: { setting: 'datastore-endpoint', database: exampleDatabase, host: 'server1' },
});

export const passwordInArguments = declareError('PASSWORD_IN_ARGUMENTS', {
  explanation:
    'The credentials of the external datastore are passed as a flag, so they appear in the process list. This is a warning.',
  message: ({ database }: Datastore & { database: string }) =>
    `extra_server_args contains the password of ${database}: every user of the node can read the command line of k3s`,
  fix: 'Move datastore-endpoint to server_config_yaml, which only root can read on the node.',
  example: { setting: 'datastore-endpoint', database: exampleDatabase },
});

const repairNodes =
  'Repair them first (fleet status shows them). To upgrade without this check, set k3s_version and run fleet up.';

export const nodesUnhealthy = declareError('NOT_UPGRADABLE', {
  explanation: 'An upgrade needs a healthy cluster, so that later problems can be attributed to the upgrade.',
  message: ({ nodes }: { nodes: readonly { name: string; ready: boolean }[] }) =>
    notAllReady(
      nodes.map(({ name, ready }) =>
        ready ? `the etcd member of ${name} does not vote` : `${name} is NotReady`,
      ),
    ),
  fix: repairNodes,
  example: { nodes: [{ name: 'node1', ready: false }] },
});

export const clusterStateUnknown = nodesUnhealthy.variant({
  message: 'no server answers, so the state of the cluster is unknown',
  fix: 'Bring the cluster up first: run fleet up with its current version.',
});

export const servicesDown = nodesUnhealthy.variant({
  message: ({ services }: { services: readonly { host: string; state: string }[] }) =>
    notAllReady(services.map(({ host, state }) => `k3s on ${host} is ${state}`)),
  fix: repairNodes,
  example: { services: [{ host: 'node1', state: 'failed' }] },
});

const maxListedNodes = 5;

function notAllReady(reasons: readonly string[]): string {
  const more = reasons.length > maxListedNodes ? `; and ${reasons.length - maxListedNodes} more` : '';
  return `not all nodes are ready: ${reasons.slice(0, maxListedNodes).join('; ')}${more}`;
}

export const agentNewerThanOutsideServer = agentNewer.variant({
  message: ({ version, running }: { version: string; running: string }) =>
    `the agent would run ${version} while its server runs ${running}: an agent is never newer than a server`,
  fix: ({ running }) => `Have the servers upgraded first, or set k3s_version: ${running}.`,
  about: ({ version }) => ({ version }),
  example: { version: 'v1.34.1+k3s1', running: 'v1.33.4+k3s1' },
});

export const releaseLacksEmbeddedRegistry = refused.variant({
  message: ({ reason }: { version: string; reason: string; correction: string }) =>
    `embedded_registry ${reason}`,
  fix: ({ correction }) => correction,
  about: ({ version }) => ({ version }),
  example: {
    version: 'v1.29.2+k3s1',
    reason: 'needs a list of registries, because v1.29.2+k3s1 does not support the wildcard "*"',
    correction: 'List the registries under mirrors in registries_config_yaml, or use v1.29.3+k3s1 or newer.',
  },
});

export const channelBehindInstalled = declareError('CHANNEL_BEHIND', {
  explanation:
    'The channel in k3s_version points to an older release than the installed one. A channel never downgrades a node. This is a warning.',
  message: ({ channel, version, installed }: { channel: string; version: string; installed: string }) =>
    `k3s_version: ${channel} means ${version} now, which is older than the installed ${installed}: the nodes stay on ${installed}`,
  fix: ({ version }) =>
    `Nothing needs to be done. To downgrade within a minor version, write an exact version such as k3s_version: ${version}.`,
  example: { channel: 'stable', version: 'v1.33.4+k3s1', installed: 'v1.33.5+k3s1' },
});

/** A step has only one warning, so those about the version that a channel resolves to are joined. */
interface ChannelWarnings {
  readonly version: string;
  readonly warnings: readonly ProblemTexts[];
}

const joinedWarnings = {
  message: ({ warnings }: ChannelWarnings): string => warnings.map(({ message }) => message).join('; '),
  fix: ({ warnings }: ChannelWarnings): string => warnings.map(({ fix }) => fix).join(' '),
};

export const channelTooNew = versionTooNew.variant({
  ...joinedWarnings,
  example: { version: 'v1.38.0+k3s1', warnings: [versionTooNew.example()] },
});

export const channelIgnoresSettings = settingInvalid.variant({
  ...joinedWarnings,
  example: { version: exampleVersion, warnings: [settingInvalid.example()] },
});

export const hostFileArgumentRemoved = settingInvalid.variant({
  message: ({
    setting,
    path,
    reason,
  }: {
    setting: string;
    path: string;
    reason: string;
    correction: string;
  }) => `${setting} in ${path} ${reason}`,
  fix: ({ correction }) => correction,
  example: {
    setting: 'kubelet-arg',
    path: '/etc/rancher/k3s/config.yaml.d/50-local.yaml',
    reason:
      'has the flag keep-terminated-pod-volumes, which is removed from Kubernetes v1.31 and later: kubelet would not start',
    correction: 'Remove keep-terminated-pod-volumes from kubelet-arg.',
  },
});

interface UnpreparedEtcd {
  readonly running: string;
  readonly version: string;
  readonly etcd: Pick<EtcdUpgrade, 'needs' | 'through' | 'isLast' | 'harm'>;
}

export const etcdNeedsIntermediateVersion = declareError('ETCD_PATH', {
  explanation:
    'The new k3s version has a minor version of etcd that can only be reached from certain patch versions of the previous one.',
  message: ({ running, version, etcd }: UnpreparedEtcd) =>
    `the servers run ${running}, and their etcd cannot be upgraded directly to the etcd in ${version}: ${etcd.harm}`,
  fix: ({ version, etcd }) =>
    `Upgrade to a version with etcd ${etcd.needs} first: set k3s_version to ${suitableReleases(etcd)} and run fleet up, then continue. Or let fleet do both: fleet upgrade --to ${version} --upgrade-path auto.`,
  library: {
    fix: ({ version, etcd }) =>
      `Upgrade to a version with etcd ${etcd.needs} first: set k3s_version to ${suitableReleases(etcd)} and call apply, then continue. Or let fleet do both: call upgrade with the options { to: '${version}', upgradePath: 'auto' }.`,
  },
  about: ({ version }) => ({ version }),
  example: {
    running: 'v1.33.4+k3s1',
    version: 'v1.34.5+k3s1',
    etcd: {
      needs: '3.5.26',
      through: 'v1.33.10+k3s1',
      isLast: true,
      harm: 'servers that were removed from the cluster would come back as members, and it could lose its quorum',
    },
  },
});

interface RemovedApi {
  readonly apiVersion: string;
  /** The minor version of Kubernetes 1. */
  readonly removedIn: number;
  readonly replacement: string | undefined;
}

export interface RemovedApiRequest extends RemovedApi {
  readonly resource: string;
  readonly servers: readonly string[];
}

interface RemovedApiObject extends RemovedApi {
  readonly file: string;
  readonly kind: string;
  readonly name: string;
}

const guide = 'https://kubernetes.io/docs/reference/using-api/deprecation-guide/';
const exampleApi: RemovedApi = {
  apiVersion: 'flowcontrol.apiserver.k8s.io/v1beta3',
  removedIn: 32,
  replacement: 'flowcontrol.apiserver.k8s.io/v1',
};

export const removedApiInManifests = declareError('REMOVED_API', {
  explanation:
    'The new Kubernetes version no longer serves an API that is in use. It is an error for extra_manifests, and a warning for the requests of clients.',
  message: ({ minor, objects }: { minor: string; objects: readonly RemovedApiObject[] }) =>
    `extra_manifests contain objects that ${minor} does not serve: ${objects.map((one) => `${one.file}: ${one.kind} ${one.name} is ${one.apiVersion}, ${removal(one)}`).join('; ')}`,
  fix: `Correct them (see ${guide}), or ignore them with --allow-removed-apis.`,
  library: { fix: `Correct them (see ${guide}), or ignore them with the option allowRemovedApis.` },
  example: {
    minor: 'v1.32',
    objects: [{ ...exampleApi, file: 'flows.yaml', kind: 'FlowSchema', name: 'shop' }],
  },
});

export const removedApiRequested = removedApiInManifests.variant({
  message: ({ minor, requests }: { minor: string; requests: readonly RemovedApiRequest[] }) =>
    `${minor} does not serve APIs that clients have requested since the servers started: ${requests.map((one) => `${one.apiVersion} ${one.resource}, ${removal(one)}, requested from ${one.servers.join(', ')}`).join('; ')}`,
  fix: `Find and update these clients before the upgrade: their requests will fail. See ${guide} and docs/upgrades.md#removed-kubernetes-apis.`,
  example: { minor: 'v1.32', requests: [{ ...exampleApi, resource: 'flowschemas', servers: ['server1'] }] },
});

function removal({ removedIn, replacement }: RemovedApi): string {
  return `removed in v1.${removedIn} (${replacement === undefined ? 'no replacement' : `now ${replacement}`})`;
}

interface OutdatedTemplate {
  readonly path: string;
  readonly hasBase: boolean;
  readonly hasReleasePath: boolean;
  readonly version: string;
  readonly bringsContainerd2: boolean;
}

export const containerdTemplateOutdated = declareError('CONTAINERD_TEMPLATE', {
  explanation:
    'A custom containerd template on a node keeps containerd on the configuration of an earlier k3s release. This is a warning.',
  message: ({ path, hasBase, hasReleasePath, version, bringsContainerd2 }: OutdatedTemplate) => {
    const problems = [
      ...(hasBase ? [] : ['does not build on the base template of k3s']),
      ...(hasReleasePath ? ['has a path into the data/HASH directory of one release'] : []),
    ];
    return `the containerd template ${path} ${problems.join(', and ')}: pods may not start with ${version}${bringsContainerd2 ? ', which brings containerd 2' : ''}`;
  },
  fix: 'Begin the file with `{{ template "base" . }}`, keep only your additions, and write data/current for data/HASH. Or delete the file.',
  example: {
    path: '/var/lib/rancher/k3s/agent/etc/containerd/config.toml.tmpl',
    hasBase: false,
    hasReleasePath: false,
    version: 'v1.32.3+k3s1',
    bringsContainerd2: true,
  },
});

export const traefikValuesOutdated = declareError('TRAEFIK_VALUES', {
  explanation:
    'The cluster customizes the packaged Traefik, and the upgrade brings a Helm chart with breaking changes. This is a warning.',
  message: ({
    version,
    charts,
  }: {
    version: string;
    charts: readonly { version: number; change: string }[];
  }) =>
    `${version} has a new major version of the Traefik chart, which may not accept the values in the HelmChartConfig traefik: ${charts.map((chart) => `since version ${chart.version} ${chart.change}`).join('; ')}`,
  fix: 'Compare the values before the upgrade, on a server: sudo k3s kubectl get helmchartconfig traefik -n kube-system -o yaml. See docs/upgrades.md#traefik.',
  example: {
    version: 'v1.34.5+k3s1',
    charts: [
      {
        version: 39,
        change: 'it refuses unknown values, and HTTP options of ports are below ports.NAME.http',
      },
    ],
  },
});

export const traefikValuesUnchecked = traefikValuesOutdated.variant({
  message: ({ version }: { version: string }) =>
    `the values in the HelmChartConfig traefik could not be checked: ${version} is newer than the releases that fleet knows`,
  fix: 'Look in the release notes of k3s for a new major version of the Traefik chart, or upgrade fleet.',
  example: { version: 'v1.37.9+k3s1' },
});

export const gatewayCrdsTakenOver = declareError('GATEWAY_CRDS', {
  explanation:
    'The upgrade brings the packaged add-on gateway-api-crd, which overwrites Gateway API CRDs that have another owner. Only a warning once a server has the new version, or while a server is unhealthy.',
  message: ({ version, owners }: { version: string; owners: readonly string[] }) =>
    `the add-on gateway-api-crd of ${version} takes over the Gateway API CRDs from ${nameList(owners)}, and replaces them with its version of the standard channel`,
  fix: 'To keep your CRDs, add gateway-api-crd to disable in server_config_yaml. To let k3s replace them, set allow_takeover: [gateway-crds]. See docs/upgrades.md#gateway-api.',
  example: { version: 'v1.37.2+k3s1', owners: ['the Helm release envoy-gateway-system/eg'] },
});

export const gatewayCrdsUnlisted = gatewayCrdsTakenOver.variant({
  message: ({ version, reason }: { version: string; reason: string }) =>
    `the add-on gateway-api-crd of ${version} takes over the Gateway API CRDs, and the API has not listed them: ${reason}`,
  fix: 'Run the command again when the API answers.',
  example: { version: 'v1.37.2+k3s1', reason: 'the API has not answered within 30 s' },
});

const maxListedObjects = 30;
const adaptRoutes =
  'Before the upgrade, move the objects to traefik.io/v1alpha1, and rewrite their rules or set core.defaultRuleSyntax: v2 in the values of Traefik (see docs/upgrades.md#traefik).';

export const traefikRoutesUnserved = declareError('TRAEFIK_ROUTES', {
  explanation:
    'Routes in the cluster or in extra_manifests use an API group or a rule syntax of Traefik 2, and would stop working after the upgrade. Only a warning once a server has the new version, or while a server is unhealthy.',
  message: ({ version, objects }: { version: string; objects: readonly string[] }) =>
    `${version} replaces Traefik 2 with Traefik 3, which does not serve these objects as they are: ${nameList(objects, maxListedObjects)}`,
  fix: `${adaptRoutes} To upgrade anyway, add --allow-removed-apis.`,
  library: { fix: `${adaptRoutes} To upgrade anyway, set the option allowRemovedApis.` },
  example: {
    version: 'v1.32.3+k3s1',
    objects: ['IngressRoute shop/web (the API group traefik.containo.us is now traefik.io)'],
  },
});

export const traefikRoutesUnlisted = traefikRoutesUnserved.variant({
  message: ({ version, reason }: { version: string; reason: string }) =>
    `${version} replaces Traefik 2 with Traefik 3, and the API has not listed the routes: ${reason}`,
  fix: 'Run the command again when the API answers.',
  example: { version: 'v1.32.3+k3s1', reason: 'the API has not answered within 30 s' },
});

interface ControllerPlan {
  readonly namespace: string;
  readonly name: string;
  /** Empty if it follows a channel, whose URL may contain credentials. */
  readonly version: string;
}

export const upgradeControllerConflict = declareError('UPGRADE_CONTROLLER', {
  explanation:
    'A Plan of system-upgrade-controller installs another k3s version than fleet, so each would undo the work of the other. This is a warning.',
  message: ({ version, plans }: { version: string; plans: readonly ControllerPlan[] }) =>
    `system-upgrade-controller also sets the k3s version: ${nameList(plans.map(planText))}, while fleet installs ${version}`,
  fix: 'Set the same version in k3s_version and in the Plans, or delete them on a server: sudo k3s kubectl delete plans.upgrade.cattle.io NAME -n NAMESPACE.',
  example: {
    version: 'v1.34.1+k3s1',
    plans: [{ namespace: 'system-upgrade', name: 'server-plan', version: 'v1.33.4+k3s1' }],
  },
});

function planText({ namespace, name, version }: ControllerPlan): string {
  return `the Plan ${namespace}/${name} ${version === '' ? 'follows a channel' : `asks for ${version}`}`;
}
