import type { TSchema } from '@sinclair/typebox';
import { connectionVariables } from '../../ansible/inventory/connection-variables.ts';
import type { Variable, VariableScope } from '../../ansible/inventory/variable-kinds.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import { clusterVariables } from './cluster-variables.ts';
import { downloadVariables } from './download-variables.ts';
import { machineVariables } from './machine-variables.ts';
import { isInputName, operationInputs } from './operation-inputs.ts';
import { rolloutVariables } from './rollout-variables.ts';

/** The variables of fleet itself. Settings, playbooks and the configuration of k3s get their values and defaults from this table. */
export const k3sVariables = {
  ...clusterVariables,
  ...downloadVariables,
  ...machineVariables,
  ...rolloutVariables,
};

export type K3sVariables = typeof k3sVariables;

/**
 * Every variable that fleet reads. Inventory validation, the editor schema and docs/reference/variables.md are made from this
 * table. Inventories may hold other variables, for templates.
 */
const variables: ReadonlyMap<string, Variable> = new Map(
  Object.entries({ ...k3sVariables, ...connectionVariables }),
);

/** One variable, as documentation and `fleet explain` show it. */
export interface VariableInfo {
  readonly name: string;
  readonly description: string;
  readonly scope: VariableScope;
  readonly default?: unknown;
  readonly example?: unknown;
  readonly secret: boolean;
  readonly schema: TSchema;
}

export function variableNamed(name: string): Variable | undefined {
  return variables.get(name);
}

export function variableInfo(name: string): VariableInfo | undefined {
  const variable = variables.get(name);
  if (variable === undefined) return undefined;
  const { description, scope, secret = false, schema, example } = variable;
  return { name, description, scope, secret, schema, default: variable.default, example };
}

/** All variables that fleet reads: those of k3s, then those of the connection. */
export function allVariables(): readonly VariableInfo[] {
  return [...variables.keys()].flatMap((name) => variableInfo(name) ?? []);
}

export type SettingValue<Name extends keyof K3sVariables> = ReturnType<K3sVariables[Name]['valueIn']>;

/**
 * The typed value of one variable of a host, or else its default. Unlike `settingsOf`, it does not fail for other variables.
 * @throws FleetError when the value has the wrong type or cannot be templated
 */
export function settingOf<Name extends keyof K3sVariables>(
  host: Pick<Host, 'name' | 'vars'>,
  name: Name,
): SettingValue<Name> {
  return k3sVariables[name].valueIn(new SettingValues(host as Host), name) as SettingValue<Name>;
}

export function defaultOf<Name extends keyof K3sVariables>(name: Name): K3sVariables[Name]['default'] {
  return k3sVariables[name].default;
}

/** For the lookups `setting` and `input`. The defaults of the connection are left out, because the SSH configuration overrides them. */
export function defaultInTemplates(name: string): unknown {
  if (isInputName(name)) return operationInputs[name].default;
  return Object.hasOwn(k3sVariables, name) ? variables.get(name)?.default : undefined;
}
