import { type HostName, hostName } from '../../ansible/facts/host-name.ts';
import { ask } from '../../engine/fact.ts';
import { type HostView, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { Installation } from '../facts/installation.ts';
import { keptFleetConfig } from '../facts/kept-config.ts';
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
import { askInstallation, askServersData } from '../node/questions.ts';
import { writtenTokens } from '../node/written-token.ts';
import { normalCidrs } from '../rules/cidr.ts';
import { clusterDnsOf, serviceNetwork } from '../rules/cluster-dns.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { beginsEncryptionLater, upgradeForEncryption } from '../rules/encryption-releases.ts';
import { caHashOf, passwordOf } from '../rules/membership.ts';
import { configFolder, defaultDataFolder } from '../rules/paths.ts';
import { datastoreEndpoint } from './rules/datastore-endpoint.ts';

interface Observed extends ConfigFiles {
  readonly name: HostName;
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
    'The settings that a cluster cannot change match the inventory: its token, the names of its nodes, the networks of its pods and services, its domain, and its data folder. Changes nothing.',
  readsOnly: true,
  look: (node) => ({
    name: ask(hostName),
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

/** The token in the inventory must open the existing cluster: fleet never replaces a token. */
function whyNotToken(node: K3sNodeView, { config, servers }: Observed): Refuse | undefined {
  const live = [...servers.values()].flatMap((data) =>
    data?.token === undefined || data.datastore === 'none' ? [] : [data.token],
  );
  if (live.length === 0) return undefined;
  const forAgents = [...servers.values()].flatMap((data) => data?.agentToken ?? []);
  const opening = node.role === 'agent' ? [...live, ...forAgents] : live;
  const { token, isTokenForNew } = node.settings;
  const given = [
    ...(token === undefined || isTokenForNew ? [] : [{ where: 'the inventory', token }]),
    ...writtenTokens(node, config.text),
  ];
  const other = given.find((one) => {
    // `k3s token create` creates further tokens for agents, which are in no file.
    if (node.role === 'agent' && /^[a-z0-9]{6}\.[a-z0-9]{16}$/.test(passwordOf(one.token))) return false;
    const ca = caHashOf(one.token);
    return !opening.some(
      (known) =>
        passwordOf(known) === passwordOf(one.token) && (ca === undefined || ca === (caHashOf(known) ?? ca)),
    );
  });
  return (
    other &&
    refuse(
      `the token in ${other.where} is not the one that the cluster has`,
      'Write the cluster’s own token there, or remove it: fleet reads the current one. To replace the token of the cluster, run fleet rotate token, which then says what to write into the inventory.',
      'TOKEN_DIFFERS',
    )
  );
}

/** `k3s_host_name` would refuse too, but only after other hosts have changed. */
function whyNotName(node: K3sNodeView, host: HostView, { name, there }: Observed): Refuse | undefined {
  const { hostname } = preparationOf(host);
  return hostname === undefined || there.args === undefined
    ? undefined
    : whyNotRename(node, name.inUse, hostname);
}

/** A setting that cannot change, with the default of k3s. */
interface Fixed {
  readonly key: string;
  readonly usual: (sources: SettingSources) => string | undefined;
  readonly why: string;
}

const podNetwork = '10.42.0.0/16';

/** @see https://docs.k3s.io/cli/server#networking and https://docs.k3s.io/networking/basic-network-options */
const fixed: readonly Fixed[] = [
  {
    key: 'cluster-cidr',
    usual: () => podNetwork,
    why: 'every node has been given a part of it',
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
  const after = desiredSettings(node, observed);
  if (observed.there.args === undefined) return whyNotElsewhere(node, after);
  const before = installedSettings(observed.there, observed);
  // A server that has never become a node, for example on a noexec mount, has no cluster to lose.
  const hasRun = observed.hasPassword || observed.keptConfig !== undefined;
  const moved = (hasRun ? whyNotFolder(node, before) : undefined) ?? whyNotElsewhere(node, after);
  if (moved !== undefined) return moved;
  const own = observed.servers.get(host.name);
  if (own === undefined || own.datastore === 'none') return undefined;
  for (const { key, usual, why } of fixed) {
    const [has, wants] = [before, after].map((sources) => {
      const value = effectiveSetting(key, sources) ?? usual(sources);
      return value === undefined ? undefined : normalCidrs(value);
    });
    if (has === undefined || wants === undefined || has === wants) continue;
    return refuse(
      `${key} would be ${wants}, but the cluster was created with ${has}: ${why}`,
      `Change it back to ${has}. Another ${key} needs a new cluster.`,
      'SETTING_FIXED',
    );
  }
  return whyNotEncryption(before, after, observed.installed) ?? whyNotDatabase(before, after, own);
}

/** Without the setting, k3s reads no encrypted Secret. With it alone, the servers would create different keys. */
function whyNotEncryption(
  before: SettingSources,
  after: SettingSources,
  { version }: InstalledBinary,
): Refuse | undefined {
  const [has, wants] = [before, after].map(
    (sources) => effectiveSetting('secrets-encryption', sources) === 'true',
  );
  if (has === wants) return undefined;
  if (!wants) {
    return refuse(
      'the servers would start without secrets-encryption, and could not read the Secrets that they have encrypted',
      'Write `secrets-encryption: true` into server_config_yaml again.',
      'SETTING_FIXED',
    );
  }
  return version === undefined || beginsEncryptionLater(version)
    ? refuse(
        'the servers would encrypt Secrets, which this cluster has not done so far',
        'Let fleet begin it, with this inventory: fleet rotate encryption-keys.',
        'SETTING_FIXED',
      )
    : refuse(
        `the servers would encrypt Secrets, which this cluster has not done so far, and ${version.text} cannot begin it later`,
        `Remove secrets-encryption from the inventory. ${upgradeForEncryption}`,
        'SETTING_FIXED',
      );
}

function whyNotFolder(node: K3sNodeView, before: SettingSources): Refuse | undefined {
  const has = folderIn(before);
  const wants = node.settings.k3sServerLocation;
  if (has === wants) return undefined;
  return refuse(
    `k3s keeps its data in ${has}. With ${wants} it would start an empty cluster`,
    `Change it back to ${has} (k3s_server_location). To use another disk, stop k3s, copy the data there, and mount that disk at ${has}.`,
    'SETTING_FIXED',
  );
}

/** A config file on the host that the inventory does not know can also name a folder. fleet would look for the cluster elsewhere. */
function whyNotElsewhere(node: K3sNodeView, after: SettingSources): Refuse | undefined {
  const will = folderIn(after);
  if (will === node.settings.k3sServerLocation) return undefined;
  return refuse(
    `a file in ${configFolder} on the host sets data-dir to ${will}, and the inventory says ${node.settings.k3sServerLocation}`,
    `Write it into the inventory (k3s_server_location: ${will}), or remove it from the file.`,
  );
}

function folderIn(sources: SettingSources): string {
  return effectiveSetting('data-dir', sources)?.replace(/(.)\/+$/, '$1') ?? defaultDataFolder;
}

/** The login may change, but not the database of a running server: the others would still use the old one. */
function whyNotDatabase(before: SettingSources, after: SettingSources, own: ServerData): Refuse | undefined {
  const [saidBefore, saidAfter] = [before, after].map((one) => effectiveSetting('datastore-endpoint', one));
  const [has, wants] = [saidBefore, saidAfter].map((said) => said && datastoreEndpoint(said)?.shown);
  if (own.datastore === 'external' && saidBefore !== undefined && saidAfter === undefined) {
    return refuse(
      `the cluster keeps its data in ${has ?? 'an external database'}, and the inventory no longer names it: k3s would start an empty cluster`,
      'Write its datastore-endpoint into the inventory again. Another kind of datastore needs a new cluster.',
      'DATASTORE_CHANGED',
    );
  }
  if (has === undefined || wants === undefined || has === wants || !own.running) return undefined;
  return refuse(
    `the database of the cluster is ${has}, but the inventory names ${wants}: the servers would write to two of them`,
    "Stop the cluster first (fleet stop), copy its data to the new database with that database's tools, then run fleet up.",
    'DATASTORE_CHANGED',
  );
}
