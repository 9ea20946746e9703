import { withFixLine } from '../../core/declare-error.ts';
import { ask, askEach } from '../../engine/fact.ts';
import {
  type HostView,
  type Plan,
  problemOf,
  type Refuse,
  refuseWith,
  unchanged,
} from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { Installation } from '../facts/installation.ts';
import { keptFleetConfig } from '../facts/kept-config.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { hasNodePassword } from '../facts/node-password.ts';
import { hasOnlyCredentials, isBlank, type ServerData } from '../facts/server-data.ts';
import { whyNotRename } from '../host/host-name.ts';
import { preparationOf } from '../host/preparation.ts';
import { inputOf, replacesData } from '../inventory/operation-inputs.ts';
import { normalCidrs } from '../network/rules/cidr.ts';
import { clusterDnsOf, serviceNetwork } from '../network/rules/cluster-dns.ts';
import { tokenFile } from '../node/facts/token-file.ts';
import { takeoverNotice } from '../node/takeover/inventory-lines.ts';
import { writtenTokens } from '../node/written-token.ts';
import {
  askConfigFiles,
  type ConfigFiles,
  dataDirOf,
  desiredSettings,
  installedSettings,
} from '../node-view/host-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askInstallation, askServersData } from '../node-view/queries.ts';
import { bootstrapTokenIn } from '../rules/bootstrap-token.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { tokenDiffers } from '../rules/error-codes.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import { caHashOf, passwordOf } from '../rules/membership.ts';
import { configFolder } from '../rules/paths.ts';
import {
  databaseOmitted,
  databaseReplaced,
  dataDirChanged,
  dataDirSetOnHost,
  encryptionDisabled,
  encryptionEnabled,
  encryptionNeedsUpgrade,
  type FixedNetworkSetting,
  networkSettingChanged,
} from './error-codes.ts';
import { type ObservedAgentToken, whyNotAgentToken } from './fixed-agent-token.ts';
import { datastoreEndpoint } from './rules/datastore-endpoint.ts';
import { type ObservedTakeover, takeoverQueries, whyNotTakeOver } from './unapproved-loss.ts';

interface Observed extends ConfigFiles, ObservedAgentToken, ObservedTakeover {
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
    'The settings that a cluster cannot change match the inventory: its token and agent token, the names of its nodes, the networks of its pods and services, its domain, and its data directory. Warns of unmanaged settings that the inventory would remove, and refuses that if nobody approves a plan. Changes nothing.',
  readsOnly: true,
  look: (node) => ({
    name: askIdentity(node),
    there: askInstallation(node),
    installed: ask(installedBinary),
    hasPassword: ask(hasNodePassword),
    keptConfig: ask(keptFleetConfig),
    ...askConfigFiles(),
    ...takeoverQueries(node),
    servers: askServersData(node),
    agentTokenFiles: askEach(node.servers, (server) => tokenFile(node.peer(server), 'agent-token-file')),
  }),
  plan(observed, node, host): Plan<Observed> {
    const refusal =
      (replacesData(host) ? undefined : whyNotToken(node, observed)) ??
      whyNotName(node, host, observed) ??
      (node.role === 'server' ? whyNotSettings(node, host, observed) : undefined) ??
      (node.role === 'server' && !replacesData(host) ? whyNotAgentToken(node, host, observed) : undefined);
    const warning = takeoverNotice(host, observed, observed.installed.version);
    if (refusal === undefined)
      return (
        whyNotTakeOver(host, observed, observed.installed.version) ?? {
          ...unchanged('the fixed settings match those of the cluster'),
          warning,
        }
      );
    if (warning === undefined) return refusal;
    return refuseWith(withFixLine(problemOf(refusal), `${warning.message}.\n${warning.fix}`));
  },
});

