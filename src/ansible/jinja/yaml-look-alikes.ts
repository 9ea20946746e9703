import { isCollection, isPair, type Node, Scalar, visit } from 'yaml';
import {
  hasNonAscii,
  INVISIBLE,
  type LookAlike,
  lookAlikeAtEdge,
  lookAlikeIn,
  lookAlikeNear,
} from '../../core/look-alikes.ts';
import { SourceText } from '../../core/source-text.ts';
import type { SyntaxFinding } from './yaml-finding.ts';

/** In each pattern, the group is the look-alike character, and `~` is any invisible one. */
const patternOf = (source: string): RegExp => new RegExp(source.replaceAll('~', INVISIBLE.source), 'd');

const afterIndicator = '(?:-|[^ \\t\\n]{1,300}?:)(~)';
/** Before a comment, or as the indentation of a further line. In prose, `#5` is a number. */
const anywhere = ['(~)#(?!\\d)', '\\n[ \\t]*(~)'].map(patternOf);
/** In a further line that was meant as a key or a list item. */
const inFurtherLine = patternOf(`\\n[ \\t]*${afterIndicator}`);
const afterWord = patternOf('^\\S+ +(~)+$');
const invisible = patternOf('(~)');
const atStart = patternOf('^(~)');
const whereKeysBegin = patternOf(`^${afterIndicator}`);
const atLineStart = ['^([\\u2010-\\u2015\\u2212\\uff0d])\\s', '^[\\w./-]+([\\uff1a\\ufe55])'].map(patternOf);
const inKeys = ['(~)$', '^[!-\\x7e]+(~)[!-\\x7e]+$'].map(patternOf);

/** How much of the text before a scalar is examined for its indentation. */
const LOOK_BEHIND = 500;

/**
 * The first character in an unquoted scalar that looks like syntax or like nothing, so that the document means something else than it
 * shows. Quoted strings, block scalars and comments may have any character, and so may the inside of a sentence.
 * @param skipsEdges leaves the ends of a mapping's values to the caller, which warns of them
 */
export function misleadingCharacter(
  root: Node | null,
  text: string,
  skipsEdges: boolean,
): SyntaxFinding | undefined {
  if (!hasNonAscii(text)) return undefined;
  let finding: SyntaxFinding | undefined;
  visit(root, {
    Scalar: (role, { type, range, anchor = '' }, path) => {
      const inAnchor = firstMatch(anchor, [invisible]);
      if (inAnchor !== undefined && range) {
        finding = findingOf(inAnchor, text.lastIndexOf(anchor, range[0]));
        return visit.BREAK;
      }
      const written = type === Scalar.PLAIN && range ? text.slice(range[0], range[1]) : '';
      if (!range || !hasNonAscii(written)) return undefined;
      const before = text.slice(Math.max(0, range[0] - LOOK_BEHIND), range[0]);
      const startsLine = /^ *$/.test(before.slice(before.lastIndexOf('\n') + 1));
      const parent = path.at(-1);
      const isValue = role === 'value' && isPair(parent) && !startsLine;
      const checksEdges = !(isValue && skipsEdges);
      const found =
        firstMatch(written, [
          ...(checksEdges ? [atStart, afterWord] : []),
          ...(isValue && !isInFlow(path.at(-2)) ? [] : [whereKeysBegin, inFurtherLine]),
          ...(startsLine ? atLineStart : []),
          ...(role === 'key' ? inKeys : []),
          ...anywhere,
        ]) ?? (checksEdges ? atEdgeOfWord(written) : undefined);
      if (found === undefined) return undefined;
      finding = findingOf(found, range[0]);
      return visit.BREAK;
    },
  });
  return finding;
}

/** @param start of the text in which the character was found */
function findingOf({ what, fix, at }: LookAlike, start: number): SyntaxFinding {
  return {
    kind: 'look-alike',
    message: `there is ${what} in this line, which YAML reads as a part of a key or value`,
    fix: `${fix} If it is intended, put quotes around the text.`,
    offset: start + at,
  };
}

function isInFlow(node: unknown): boolean {
  return isCollection(node) && node.flow === true;
}

function firstMatch(written: string, patterns: readonly RegExp[]): LookAlike | undefined {
  for (const pattern of patterns) {
    const [at] = pattern.exec(written)?.indices?.[1] ?? [];
    // A dash counts only before a space.
    const lookAlike = at === undefined ? undefined : lookAlikeIn(`${written.charAt(at)} `);
    if (at !== undefined && lookAlike !== undefined) return { ...lookAlike, at };
  }
  return undefined;
}

/** One word is a name, a number or a version, in which no such character is meant. */
function atEdgeOfWord(written: string): LookAlike | undefined {
  const lookAlike = /[ \n]/.test(written) ? undefined : lookAlikeAtEdge(written);
  return lookAlike && { ...lookAlike, at: INVISIBLE.test(written.slice(-1)) ? written.length - 1 : 0 };
}

/** A syntax error with its cause, if there is a look-alike character in or next to its line. */
export function explainedSyntax(finding: SyntaxFinding, text: string): SyntaxFinding {
  const { line = 1 } = new SourceText('', text).place(finding.offset);
  const near = lookAlikeNear(text, line, true);
  if (near === undefined) return finding;
  const { lookAlike, row } = near;
  const lineStart = text.split('\n', row - 1).reduce((sum, one) => sum + one.length + 1, 0);
  return {
    kind: 'syntax',
    message: `there is ${lookAlike.what} in this line, so it is not YAML: ${finding.message}`,
    fix: lookAlike.fix,
    offset: lineStart + lookAlike.at,
  };
}
