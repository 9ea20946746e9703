import type { Problem } from '../../core/errors.ts';
import type { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte } from '../../core/user-text.ts';
import type { YamlMistake } from './error-codes.ts';
import { yamlMalformed, yamlNotUtf8, yamlSeveralDocuments } from './error-codes.ts';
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
  const { root, findings } = readYaml(source.text);
  if (findings.length > 0) {
    const foreign = firstNonUtf8Byte(withBlankComments(source.text));
    if (foreign !== undefined) {
      // In some encodings, one byte of a multibyte character is a quote or a backslash.
      const error: Problem = { ...yamlNotUtf8(foreign), where: source.place(foreign.at) };
      return { root: undefined, errors: [error], warnings: [] };
    }
    const hasFence = FENCE.test(source.text);
    // A Markdown fence starts a separate document, which causes the later errors.
    const errors = (hasFence ? findings.slice(0, 1) : findings).map(({ kind, message, offset }): Problem => {
      const problem =
        kind === 'documents'
          ? yamlSeveralDocuments({ hasFence })
          : yamlMalformed({ reason: message, mistake: likelyMistake(message, source, offset) });
      return { ...problem, where: source.place(offset) };
    });
    return { root: undefined, errors, warnings: [] };
  }
  const reader = new NodeReader(source, options, options.orJson === true && isJson(source.text));
  return { root: reader.read(root), errors: reader.errors, warnings: reader.warnings };
}

/** A Markdown code fence, pasted by accident. */
const FENCE = /^\s*(?:```|~~~)/m;

/** Blanks out possible comments, which may be in any encoding. Offsets are preserved. */
function withBlankComments(text: string): string {
  return text.replace(/(?<=^|\s)#.*/gm, (comment) => ' '.repeat(comment.length));
}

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
