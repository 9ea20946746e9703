import type { AnyFact } from '../../engine/fact.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import type { Play } from '../../engine/play.ts';
import { viewOf } from '../../engine/step.ts';
import type { PreviewedHost, RolloutInput } from '../../engine/waves.ts';
import { installedBinary } from '../facts/binary.ts';
import { nodeCertificates } from '../facts/certificates.ts';
import { etcdHealth } from '../facts/etcd-health.ts';
import { etcdUse } from '../facts/etcd-history.ts';
import { etcdVoters } from '../facts/etcd-members.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { installation } from '../facts/installation.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, type K3sNodes, k3sNodes, unreportedNode } from '../facts/nodes.ts';
import { hasMemberData, serverData, startingDatastore } from '../facts/server-data.ts';
import { preparedHostName } from '../host/preparation.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { dueCertificates, expiredAuthority, expiredCertificates } from '../node/certificate-renewal.ts';
import { withConfirmedVote } from '../node/cluster-nodes.ts';
import { hasAddressOf } from '../node/node-owner.ts';
import { usesCustomCni } from '../node/readiness.ts';
import { k3sNode, nodeNameOf, observedNodeName, sharedByNodes } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { ownNodeOf } from '../node-view/queries.ts';
import type { ObservedCluster, ObservedHost, ObservedNode } from '../planner/cluster-plan.ts';
import { isEtcdCertificate, minRenewalDays } from '../rules/certificate-files.ts';
import { caHashOf } from '../rules/membership.ts';
import { binaryPath, type Role } from '../rules/paths.ts';
import { pendingEffect, pendingWork } from './pending-work.ts';

/** The observed cluster, with the Node name of each reachable host, and of the agents outside the play. */
export interface Observation extends ObservedCluster {
  readonly nodeNames: ReadonlyMap<string, string>;
  /** Servers whose API answers, and whose etcd member the leader has not reported yet. */
  readonly unreported: readonly string[];
}

/** The hosts that the planner observes: all servers, and the agents of the play. */
export function observedHosts({ nodes, servers }: Cluster, play: Play): readonly Host[] {
  const inPlay = new Set(play.hosts.map(({ name }) => name));
  return nodes.filter((host) => servers.includes(host) || inPlay.has(host.name));
}

/** The facts that `observe` needs from a host. The node steps query them too, so they cost no extra round trip. */
export const queriesFor = sharedByNodes((node): readonly AnyFact<unknown>[] => {
  const { role, settings } = node;
  const ofBoth = [
    nodeIdentity(settings.k3sServerLocation),
    inUse(role, settings.systemdDir),
    installation(role, settings.systemdDir),
    nodeCertificates(settings.k3sServerLocation),
  ];
  if (node.servers.length === 0) return [...ofBoth, ownNodeOf(node)];
  return role === 'agent' ? ofBoth : [...ofBoth, serverData(settings), k3sNodes];
});

/** Unreachable hosts are missing from the result. */
export async function observe(cluster: Cluster, fleet: Fleet, outlook: RolloutInput): Promise<Observation> {
  const previews = new Map(outlook.previews.map((preview) => [preview.host.name, preview]));
  const nodesBy = new Map(
    await Promise.all(
      cluster.servers.map(async ({ name }) => [name, await outlook.ask(name, k3sNodes)] as const),
    ),
  );
  const responding = [...nodesBy].flatMap(([name, results]) =>
    hasNodes(results) ? [{ name, nodes: results.nodes }] : [],
  );
  const nodes =
    cluster.servers.length === 0 ? await nodesOfAgents(cluster, fleet, outlook) : responding[0]?.nodes;
  const results = await Promise.all(
    observedHosts(cluster, outlook.play).map(async (host) => ({
      host,
      result: await observeHost(viewOfNode(host, fleet), outlook, previews.get(host.name), nodes),
    })),
  );
  const reachable = results.flatMap(({ host, result }) =>
    result === undefined ? [] : [{ host, ...result }],
  );
  const reported = new Map(reachable.map(({ host, nodeName }) => [host.name, nodeName]));
  const nodeNames = withAgentsOutside(outlook.play, cluster, fleet, reported, nodes ?? []);
  // Servers with a working API, by Node name.
  const serverByNodeName = new Map(responding.map(({ name }) => [nodeNames.get(name), name]));
  const hosts = new Map(reachable.map(({ host, observed }) => [host.name, observed]));
  const withoutNetwork = networkless(cluster, fleet, nodeNames);
  return {
    hosts,
    nodes: nodes?.map((node) =>
      nodeOf(serverByNodeName.has(node.name) ? withConfirmedVote(node) : node, withoutNetwork),
    ),
    // Only a ready server can list the nodes, because that needs etcd's quorum. After a wave /readyz itself is polled.
    readyApis: responding.map(({ name }) => name),
    nodeNames,
    unreported: (nodes ?? []).flatMap(
      (node) => (node.memberUnreported && serverByNodeName.get(node.name)) ?? [],
    ),
  };
}

