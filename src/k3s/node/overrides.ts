import { basename } from 'node:path/posix';
import type { ErrorCode } from '../../core/declare-error.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { listed } from '../../core/words.ts';
import type { Notice } from '../../engine/step.ts';
import type { ConfigPart } from '../facts/config-parts.ts';
import type { Installation } from '../facts/installation.ts';
import { configPartsFolder } from '../facts/kept.ts';
import { noProxyNames } from '../network/rules/no-proxy.ts';
import { desiredUnit, managedVariables } from '../node-view/effective-unit.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting, isList, isSet, settingValues } from '../rules/effective-setting.ts';
import { passwordOf } from '../rules/membership.ts';
import { binaryPath, configPath, fleetConfigPath, nodeNamePath } from '../rules/paths.ts';
import { longName, readFlags } from '../rules/read-flags.ts';
import { type MergedUnit, withVariables } from '../systemd/merged-unit.ts';
import { inventoryOverridden } from './error-codes.ts';

/** A file on the host that takes precedence over the inventory. fleet never edits it. */
export interface Override {
  readonly path: string;
  readonly of: 'binary' | 'arguments' | 'environment' | 'config';
  /** Follows the path in a sentence. Names flags and variables, but no values, which may be secrets. */
  readonly effect: string;
  /** Whether it concerns a flag or variable that `fleet up` is about to change. */
  readonly undoesChange: boolean;
}

/** Warnings of a plan that count as drift of their host, although `fleet up` changes nothing for them. */
export const hostDriftCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'INVENTORY_OVERRIDDEN',
  'RESTART_PENDING',
]);

export function overridesOf(
  node: K3sNodeView,
  there: Installation,
  parts: readonly ConfigPart[],
): readonly Override[] {
  const unit = desiredUnit(node, there);
  return [
    ...commandOverrides(node, there, unit),
    ...variableOverrides(node, there, unit),
    ...configOverrides(node, parts),
  ];
}

export function overrideNotice(overrides: readonly Override[]): Notice & { readonly fix: string } {
  const notice = inventoryOverridden({ overrides });
  return { ...notice, fix: notice.fix ?? '' };
}

function commandOverrides(node: K3sNodeView, there: Installation, unit: MergedUnit): readonly Override[] {
  const { commandPath: path, program, args, env } = unit;
  const desired = withVariables([node.role, ...node.extraArgs], env);
  const differing = differingArguments(args, desired);
  const changing = differingArguments(withVariables(there.args ?? [node.role], env), desired);
  const undoesChange = differing.some((name) => changing.includes(name));
  if (program !== binaryPath)
    return [
      {
        path,
        of: 'binary',
        effect: `starts ${program || 'no program'} instead of ${binaryPath}`,
        undoesChange,
      },
    ];
  if (differing.length === 0) return [];
  const effect = `replaces ExecStart, which differs from extra_${node.role}_args in ${listed(differing)}`;
  return [{ path, of: 'arguments', effect, undoesChange }];
}

/** The flags that k3s reads differently in two commands, whatever their order and spelling. */
function differingArguments(one: readonly string[], other: readonly string[]): readonly string[] {
  const value = (name: string, command: readonly string[]): string | undefined => {
    const setting = effectiveSetting(name, { args: command.slice(1), env: new Map(), configs: [] });
    return name === 'disable' ? setting?.split(',').sort().join() : setting;
  };
  const names = new Set(
    [one, other].flatMap((command) => readFlags(command.slice(1)).flags.map(({ name }) => name)),
  );
  return [
    ...(one[0] === other[0] ? [] : ['the subcommand']),
    ...[...names].filter((name) => value(name, one) !== value(name, other)).map((name) => `--${name}`),
  ];
}

function variableOverrides(node: K3sNodeView, there: Installation, unit: MergedUnit): readonly Override[] {
  const managed = managedVariables(node, there);
  // With other values, k3s would not use the directories in which fleet writes.
  const implied = { K3S_CONFIG_FILE: configPath, K3S_DATA_DIR: node.settings.k3sServerLocation };
  return [...new Map([...Object.entries(implied), ...managed])].flatMap(
    ([name, desired]): readonly Override[] => {
      const effective = unit.env.get(name);
      if (effective === undefined) return [];
      const { value, path } = effective;
      if (value === undefined ? !managed.has(name) : isSameValue(name, value, desired)) return [];
      const effect =
        value === undefined ? `removes ${name} from the environment` : `sets ${name} to another value`;
      const written = there.env.get(name)?.reveal();
      // See `agentNoProxy`.
      const isExtended =
        node.role === 'agent' && noProxyNames.includes(name) && written?.startsWith(`${desired},`);
      return [{ path, of: 'environment', effect, undoesChange: written !== desired && !isExtended }];
    },
  );
}

/** A token has a short and a full form. */
function isSameValue(name: string, one: string, other: string): boolean {
  return name === 'K3S_TOKEN' ? passwordOf(new Secret(one)) === passwordOf(new Secret(other)) : one === other;
}

/** Files in config.yaml.d that replace a value of the inventory. Adding keys or list items overrides nothing. */
function configOverrides(node: K3sNodeView, parts: readonly ConfigPart[]): readonly Override[] {
  const others = parts
    .map(({ name, text }) => ({ name, path: `${configPartsFolder}/${name}`, text }))
    .filter(({ path }) => path !== fleetConfigPath && path !== nodeNamePath)
    .map(({ text, ...file }) => ({ ...file, config: configOf(text) }));
  return Object.entries({ ...node.own, ...node.config }).flatMap(([written, value]): readonly Override[] => {
    const key = longName(written.replace(/\+$/, ''));
    const later = others.filter(({ name }) => written in node.config || name > basename(fleetConfigPath));
    const last = later.findLast(({ config }) => key in config);
    if (last === undefined || (!isList(key) && isSet(key, { args: node.extraArgs, configs: [] }))) return [];
    const valuesIn = (...configs: readonly K3sNodeView['config'][]): readonly string[] =>
      settingValues(key, { args: [], env: new Map(), configs });
    const effective = valuesIn(...later.map(({ config }) => config));
    if (valuesIn({ [key]: value }).every((one) => effective.includes(one))) return [];
    return [{ path: last.path, of: 'config', effect: `sets ${key} to another value`, undoesChange: false }];
  });
}
