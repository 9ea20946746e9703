import { isDeepStrictEqual } from 'node:util';
import { Type } from '@sinclair/typebox';
import { dictionary, flag, type Given, list } from '../../../ansible/steps/arguments.ts';
import { isDict } from '../../../core/dict.ts';
import { jsonOf, reveal, type Secret, withSecretsRevealed } from '../../../core/secrets/secret.ts';
import { tidyText } from '../../../core/user-text.ts';
import { type Refuse, refuse } from '../../../engine/step.ts';
import { mergedValues, type Values } from '../../inventory/charts/merged-values.ts';
import { readGoYaml } from '../../rules/config-yaml.ts';
import { type ValueType, withSetValues } from './set-values.ts';

export const valuesArguments = {
  release_values: dictionary('The values. They outrank values_files.', { aliases: ['values'] }),
  values_files: list(
    'Files with values on the host; later ones outrank earlier ones. With a URL, every run upgrades.',
  ),
  set_values: Type.Unsafe<readonly { readonly value: string | Secret; readonly value_type?: ValueType }[]>({
    type: 'array',
    items: {
      type: 'object',
      properties: { value: { type: 'string' }, value_type: { enum: ['raw', 'string', 'json'] } },
      required: ['value'],
      additionalProperties: false,
    },
    description:
      'Values as for --set, which outrank all others: `{value: a.b=1, value_type: raw}`, also `string` or `json`. Helm gets them as a values file. For a file use slurp and `values`.',
  }),
  reset_values: flag('Drops the values of the last revision. Default true.'),
  reuse_values: flag(
    'With reset_values: false, adds the values to those of the last revision and its chart.',
  ),
  reset_then_reuse_values: flag('Like reuse_values, but with the defaults of the new chart.'),
};

type ValuesArguments = Given<typeof valuesArguments>;

export interface GivenValues {
  /** All values of the task; `undefined` if only Helm can read one of the files. */
  readonly all: Values | undefined;
  /** JSON for Helm's standard input, which follows the files. It may hold secrets. */
  readonly input: string;
}

/** @param files the text of each of `values_files`, or `undefined` for a URL or a very large file */
export function givenValues(
  args: ValuesArguments,
  files: readonly (string | undefined)[],
): GivenValues | Refuse {
  const { set_values: assignments = [] } = args;
  const inline = withSecretsRevealed(args.release_values ?? {}) as Values;
  const inFiles = files.map(valuesIn);
  let all = [...inFiles.map((values) => values ?? {}), inline].reduce(mergedValues);
  for (const [index, { value, value_type = 'raw' }] of assignments.entries()) {
    const next = withSetValues(all, reveal(value), value_type);
    if (next === undefined)
      return refuse(
        `item ${index + 1} of set_values is not a valid ${value_type} assignment`,
        'Write KEY=VALUE. A comma in the value needs a backslash, and a space value_type: string.',
      );
    all = next;
  }
  // An assignment can change one item of a list from a file.
  const input = reveal(jsonOf(assignments.length > 0 ? all : inline));
  // Helm stores JSON, with numbers as floats.
  return { all: inFiles.includes(undefined) ? undefined : JSON.parse(reveal(jsonOf(all))), input };
}

function valuesIn(text: string | undefined): Values | undefined {
  if (text === undefined) return undefined;
  const { value, findings } = readGoYaml(tidyText(text), 'ignored');
  const values = value ?? {};
  return findings.length === 0 && isDict(values) ? values : undefined;
}

/** The top-level keys whose values an upgrade would change. */
export function changedKeys(current: Values, given: Values, args: ValuesArguments): readonly string[] {
  // Without any values Helm reuses the old ones too.
  const reuses =
    args.reset_values === false &&
    (args.reuse_values === true || args.reset_then_reuse_values === true || Object.keys(given).length === 0);
  // When Helm merges, null deletes a key.
  const [before, after] = reuses
    ? [withoutNulls(current), withoutNulls(mergedValues(current, given))]
    : [current, given];
  return Object.keys({ ...before, ...after }).filter((key) => !isDeepStrictEqual(before[key], after[key]));
}

function withoutNulls(values: Values): Values {
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) =>
      value === null ? [] : [[key, isDict(value) ? withoutNulls(value) : value]],
    ),
  );
}