/** Agents outside the play are not queried. If no Node has the inventory name of one, its Node is the one with its address. */
function withAgentsOutside(
  play: Play,
  cluster: Cluster,
  fleet: Fleet,
  reported: ReadonlyMap<string, string>,
  nodes: readonly K3sNode[],
): ReadonlyMap<string, string> {
  const queried = new Set(observedHosts(cluster, play));
  const unclaimed = new Map(nodes.map((node) => [node.name, node]));
  const unknown: Host[] = [];
  for (const host of cluster.nodes) {
    const name = reported.get(host.name) ?? nodeNameOf(viewOfNode(host, fleet).node, host.name);
    if (!unclaimed.delete(name) && !queried.has(host)) unknown.push(host);
  }
  const names = new Map(reported);
  for (const host of unknown) {
    const view = viewOf(host, fleet);
    const own = [...unclaimed.values()].find((node) => !node.controlPlane && hasAddressOf(node, view));
    if (own === undefined) continue;
    unclaimed.delete(own.name);
    names.set(host.name, own.name);
  }
  return names;
}

/** Without servers each agent reads its own Node. An agent that cannot is not ready, and fleet has cordoned none. */
async function nodesOfAgents(
  cluster: Cluster,
  fleet: Fleet,
  outlook: RolloutInput,
): Promise<readonly K3sNode[]> {
  const nodes = observedHosts(cluster, outlook.play).map(async (host): Promise<readonly K3sNode[]> => {
    const { node } = viewOfNode(host, fleet);
    const [own, name, service] = await Promise.all([
      outlook.ask(host.name, ownNodeOf(node)),
      outlook.ask(host.name, nodeIdentity(node.settings.k3sServerLocation)),
      outlook.ask(host.name, inUse('agent', node.settings.systemdDir)),
    ]);
    if (hasNodes(own)) return own.nodes.map((one) => ({ ...one, cordonedByFleet: false }));
    return service?.state === 'absent' ? [] : [unreportedNode(observedNodeName(node, name))];
  });
  return (await Promise.all(nodes)).flat();
}

interface NodeOf {
  readonly host: Host;
  readonly node: K3sNodeView;
}

function viewOfNode(host: Host, fleet: Fleet): NodeOf {
  return { host, node: k3sNode(viewOf(host, fleet)) };
}

async function observeHost(
  { host, node }: NodeOf,
  outlook: RolloutInput,
  preview: PreviewedHost | undefined,
  nodes: readonly K3sNode[] | undefined,
): Promise<{ readonly observed: ObservedHost; readonly nodeName: string } | undefined> {
  const { role, settings } = node;
  const [name, there, own] = await Promise.all([
    outlook.ask(host.name, nodeIdentity(node.settings.k3sServerLocation)),
    outlook.ask(host.name, installation(role, settings.systemdDir)),
    outlook.ask(host.name, inUse(role, settings.systemdDir)),
  ]);
  if (name === undefined || there === undefined || own === undefined) return undefined;
  const nodeName = observedNodeName(node, name);
  const other: Role = role === 'server' ? 'agent' : 'server';
  // A host that is an agent in the inventory may still be a server with the cluster's data.
  const data =
    role === 'server' || there.otherRole ? await outlook.ask(host.name, serverData(settings)) : undefined;
  const etcd =
    hasMemberData(data) && nodes?.find((one) => one.name === nodeName)?.etcdVoter !== true
      ? await outlook.ask(host.name, etcdUse(settings.k3sServerLocation))
      : undefined;
  const service = there.otherRole
    ? ((await outlook.ask(host.name, inUse(other, settings.systemdDir))) ?? own)
    : own;
  const work = pendingWork(preview, service, outlook.play, node.role);
  const health =
    hasMemberData(data) && work.pending === 'restart'
      ? await outlook.ask(host.name, etcdHealth(settings.k3sServerLocation))
      : undefined;
  const installedRole = there.otherRole ? other : own.state === 'absent' ? undefined : role;
  return {
    nodeName: name.registered ?? nodeNameOf(node, preparedHostName(host, node, name, service)),
    observed: {
      installedRole,
      service: service.state,
      invocation: service.invocation,
      ...(await versionsOf(host.name, nodeName, service, outlook, nodes)),
      data: data === undefined || etcd === 'empty' ? 'none' : startingDatastore(data),
      hasLeft: data?.state === 'removed',
      everVoted:
        etcd === 'used' && nodes === undefined
          ? await outlook.ask(host.name, etcdVoters(settings.k3sServerLocation))
          : undefined,
      caHash: data?.token === undefined ? undefined : caHashOf(data.token),
      ...(await expiryOf(node, own, outlook, preview)),
      ...work,
      ...(health?.fault === 'full' ? { isEtcdFull: true } : {}),
    },
  };
}

