import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import type { FleetError } from '../../core/errors.ts';
import { clusterOf, clustersOf } from '../inventory/cluster.ts';
import type { OperationContext } from '../operation/context.ts';
import { gatherFacts } from '../operation/gather-facts.ts';
import type { InventoryOptions } from '../operation/loaded-cluster.ts';
import { learnSecrets } from './learn-secrets.ts';

/** The inventory with the facts of its nodes, for settings that use them, and the errors of unreachable nodes. */
export async function withHostFacts(
  fleet: LoadedFleet,
  options: InventoryOptions,
  context: OperationContext,
): Promise<{ readonly fleet: LoadedFleet; readonly errors: readonly FleetError[] }> {
  const clusters = options.cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, options.cluster)];
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const { facts, errors } = await gatherFacts({ fleet, options }, context, nodes);
  const withFacts = fleet.withFacts(facts);
  learnSecrets(withFacts, options.redactor);
  return { fleet: withFacts, errors };
}
