import { mayBeSlow, takesTooLong, timedSearch } from '../../core/slow-regex.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { FilterArguments } from './arguments.ts';
import { TemplateError } from './error.ts';
import { limitItems } from './value-limit.ts';

/** The flags for `ignorecase` and `multiline`, which filters and tests have at different positions or only by name. */
export function regexFlags(args: FilterArguments, ignoreCaseAt: number, multilineAt: number): string {
  const ignoreCase = args.flag(ignoreCaseAt, 'ignorecase', false);
  return `${ignoreCase ? 'i' : ''}${args.flag(multilineAt, 'multiline', false) ? 'm' : ''}`;
}

/**
 * Converts a Python regular expression to JavaScript.
 * @throws TemplateError for an invalid one
 */
export function compileRegex(pattern: string, flags = ''): RegExp {
  const [inline = '', letters = ''] = /^\(\?([aiLmsux]+)\)/.exec(pattern) ?? [];
  const all = [...new Set(flags + letters)].filter((flag) => 'gims'.includes(flag)).join('');
  try {
    return new RegExp(translate(pattern.slice(inline.length), all + letters), all);
  } catch (error) {
    const why = whyFailed(error);
    throw new TemplateError('failed', `cannot use the regular expression ${JSON.stringify(pattern)}: ${why}`);
  }
}

function translate(source: string, flags: string): string {
  const multiline = flags.includes('m');
  let inClass = false;
  const compact = flags.includes('x')
    ? source.replace(/(\\[\s\S]|\[\^?\]?(?:\\[\s\S]|[^\]\\])*\])|\s+|#.*/g, '$1')
    : source;
  return compact.replace(
    /\\A|\\Z|\\[\s\S]|\(\?P<|\(\?P=(\w+)\)|\(\?#[^)]*\)|\[\^?\]?|\]|[$^.]/g,
    (token, name: string | undefined) => {
      if (token.startsWith('[')) {
        if (inClass) return token.startsWith('[^') ? '\\[^' : `\\[${token.slice(1)}`;
        inClass = true;
        return token.endsWith(']') ? `${token.slice(0, -1)}\\]` : token;
      }
      if (token === ']') {
        inClass = false;
        return token;
      }
      if (inClass || token === '\\') return token;
      if (token === '\\A') return '(?<![\\s\\S])';
      if (token === '\\Z') return '(?![\\s\\S])';
      if (token === '(?P<') return '(?<';
      if (name !== undefined) return `\\k<${name}>`;
      if (token.startsWith('(?#')) return '';
      // In Python only \n ends a line.
      if (token === '.' && !flags.includes('s')) return '[^\\n]';
      if (token === '^' && multiline) return '(?<![^\\n])';
      // In Python `$` also matches before a newline at the end of the text.
      if (token === '$') return multiline ? '(?![^\\n])' : '(?=\\n?(?![\\s\\S]))';
      return token;
    },
  );
}

function searched<Result>(regex: RegExp, text: string, search: () => Result): Result {
  if (!mayBeSlow(regex, text)) return search();
  return timedSearch(
    search,
    () => new TemplateError('limit', `the regular expression ${String(regex)} ${takesTooLong}`),
  );
}

/** All matches of a global pattern. @throws TemplateError (`limit`) if it takes longer than a second */
export function matchAll(regex: RegExp, text: string): RegExpExecArray[] {
  return searched(regex, text, () => {
    const matches: RegExpExecArray[] = [];
    for (const match of text.matchAll(regex)) limitItems(matches.push(match) * (match.length + 1));
    return matches;
  });
}

/** The first match, or null. `anchored` is Python's `match`, which must start at the beginning. */
export function firstMatch(regex: RegExp, text: string, anchored = false): RegExpExecArray | null {
  const source = anchored ? `(?<![\\s\\S])(?:${regex.source})` : regex.source;
  return searched(regex, text, () => new RegExp(source, regex.flags).exec(text));
}

/** The text of a group by number or name; `undefined` if it did not match. @throws TemplateError for a group that does not exist */
export function groupOf(match: RegExpExecArray, group: string): string | undefined {
  if (match.groups !== undefined && group in match.groups) return match.groups[group];
  if (Number(group) < match.length) return match[Number(group)];
  throw new TemplateError('failed', `the regular expression has no group ${group}`);
}

/** Fills in Python's replacement text: `\1`, `\g<1>`, `\g<name>`, `\n`. @throws TemplateError for a missing group */
export function expandReplacement(replacement: string, match: RegExpExecArray): string {
  return replacement.replace(
    /\\(?:g<(\w+)>|(\d{1,2})|([\s\S]))/g,
    (whole, name: string | undefined, number: string | undefined, other: string) => {
      const group = name ?? number;
      if (group !== undefined) return groupOf(match, group) ?? '';
      return { n: '\n', t: '\t', r: '\r', f: '\f', v: '\v', a: '\x07', b: '\b', '\\': '\\' }[other] ?? whole;
    },
  );
}

/** Python's `re.escape`. */
export function escapeRegex(text: string): string {
  return text.replace(/[-\s#$&()*+.?[\]\\^{|}~]/g, '\\$&');
}
