import { fileNotText } from '../../core/error-codes.ts';
import { FleetError } from '../../core/errors.ts';
import { SourceText } from '../../core/source-text.ts';
import { decodeText, firstNonUtf8Byte, NotText } from '../../core/user-text.ts';
import { readGoYaml } from './config-yaml.ts';
import { localFileNotUtf8 } from './error-codes.ts';

/**
 * The text of a local YAML file for the cluster, read as inventories are. Only comments may be in another encoding than UTF-8.
 * @throws FleetError FILE_UNREADABLE
 */
export function yamlTextOf(bytes: Uint8Array, path: string): string {
  const text = textOf(bytes, path);
  const inFile = firstNonUtf8Byte(text);
  if (inFile === undefined) return text;
  const values = text.split(/^---.*/m).map((document) => readGoYaml(document).value);
  // JSON escapes lone surrogates.
  if (!/\\udc[89a-f]/.test(JSON.stringify(values))) return wellFormed(text);
  const { at, message, fix } =
    firstNonUtf8Byte(text.replace(/(?<=^|\s)#.*/g, (comment) => ' '.repeat(comment.length))) ?? inFile;
  throw new FleetError({
    ...localFileNotUtf8({ path, reason: message, correction: fix }),
    where: new SourceText(path, text).place(at),
    blame: 'usage',
  });
}

/** The text of a local PEM file or script, in which only comments can have non-ASCII characters. @throws FleetError FILE_UNREADABLE */
export function plainTextOf(bytes: Uint8Array, path: string): string {
  return wellFormed(textOf(bytes, path));
}

/** Replaces bytes that are not UTF-8 with U+FFFD. */
function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}

function textOf(bytes: Uint8Array, path: string): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    if (!(error instanceof NotText)) throw error;
    throw new FleetError({
      ...fileNotText({ path, cause: error }),
      where: { file: path },
      blame: 'usage',
    });
  }
}
