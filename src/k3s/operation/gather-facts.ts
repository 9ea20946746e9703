import { ansibleFactsOf } from '../../ansible/facts/ansible-facts.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import type { FactsByHost } from '../../ansible/playbook/compile-play.ts';
import type { FleetError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import type { OperationContext } from './context.ts';
import type { LoadedCluster } from './loaded-cluster.ts';
import { queryHosts } from './query-hosts.ts';

/** Gathers facts outside of a run, as the login user. Also returns the errors of unreachable hosts. */
export async function gatherFacts(
  loaded: Pick<LoadedCluster, 'fleet' | 'options'>,
  context: OperationContext,
  hosts: readonly Host[],
  remoteUsers?: ReadonlyMap<string, string>,
): Promise<{ readonly facts: FactsByHost; readonly errors: readonly FleetError[] }> {
  const queried = await queryHosts(loaded, context, hosts, () => ({ hostFacts }), {
    asRoot: false,
    remoteUsers,
  });
  const facts = new Map(
    queried.flatMap(({ host, facts }) => {
      if (facts.hostFacts === undefined) return [];
      const { ansible_facts, variables } = ansibleFactsOf(facts.hostFacts);
      return [[host.name, { ...variables, ansible_facts }] as const];
    }),
  );
  return { facts, errors: queried.flatMap(({ result }) => result.errorOf(hostFacts) ?? []) };
}
