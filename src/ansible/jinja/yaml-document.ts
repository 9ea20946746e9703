import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { Place, Problem } from '../../core/errors.ts';
import type { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte, withBlankComments } from '../../core/user-text.ts';
import type { YamlMistake } from './error-codes.ts';
import {
  yamlLookAlike,
  yamlMalformed,
  yamlNotUtf8,
  yamlSeveralDocuments,
  yamlTooDeep,
  yamlTooManyValues,
} from './error-codes.ts';
import type { SyntaxFinding } from './yaml-finding.ts';
import { NodeReader, type YamlNode, type YamlOptions } from './yaml-node.ts';
import { readYaml } from './yaml-read.ts';

export interface YamlDocument {
  /** `undefined` after a syntax error. */
  readonly root: YamlNode | undefined;
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
}

/** Reads a text with one YAML document as PyYAML does: YAML 1.1 scalars, aliases and merge keys. */
export function readYamlDocument(source: SourceText, options: YamlOptions = {}): YamlDocument {
  const { root, findings } = readYaml(source.text, options.lookAlikes);
  const hasFence = findings.length > 0 && FENCE.test(source.text);
  // A Markdown fence starts a separate document, which causes the later errors.
  const errors = (hasFence ? findings.slice(0, 1) : findings).map(
    (finding): Problem => ({ ...problemOf(finding, source, hasFence), where: placeOf(finding, source) }),
  );
  if (findings.every(({ kind }) => kind === 'look-alike')) {
    const reader = new NodeReader(source, options, options.orJson === true && isJson(source.text));
    return { root: reader.read(root), errors: [...errors, ...reader.errors], warnings: reader.warnings };
  }
  // In some encodings, one byte of a multibyte character is a quote or a backslash.
  const foreign = root === null ? undefined : firstNonUtf8Byte(withBlankComments(source.text));
  const encodingError = foreign && { ...yamlNotUtf8(foreign), where: source.place(foreign.at) };
  return { root: undefined, errors: encodingError === undefined ? errors : [encodingError], warnings: [] };
}

/** A file that is too large as a whole has no line to show. */
function placeOf({ kind, offset }: SyntaxFinding, source: SourceText): Place {
  return kind === 'size' && offset === 0 ? { file: source.file } : source.place(offset);
}

function problemOf(finding: SyntaxFinding, source: SourceText, hasFence: boolean): DeclaredProblem {
  const { kind, message, fix, offset } = finding;
  if (kind === 'documents') return yamlSeveralDocuments({ hasFence });
  if (kind === 'depth') return yamlTooDeep(finding);
  if (kind === 'size') return yamlTooManyValues(finding);
  if (fix !== undefined) return yamlLookAlike(finding);
  return yamlMalformed({ reason: message, mistake: likelyMistake(message, source, offset) });
}

/** A Markdown code fence, pasted by accident. */
const FENCE = /^[ \t]*(?:```|~~~)/m;

function isJson(text: string): boolean {
  if (!/^\s*[{[]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** @param message the error of the `yaml` package */
function likelyMistake(message: string, source: SourceText, offset: number): YamlMistake {
  const line = source.text.slice(source.text.lastIndexOf('\n', offset - 1) + 1).split('\n')[0] ?? '';
  if (FENCE.test(source.text)) return 'fence';
  if (/^\s*\t/.test(line)) return 'tab';
  // Only lines nearby count, because elsewhere `{%` can be part of a block of text.
  const row = source.text.slice(0, offset).split('\n').length - 1;
  const nearby = source.text.split('\n').slice(Math.max(0, row - 2), row + 3);
  if (nearby.some((text) => /^\s*(?:\{%|%\{)/.test(text))) return 'template file';
  if (/:\s*\{\{/.test(line)) return 'unquoted template';
  if (/\t/.test(line)) return 'tab';
  if (/reserved character|directive indicator|scalar at node end/.test(message)) return 'unquoted value';
  if (/^Nested mappings/.test(message)) return 'nested mapping';
  return /indent/i.test(message) ? 'indentation' : 'unknown';
}
