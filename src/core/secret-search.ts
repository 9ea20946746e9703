import { escapeRegExp } from './glob.ts';
/**
 * Where a text comes from. `outside`: a host, a program or a file. `own`: fleet's sentences and those of the user, in which a
 * password like `raspberry` may be an ordinary word. `error`: a sentence of fleet, and below it what a program said. `name`: a
 * host, a task, a file.
 */
export type Origin = 'outside' | 'own' | 'error' | 'name';

/** Treats the first line of an error as fleet's, and the others as text from outside. */
export function byLine(text: string, hide: (part: string, origin: Origin) => string): string {
  const end = text.indexOf('\n');
  return end < 0 ? hide(text, 'own') : hide(text.slice(0, end), 'own') + hide(text.slice(end), 'outside');
}

const announcing = ['token', 'pass', 'pwd', 'secret', 'key', 'auth', 'credential']
  .map((word) => `[${word.charAt(0).toUpperCase()}${word.charAt(0)}]${word.slice(1)}|${word.toUpperCase()}`)
  .join('|');
/** What stands before a secret where a program names it: `password=`, `"token": "`, `--secret `, `user:` in an address. */
const ANNOUNCED = String.raw`(?:(?:${announcing})[\w-]{0,20}(?:["']?\s*[=:]\s*|\s+(?:is|was)\s+|\s+(?=["'\x60]))["'\x60]?|--[\w-]{0,20}(?:${announcing})[\w-]{0,20}\s+["']?|:\/\/[^\s:@\/]{0,60}:(?=\S{1,300}@))`;
/** A secret begins here unless a word goes on. Escapes, colours and the flag of `mysql -pPASSWORD` end in a letter and are no word. */
const BEGINS = String.raw`(?<![A-Za-z0-9_]|[A-Za-z0-9][.-])|(?<=\\[abefnrtv0]|\\u[0-9a-fA-F]{4}|%[0-9a-fA-F]{2}|\[[\d;]*m|(?:^|\s)-[A-Za-z])`;
export const ENDS = String.raw`(?![A-Za-z0-9_]|[.-][A-Za-z0-9]|["']\s*:|=[^=\s])`;

/** A pattern for texts behind the name of a secret, or alone on a line with it, as in `requirepass VALUE`. */
export function asAnnounced(texts: readonly string[]): string {
  const any = anyOf(texts);
  const alone = String.raw`(?=[ \t]*(?:\n|$))(?<=(?:^|\n)[ \t]*[\w.-]{0,40}(?:${announcing})[\w-]{0,20}[ \t]+(?:${any}))`;
  return `(?<before>${ANNOUNCED})(?:${any})(?![A-Za-z0-9_])|(?:${any})${alone}`;
}

/** A pattern for texts where each is a word of its own. */
export function asWords(texts: readonly string[]): string {
  return `(?:${BEGINS})(?:${anyOf(texts)})`;
}

/** Whether a secret could be a word or a name, so that it counts only where a word begins and ends. */
export function isWordLike(text: string): boolean {
  return text.length < 12 && /^(?:(?:[A-Za-z]+[-_.]?)+\d*|\d+)$/.test(text);
}

export function anyOf(texts: readonly string[]): string {
  return [...new Set(texts)]
    .sort((a, b) => b.length - a.length)
    .map(escapeRegExp)
    .join('|');
}
