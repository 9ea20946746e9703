import { amended } from './declare-error.ts';
import { FleetError } from './errors.ts';
import type { SourceText } from './source-text.ts';

/** A Unicode character that is invisible or looks like syntax. */
export interface LookAlike {
  /** The character's offset in the line. */
  readonly at: number;
  /** `a no-break space (U+00A0)` */
  readonly what: string;
  readonly fix: string;
}

const NAMES: Readonly<Record<string, string>> = {
  '\u00a0': 'a no-break space',
  '\u202f': 'a narrow no-break space',
  '\u3000': 'a full-width space',
  '\ufeff': 'a byte order mark',
  '\u200b': 'a zero-width space',
};

/** Spaces that YAML and INI do not treat as whitespace, and zero-width characters. */
export const INVISIBLE =
  /[\u00a0\u00ad\u1680\u2000-\u200f\u2028-\u202f\u205f-\u2064\u2066-\u206f\u3000\ufeff]/;

/** Typographic and full-width characters from word processors and some keyboards, in positions where the ASCII ones are syntax. */
const SYNTAX: readonly (readonly [pattern: RegExp, kind: string, plain: string])[] = [
  [
    /(?<=^\s*|[:=]\s*)[\u2018-\u201f\u00ab\u00bb\u2039\u203a\uff02\uff07]/,
    'a typographic quote',
    'a plain quote (" or \')',
  ],
  [/(?<=^\s*)[\u2010-\u2015\u2212\uff0d](?=\s)/, 'a typographic dash', 'a plain "-"'],
  [/[\uff1a\ufe55]/, 'a wide colon', 'a plain ":"'],
  [/[\uff1d]/, 'a wide equals sign', 'a plain "="'],
  [/[\uff3b\uff3d]/, 'a wide bracket', 'a plain "[" or "]"'],
];

/** The first character of a line that only looks like syntax. */
export function lookAlikeIn(line: string): LookAlike | undefined {
  const invisible = invisibleCharacterIn(line);
  if (invisible !== undefined) return invisible;
  for (const [pattern, kind, plain] of SYNTAX) {
    const found = pattern.exec(line);
    if (found !== null)
      return { at: found.index, what: named(kind, found[0]), fix: `Write ${plain} instead.` };
  }
  return undefined;
}

/** The first non-ASCII space or zero-width character. */
export function invisibleCharacterIn(text: string): LookAlike | undefined {
  const found = INVISIBLE.exec(text);
  if (found === null) return undefined;
  const [character] = found;
  const isBlank = /\s/.test(character) && character !== '\ufeff';
  return {
    at: found.index,
    what: named(NAMES[character] ?? (isBlank ? 'a non-ASCII space' : 'an invisible character'), character),
    fix: isBlank ? 'Replace it with a regular space.' : 'Remove it.',
  };
}

/** A typographic quote, non-ASCII space or invisible character at either end of a value, which is probably a mistake. */
export function lookAlikeAtEdge(value: string): LookAlike | undefined {
  // Nearly all values begin and end with ASCII.
  if (value.charCodeAt(0) < 0x80 && value.charCodeAt(value.length - 1) < 0x80) return undefined;
  const ends = [value.slice(0, 1), value.slice(-1)];
  const invisible = ends.map(invisibleCharacterIn).find((one) => one !== undefined);
  if (invisible !== undefined) return invisible;
  const [first = '', last = ''] = ends;
  if (!/[\u2018-\u201f\u00ab\u00bb]/.test(first) || !/[\u2018-\u201f\u00ab\u00bb]/.test(last))
    return undefined;
  return { at: 0, what: named('a typographic quote', first), fix: 'Write plain quotes (" or \').' };
}

function named(kind: string, character: string): string {
  return `${kind} (U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')})`;
}

/**
 * A look-alike character that may be the cause of an error in a line.
 * @param row counts from 1, also in the result
 */
export function lookAlikeNear(
  text: string,
  row: number,
  isYamlSyntax: boolean,
): { readonly lookAlike: LookAlike; readonly row: number } | undefined {
  if (!hasNonAscii(text)) return undefined;
  const all = text.split('\n');
  const [line = '', ...rest] = all.slice(row - 1);
  // The error points at the key, but its value begins in the next line that is not a comment.
  const lines = /:\s*(?:#.*)?$/.test(line) ? rest.findIndex((one) => !isBlankOrComment(one)) : -1;
  const below = lines < 0 ? undefined : lookAlikeIn(syntaxOf(rest[lines] ?? ''));
  // `key:` followed by a non-ASCII space is a scalar for YAML, which then does not expect the next key.
  const before = all.slice(0, row - 1).findLastIndex((one) => !isBlankOrComment(one));
  const earlier = syntaxOf(all[before] ?? '');
  const above = isYamlSyntax && !/:(?:[ \t]|$)/.test(earlier) ? lookAlikeIn(earlier) : undefined;
  const lookAlike = lookAlikeIn(syntaxOf(line)) ?? below ?? above;
  if (lookAlike === undefined) return undefined;
  return { lookAlike, row: lookAlike === below ? row + lines + 1 : lookAlike === above ? before + 1 : row };
}

export function hasNonAscii(text: string): boolean {
  return /[\u0080-\uffff]/.test(text);
}

/** If the line of an error has a look-alike character, reports that character as the cause. */
export function explainedError(error: FleetError, source: SourceText): FleetError {
  const { where } = error;
  if (where?.file !== source.file || where.line === undefined) return error;
  const near = lookAlikeNear(source.text, where.line - source.linesBefore, false);
  if (near === undefined) return error;
  const { lookAlike, row } = near;
  return new FleetError({
    ...error.toFault(),
    ...amended(error, ({ message }) => ({
      message: `there is ${lookAlike.what} in this line, so ${message}`,
      fix: lookAlike.fix,
    })),
    where: { ...where, line: source.linesBefore + row, column: lookAlike.at + 1 },
    cause: error.cause,
  });
}

function isBlankOrComment(line: string): boolean {
  return /^\s*(?:#.*)?$/.test(line) || /^---\s*$/.test(line);
}

/** Blanks out quoted strings and the comment, where these characters are harmless. Offsets are preserved. */
function syntaxOf(line: string): string {
  return line.replace(/"[^"]*"|'[^']*'|(?<=^|\s)#.*/g, (part) => '"'.repeat(part.length));
}
