import type { Problem } from '../../core/errors.ts';
import type { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte } from '../../core/user-text.ts';
import { NodeReader, type YamlNode, type YamlOptions, type YamlProblem } from './yaml-node.ts';
import { readYaml } from './yaml-read.ts';

export interface YamlDocument {
  /** `undefined` after a syntax error. */
  readonly root: YamlNode | undefined;
  readonly errors: readonly YamlProblem[];
  readonly warnings: readonly YamlProblem[];
}

/** Reads a text with one YAML document as PyYAML does: YAML 1.1 scalars, aliases and merge keys. */
export function readYamlDocument(source: SourceText, options: YamlOptions = {}): YamlDocument {
  const { root, findings } = readYaml(source.text);
  if (findings.length > 0) {
    const foreign = firstNonUtf8Byte(withBlankComments(source.text));
    if (foreign !== undefined) {
      // In some encodings, one byte of a multibyte character is a quote or a backslash.
      const { at, message, fix } = foreign;
      const error: Problem = { code: 'YAML_VALUE', message, fix, where: source.place(at) };
      return { root: undefined, errors: [error], warnings: [] };
    }
    const hasFence = FENCE.test(source.text);
    // A Markdown fence starts a separate document, which causes the later errors.
    const errors = (hasFence ? findings.slice(0, 1) : findings).map(({ kind, message, offset }): Problem => {
      const where = source.place(offset);
      return kind === 'documents'
        ? {
            code: 'YAML_SEVERAL_DOCUMENTS',
            message: 'the file holds more than one YAML document',
            fix: hasFence ? WITHOUT_FENCE : 'Remove the second "---", or split the file.',
            where,
          }
        : {
            code: 'YAML_SYNTAX',
            message: `not YAML: ${message}`,
            fix: syntaxFix(message, source, offset),
            where,
          };
    });
    return { root: undefined, errors, warnings: [] };
  }
  const reader = new NodeReader(source, options, options.orJson === true && isJson(source.text));
  return { root: reader.read(root), errors: reader.errors, warnings: reader.warnings };
}

/** A Markdown code fence, pasted by accident. */
const FENCE = /^\s*(?:```|~~~)/m;
const WITHOUT_TABS = 'Indent with spaces: YAML does not allow tabs.';
const WITHOUT_FENCE = 'Remove the lines with ```, which belong to Markdown.';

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

function syntaxFix(message: string, source: SourceText, offset: number): string {
  const line = source.text.slice(source.text.lastIndexOf('\n', offset - 1) + 1).split('\n')[0] ?? '';
  if (FENCE.test(source.text)) return WITHOUT_FENCE;
  if (/^\s*\t/.test(line)) return WITHOUT_TABS;
  // Only lines nearby count, because elsewhere `{%` can be part of a block of text.
  const row = source.text.slice(0, offset).split('\n').length - 1;
  const nearby = source.text.split('\n').slice(Math.max(0, row - 2), row + 3);
  if (nearby.some((text) => /^\s*(?:\{%|%\{)/.test(text)))
    return 'The file looks like a template of a YAML file: render it first, or put templates into values only.';
  if (/:\s*\{\{/.test(line)) return 'Put quotes around a value that starts with "{{".';
  if (/\t/.test(line)) return WITHOUT_TABS;
  if (/reserved character|directive indicator|scalar at node end/.test(message))
    return 'Put quotes around the whole value.';
  if (/^Nested mappings/.test(message))
    return 'Put quotes around a value with ": " in it, or correct the indentation.';
  return /indent/i.test(message)
    ? 'Check the indentation of this line and the one above.'
    : 'Correct the line.';
}
