import { FleetError, usageError } from '../../core/errors.ts';
import { count, oneLine } from '../../core/wording.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { type K3sNode, k3sNodes, nodeNamed } from '../../k3s/facts/nodes.ts';
import { type Cluster, clusterName, requireServer } from '../../k3s/inventory/cluster.ts';
import { settingsOf } from '../../k3s/inventory/settings.ts';
import { type AgentToken, agentTokens } from '../facts/agent-tokens.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { k3sTraces } from '../facts/traces.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { serverAt } from '../inventory/server-addresses.ts';
import { tokensNotListed } from '../node/error-codes.ts';
import { placesOf } from '../node/k3s-places.ts';
import { hasAddressOf, ownersOf } from '../node/node-owner.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { admit } from '../operation/admit.ts';
import { prepareClusterRun } from '../operation/cluster-run.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { nodeViewOf, refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { confirmAndApply, confirmByNameAndApply, type RunOutcome, succeeded } from '../operation/run.ts';
import {
  type ClusterIdentity,
  hostsThatAre,
  identifyCluster,
  withLostDatabase,
} from '../planner/cluster-identity.ts';
import { type PinnedVolume, pinnedVolumes } from '../volumes/facts/pinned-volumes.ts';
import { localVolumeText, volumesIn } from '../volumes/local-volumes.ts';
import { requireOwnNodes } from './claimed-nodes.ts';
import {
  endpointLeaves,
  hostOutsideCluster,
  nodeToRemoveUnknown,
  nodeToRemoveUnmanaged,
  noRemainingServerAnswers,
  removingAllServers,
  unreachableNodeReady,
  volumesOnHosts,
} from './error-codes.ts';
import { credentialsWarning, tokensWithoutNode } from './left-credentials.ts';

export interface RemoveOptions extends PlaybookOptions {
  /** Hosts or groups of the inventory; with `gone` also names of Nodes that are not in it. */
  readonly hosts: readonly string[];
  /** Delete the Nodes of hosts that are unreachable or not in the inventory, even if they are Ready. */
  readonly gone?: boolean;
  /** Delete the local volumes of the hosts, and their claims. It needs the name of the cluster. */
  readonly deleteVolumes?: boolean;
}

export interface RemoveOutcome extends RunOutcome {
  /** The hosts that the user must delete from the inventory: otherwise `up` adds them again. */
  readonly hosts: readonly string[];
}

/** Removes hosts from their cluster and uninstalls k3s on them. */
export async function removeNodes(
  loaded: LoadedCluster,
  options: RemoveOptions,
  context: OperationContext,
): Promise<RemoveOutcome> {
  refuseLimit(loaded, { operation: 'remove' });
  const cluster = loaded.cluster();
  requireServer(cluster, 'fleet remove');
  const named = namedIn(options.hosts, loaded, cluster);
  const observed = await observe(loaded, named.hosts, context);
  const areLost = observed.staying.length > 0 && !named.hosts.some(observed.isWorking);
  const activity = areLost ? 'remove lost' : 'remove';
  admit(activity, observed.identity);
  const { staying, leaving, unreachable, gone } = removalOf(named, cluster, observed, options.gone === true);
  const claims = leaving.map((host) => [host, nodeNamed(observed, observed.nodeNameOf(host) ?? '')] as const);
  await requireOwnNodes(loaded, new Map(claims), context);
  const holders = leaving.filter((host) => observed.directoriesOf(host).length > 0);
  const directories = holders.flatMap(observed.directoriesOf);
  const deletesData = options.deleteVolumes === true && directories.length > 0;
  if (directories.length > 0 && !deletesData) {
    const problem = volumesOnHosts({
      hosts: holders.map(({ name }) => name),
      nodes: holders.flatMap((host) => observed.nodeNameOf(host) ?? []),
      volumes: directories.map((directory) => localVolumeText(directory, observed.volumes)),
      clusterName: await loaded.shownName(),
    });
    if (!options.dryRun) throw usageError(problem);
    warn(context, problem);
  }
  for (const host of unreachable) {
    const node = observed.nodeNameOf(host);
    note(
      context,
      `${oneLine(host.name)} does not answer: ${node === undefined ? 'it has no Node in the cluster' : `its Node ${node} is removed`}, and k3s stays installed on it.`,
    );
  }
  const endpoint = named.hosts.find((host) => isEndpoint(host, cluster));
  if (endpoint !== undefined) warn(context, endpointLeaves({ host: endpoint.name }));
  const inputs: OperationInputs = {
    leaving: leaving.map(({ name }) => name),
    staying,
    speaker: gone.length === 0 ? [] : staying.slice(0, 1),
    gone,
    removed_nodes: [...gone, ...leaving.flatMap((host) => observed.nodeNameOf(host) ?? [])],
    deleted_volumes: holders.flatMap((host) =>
      volumesIn(observed.directoriesOf(host), observed.ownNameOf(host), observed),
    ),
  };
  const playbook = { command: 'remove', playbook: 'remove', inputs, activity } as const;
  const run = await prepareClusterRun(loaded, playbook, options, context);
  const loss = `the data of ${count(directories.length, 'local volume')}`;
  const texts = { summary: `this removal deletes ${loss}`, question: `This deletes ${loss}.` };
  const outcome = await (deletesData
    ? confirmByNameAndApply(run, texts, options, context)
    : confirmAndApply({ ...run, mayDeleteData: false }, 'Remove them?', options, context));
  if (gone.length > 0 && succeeded(outcome)) warn(context, credentialsWarning(gone, observed.tokens ?? []));
  return { ...outcome, hosts: [...leaving, ...unreachable].map(({ name }) => name) };
}

