import { FleetError, usageError } from '../../core/errors.ts';
import { count, oneLine } from '../../core/wording.ts';
import type { Host } from '../../engine/fleet.ts';
import { type K3sNode, nodeNamed } from '../../k3s/facts/nodes.ts';
import { type Cluster, clusterName, requireServer } from '../../k3s/inventory/cluster.ts';
import { settingsOf } from '../../k3s/inventory/settings.ts';
import { conditionsOf } from '../history/operation-table.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { serverAt } from '../inventory/server-addresses.ts';
import { tokensNotListed } from '../node/error-codes.ts';
import { admit } from '../operation/admit.ts';
import { confirmPlaybook, prepareClusterRun } from '../operation/cluster-run.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { confirmAndApply, confirmByNameAndApply, type RunOutcome, succeeded } from '../operation/run.ts';
import { moveInterrupted } from '../volumes/error-codes.ts';
import { volumesIn } from '../volumes/local-volumes.ts';
import { requireOwnNodes } from './claimed-nodes.ts';
import {
  endpointLeaves,
  hostOutsideCluster,
  nodeToRemoveUnknown,
  nodeToRemoveUnmanaged,
  noRemainingServerAnswers,
  removingAllServers,
  unreachableNodeReady,
} from './error-codes.ts';
import { requireEvictable } from './leaving-pods.ts';
import { planVolumes, targetsOf, type VolumeOptions } from './leaving-volumes.ts';
import { credentialsWarning, tokensWithoutNode } from './left-credentials.ts';
import { type Observed, observe } from './observe.ts';

export interface RemoveOptions extends PlaybookOptions, VolumeOptions {
  /** Hosts or groups of the inventory; with `gone` also names of Nodes that are not in it. */
  readonly hosts: readonly string[];
  /** Delete the Nodes of hosts that are unreachable or not in the inventory, even if they are Ready. */
  readonly gone?: boolean;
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
  const targets = targetsOf(options, named.hosts, cluster);
  const observed = await observe(loaded, named.hosts, context);
  const areLost = observed.staying.length > 0 && !named.hosts.some(observed.isWorking);
  const activity = areLost ? 'remove lost' : 'remove';
  admit(activity, observed.identity);
  const { staying, leaving, unreachable, gone } = removalOf(named, cluster, observed, options.gone === true);
  const mover = staying.slice(0, 1);
  // What is left to move depends on how the open move ends. A lost host may be what it waits for.
  if (
    leaving.length > 0 &&
    conditionsOf(observed.identity).some(({ name }) => name === 'move' || name === 'move started')
  ) {
    const first = {
      command: 'remove',
      playbook: 'volume-move',
      inputs: { mover },
      question: 'End the unfinished move first?',
    };
    const ended = await confirmPlaybook(loaded, first, options, context);
    return options.dryRun || ended.status !== 'changed'
      ? { ...ended, hosts: [] }
      : removeNodes(loaded, options, context);
  }
  const claims = leaving.map((host) => [host, nodeNamed(observed, observed.nodeNameOf(host) ?? '')] as const);
  await requireOwnNodes(loaded, new Map(claims), context);
  const removedNodes = [...gone, ...leaving.flatMap((host) => observed.nodeNameOf(host) ?? [])];
  const { moves, deleted } = await planVolumes(
    loaded,
    { leaving, targets, removedNodes },
    observed,
    options,
    context,
  );
  await requireEvictable(loaded, { leaving, removedNodes, moves }, observed, context);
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
    speaker: gone.length === 0 ? [] : mover,
    gone,
    removed_nodes: removedNodes,
    deleted_volumes: [...deleted].flatMap(([host, directories]) =>
      volumesIn(directories, observed.ownNameOf(host), observed),
    ),
    mover: moves.length === 0 ? [] : mover,
    volume_moves: moves,
    moved_volumes: moves.flatMap(({ volumes }) => volumes[0]?.name ?? []),
  };
  const playbook = { command: 'remove', playbook: 'remove', inputs, activity } as const;
  const run = await prepareClusterRun(loaded, playbook, options, context);
  const directories = [...deleted.values()].flat();
  const deletesData = options.deleteVolumes === true && directories.length > 0;
  const loss = `the data of ${count(directories.length, 'local volume')}`;
  const texts = { summary: `this removal deletes ${loss}`, question: `This deletes ${loss}.` };
  const outcome = await (deletesData
    ? confirmByNameAndApply(run, texts, options, context)
    : confirmAndApply({ ...run, mayDeleteData: false }, 'Remove them?', options, context));
  if (moves.length > 0 && outcome.status === 'interrupted' && !options.dryRun)
    warn(context, moveInterrupted());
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
