import type { FleetError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { type K3sNode, k3sNodes } from '../../k3s/facts/nodes.ts';
import { type AgentToken, agentTokens } from '../facts/agent-tokens.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { k3sTraces } from '../facts/traces.ts';
import type { NodesByServer } from '../node/cluster-nodes.ts';
import { placesOf } from '../node/k3s-places.ts';
import { hasAddressOf, ownersOf } from '../node/node-owner.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import {
  type ClusterIdentity,
  hostsThatAre,
  identifyCluster,
  withLostDatabase,
} from '../planner/cluster-identity.ts';
import { type PinnedVolume, pinnedVolumes } from '../volumes/facts/pinned-volumes.ts';

/** The state of the cluster before the removal. */
export interface Observed {
  /** Servers that stay and whose API answers. */
  readonly staying: readonly string[];
  readonly nodes: readonly K3sNode[];
  readonly tokens: readonly AgentToken[] | undefined;
  readonly volumes: readonly PinnedVolume[] | undefined;
  readonly nodesByServer: NodesByServer;
  /** The local volumes that are deleted with k3s on a leaving host. */
  readonly directoriesOf: (host: Host) => readonly string[];
  /** Its node name, also if an interrupted removal has deleted the Node. */
  readonly ownNameOf: (host: Host) => string;
  /** Set for an unreachable host. */
  readonly errorOf: (host: Host) => FleetError | undefined;
  readonly nodeNameOf: (host: Host) => string | undefined;
  readonly identity: ClusterIdentity;
  /** Whether it is reachable and Ready, and as a server has the data of the cluster. */
  readonly isWorking: (host: Host) => boolean;
}

export async function observe(
  loaded: LoadedCluster,
  leaving: readonly Host[],
  context: OperationContext,
): Promise<Observed> {
  const { servers } = loaded.cluster();
  const hosts = await queryHosts(loaded, context, [...new Set([...servers, ...leaving])], (host) => ({
    hostName: nodeIdentity(k3sNode(viewOf(host, loaded.fleet)).settings.k3sServerLocation),
    api: servers.includes(host) ? k3sNodes : undefined,
    tokens: servers.includes(host) ? agentTokens : undefined,
    volumes: servers.includes(host) ? pinnedVolumes : undefined,
    traces: leaving.includes(host) ? k3sTraces(placesOf(nodeViewOf(loaded, host))) : undefined,
    identity: servers.includes(host) ? serverIdentity(nodeViewOf(loaded, host).settings) : undefined,
  }));
  const byHost = new Map(hosts.map((queried) => [queried.host, queried]));
  const identity = identifyCluster(
    new Map(servers.map((host) => [host.name, byHost.get(host)?.facts.identity])),
  );
  const stale = hostsThatAre(identity, 'stale');
  const staying = hosts.flatMap(({ host, facts: { api, tokens, volumes } }) =>
    api !== undefined && 'nodes' in api && !leaving.includes(host) && !stale.includes(host.name)
      ? [{ name: host.name, nodes: api.nodes, tokens, volumes }]
      : [],
  );
  const nodes = staying[0]?.nodes ?? [];
  const nodeNameOf = (host: Host): string | undefined =>
    nodeOf(host, loaded, nodes, byHost.get(host)?.facts.hostName);
  const withoutData = [
    ...hostsThatAre(identity, 'stale', 'unmounted'),
    ...withLostDatabase(identity).map(({ host }) => host),
  ];
  return {
    staying: staying.map(({ name }) => name),
    nodes,
    tokens: staying[0]?.tokens,
    volumes: staying[0]?.volumes,
    nodesByServer: new Map(servers.map(({ name }, index) => [name, hosts[index]?.facts.api])),
    directoriesOf: (host) => byHost.get(host)?.facts.traces?.volumes ?? [],
    ownNameOf: (host) => observedNodeName(nodeViewOf(loaded, host), byHost.get(host)?.facts.hostName),
    errorOf: (host) => byHost.get(host)?.result.failed,
    nodeNameOf,
    identity,
    isWorking: (host) =>
      byHost.get(host)?.result.failed === undefined &&
      !withoutData.includes(host.name) &&
      nodes.some(({ name, ready }) => ready && name === nodeNameOf(host)),
  };
}

/** Finds the Node by the host's own name, or, if the host is unreachable, by its inventory name or address. */
function nodeOf(
  host: Host,
  loaded: LoadedCluster,
  nodes: readonly K3sNode[],
  reported: NodeIdentity | undefined,
): string | undefined {
  const view = viewOf(host, loaded.fleet);
  const name = observedNodeName(k3sNode(view), reported);
  const known = nodes.find((node) => node.name === name);
  if (known !== undefined || reported !== undefined) return known?.name;
  // Any kubelet can list this address in its Node.
  return nodes.find(
    (node) =>
      hasAddressOf(node, view) &&
      ownersOf(node, loaded.cluster().nodes, loaded.fleet).every((owner) => owner === host.name),
  )?.name;
}
