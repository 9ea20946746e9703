import { isMap, isScalar, isSeq, type Node, type YAMLMap } from 'yaml';
import { isDict } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { orElse } from '../../core/or-else.ts';
import type { SourceText } from '../../core/source-text.ts';
import { readYaml } from '../jinja/yaml-read.ts';
import { sopsDocumentsMixed, sopsMetadataMissing } from './error-codes.ts';

/** How sops has stored a file. `binary` is any file whose extension it does not know. */
export type SopsFormat = 'yaml' | 'json' | 'binary' | 'ini' | 'dotenv';

const CIPHERTEXT = String.raw`ENC\[AES256_GCM,data:[^\s\]]*\]`;
const wholeValue = new RegExp(`^${CIPHERTEXT}$`);
/** Not indented, because an indented line may belong to a block of text. */
const inAssignment = new RegExp(String.raw`^[^\s#;].*?=[ \t]*["']?(${CIPHERTEXT})`, 'dm');
/** Fast path: other files are not parsed. */
const marker = /ENC\[AES256_GCM,|^sops:|"sops"\s*:/m;

/**
 * Detects by its content whether sops has encrypted a file. A `SopsSecret` counts as plain, because an operator in the cluster decrypts it.
 * @throws FleetError for ciphertext that sops cannot decrypt, and that would be used as a value
 */
export function sopsFormatOf(source: SourceText): SopsFormat | undefined {
  const { file: path, text } = source;
  if (!marker.test(text)) return undefined;
  if (/^sops_mac=ENC\[/m.test(text)) return 'dotenv';
  if (/^\[sops\]\s*$/m.test(text) && /^mac\s*=\s*ENC\[/m.test(text)) return 'ini';
  const { roots, findings } = readYaml(text, 'ignored');
  const encrypted = roots.filter((root) => isMap(root) && hasMetadata(root));
  const forOperator = encrypted.filter((root) => isMap(root) && root.get('kind') === 'SopsSecret');
  if (encrypted.length > forOperator.length) {
    if (forOperator.length === 0) return formatOfDocuments(source);
    throw usageError({ ...sopsDocumentsMixed({ path }), where: { file: path } });
  }
  const isYaml = !isScalar(roots[0]) && !findings.some(({ kind }) => kind === 'syntax');
  const offset = isYaml ? firstCiphertext(roots) : inAssignment.exec(text)?.indices?.[1]?.[0];
  if (offset === undefined) return undefined;
  throw usageError({ ...sopsMetadataMissing({ path }), where: source.place(offset) });
}

/** Whether a value is text with ciphertext of sops, or the data of a file of sops, as a lookup returns them. */
export function isSopsCiphertext(value: unknown): boolean {
  if (typeof value === 'string') return new RegExp(CIPHERTEXT).test(value);
  return isDict(value) && isDict(value.sops) && wholeValue.test(String(value.sops.mac));
}

function hasMetadata(map: YAMLMap): boolean {
  const metadata = map.get('sops');
  if (!isMap(metadata) || !metadata.has('mac')) return false;
  return metadata.has('version') || wholeValue.test(String(metadata.get('mac')));
}

function formatOfDocuments({ file, text }: SourceText): SopsFormat {
  const json = orElse((): Readonly<Record<string, unknown>> => JSON.parse(text), undefined);
  if (json === undefined) return 'yaml';
  const isWrapped = Object.keys(json).length === 2 && typeof json.data === 'string';
  return isWrapped && !file.endsWith('.json') ? 'binary' : 'json';
}

/** The offset of the first encrypted value that nothing will decrypt. A tag such as `!!str` says that the text itself is meant. */
function firstCiphertext(nodes: readonly unknown[]): number | undefined {
  for (const node of nodes) {
    if (isScalar(node) && node.tag === undefined && wholeValue.test(String(node.value)))
      return node.range?.[0];
    const found = firstCiphertext(isSeq(node) ? node.items : isMap(node) ? valuesToSearch(node) : []);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** A whole file of sops may be a value that is passed on, but Kubernetes would store the ciphertext of any kind except `SopsSecret`. */
function valuesToSearch(map: YAMLMap): readonly unknown[] {
  const isPassedOn = hasMetadata(map) && (map.get('kind') ?? 'SopsSecret') === 'SopsSecret';
  return isPassedOn || map.has('__ansible_unsafe') ? [] : map.items.map(({ value }) => value);
}

/** The values of a decrypted file that were encrypted. Kinds and names of Kubernetes objects are left out, because messages need them. */
export function decryptedValues(ciphertext: string, plaintext: string): readonly string[] {
  const rootsOf = (text: string): readonly (Node | null)[] => readYaml(text, 'ignored').roots;
  const roots = rootsOf(plaintext);
  const open = new Set([...rootsOf(ciphertext).flatMap(scalarsIn), ...roots.flatMap(identityOf)]);
  return [...new Set(roots.flatMap(scalarsIn))].filter((value) => !open.has(value));
}

function scalarsIn(node: unknown): readonly string[] {
  if (isMap(node)) return node.items.flatMap(({ value }) => scalarsIn(value));
  if (isSeq(node)) return node.items.flatMap(scalarsIn);
  return isScalar(node) ? [String(node.value)] : [];
}

function identityOf(root: Node | null): readonly string[] {
  if (!isMap(root) || !root.has('apiVersion') || !root.has('kind')) return [];
  const paths = [['apiVersion'], ['kind'], ['metadata', 'name'], ['metadata', 'namespace']];
  return paths.flatMap((path) => scalarsIn(root.getIn(path, true)));
}
