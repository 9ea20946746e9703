import { FleetError, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { nodeListWithVotes } from '../node/cluster-nodes.ts';
import { admit } from '../operation/admit.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { ApprovalOptions } from '../operation/run.ts';
import { whyNotRemoveNode } from '../planner/may-server-stop.ts';
import { isDirectoryOf, localVolumeText } from '../volumes/local-volumes.ts';
import { planMoves, volumesOnNode } from '../volumes/plan-moves.ts';
import type { PlannedMove } from '../volumes/rules/move.ts';
import {
  directoriesNotMovable,
  noRemainingServerAnswers,
  volumesOnHosts,
  volumeTargetUnusable,
} from './error-codes.ts';
import type { Observed } from './observe.ts';

/** Decides what becomes of the local volumes of the hosts that are removed. */

export interface VolumeOptions {
  /** The host that gets them. */
  readonly volumesTo?: string | undefined;
  /** Delete them with their claims. It needs the name of the cluster. */
  readonly deleteVolumes?: boolean;
}

/** The hosts that may get volumes. @throws FleetError VOLUME_TARGET */
export function targetsOf(
  { volumesTo, deleteVolumes }: VolumeOptions,
  leaving: readonly Host[],
  { nodes }: Cluster,
): readonly Host[] {
  if (volumesTo === undefined) return nodes.filter((host) => !leaving.includes(host));
  const refusal = (why: string): FleetError => usageError(volumeTargetUnusable({ host: volumesTo, why }));
  const named = nodes.find(({ name }) => name === volumesTo);
  if (deleteVolumes === true) throw refusal('they are to be deleted');
  if (named === undefined) throw refusal('the cluster has no such host in the inventory');
  if (leaving.includes(named)) throw refusal('it is being removed');
  return [named];
}

interface Removal {
  readonly leaving: readonly Host[];
  readonly targets: readonly Host[];
  /** In the order of their removal. */
  readonly removedNodes: readonly string[];
}

interface VolumePlan {
  readonly moves: readonly PlannedMove[];
  /** The directories that are deleted with k3s. */
  readonly deleted: ReadonlyMap<Host, readonly string[]>;
}

/** @throws FleetError before any change, if a directory can neither move nor may be deleted */
export async function planVolumes(
  loaded: LoadedCluster,
  { leaving, targets, removedNodes }: Removal,
  observed: Observed,
  options: VolumeOptions & ApprovalOptions,
  context: OperationContext,
): Promise<VolumePlan> {
  const {
    volumes: pinned,
    nodes,
    staying: [server = ''],
  } = observed;
  if (pinned === undefined && leaving.some((host) => observed.directoriesOf(host).length > 0))
    throw new FleetError(noRemainingServerAnswers({ unreachable: [] }));
  const movable = leaving.map((host) => {
    const node = observed.nodeNameOf(host) ?? '';
    return {
      host,
      node,
      volumes: options.deleteVolumes || node === '' ? [] : volumesOnNode(pinned ?? [], node, nodes),
    };
  });
  const deleted = new Map(
    movable.flatMap(({ host, volumes }) => {
      const directories = observed
        .directoriesOf(host)
        .filter((directory) => !isDirectoryOf(volumes, directory));
      return directories.length === 0 ? [] : [[host, directories] as const];
    }),
  );
  const hasMovable = movable.some(({ volumes }) => volumes.length > 0);
  if (deleted.size > 0 && !options.deleteVolumes) {
    const [holders, directories] = [[...deleted.keys()], [...deleted.values()].flat()];
    const hosts = holders.map(({ name }) => name);
    const volumes = directories.map((directory) => localVolumeText(directory, pinned));
    if (hasMovable) throw usageError(directoriesNotMovable({ hosts, volumes }));
    const problem = volumesOnHosts({
      hosts,
      nodes: holders.flatMap((host) => observed.nodeNameOf(host) ?? []),
      volumes,
      clusterName: await loaded.shownName(),
    });
    if (!options.dryRun) throw usageError(problem);
    warn(context, problem);
  }
  const moves = await planMoves(loaded, { server, leaving: movable, targets }, context);
  if (moves.length > 0) {
    // Only a cluster that could end a move may begin one.
    admit('repair', observed.identity);
    requireRemovable(loaded, removedNodes, observed);
  }
  return { moves, deleted };
}

/** No workload is interrupted for a removal that its step would refuse afterwards. */
function requireRemovable(
  { fleet, cluster }: LoadedCluster,
  names: readonly string[],
  { nodesByServer, staying }: Observed,
): void {
  const server = viewOf(cluster().servers[0] as Host, fleet);
  const nodes = nodeListWithVotes(server, nodesByServer, staying)?.nodes ?? [];
  for (const [index, name] of names.entries()) {
    const obstacle = whyNotRemoveNode(
      nodes.filter((node) => !names.slice(0, index).includes(node.name)),
      name,
    );
    if (obstacle !== undefined) throw new FleetError(obstacle);
  }
}
