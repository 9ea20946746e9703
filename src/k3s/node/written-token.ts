import { Secret } from '../../core/secrets/secret.ts';
import type { Installation } from '../facts/installation.ts';
import { desiredUnit } from '../node-view/effective-unit.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { configPath } from '../rules/paths.ts';
import { readFlags } from '../rules/read-flags.ts';
import { splitAssignment } from '../systemd/env-file.ts';

/** A token that the user set outside the variable `token`. fleet does not change it. */
export interface WrittenToken {
  /** The name of the variable, or the path of the file on the node. */
  readonly where: string;
  readonly token: Secret;
}

/**
 * All places with a token for the node, in the order of precedence in k3s.
 * @param configOnDisk the node's config.yaml, which is used if the inventory does not set one
 */
export function writtenTokens(node: K3sNodeView, configOnDisk: string | undefined): readonly WrittenToken[] {
  const { role, extraArgs, settings, configText } = node;
  const isOurs = configText !== undefined && configText.trim() !== '';
  const config = isOurs ? node.config : configOf(configOnDisk);
  const inService = settings.extraServiceEnvs
    .map((assignment) => splitAssignment(assignment))
    .findLast((pair) => pair?.[0] === 'K3S_TOKEN')?.[1];
  const places: readonly (readonly [string, unknown])[] = [
    [`extra_${role}_args`, readFlags(extraArgs).flags.findLast(({ name }) => name === 'token')?.value],
    [
      isOurs ? `${role}_config_yaml` : configPath,
      effectiveSetting('token', { args: [], env: new Map(), configs: [config] }),
    ],
    ['extra_service_envs', inService],
    ['extra_install_envs', settings.extraInstallEnvs.K3S_TOKEN],
  ];
  return places.flatMap(([where, token]) =>
    typeof token === 'string' && token !== '' ? [{ where, token: new Secret(token) }] : [],
  );
}

/** The tokens in systemd drop-ins and their environment files that k3s would use instead of one that fleet writes. */
export function overridingTokens(node: K3sNodeView, there: Installation): readonly WrittenToken[] {
  const { commandPath, args, env } = desiredUnit(node, {
    ...there,
    env: new Map([['K3S_TOKEN', new Secret('')]]),
  });
  const flag = readFlags(args.slice(1)).flags.findLast(({ name }) => name === 'token');
  return [{ path: commandPath, value: flag?.value }, env.get('K3S_TOKEN')].flatMap((one) =>
    one?.value && there.unitFiles?.some(({ path }) => path === one.path)
      ? [{ where: one.path, token: new Secret(one.value) }]
      : [],
  );
}
