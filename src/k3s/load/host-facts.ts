import { ansibleFactsOf } from '../../ansible/facts/ansible-facts.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import type { FleetError } from '../../core/errors.ts';
import { clusterOf, clustersOf } from '../inventory/cluster.ts';
import type { OperationContext } from '../operation/context.ts';
import type { InventoryOptions } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { learnSecrets } from './learn-secrets.ts';

/** The inventory with the facts of its nodes, for settings that use them, and the errors of unreachable nodes. */
export async function withHostFacts(
  fleet: LoadedFleet,
  options: InventoryOptions,
  context: OperationContext,
): Promise<{ readonly fleet: LoadedFleet; readonly errors: readonly FleetError[] }> {
  const clusters = options.cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, options.cluster)];
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const hosts = await queryHosts({ fleet, options }, context, nodes, () => ({ hostFacts }), {
    asRoot: false,
  });
  const withFacts = fleet.withFacts(
    new Map(
      hosts.flatMap(({ host, facts }) => {
        if (facts.hostFacts === undefined) return [];
        const { ansible_facts, variables } = ansibleFactsOf(facts.hostFacts);
        return [[host.name, { ...variables, ansible_facts }] as const];
      }),
    ),
  );
  learnSecrets(withFacts, options.redactor);
  return { fleet: withFacts, errors: hosts.flatMap(({ result }) => result.errorOf(hostFacts) ?? []) };
}
