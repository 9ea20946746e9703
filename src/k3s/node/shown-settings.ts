import { maskSecretArguments } from '../../core/secrets/given-secrets.ts';
import { Secret, secretsIn } from '../../core/secrets/secret.ts';
import { MASK } from '../../core/secrets/secret-places.ts';
import type { HostView, ShortDiff } from '../../engine/step.ts';

/** The secrets in these variables of a host: values of a vault or of sops, and passwords that their position gives away. */
export function secretsOfVariables({ vars }: HostView, ...names: readonly string[]): readonly Secret[] {
  return secretsIn(names.filter((name) => vars.has(name)).map((name) => vars.get(name)));
}

/** Whether the whole value of a variable is secret, such as a config file in a vault. */
export function isSecretVariable({ vars }: HostView, name: string): boolean {
  const value = vars.has(name) ? vars.get(name) : undefined;
  return value instanceof Secret && !value.isPartial;
}

/** A plan line that names a changed setting, but not its value. */
export function changedSecret(subject: string, name = subject): ShortDiff {
  const text = `${name}: ${MASK}`;
  return { subject, syntax: 'item', before: text, after: text };
}

/** Masks the secrets of the variable that a file comes from, however short they are. */
export function withoutSecretsOf(host: HostView, variable: string, diff: ShortDiff): ShortDiff {
  if (isSecretVariable(host, variable)) return changedSecret(diff.subject, variable);
  const secrets = secretsOfVariables(host, variable);
  const masked = (text: string | undefined): string | undefined =>
    text && maskSecretArguments(text, secrets, 'outside');
  return { ...diff, before: masked(diff.before), after: masked(diff.after) };
}
