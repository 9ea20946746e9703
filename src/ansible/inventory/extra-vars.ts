import type { Dict } from '../../core/dict.ts';
import { expandHome } from '../../core/local-system.ts';
import { beforeSecret } from '../../core/secrets/secret-places.ts';
import { SourceText } from '../../core/source-text.ts';
import { splitWords } from '../../core/words.ts';
import type { WrittenValue } from '../../engine/written-value.ts';
import { extraVarsNotObject, extraVarsNotPair } from './error-codes.ts';
import { type InventoryReader, writtenValue } from './inventory-reader.ts';
import { objectNode } from './object-source.ts';
import { readVarsFile, type VarLayer } from './vars-files.ts';
import type { Vault } from './vault.ts';

const FLAG = '-e';

/**
 * Reads `-e` arguments: `@file`, JSON or YAML in braces, or `key=value key2='v 2'` with values as text. Later ones win.
 */
export async function readExtraVars(args: readonly string[], reader: InventoryReader): Promise<VarLayer> {
  const layers = [];
  for (const argument of args) layers.push(await readOne(argument.trim(), reader));
  return new Map(layers.flatMap((layer) => [...layer]));
}

/** Reads the option `extraVars` of the library. */
export function extraVarsOfObject(object: Dict, vault: Vault): VarLayer {
  const { entries = [] } = objectNode(object, { file: FLAG, name: 'extraVars', level: 'variables' }, vault);
  return new Map(entries.map((entry) => [entry.key, writtenValue(entry)]));
}

async function readOne(argument: string, reader: InventoryReader): Promise<VarLayer> {
  if (argument === '') return new Map();
  if (argument.startsWith('@')) return readVarsFile(reader, expandHome(argument.slice(1)));
  if (argument.startsWith('{') || argument.startsWith('[')) return readBraces(argument, reader);
  const vars = new Map<string, WrittenValue>();
  const wrong = (what: string): undefined =>
    reader.findings.error(extraVarsNotPair({ word: beforeSecret(argument, what) }));
  const split = splitWords(argument, 'python');
  if (split === undefined) wrong(argument);
  for (const word of split ?? []) {
    const equals = word.indexOf('=');
    if (equals <= 0) wrong(word);
    else vars.set(word.slice(0, equals), { value: word.slice(equals + 1), where: { file: FLAG } });
  }
  return vars;
}

function readBraces(argument: string, reader: InventoryReader): VarLayer {
  const file = reader.yaml(new SourceText(FLAG, argument));
  if (file !== undefined && file.entries === undefined) {
    reader.findings.error(extraVarsNotObject({ argument: beforeSecret(argument) }));
  }
  return new Map(
    file?.entries?.map(({ key, node }) => [
      key,
      { value: node.value, isWholeFloat: node.isWholeFloat, where: { file: FLAG } },
    ]),
  );
}
