import { ansibleFactsOf } from '../ansible/facts/ansible-facts.ts';
import { hostFacts } from '../ansible/facts/host.ts';
import type { LoadedFleet } from '../ansible/inventory/loaded-fleet.ts';
import type { FleetError } from '../core/errors.ts';
import type { Host } from '../engine/fleet.ts';
import { learnSecrets } from '../k3s/load/learn-secrets.ts';
import { accessTo } from '../k3s/operation/connect.ts';
import { askHosts } from '../k3s/operation/query-hosts.ts';
import type { Invocation } from './command.ts';

/**
 * The fleet with facts of its hosts, for inventories whose settings use them, and the errors of hosts that could not be asked. Only
 * settings that need the facts of such a host are missing.
 */
export async function askForFacts(
  fleet: LoadedFleet,
  hosts: readonly Host[],
  invocation: Invocation,
): Promise<{ readonly knowing: LoadedFleet; readonly silent: readonly FleetError[] }> {
  const answers = await askHosts(
    await accessTo({ fleet }, invocation),
    new Map(hosts.map(({ name }) => [name, [hostFacts]])),
  );
  const knowing = fleet.withFacts(
    new Map(
      answers.flatMap((answer) => {
        const known = answer.of(hostFacts);
        if (known === undefined) return [];
        const { ansible_facts, variables } = ansibleFactsOf(known);
        return [[answer.host, { ...variables, ansible_facts }] as const];
      }),
    ),
  );
  learnSecrets(knowing, invocation.console.redactor);
  return { knowing, silent: answers.flatMap((answer) => answer.errorOf(hostFacts) ?? []) };
}
