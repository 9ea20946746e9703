import { controlPaths, writtenSetting } from '../../clusters/inputs.ts';
import type { Digests } from '../../core/secrets/keyed-digest.ts';
import { secretsIn, withSecretsAs, withSecretsRevealed } from '../../core/secrets/secret.ts';
import { jsonText } from '../../core/whole-number.ts';
import { allVariables } from '../../k3s/inventory/variables.ts';
import type { ClusterRun } from '../../k3s/operation/cluster-run.ts';

/** Variables that affect a node. Paths on the control node are excluded: the plan already covers those files. */
const nodeVariables = allVariables()
  .filter(({ scope, name }) => !['connection', 'control'].includes(scope) && name !== 'ansible_connection')
  .map(({ name }) => name)
  .filter((name) => !controlPaths.includes(name));

/** One digest per variable, over all hosts. They detect changes that affect only tasks which are known after apply. */
export function digestsOfVariables(
  { fleet, plays, leaders = [] }: ClusterRun,
  digests: Digests,
): Readonly<Record<string, string>> {
  const names = new Set([...leaders, ...plays.flatMap(({ hosts }) => hosts.map(({ name }) => name))]);
  const hosts = [...names].sort().flatMap((name) => fleet.hosts.get(name) ?? []);
  return Object.fromEntries(
    nodeVariables.flatMap((variable) => {
      const values = hosts
        .filter(({ vars }) => vars.has(variable))
        .map((host) => [host.name, writtenSetting(host, variable)]);
      return values.length === 0 ? [] : [[variable, digestOf(values, digests)]];
    }),
  );
}

function digestOf(values: unknown, digests: Digests): string {
  if (digests.mask !== undefined)
    return digests.of(digests.mask(jsonText(withSecretsAs(values, String))), []);
  const secrets = secretsIn(values).flatMap(({ parts }) => parts);
  return digests.of(jsonText(withSecretsRevealed(values)), secrets);
}
