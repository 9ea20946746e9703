import { FleetError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { removalObstacles } from '../drain/blocked-removal.ts';
import { isDrainedBeforeDeletion } from '../drain/drain.ts';
import { isNodeOf } from '../node/cluster-nodes.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import type { PlannedMove } from '../volumes/rules/move.ts';
import { removalBlocked } from '../workloads/error-codes.ts';
import type { Observed } from './observe.ts';

interface Removal {
  readonly leaving: readonly Host[];
  readonly removedNodes: readonly string[];
  readonly moves: readonly PlannedMove[];
}

/** For all nodes of a removal at once, so that no volume moves and no node leaves first. @throws FleetError EVICTION_REFUSED */
export async function requireEvictable(
  loaded: LoadedCluster,
  { leaving, removedNodes, moves }: Removal,
  { nodes, nodeNameOf, staying: [server = ''] }: Observed,
  context: OperationContext,
): Promise<void> {
  const hosts = loaded.cluster().nodes;
  const serverView = nodeViewOf(loaded, loaded.fleet.hosts.get(server) as Host);
  const managed = leaving.flatMap((host) => {
    const name = nodeNameOf(host) ?? '';
    return isDrainedBeforeDeletion(nodeViewOf(loaded, host), name, nodes) ? name : [];
  });
  // `--gone` drains a node that is not in the inventory, with `kubectl drain` alone.
  const unmanaged = nodes
    .filter(({ name }) => removedNodes.includes(name) && isDrainedBeforeDeletion(serverView, name, nodes))
    .filter(
      (node) =>
        !hosts.some((host) => nodeNameOf(host) === node.name || isNodeOf(viewOf(host, loaded.fleet), node)),
    )
    .map(({ name }) => name);
  const drained = [...managed, ...unmanaged];
  if (drained.length === 0) return;
  const fact = removalObstacles(serverView, {
    leaving: removedNodes,
    drained,
    withoutSurge: unmanaged,
    moves,
  });
  const obstacles = await withHostQueries(loaded, context, { asRoot: true }, (query) =>
    query.ask(server, fact),
  );
  if (obstacles !== undefined && obstacles.length > 0) throw new FleetError(removalBlocked({ obstacles }));
}
