import type { Secret } from '../../core/secrets/secret.ts';
import { MASK } from '../../core/secrets/secret-places.ts';
import type { HostView, ShortDiff } from '../../engine/step.ts';
import { agentNoProxy } from '../network/agent-no-proxy.ts';
import { k3sNode } from '../node-view/node.ts';
import { unitName } from '../rules/paths.ts';
import { readFlags } from '../rules/read-flags.ts';
import { argsWithoutSecrets } from '../systemd/command-line.ts';
import { isKeptByInstallScript, splitAssignment } from '../systemd/env-file.ts';
import { secretsOfVariables } from './shown-settings.ts';

/** The flags and variables that the inventory sets for a service that is not installed yet. */
export function newServiceDiff(host: HostView): readonly ShortDiff[] {
  const { extraInstallEnvs, extraServiceEnvs } = k3sNode(host).settings;
  const written = new Map([
    ...Object.entries(extraInstallEnvs).filter(([name]) => isKeptByInstallScript(name)),
    ...extraServiceEnvs.map(splitAssignment).filter((pair) => pair !== undefined),
  ]);
  const variables = new Map([...written, ...agentNoProxy(host, written)]);
  return [flagsDiff(host, []), ...environmentDiff(host, new Map(), variables, [...variables.keys()])];
}

/**
 * The flags that the k3s service gains and loses.
 * @param before those of the installed service, without `server` or `agent`
 */
export function flagsDiff(host: HostView, before: readonly string[]): ShortDiff {
  const { role, extraArgs } = k3sNode(host);
  const secrets = secretsOfVariables(host, `extra_${role}_args`);
  // An earlier value of an encrypted variable is as secret as the present one.
  const isEncrypted = secrets.some(({ isPartial }) => !isPartial);
  const linesOf = (args: readonly string[], isHidden: (value: string, flag?: string) => boolean): string => {
    const words = argsWithoutSecrets(args);
    const { flags, ignored } = readFlags(words);
    const shown = flags.map(({ name, value, at, valueAt }) => {
      const written = words.slice(at, valueAt + 1).join(' ');
      const hasValue = valueAt > at || written.includes('=');
      return hasValue && isHidden(value, name) ? `--${name}=${MASK}` : written;
    });
    return [...shown, ...ignored.map((word) => (isHidden(word) ? MASK : word))].join('\n');
  };
  const secretFlags = readFlags(extraArgs).flags.filter(({ value }) => overlaps(value, secrets));
  const isSecretFlag = (flag: string | undefined): boolean => secretFlags.some(({ name }) => name === flag);
  const isKept = (value: string): boolean => extraArgs.some((arg) => arg.endsWith(value));
  return {
    subject: `arguments of ${unitName(role)}`,
    syntax: 'list',
    before: linesOf(
      before,
      (value, flag) => overlaps(value, secrets) || ((isEncrypted || isSecretFlag(flag)) && !isKept(value)),
    ),
    after: linesOf(extraArgs, (value) => overlaps(value, secrets)),
  };
}

/**
 * The changed variables of the k3s service. Their old values are never shown, because the environment file is secret.
 * @param names the variables that differ
 */
export function environmentDiff(
  host: HostView,
  before: ReadonlyMap<string, Secret>,
  desired: ReadonlyMap<string, string>,
  names: readonly string[],
): readonly ShortDiff[] {
  const secrets = secretsOfVariables(host, 'extra_service_envs', 'extra_install_envs');
  return names.map((name) => {
    const value = desired.get(name);
    return {
      subject: `environment of ${unitName(k3sNode(host).role)}`,
      syntax: 'item',
      before: before.has(name) ? name : undefined,
      after:
        value === undefined
          ? undefined
          : `${name}=${name === 'K3S_TOKEN' || overlaps(value, secrets) ? MASK : value}`,
    };
  });
}

/** Whether a value contains a secret, or was cut out of one. */
export function overlaps(value: string, secrets: readonly Secret[]): boolean {
  return (
    value !== '' &&
    secrets.some(({ parts }) =>
      parts.some((part) => part !== '' && (part.includes(value) || value.includes(part))),
    )
  );
}
