import { kept } from '../../core/once-per.ts';
import {
  type ApiFact,
  ask,
  askControl,
  askCorrected,
  askEach,
  type ControlFact,
  type ControlQuery,
  type Fact,
  type HostQuery,
} from '../../engine/fact.ts';
import { airgapFolder, noAirgapFolder } from '../facts/airgap-folder.ts';
import { installedBinary } from '../facts/binary.ts';
import { type NodeCertificates, nodeCertificates } from '../facts/certificates.ts';
import { inUse } from '../facts/in-use.ts';
import { installation } from '../facts/installation.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { agentNode, type K3sNodes, k3sNodes } from '../facts/nodes.ts';
import { desiredRelease } from '../facts/release.ts';
import { serverData } from '../facts/server-data.ts';
import { notOlder } from '../rules/channels.ts';
import { isChannel, type K3sVersion } from '../rules/version.ts';
import type { K3sNodeView } from './node-view.ts';

/** Queries that several steps share, about a node, its servers and its version. */

export function askService({ role, settings }: K3sNodeView) {
  return ask(inUse(role, settings.systemdDir));
}

export function askInstallation({ role, settings }: K3sNodeView) {
  return ask(installation(role, settings.systemdDir));
}

export function askIdentity({ settings }: K3sNodeView): HostQuery<NodeIdentity> {
  return ask(nodeIdentity(settings.k3sServerLocation));
}

export function askCertificates({ settings }: K3sNodeView): HostQuery<NodeCertificates> {
  return ask(nodeCertificates(settings.k3sServerLocation));
}

export function askServerData({ settings }: K3sNodeView) {
  return ask(serverData(settings));
}

/** @param among default: all servers of the cluster */
export function askServersData(node: K3sNodeView, among: readonly string[] = node.servers) {
  return askEach(among, (server) => serverData(node.peer(server).settings));
}

/** A fact about files in the k3s data directory, for each server: an agent can have its data elsewhere. */
export function inDataFolder<Value>(
  { peer }: K3sNodeView,
  fact: (dataFolder: string) => Fact<Value>,
): (server: string) => Fact<Value> {
  const byFolder = new Map<string, Fact<Value>>();
  return (server) => {
    const folder = peer(server).settings.k3sServerLocation;
    return kept(byFolder, folder, () => fact(folder));
  };
}

/** The version that `k3s_version` resolves to, regardless of the installed one. */
export function namedRelease({ settings }: K3sNodeView): ControlFact<K3sVersion> {
  return desiredRelease(settings.k3sVersion, settings.channelsUrl, settings.airgapDir);
}

/** The node's desired version. A channel never causes a downgrade: see `notOlder`. */
export function askRelease(node: K3sNodeView): ControlQuery<K3sVersion> {
  if (!isChannel(node.settings.k3sVersion)) return askControl(namedRelease(node));
  const { host, servers, settings, peer } = node;
  const alike = servers.filter((name) => peer(name).settings.k3sVersion === settings.k3sVersion);
  return askCorrected(
    namedRelease(node),
    [[...new Set([host, ...alike])], installedBinary],
    (named, installed) =>
      notOlder(
        named,
        installed.get(host)?.version,
        alike.flatMap((name) => installed.get(name)?.version ?? []),
      ),
  );
}

export function askAirgapFolder({ settings: { airgapDir } }: K3sNodeView) {
  return askControl(airgapDir === undefined ? noAirgapFolder : airgapFolder(airgapDir));
}

/** The Node of an agent, as its kubelet may read it. */
export function ownNodeOf(node: K3sNodeView): ApiFact<K3sNodes> {
  return agentNode(node.settings.k3sServerLocation);
}

/** Queries the host name and each server's node list. Without servers, the agent reads only its own Node. */
export function askNodes(node: K3sNodeView) {
  const { servers } = node;
  const nodes = servers.length === 0 ? askEach([node.host], ownNodeOf(node)) : askEach(servers, k3sNodes);
  return { hostName: askIdentity(node), nodes };
}
