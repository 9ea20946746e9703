import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TSchema, Type } from '@sinclair/typebox';
import { isFolder } from '../ansible/inventory/control-machine.ts';
import { refuseEncrypted } from '../ansible/inventory/encrypted-file.ts';
import { wavesFileNames } from '../ansible/inventory/folder-entries.ts';
import type { InventoryFiles } from '../ansible/inventory/inventory-files.ts';
import { readYamlDocument } from '../ansible/jinja/yaml-document.ts';
import type { YamlNode } from '../ansible/jinja/yaml-node.ts';
import { builtinSchemaValidator } from '../core/builtin-schemas.ts';
import type { DeclaredProblem } from '../core/declare-error.ts';
import { type FleetError, FleetErrors, type Place, usageError } from '../core/errors.ts';
import { expandHome } from '../core/local-system.ts';
import { nearest } from '../core/nearest.ts';
import { readNamedFile, userFile } from '../core/readable.ts';
import { SourceText } from '../core/source-text.ts';
import { parsePause, type RolloutPause } from '../k3s/inventory/rollout-pauses.ts';
import { wavesDictExpected, wavesKeyUnknown, wavesValueInvalid, waveWithoutClusters } from './error-codes.ts';

/** The order in which a command changes clusters, and when it stops. */
export interface Waves {
  readonly atOnce: number;
  /** A number of failed clusters or a percentage; `undefined` for no limit. */
  readonly stopAfter: string | undefined;
  readonly waves: readonly Wave[];
}

export interface Wave {
  /** As for `--cluster`; clusters of earlier waves are left out. */
  readonly clusters: string;
  readonly where?: Place;
  /** The batch size: a number or a percentage of the wave. Default: the whole wave. */
  readonly batch?: string;
  /** After each batch. */
  readonly pause?: RolloutPause;
  /** Counts only the failures of this wave. */
  readonly stopAfter?: string;
}

const AT_ONCE = 10;

/** The default without a waves file. */
export const oneWave: Waves = { atOnce: AT_ONCE, stopAfter: undefined, waves: [{ clusters: 'all' }] };

interface Keyword {
  readonly schema: TSchema;
  /** The end of the sentence `"NAME" must be …`. */
  readonly expects: string;
  /** Replaces `schema` if the items of the value are checked separately. */
  readonly outside?: TSchema;
}

const amount = (description: string): TSchema =>
  Type.Union(
    [
      Type.Integer({ minimum: 1 }),
      Type.String({ pattern: '^(?:[1-9]\\d*|(?:100|[1-9]\\d?(?:\\.\\d+)?|0\\.\\d*[1-9])%)$' }),
    ],
    { description },
  );
const expectsAmount = 'a number from 1 or a percentage such as 5%';

const waveKeywords = {
  clusters: {
    schema: Type.String({
      minLength: 1,
      description:
        'Which clusters, as for --cluster: a name, a pattern (`shop-*`), a label (`tier=canary`), or `all`. Clusters of earlier waves are left out.',
    }),
    expects: 'a name, a pattern, a label such as tier=canary, or all',
  },
  batch: {
    schema: amount(
      'How many clusters of the wave are started before the next pause: a number or a percentage. Default: all.',
    ),
    expects: expectsAmount,
  },
  pause: {
    schema: Type.String({
      pattern: '^\\s*(?:ask)?\\s*(?:\\d+(?:\\.\\d+)?\\s*[smhd][a-z]*\\s*)*$',
      minLength: 1,
      description:
        'The pause after each batch: a duration (`30m`, `1h`), `ask` to prompt on the terminal, or `ask 10m` to wait that long if there is no terminal.',
    }),
    expects: 'a time with a unit (30m, 1h), ask, or both (ask 10m)',
  },
  stop_after: {
    schema: amount('Like the top-level stop_after, but counts only the failures in this wave.'),
    expects: expectsAmount,
  },
} satisfies Readonly<Record<string, Keyword>>;

const fileKeywords: Readonly<Record<string, Keyword>> = {
  at_once: {
    schema: Type.Union(
      [Type.Integer({ minimum: 1, maximum: 1000 }), Type.String({ pattern: '^(?:[1-9]\\d{0,2}|1000)$' })],
      { default: AT_ONCE, description: 'How many clusters are processed in parallel.' },
    ),
    expects: 'a whole number from 1 to 1000',
  },
  stop_after: {
    schema: amount(
      'Start no further cluster after this many have failed: a number, or a percentage of all clusters. Default: 1.',
    ),
    expects: expectsAmount,
  },
  waves: {
    schema: Type.Array(dictOf(waveKeywords, 'clusters'), {
      minItems: 1,
      description: 'The waves, in rollout order. Default: one wave with all clusters.',
    }),
    outside: Type.Array(Type.Unknown(), { minItems: 1 }),
    expects: 'a list of waves, each with "clusters:"',
  },
};

