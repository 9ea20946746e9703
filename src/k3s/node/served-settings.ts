import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { type AnyFact, askEach, type EachQuery, type Queries } from '../../engine/fact.ts';
import { type ConfigPart, configParts } from '../facts/config-parts.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { type Installation, installation } from '../facts/installation.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { k3sNodes, nodeNamed } from '../facts/nodes.ts';
import { type WrittenFiles, writtenFiles } from '../facts/written-files.ts';
import { askKeptPorts, keptPort } from '../network/api-address.ts';
import { installedUnit } from '../node-view/effective-unit.ts';
import { desiredSettings, installedSettings, readsOtherConfig } from '../node-view/host-settings.ts';
import { observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { binaryPath, configPath } from '../rules/paths.ts';
import { type FetchedSettings, fetchedSettingsOf } from '../settings/fetched-settings.ts';
import { answeringServer, firstServerOf, type NodesByServer } from './cluster-nodes.ts';
import { type SettingsRecord, settingsRecord } from './facts/settings-record.ts';
import { reportedSettings } from './running-process.ts';

/** The settings that each server gives to agents that start: now, and after `fleet up`. */

type ByServer<Value> = ReadonlyMap<string, Value | undefined>;

export interface ServerFacts {
  readonly configs: ByServer<Content>;
  readonly parts: ByServer<readonly ConfigPart[]>;
  readonly written: ByServer<WrittenFiles>;
  readonly ports: ByServer<Content>;
  readonly installations: ByServer<Installation>;
  readonly services: ByServer<InUse>;
  readonly names: ByServer<NodeIdentity>;
  readonly nodes: NodesByServer;
  readonly firstSettings: ByServer<SettingsRecord>;
}

/** Other steps query these facts too. They are stable, so that a plan decides the agents also after an undecided change of a server. */
export function askServerFacts(node: K3sNodeView): Queries<ServerFacts> {
  const each = <Value>(
    fact: AnyFact<Value> | ((server: string) => AnyFact<Value>),
  ): EachQuery<ByServer<Value>> => stable(askEach(node.servers, fact));
  const systemdDir = (server: string): string => node.peer(server).settings.systemdDir;
  return {
    configs: each(contentOf(configPath)),
    parts: each(configParts),
    written: each(writtenFiles),
    ports: stable(askKeptPorts(firstServerOf(node))),
    installations: each((server) => installation('server', systemdDir(server))),
    services: each((server) => inUse('server', systemdDir(server))),
    names: each(inDataFolder(node, nodeIdentity)),
    nodes: each(k3sNodes),
    firstSettings: each(settingsRecord('server')),
  };
}

function stable<Query extends object>(query: Query): Query {
  return { ...query, isStable: true };
}

export interface ServedSettings {
  readonly server: string;
  readonly running: FetchedSettings;
  readonly desired: FetchedSettings;
}

/** Without the servers that are unreachable or have no k3s. A server whose settings fleet cannot read has none. */
export function servedSettings(node: K3sNodeView, facts: ServerFacts): readonly ServedSettings[] {
  return node.servers.flatMap((server) => {
    const service = facts.services.get(server);
    const files = settingsInFiles(node.peer(server), facts);
    if (files === undefined || service === undefined || service.state === 'absent') return [];
    const name = observedNodeName(node.peer(server), facts.names.get(server));
    // With newer files than its start, only the Node shows what k3s runs with.
    const own = service.newerThanStart.length > 0 ? nodeNamed(answeringServer(facts.nodes), name) : undefined;
    const reported = own && reportedSettings(own);
    const running = reported ? fetchedSettingsOf({ ...reported, env: files.env }) : files.installed;
    return { server, running, desired: files.desired };
  });
}

interface SettingsInFiles {
  readonly installed: FetchedSettings;
  readonly desired: FetchedSettings;
  readonly env: ReadonlyMap<string, string>;
}

/** The last result for each server, with the facts that it came from: every agent needs it again after every wave. */
const lastResults = new WeakMap<
  Installation,
  { readonly inputs: readonly unknown[]; readonly result: SettingsInFiles }
>();

function settingsInFiles(server: K3sNodeView, facts: ServerFacts): SettingsInFiles | undefined {
  const there = facts.installations.get(server.host);
  const config = facts.configs.get(server.host);
  const parts = facts.parts.get(server.host);
  const written = facts.written.get(server.host);
  if (there === undefined || config === undefined || parts === undefined || written === undefined)
    return undefined;
  const inputs = [server.host, config, parts, written];
  const last = lastResults.get(there);
  if (last?.inputs.every((input, index) => input === inputs[index])) return last.result;
  const installed = installedSettings(there, { config, parts, written });
  // A wrapper script may add flags.
  const isKnown = installedUnit(there).program === binaryPath && !readsOtherConfig(installed);
  const desired = desiredSettings(server, { config, parts, written }, there);
  const configs = [{ 'https-listen-port': keptPort(facts.ports, server.host) }, ...desired.configs];
  const result = {
    installed: isKnown ? fetchedSettingsOf(installed) : {},
    desired: isKnown ? fetchedSettingsOf({ ...desired, configs }) : {},
    env: installed.env,
  };
  lastResults.set(there, { inputs, result });
  return result;
}
