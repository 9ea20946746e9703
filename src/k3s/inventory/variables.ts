import { type TSchema, Type } from '@sinclair/typebox';
import { connectionVariables } from '../../ansible/inventory/connection-variables.ts';
import type { VariableScope } from '../../ansible/inventory/variable-kinds.ts';
import { clusterVariables } from './cluster-variables.ts';
import { downloadVariables } from './download-variables.ts';
import { machineVariables } from './machine-variables.ts';
import { rolloutVariables } from './rollout-variables.ts';

/**
 * Every variable that fleet itself reads. Inventory validation, the editor schema and docs/reference/variables.md are
 * made from this table. Inventories may hold other variables, for templates.
 */
const VARIABLES = Type.Object(
  {
    ...clusterVariables,

    ...downloadVariables,
    ...machineVariables,
    ...rolloutVariables,
    ...connectionVariables,
  },
  { additionalProperties: true },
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

export function variableSchema(name: string): TSchema | undefined {
  return Object.hasOwn(VARIABLES.properties, name)
    ? (VARIABLES.properties as Readonly<Record<string, TSchema>>)[name]
    : undefined;
}

export function variableInfo(name: string): VariableInfo | undefined {
  const schema = variableSchema(name);
  if (schema === undefined) return undefined;
  return {
    name,
    description: String(schema.description ?? ''),
    scope: schema.scope as VariableScope,
    secret: schema.secret === true,
    schema,
    default: schema.default as unknown,
    example: schema.example as unknown,
  };
}

/** All variables that fleet reads: those of k3s, then those of the connection. */
export function allVariables(): readonly VariableInfo[] {
  return Object.keys(VARIABLES.properties).flatMap((name) => variableInfo(name) ?? []);
}