function dictOf(keywords: Readonly<Record<string, Keyword>>, needed?: string): TSchema {
  const properties = Object.entries(keywords).map(([name, { schema }]) => [
    name,
    name === needed ? schema : Type.Optional(schema),
  ]);
  return Type.Object(Object.fromEntries(properties) as Record<string, TSchema>, {
    additionalProperties: false,
  });
}

/** The JSON Schema of `waves.yml`, written to `schemas/waves.schema.json`. */
export function wavesJsonSchema(): object {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Waves of fleet',
    description: 'The order in which fleet changes the clusters of a directory, and when it stops.',
    ...(JSON.parse(JSON.stringify(dictOf(fileKeywords))) as object),
  };
}

/** The waves file to use: the named one, or else waves.yml next to the inventories. */
export function wavesFileOf(named: string | undefined, inventories: readonly string[]): string | undefined {
  if (named !== undefined) return named;
  return inventories
    .map((path) => expandHome(path))
    .map((path) => (isFolder(path) ? path : dirname(path)))
    .flatMap((folder) => wavesFileNames.map((name) => join(folder, name)))
    .find((path) => existsSync(path));
}

/**
 * @param confined with `--no-programs`: refuses a link that leads out of the project
 * @throws FleetErrors with the places of all errors
 */
export async function readWaves(path: string, confined?: InventoryFiles): Promise<Waves> {
  await confined?.read(path);
  return parseWaves(await readNamedFile(path, undefined, userFile.maxBytes), path);
}

const problemsBy = builtinSchemaValidator();

/** @throws FleetErrors */
export function parseWaves(text: string, file: string): Waves {
  const source = new SourceText(file, text);
  refuseEncrypted(source);
  const { root, errors: unread, warnings } = readYamlDocument(source);
  FleetErrors.throwIfAny(unread.map((problem) => usageError(problem)));
  // The warnings are about duplicate keys, of which only one would take effect.
  FleetErrors.throwIfAny(warnings.map((problem) => usageError(problem)));
  const errors: FleetError[] = [];
  const read = root === undefined || root.value === null ? {} : valuesIn(root, fileKeywords, errors);
  const waves = read.waves?.items?.map((node) => waveIn(node, errors));
  FleetErrors.throwIfAny(errors);
  return {
    atOnce: Number(read.at_once?.value ?? AT_ONCE),
    stopAfter: String(read.stop_after?.value ?? 1),
    waves: waves ?? oneWave.waves,
  };
}

function waveIn(node: YamlNode, errors: FleetError[]): Wave {
  const before = errors.length;
  const { clusters, batch, pause, stop_after: stopAfter } = valuesIn(node, waveKeywords, errors);
  const length = pause && parsePause(String(pause.value));
  if (pause !== undefined && length === undefined)
    errors.push(invalidValue('pause', waveKeywords.pause, pause));
  if (clusters === undefined && errors.length === before)
    errors.push(wavesError(waveWithoutClusters(), node));
  return {
    clusters: String(clusters?.value),
    where: (clusters ?? node).place,
    ...(batch === undefined ? {} : { batch: String(batch.value) }),
    ...(length === undefined ? {} : { pause: length }),
    ...(stopAfter === undefined ? {} : { stopAfter: String(stopAfter.value) }),
  };
}

/** The valid values of a dict. The others are added to the errors. */
function valuesIn(
  node: YamlNode,
  keywords: Readonly<Record<string, Keyword>>,
  errors: FleetError[],
): Readonly<Record<string, YamlNode | undefined>> {
  const keys = Object.keys(keywords);
  if (node.entries === undefined) {
    errors.push(wavesError(wavesDictExpected({ value: node.value, keys }), node));
    return {};
  }
  const values: Record<string, YamlNode> = {};
  for (const { key, keyNode, node: value } of node.entries) {
    const keyword = Object.hasOwn(keywords, key) ? keywords[key] : undefined;
    if (keyword === undefined) {
      errors.push(wavesError(wavesKeyUnknown({ key, keys, near: nearest(key, keys) }), keyNode));
    } else if (problemsBy(keyword.outside ?? keyword.schema, value.value).length > 0)
      errors.push(invalidValue(key, keyword, value));
    else values[key] = value;
  }
  return values;
}

function invalidValue(key: string, { expects, schema }: Keyword, node: YamlNode): FleetError {
  const description = String(schema.description);
  return wavesError(wavesValueInvalid({ key, value: node.value, expects, description }), node);
}

function wavesError(problem: DeclaredProblem, node: YamlNode): FleetError {
  return usageError({ ...problem, where: node.place });
}