/** The named hosts of the cluster, and the names that match no host. */
interface Named {
  readonly hosts: readonly Host[];
  readonly others: readonly string[];
}

function namedIn(words: readonly string[], { fleet }: LoadedCluster, cluster: Cluster): Named {
  const hosts = new Set<Host>();
  const others: string[] = [];
  for (const word of words) {
    const found = fleet.hosts.has(word) || fleet.groups.has(word) ? fleet.select(word) : [];
    for (const host of found) {
      if (!cluster.nodes.includes(host)) {
        throw usageError(hostOutsideCluster({ host: host.name, cluster: clusterName(fleet, cluster) }));
      }
      hosts.add(host);
    }
    if (found.length === 0) others.push(word);
  }
  return { hosts: [...hosts], others };
}

/** The state of the cluster before the removal. */
interface Observed {
  /** Servers that stay and whose API answers. */
  readonly staying: readonly string[];
  readonly nodes: readonly K3sNode[];
  readonly tokens: readonly AgentToken[] | undefined;
  readonly volumes: readonly PinnedVolume[] | undefined;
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

async function observe(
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

/** The hosts and Nodes to remove, grouped by how they are removed. */
interface Removal {
  /** The reachable servers that stay. */
  readonly staying: readonly string[];
  /** Reachable hosts: k3s is uninstalled there. */
  readonly leaving: readonly Host[];
  /** Unreachable hosts of the inventory. */
  readonly unreachable: readonly Host[];
  /** Nodes to delete without touching their machines. */
  readonly gone: readonly string[];
}

/** @throws FleetError for hosts that must not be removed, or only with --gone */
function removalOf(named: Named, cluster: Cluster, observed: Observed, isGone: boolean): Removal {
  if (cluster.servers.every((host) => named.hosts.includes(host))) {
    throw new FleetError(removingAllServers({ servers: cluster.servers.map(({ name }) => name) }));
  }
  const { staying } = observed;
  if (staying.length === 0) {
    const unreachableServers = cluster.servers.filter((host) => observed.errorOf(host) !== undefined);
    throw new FleetError(
      noRemainingServerAnswers({ unreachable: unreachableServers.map(({ name }) => name) }),
    );
  }
  const leaving = named.hosts.filter((host) => observed.errorOf(host) === undefined);
  const unreachable = named.hosts.filter((host) => !leaving.includes(host));
  const left = tokensWithoutNode(observed.tokens ?? [], observed.nodes);
  const gone = [
    ...named.others.map((word) =>
      left.some(({ node }) => node === word) ? word : unmanagedNode(word, observed.nodes, isGone),
    ),
    ...left
      .filter(({ host, node }) => unreachable.some(({ name }) => name === host || name === node))
      .map(({ node }) => node),
  ];
  for (const host of unreachable) {
    const name = observed.nodeNameOf(host);
    if (name === undefined && observed.tokens === undefined && cluster.agents.includes(host))
      throw new FleetError({ ...tokensNotListed(), host: host.name });
    if (name === undefined) continue;
    const node = observed.nodes.find((one) => one.name === name);
    if (node?.ready === true && !isGone) {
      const reason = observed.errorOf(host)?.message ?? '';
      throw new FleetError({
        ...unreachableNodeReady({ host: host.name, node: name, reason }),
        host: host.name,
      });
    }
    gone.push(name);
  }
  return { staying, leaving, unreachable, gone };
}

function unmanagedNode(word: string, nodes: readonly K3sNode[], isGone: boolean): string {
  const isNode = nodes.some((node) => node.name === word);
  if (isNode && isGone) return word;
  throw usageError(
    isNode
      ? nodeToRemoveUnmanaged({ name: word })
      : nodeToRemoveUnknown({ name: word, nodes: nodes.map(({ name }) => name) }),
  );
}

function isEndpoint(host: Host, cluster: Cluster): boolean {
  const { apiEndpoint } = settingsOf(host);
  return apiEndpoint !== undefined && serverAt(apiEndpoint, cluster) === host;
}
