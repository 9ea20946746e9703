import { createContext, Script } from 'node:vm';
import { whyFailed } from '../../core/system-failure.ts';
import { raisedByFactor, scaled } from '../../core/timeout-factor.ts';
import type { FilterArguments } from './arguments.ts';
import { TemplateError } from './error.ts';

/** A pattern with at most one unbounded repetition cannot backtrack for long. */
const UNBOUNDED = /[*+]|\{\d*,\}/g;
const REGEX_TIMEOUT_MS = 1000;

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

/** Like `compileRegex`, for step arguments. Returns the error message for an invalid pattern. */
export function pythonPattern(pattern: string, flags = ''): RegExp | string {
  try {
    return compileRegex(pattern, flags);
  } catch (error) {
    return whyFailed(error);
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

/** All matches of a global pattern. @throws TemplateError (`limit`) if it takes longer than a second */
export function matchAll(regex: RegExp, text: string): RegExpExecArray[] {
  const risky = (regex.source.match(UNBOUNDED) ?? []).length > 1 && text.length > 20;
  if (!risky) return [...text.matchAll(regex)] as RegExpExecArray[];
  const context = createContext({ regex, text, result: [] });
  try {
    new Script('result = Array.from(text.matchAll(regex))').runInContext(context, {
      timeout: scaled(REGEX_TIMEOUT_MS),
    });
  } catch {
    throw new TemplateError(
      'limit',
      `the regular expression ${String(regex)} takes too long ${raisedByFactor}`,
    );
  }
  return context.result as RegExpExecArray[];
}

/** The first match, or null. `anchored` is Python's `match`, which must start at the beginning. */
export function firstMatch(regex: RegExp, text: string, anchored = false): RegExpExecArray | null {
  const flags = regex.flags.includes('g') ? regex.flags : `${regex.flags}g`;
  const source = anchored ? `(?<![\\s\\S])(?:${regex.source})` : regex.source;
  return matchAll(new RegExp(source, flags), text)[0] ?? null;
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
