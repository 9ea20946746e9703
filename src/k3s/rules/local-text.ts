import { type PlainFile, plainYamlFile } from '../../ansible/inventory/encrypted-file.ts';
import { usageError } from '../../core/errors.ts';
import { textOfFile } from '../../core/readable.ts';
import { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte, withBlankComments } from '../../core/user-text.ts';
import type { HostView } from '../../engine/step.ts';
import { readGoYaml } from './config-yaml.ts';
import { localFileNotUtf8 } from './error-codes.ts';

/**
 * A local YAML file for the cluster, read as files of variables are.
 * @param decrypt without it, an encrypted file is refused
 * @throws FleetError
 */
export function localYamlFile(bytes: Uint8Array, path: string, decrypt?: HostView['decrypt']): PlainFile {
  const file = plainYamlFile(new SourceText(path, textOfFile(bytes, path)), decrypt);
  return { ...file, source: new SourceText(path, wellFormedYaml(file.source)) };
}

/** The text as UTF-8. Only comments may be in another encoding. @throws FleetError FILE_UNREADABLE */
export function wellFormedYaml(source: SourceText): string {
  const { file: path, text } = source;
  const inFile = firstNonUtf8Byte(text);
  if (inFile === undefined) return text;
  const values = text.split(/^---.*/m).map((document) => readGoYaml(document).value);
  // JSON escapes lone surrogates.
  if (!/\\udc[89a-f]/.test(JSON.stringify(values))) return wellFormed(text);
  const { at, message, fix } = firstNonUtf8Byte(withBlankComments(text)) ?? inFile;
  throw usageError({
    ...localFileNotUtf8({ path, reason: message, correction: fix }),
    where: source.place(at),
  });
}

/** The text of a local PEM file or script, in which only comments can have non-ASCII characters. @throws FleetError FILE_UNREADABLE */
export function plainTextOf(bytes: Uint8Array, path: string): string {
  return wellFormed(textOfFile(bytes, path));
}

/** Replaces bytes that are not UTF-8 with U+FFFD. */
function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}
