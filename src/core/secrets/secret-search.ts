import { escapeRegExp } from '../glob.ts';
/**
 * Where a text comes from. `outside`: a host, a program or a file. `own`: messages written by fleet or the user, in which a
 * password like `raspberry` may be an ordinary word. `error`: a fleet message, followed by a program's output. `name`: a
 * host, a task, a file.
 */
export type Origin = 'outside' | 'own' | 'error' | 'name';

/** Treats the first line of an error as fleet's, and the others as external text. */
export function byLine(text: string, hide: (part: string, origin: Origin) => string): string {
  const end = text.indexOf('\n');
  return end < 0 ? hide(text, 'own') : hide(text.slice(0, end), 'own') + hide(text.slice(end), 'outside');
}

const secretLabels = ['token', 'pass', 'pwd', 'secret', 'key', 'auth', 'credential']
  .map((word) => `[${word.charAt(0).toUpperCase()}${word.charAt(0)}]${word.slice(1)}|${word.toUpperCase()}`)
  .join('|');
/** Prefixes that label a secret in program output: `password=`, `"token": "`, `--secret `, `user:` in a URL. */
const LABEL_PREFIX = String.raw`(?:(?:${secretLabels})[\w-]{0,20}(?:["']?\s*[=:]\s*|\s+(?:is|was)\s+|\s+(?=["'\x60]))["'\x60]?|--[\w-]{0,20}(?:${secretLabels})[\w-]{0,20}\s+["']?|:\/\/[^\s:@\/]{0,60}:(?=\S{1,300}@))`;
/** The word boundary before a secret. Escapes, colour codes and the flag in `mysql -pPASSWORD` end in a letter, but count as a boundary. */
const WORD_START = String.raw`(?<![A-Za-z0-9_]|[A-Za-z0-9][.-])|(?<=\\[abefnrtv0]|\\u[0-9a-fA-F]{4}|%[0-9a-fA-F]{2}|\[[\d;]*m|(?:^|\s)-[A-Za-z])`;
export const WORD_END = String.raw`(?![A-Za-z0-9_]|[.-][A-Za-z0-9]|["']\s*:|=[^=\s])`;

/** Matches the strings after a secret's label, or alone on a line with one, as in `requirepass VALUE`. */
export function afterLabelPattern(texts: readonly string[]): string {
  const any = anyOf(texts);
  const alone = String.raw`(?=[ \t]*(?:\n|$))(?<=(?:^|\n)[ \t]*[\w.-]{0,40}(?:${secretLabels})[\w-]{0,20}[ \t]+(?:${any}))`;
  return `(?<before>${LABEL_PREFIX})(?:${any})(?![A-Za-z0-9_])|(?:${any})${alone}`;
}

/** Matches the strings only at the start of a word. */
export function wordStartPattern(texts: readonly string[]): string {
  return `(?:${WORD_START})(?:${anyOf(texts)})`;
}

/** Whether a secret could be a word or a name, and so is matched only as a whole word. */
export function isWordLike(text: string): boolean {
  return text.length < 12 && /^(?:(?:[A-Za-z]+[-_.]?)+\d*|\d+)$/.test(text);
}

export function anyOf(texts: readonly string[]): string {
  return [...new Set(texts)]
    .sort((a, b) => b.length - a.length)
    .map(escapeRegExp)
    .join('|');
}