/** The token in the inventory must be valid for the existing cluster: fleet never replaces a token. */
function whyNotToken(node: K3sNodeView, { config, servers }: Observed): Refuse | undefined {
  const live = [...servers.values()].flatMap((data) =>
    data?.token === undefined || isBlank(data) ? [] : [data.token],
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
    if (node.role === 'agent' && bootstrapTokenIn(one.token)) return false;
    const ca = caHashOf(one.token);
    return !accepted.some(
      (known) =>
        passwordOf(known) === passwordOf(one.token) && (ca === undefined || ca === (caHashOf(known) ?? ca)),
    );
  });
  return other && refuseWith(tokenDiffers({ source: other.where }));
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
  readonly key: FixedNetworkSetting;
  readonly usual: (sources: SettingSources) => string | undefined;
}

const podNetwork = '10.42.0.0/16';

/** @see https://docs.k3s.io/cli/server#networking and https://docs.k3s.io/networking/basic-network-options */
const fixed: readonly FixedSetting[] = [
  { key: 'cluster-cidr', usual: () => podNetwork },
  { key: 'service-cidr', usual: () => serviceNetwork },
  { key: 'cluster-dns', usual: clusterDnsOf },
  { key: 'cluster-domain', usual: () => 'cluster.local' },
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
  if (serverData === undefined || isBlank(serverData)) return undefined;
  for (const { key, usual } of fixed) {
    const [current, desired] = [before, after].map((sources) => {
      const value = effectiveSetting(key, sources) ?? usual(sources);
      return value === undefined ? undefined : normalCidrs(value);
    });
    if (current === undefined || desired === undefined || current === desired) continue;
    return refuseWith(networkSettingChanged({ setting: key, current, desired }));
  }
  const encryption = inputOf(host, 'rotate_begins')
    ? undefined
    : whyNotEncryption(before, after, observed.installed);
  return encryption ?? whyNotDatabase(before, after, serverData);
}

/** Without the setting, k3s reads no encrypted Secret. If it is just switched on, the servers would create different keys. */
function whyNotEncryption(
  before: SettingSources,
  after: SettingSources,
  { version }: InstalledBinary,
): Refuse | undefined {
  const setting = 'secrets-encryption';
  const [current, desired] = [before, after].map((sources) => effectiveSetting(setting, sources) === 'true');
  if (current === desired) return undefined;
  if (!desired) return refuseWith(encryptionDisabled({ setting }));
  return refuseWith(
    version === undefined || hasFeature(version, 'enableEncryptionLater')
      ? encryptionEnabled({ setting })
      : encryptionNeedsUpgrade({ setting, installed: version.text }),
  );
}

function whyNotDataDir(node: K3sNodeView, before: SettingSources): Refuse | undefined {
  const current = dataDirOf(before);
  const desired = node.settings.k3sServerLocation;
  if (current === desired) return undefined;
  return refuseWith(dataDirChanged({ setting: 'data-dir', current, desired }));
}

/**
 * A config file on the host that fleet does not manage can also set `data-dir`. fleet would then look for the cluster's data in the wrong
 * directory.
 */
function whyNotHostDataDir(node: K3sNodeView, after: SettingSources): Refuse | undefined {
  const effective = dataDirOf(after);
  const desired = node.settings.k3sServerLocation;
  if (effective === desired) return undefined;
  return refuseWith(
    dataDirSetOnHost({ setting: 'data-dir', directory: configFolder, current: effective, desired }),
  );
}

/** The credentials may change, but not the database of a running server: the others would still use the old one. */
function whyNotDatabase(
  before: SettingSources,
  after: SettingSources,
  serverData: ServerData,
): Refuse | undefined {
  const setting = 'datastore-endpoint';
  const [endpointBefore, endpointAfter] = [before, after].map((one) => effectiveSetting(setting, one));
  const [current, desired] = [endpointBefore, endpointAfter].map(
    (endpoint) => endpoint && datastoreEndpoint(endpoint)?.shown,
  );
  if (hasOnlyCredentials(serverData) && endpointBefore !== undefined && endpointAfter === undefined) {
    return refuseWith(databaseOmitted({ setting, current }));
  }
  if (current === undefined || desired === undefined || current === desired || !serverData.running)
    return undefined;
  return refuseWith(databaseReplaced({ setting, current, desired }));
}