async function expiryOf(
  node: K3sNodeView,
  service: InUse,
  outlook: RolloutInput,
  preview: PreviewedHost | undefined,
): Promise<Pick<ObservedHost, 'expired' | 'expiredAuthority' | 'renewsCertificates'>> {
  if (service.state !== 'active' || outlook.play.vars.rollout_ignores_expiry === true) return {};
  const certificates = await outlook.ask(node.host, nodeCertificates(node.settings.k3sServerLocation));
  if (certificates === undefined) return {};
  const expired = expiredCertificates(node, certificates);
  const includesEtcd = expired.some(({ path }) => isEtcdCertificate(path));
  const hasNewSettings = preview?.intents.some(
    ({ step, change }) => step?.onlyFiles === true && (change?.diff?.length ?? 0) > 0,
  );
  return {
    expired:
      expired.length === 0
        ? undefined
        : {
            includesEtcd,
            hasNewSettings,
            effect: preview && pendingEffect(preview, service, outlook.play, node.role),
          },
    ...(dueCertificates(node, certificates).some(({ days }) => days < minRenewalDays) && {
      renewsCertificates: true,
    }),
    expiredAuthority: expiredAuthority(node, certificates),
  };
}

/** The version comes from the API. If the API is down, a k3s that started after its binary was written runs that binary. */
async function versionsOf(
  host: string,
  nodeName: string,
  service: InUse,
  outlook: RolloutInput,
  nodes: readonly K3sNode[] | undefined,
): Promise<Pick<ObservedHost, 'runningVersion' | 'lastVersion'>> {
  if (service.state === 'absent') return { runningVersion: undefined };
  const known = nodes?.find(({ name }) => name === nodeName)?.version || undefined;
  if (service.state === 'active' && known !== undefined) return { runningVersion: known };
  const onDisk = (await outlook.ask(host, installedBinary))?.version?.text;
  const runs = service.state === 'active' && !service.newerThanStart.includes(binaryPath);
  return { runningVersion: runs ? onDisk : undefined, lastVersion: known ?? onDisk };
}

/** Nodes that become Ready only after the user has installed their network. */
function networkless(
  cluster: Cluster,
  fleet: Fleet,
  nodeNames: ReadonlyMap<string, string>,
): ReadonlySet<string> {
  return new Set(
    cluster.nodes
      .map((host) => viewOfNode(host, fleet))
      .filter(({ node }) => usesCustomCni(node))
      .map(({ host, node }) => nodeNames.get(host.name) ?? nodeNameOf(node, host.name)),
  );
}

function nodeOf(node: K3sNode, withoutNetwork: ReadonlySet<string>): ObservedNode {
  // For a node that is down, the message says that its kubelet stopped posting status.
  const waitsForNetwork = withoutNetwork.has(node.name) && /network/i.test(node.readyMessage);
  return {
    name: node.name,
    ready: node.ready || waitsForNetwork,
    etcdVoter: node.etcdVoter,
    version: node.version,
    role: node.controlPlane || node.etcdVoter !== undefined ? 'server' : 'agent',
    unschedulable: node.unschedulable,
    cordonedByFleet: node.cordonedByFleet,
  };
}

function hasNodes(observed: K3sNodes | undefined): observed is { readonly nodes: readonly K3sNode[] } {
  return observed !== undefined && 'nodes' in observed;
}
