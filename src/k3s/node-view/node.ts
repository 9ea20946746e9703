import { FleetError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import { derivedFrom, SharedResults } from '../../core/shared-results.ts';
import { splitWords } from '../../core/words.ts';
import { type Fleet, type Host, oncePerScope } from '../../engine/fleet.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { clusterContaining } from '../inventory/cluster.ts';
import { listenPortFrom } from '../inventory/server-addresses.ts';
import { type NodeSettings, settingsOf } from '../inventory/settings.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting, isSet, type SettingSources } from '../rules/effective-setting.ts';
import { defaultDataFolder, type Role } from '../rules/paths.ts';
import { unescapedFromUnit, withHostName } from '../systemd/command-line.ts';
import { extraArgsUnclosedQuote, notAK3sNode } from './error-codes.ts';
import type { K3sNodeView } from './node-view.ts';
import { derivedConfig, k3sSetting, writtenSettings } from './written-settings.ts';

/** @throws FleetError NOT_A_K3S_NODE for a host in neither the server nor the agent group */
export function k3sNode(host: HostView): K3sNodeView {
  return derivedFrom(host, nodeOfHost, nodeParts);
}

const nodeParts = ['settings'];

/** A function of a node that runs once for all nodes of an inventory from which it reads the same values. */
export function sharedByNodes<Result>(
  compute: (node: K3sNodeView, fleet: Fleet) => Result,
): (host: Host, fleet: Fleet) => Result {
  const resultsOf = oncePer((_fleet: Fleet) => new SharedResults<K3sNodeView, Result>({ parts: nodeParts }));
  return (host, fleet) => resultsOf(fleet).of(k3sNode(viewOf(host, fleet)), (node) => compute(node, fleet));
}

/** Cached per host, because every step needs it, also for other nodes. */
const nodeOfHost = oncePerScope((host: HostView): K3sNodeView => {
  const cluster = clusterContaining(host.fleet, host.name);
  const isServer = cluster?.servers.some(({ name }) => name === host.name) === true;
  if (cluster === undefined) {
    throw new FleetError({ ...notAK3sNode({ host: host.name }), blame: 'usage' });
  }
  const written = settingsOf(host);
  const role: Role = isServer ? 'server' : 'agent';
  const extraArgs = wordsOf(role === 'server' ? written.extraServerArgs : written.extraAgentArgs, host.name);
  const configText = role === 'server' ? written.serverConfigYaml : written.agentConfigYaml;
  const config = configOf(configText);
  const derived = derivedConfig(
    role,
    written,
    role === 'server' ? listenPortFrom(written, cluster) : undefined,
  );
  const own = Object.fromEntries(
    Object.entries(derived).filter(([key]) => !isSet(key, { args: extraArgs, configs: [config] })),
  );
  const node = { role, extraArgs, settings: written, own, config };
  return {
    ...node,
    host: host.name,
    settings: withDataFolder(written, k3sSetting(node, 'data-dir') ?? defaultDataFolder),
    cluster,
    servers: cluster.servers.map(({ name }) => name),
    configText,
    externalDatastore: written.useExternalDatabase || k3sSetting(node, 'datastore-endpoint') !== undefined,
    peer: (name) => {
      const other = host.fleet.hosts.get(name);
      return other === undefined || name === host.name ? k3sNode(host) : k3sNode(viewOf(other, host.fleet));
    },
  };
});

/** The version is a getter that can throw, so the properties are copied as they are. */
function withDataFolder(settings: NodeSettings, folder: string): NodeSettings {
  const value = folder.replace(/(.)\/+$/, '$1');
  return value === settings.k3sServerLocation
    ? settings
    : Object.freeze(
        Object.create(null, {
          ...Object.getOwnPropertyDescriptors(settings),
          k3sServerLocation: { value, enumerable: true },
        }) as NodeSettings,
      );
}

function wordsOf(args: string, host: string): readonly string[] {
  const words = splitWords(args, 'sh');
  // k3s-ansible writes them to the unit unchanged, so that inventories contain `%%40` for `%40`.
  if (words !== undefined) return words.map(unescapedFromUnit);
  throw new FleetError({ ...extraArgsUnclosedQuote(), host, blame: 'usage' });
}

/** The Node name that the inventory gives a host with this name. For a host that may have joined, see `observedNodeName`. */
export function nodeNameOf(node: K3sNodeView, hostName: string): string {
  return nodeNameFrom(writtenSettings(node), hostName);
}

/** The name under which k3s registers: `node-name` if it is set, else the host name. */
export function nodeNameFrom(sources: SettingSources, hostName: string): string {
  return withHostName(effectiveSetting('node-name', sources) ?? hostName, hostName).toLowerCase();
}

/**
 * The name under which a host is registered, or will be.
 * @param identity `undefined` for an unreachable host: its inventory name is taken for its host name
 */
export function observedNodeName(node: K3sNodeView, identity: NodeIdentity | undefined): string {
  return identity?.registered ?? nodeNameOf(node, identity?.inUse ?? node.host);
}

/** `--data-dir` for k3s commands; empty for the default directory. */
export function dataFolderOption({ settings }: K3sNodeView): readonly string[] {
  const folder = settings.k3sServerLocation;
  return folder === defaultDataFolder ? [] : ['--data-dir', folder];
}

/** The user who logs in to a host: kubectl keeps its files in the home of this user. */
export function loginName(host: Pick<Host, 'name' | 'vars'>): string {
  return connectionSettingsOf(host).ansible_user ?? 'root';
}
