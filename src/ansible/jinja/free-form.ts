import { unescapeString } from './lexer.ts';

/** One word of a free-form text, with its offsets. */
interface Word {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** The words of a line as Ansible splits them: not inside of quotes, `{{ }}`, `{% %}` and `{# #}`. */
export function words(text: string): readonly Word[] {
  const found: Word[] = [];
  let start: number | undefined;
  let quote: string | undefined;
  let closer: string | undefined;
  let index = 0;
  for (; index < text.length; index += 1) {
    const character = text.charAt(index);
    const pair = text.slice(index, index + 2);
    if (closer !== undefined) {
      if (pair === closer) {
        closer = undefined;
        index += 1;
      }
      continue;
    }
    if (pair === '{{' || pair === '{%' || pair === '{#') {
      closer = { '{{': '}}', '{%': '%}', '{#': '#}' }[pair];
      start ??= index;
      index += 1;
      continue;
    }
    if (quote !== undefined) {
      if (character === '\\') index += 1;
      else if (character === quote) quote = undefined;
      continue;
    }
    if (/\s/.test(character)) {
      if (start !== undefined) found.push({ text: text.slice(start, index), start, end: index });
      start = undefined;
      continue;
    }
    start ??= index;
    if (character === '\\') index += 1;
    else if (character === '"' || character === "'") quote = character;
  }
  if (start !== undefined) found.push({ text: text.slice(start), start, end: text.length });
  return found;
}

/** Whether all quotes are closed. */
export function isBalanced(text: string): boolean {
  let quote: string | undefined;
  for (let index = 0; index < text.length; index += 1) {
    const character = text.charAt(index);
    if (character === '\\') index += 1;
    else if (quote !== undefined) {
      if (character === quote) quote = undefined;
    } else if (character === '"' || character === "'") quote = character;
  }
  return quote === undefined;
}

/** The `key=value` pairs of a free-form text, and the rest of it. */
export interface FreeForm {
  readonly pairs: Readonly<Record<string, string>>;
  /** The text without the pairs, with line breaks and inner blanks as written. */
  readonly rest: string;
}

/**
 * Extracts the `key=value` words from a string. `isOption` restricts the keys to options such as `creates=…`, so that `make
 * FOO=bar` stays intact.
 */
export function parseFreeForm(text: string, isOption: (key: string) => boolean = () => true): FreeForm {
  const pairs: [string, string][] = [];
  let rest = '';
  let from = 0;
  for (const word of words(text)) {
    const match = /^([A-Za-z_][A-Za-z0-9_.-]*)=([\s\S]*)$/.exec(word.text);
    const key = match?.[1];
    if (key === undefined || !isOption(key)) continue;
    pairs.push([key, unquote(match?.[2] ?? '')]);
    // Only the blanks before the option are removed; others belong to the command.
    rest += text.slice(from, word.start).replace(/[ \t]+$/, '');
    from = word.end;
  }
  rest += text.slice(from);
  return { pairs: Object.fromEntries(pairs), rest: rest.trim() };
}

/** Octal escapes are kept, because `\\1` is a regex backreference. */
const ESCAPE = /\\(?:U[\da-fA-F]{8}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|[\\'"abfnrtv])/g;

function unquote(text: string): string {
  const first = text.charAt(0);
  const quoted = text.length >= 2 && (first === '"' || first === "'") && text.endsWith(first);
  return (quoted ? text.slice(1, -1) : text).replace(ESCAPE, (code) => unescapeString(code));
}
