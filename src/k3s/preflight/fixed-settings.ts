import { ask } from '../../engine/fact.ts';
import { type HostView, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { Installation } from '../facts/installation.ts';
import { keptFleetConfig } from '../facts/kept-config.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { hasNodePassword } from '../facts/node-password.ts';
import type { ServerData } from '../facts/server-data.ts';
import { whyNotRename } from '../host/host-name.ts';
import { preparationOf } from '../host/preparation.ts';
import {
  askConfigFiles,
  type ConfigFiles,
  desiredSettings,
  installedSettings,
} from '../node/host-settings.ts';
import type { K3sNodeView } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { askIdentity, askInstallation, askServersData } from '../node/queries.ts';
import { writtenTokens } from '../node/written-token.ts';
import { normalCidrs } from '../rules/cidr.ts';
import { clusterDnsOf, serviceNetwork } from '../rules/cluster-dns.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { canEnableEncryptionLater, upgradeForEncryption } from '../rules/encryption-releases.ts';
import { caHashOf, passwordOf } from '../rules/membership.ts';
import { configFolder, defaultDataFolder } from '../rules/paths.ts';
import { datastoreEndpoint } from './rules/datastore-endpoint.ts';

interface Observed extends ConfigFiles {
  readonly name: NodeIdentity;
  readonly there: Installation;
  readonly installed: InstalledBinary;
  readonly hasPassword: boolean;
  readonly keptConfig: string | undefined;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
}

/**
 * k3s stores these settings in its data, its Nodes and its Services at the first start. It would start with other
 * values, but the cluster would fail later.
 */
export const k3sFixedSettingsStep = nodeStep<Observed>({
  name: 'k3s_fixed_settings',
  summary:
    'The settings that a cluster cannot change match the inventory: its token, the names of its nodes, the networks of its pods and services, its domain, and its data directory. Changes nothing.',
  readsOnly: true,
  look: (node) => ({
    name: askIdentity(node),
    there: askInstallation(node),
    installed: ask(installedBinary),
    hasPassword: ask(hasNodePassword),
    keptConfig: ask(keptFleetConfig),
    ...askConfigFiles(),
    servers: askServersData(node),
  }),
  plan(observed, node, host): Plan<Observed> {
    return (
      whyNotToken(node, observed) ??
      whyNotName(node, host, observed) ??
      (node.role === 'server' ? whyNotSettings(node, host, observed) : undefined) ??
      unchanged('the fixed settings match those of the cluster')
    );
  },
});

/** The token in the inventory must be valid for the existing cluster: fleet never replaces a token. */
function whyNotToken(node: K3sNodeView, { config, servers }: Observed): Refuse | undefined {
  const live = [...servers.values()].flatMap((data) =>
    data?.token === undefined || data.datastore === 'none' ? [] : [data.token],
  );
  if (live.length === 0) return undefined;
  const forAgents = [...servers.values()].flatMap((data) => data?.agentToken ?? []);
  const accepted = node.role === 'agent' ? [...live, ...forAgents] : live;
  const { token, isTokenForNew } = node.settings;
  const given = [
    ...(token === undefined || isTokenForNew ? [] : [{ where: 'the inventory', token }]),
    ...writtenTokens(node, config.text),
  ];
  const other = given.find((one) => {
    // `k3s token create` creates further tokens for agents, which are in no file.
    if (node.role === 'agent' && /^[a-z0-9]{6}\.[a-z0-9]{16}$/.test(passwordOf(one.token))) return false;
    const ca = caHashOf(one.token);
    return !accepted.some(
      (known) =>
        passwordOf(known) === passwordOf(one.token) && (ca === undefined || ca === (caHashOf(known) ?? ca)),
    );
  });
  return (
    other &&
    refuse(
      `the token in ${other.where} is not the one that the cluster has`,
      'Write the cluster’s token there, or remove it: fleet reads the current one. To replace the token of the cluster, run fleet rotate token, which prints the value for the inventory.',
      'TOKEN_DIFFERS',
    )
  );
}

/** `k3s_host_name` would refuse too, but only after other hosts have changed. */
function whyNotName(node: K3sNodeView, host: HostView, { name, there }: Observed): Refuse | undefined {
  const { hostname } = preparationOf(host);
  return hostname === undefined || there.args === undefined
    ? undefined
    : whyNotRename(node, name.inUse, hostname, name);
}

/** A setting that cannot change, with the default of k3s. */
interface FixedSetting {
  readonly key: string;
  readonly usual: (sources: SettingSources) => string | undefined;
  readonly why: string;
}

const podNetwork = '10.42.0.0/16';

/** @see https://docs.k3s.io/cli/server#networking and https://docs.k3s.io/networking/basic-network-options */
const fixed: readonly FixedSetting[] = [
  {
    key: 'cluster-cidr',
    usual: () => podNetwork,
    why: 'every node has a pod subnet from it',
  },
  {
    key: 'service-cidr',
    usual: () => serviceNetwork,
    why: 'every Service has been given an address in it',
  },
  {
    key: 'cluster-dns',
    usual: clusterDnsOf,
    why: 'running pods use that address',
  },
  {
    key: 'cluster-domain',
    usual: () => 'cluster.local',
    why: 'running pods find each other through it',
  },
];

function whyNotSettings(node: K3sNodeView, host: HostView, observed: Observed): Refuse | undefined {
  const after = desiredSettings(node, observed, observed.there);
  if (observed.there.args === undefined) return whyNotHostDataDir(node, after);
  const before = installedSettings(observed.there, observed);
  // A server that has never become a node, for example on a noexec mount, has no cluster to lose.
  const hasRun = observed.hasPassword || observed.keptConfig !== undefined;
  const moved = (hasRun ? whyNotDataDir(node, before) : undefined) ?? whyNotHostDataDir(node, after);
  if (moved !== undefined) return moved;
  const serverData = observed.servers.get(host.name);
  if (serverData === undefined || serverData.datastore === 'none') return undefined;
  for (const { key, usual, why } of fixed) {
    const [current, desired] = [before, after].map((sources) => {
      const value = effectiveSetting(key, sources) ?? usual(sources);
      return value === undefined ? undefined : normalCidrs(value);
    });
    if (current === undefined || desired === undefined || current === desired) continue;
    return refuse(
      `${key} would be ${desired}, but the cluster was created with ${current}: ${why}`,
      `Change it back to ${current}. Another ${key} needs a new cluster.`,
      'SETTING_FIXED',
    );
  }
  return whyNotEncryption(before, after, observed.installed) ?? whyNotDatabase(before, after, serverData);
}

/** Without the setting, k3s reads no encrypted Secret. If it is just switched on, the servers would create different keys. */
function whyNotEncryption(
  before: SettingSources,
  after: SettingSources,
  { version }: InstalledBinary,
): Refuse | undefined {
  const [current, desired] = [before, after].map(
    (sources) => effectiveSetting('secrets-encryption', sources) === 'true',
  );
  if (current === desired) return undefined;
  if (!desired) {
    return refuse(
      'the servers would start without secrets-encryption, and could not read the Secrets that they have encrypted',
      'Write `secrets-encryption: true` into server_config_yaml again.',
      'SETTING_FIXED',
    );
  }
  return version === undefined || canEnableEncryptionLater(version)
    ? refuse(
        'the servers would encrypt Secrets, which this cluster has not done so far',
        'Enable encryption with this inventory: fleet rotate encryption-keys.',
        'SETTING_FIXED',
      )
    : refuse(
        `the servers would encrypt Secrets, which this cluster has not done so far, and ${version.text} cannot enable it on an existing cluster`,
        `Remove secrets-encryption from the inventory. ${upgradeForEncryption}`,
        'SETTING_FIXED',
      );
}

function whyNotDataDir(node: K3sNodeView, before: SettingSources): Refuse | undefined {
  const current = dataDirOf(before);
  const desired = node.settings.k3sServerLocation;
  if (current === desired) return undefined;
  return refuse(
    `k3s keeps its data in ${current}. With ${desired} it would start an empty cluster`,
    `Change it back to ${current} (k3s_server_location). To use another disk, stop k3s, copy the data there, and mount that disk at ${current}.`,
    'SETTING_FIXED',
  );
}

/**
 * A config file on the host that fleet does not manage can also set `data-dir`. fleet would then look for the cluster's data in the wrong
 * directory.
 */
function whyNotHostDataDir(node: K3sNodeView, after: SettingSources): Refuse | undefined {
  const effective = dataDirOf(after);
  if (effective === node.settings.k3sServerLocation) return undefined;
  return refuse(
    `a file in ${configFolder} on the host sets data-dir to ${effective}, but the inventory has ${node.settings.k3sServerLocation}`,
    `Write it into the inventory (k3s_server_location: ${effective}), or remove it from the file.`,
  );
}

function dataDirOf(sources: SettingSources): string {
  return effectiveSetting('data-dir', sources)?.replace(/(.)\/+$/, '$1') ?? defaultDataFolder;
}

/** The credentials may change, but not the database of a running server: the others would still use the old one. */
function whyNotDatabase(
  before: SettingSources,
  after: SettingSources,
  serverData: ServerData,
): Refuse | undefined {
  const [endpointBefore, endpointAfter] = [before, after].map((one) =>
    effectiveSetting('datastore-endpoint', one),
  );
  const [current, desired] = [endpointBefore, endpointAfter].map(
    (endpoint) => endpoint && datastoreEndpoint(endpoint)?.shown,
  );
  if (serverData.datastore === 'external' && endpointBefore !== undefined && endpointAfter === undefined) {
    return refuse(
      `the cluster keeps its data in ${current ?? 'an external database'}, and the inventory no longer names it: k3s would start an empty cluster`,
      'Write its datastore-endpoint into the inventory again. Another kind of datastore needs a new cluster.',
      'DATASTORE_CHANGED',
    );
  }
  if (current === undefined || desired === undefined || current === desired || !serverData.running)
    return undefined;
  return refuse(
    `the database of the cluster is ${current}, but the inventory names ${desired}: the servers would write to two databases`,
    "Stop the cluster first (fleet stop), copy its data to the new database with that database's tools, then run fleet up.",
    'DATASTORE_CHANGED',
  );
}
