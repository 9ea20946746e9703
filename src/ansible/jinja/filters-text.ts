import { posix } from 'node:path';
import { trueWords } from '../../core/truth.ts';
import { type FilterArguments, onValue } from './arguments.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { formatPercent } from './format.ts';
import { capitalizeText, fillTo, replaceText, splitText, stripText, text } from './methods.ts';
import { toText } from './python-text.ts';
import {
  compileRegex,
  escapeRegex,
  expandReplacement,
  firstMatch,
  groupOf,
  matchAll,
  regexFlags,
} from './regex.ts';
import { joinText, limitText } from './text-limit.ts';
import { iterate, plainNumber, tupleOf, typeName } from './value.ts';
import { wordWrap } from './word-wrap.ts';

/** A filter of text. As in Jinja, other values are converted to text first. */
function onText(apply: (value: string, args: FilterArguments) => unknown): Filter {
  return onValue((value, args) => apply(toText(value), args));
}

function shellQuote(value: string): string {
  if (value === '') return "''";
  return /^[\w@%+=:,./-]+$/.test(value) ? value : `'${value.replaceAll("'", `'"'"'`)}'`;
}

function regexReplace(value: string, args: FilterArguments): string {
  const regex = compileRegex(args.text(0, 'pattern', ''), `${regexFlags(args, 2, 3)}g`);
  const replacement = args.text(1, 'replacement', '');
  let result = '';
  let from = 0;
  const matches = matchAll(regex, value).slice(0, args.number(4, 'count', 0) || undefined);
  const mandatory = args.number(5, 'mandatory_count', 0);
  if (mandatory !== 0 && mandatory !== matches.length)
    throw new TemplateError(
      'failed',
      `regex_replace should match ${mandatory} times, but matches ${matches.length} times`,
    );
  for (const match of matches) {
    result = limitText(result + value.slice(from, match.index) + expandReplacement(replacement, match));
    from = match.index + match[0].length;
  }
  return result + value.slice(from);
}

function regexSearch(value: string, args: FilterArguments): unknown {
  const match = firstMatch(compileRegex(args.text(0, 'regex'), regexFlags(args, 99, 99)), value);
  if (match === null) return null;
  const groups = args.positional.slice(1).map((reference) => {
    const [, name, number] = /^\\(?:g<(\w+)>|(\d+))$/.exec(toText(reference)) ?? [];
    const group = name ?? number;
    if (group !== undefined) return groupOf(match, group) ?? null;
    throw new TemplateError('failed', `regex_search does not know the group "${toText(reference)}"`);
  });
  return groups.length === 0 ? match[0] : groups;
}

const COMMENTS: Readonly<Record<string, readonly [string, string, string]>> = {
  plain: ['', '# ', ''],
  erlang: ['', '% ', ''],
  c: ['', '// ', ''],
  cblock: ['/*', ' * ', ' */'],
  xml: ['<!--', ' - ', '-->'],
};

function comment(value: string, args: FilterArguments): string {
  const name = args.text(0, 'style', 'plain');
  const style = Object.hasOwn(COMMENTS, name) ? COMMENTS[name] : undefined;
  if (style === undefined) throw new TemplateError('failed', `comment has no style "${name}"`);
  const decoration = args.text(99, 'decoration', style[1]);
  const prefix = args.text(99, 'prefix', decoration.trimEnd());
  const postfix = args.text(99, 'postfix', decoration.trimEnd());
  const beginning = args.text(99, 'beginning', style[0]);
  const end = args.text(99, 'end', style[2]);
  const newline = args.text(99, 'newline', '\n');
  const times = (line: string, count: string): string =>
    line.repeat(Math.min(1000, Math.max(0, Number(toText(args.get(99, count) ?? 1)))));
  const head =
    (beginning === '' ? '' : beginning + newline) +
    (prefix === '' ? '' : times(prefix === newline ? prefix : prefix + newline, 'prefix_count'));
  const body = (decoration + replaceText(value, newline, newline + decoration, -1)).replaceAll(
    decoration + newline,
    decoration.trimEnd() + newline,
  );
  return head + body + times(newline + postfix, 'postfix_count') + (end === '' ? '' : newline + end);
}

/** Filters of text and paths. A key lists all names of a filter. */
export const TEXT_FILTERS: Readonly<Record<string, Filter>> = {
  upper: onText((value) => value.toUpperCase()),
  lower: onText((value) => value.toLowerCase()),
  capitalize: onText(capitalizeText),
  title: onText((value) => value.replace(/[^\s\-([{<]+/g, capitalizeText)),
  trim: onText((value, args) => stripText(value, args.get(0, 'chars'), 'both')),
  replace: onText((value, args) =>
    replaceText(value, toText(args.get(0, 'old')), toText(args.get(1, 'new')), args.number(2, 'count', -1)),
  ),
  string: onValue((value) => toText(value)),
  safe: onValue((value) => value),
  'escape e forceescape': onText((value) =>
    value.replace(
      /[&<>'"]/g,
      (one) => ({ '&': '&amp;', '<': '&lt;', '>': '&gt;', "'": '&#39;' })[one] ?? '&#34;',
    ),
  ),
  striptags: onText((value) =>
    value
      .replace(/<!--[\s\S]*?-->|<[^>]*>/g, '')
      .split(/\s+/)
      .filter((word) => word !== '')
      .join(' '),
  ),
  center: onText((value, args) => fillTo(value, args.number(0, 'width', 80), ' ', 'both')),
  indent: onText((value, args) => {
    const width = args.get(0, 'width') ?? 4;
    const pad = typeof width === 'string' ? width : ' '.repeat(Math.min(args.number(0, 'width', 4), 1000));
    const first = args.flag(1, 'first', false);
    const blank = args.flag(2, 'blank', false);
    const rows = value.split('\n');
    const isKept = (row: string, index: number): boolean =>
      (index === 0 && !first) || (row === '' && !blank && rows.length > 1);
    return joinText(
      rows.map((row, index) => (isKept(row, index) ? row : pad + row)),
      '\n',
    );
  }),
  truncate: onText((value, args) => {
    const length = args.number(0, 'length', 255);
    const kill = args.flag(1, 'killwords', false);
    const end = args.text(2, 'end', '...');
    const leeway = args.number(3, 'leeway', 5);
    if (value.length <= length + leeway) return value;
    const cut = value.slice(0, Math.max(0, length - end.length));
    return (kill ? cut : cut.replace(/ [^ ]*$/, '')) + end;
  }),
  wordcount: onText((value) => (value.match(/[\p{L}\p{N}_]+/gu) ?? []).length),
  wordwrap: onText((value, args) =>
    joinText(
      wordWrap(value, {
        width: args.number(0, 'width', 79),
        breaksWords: args.flag(1, 'break_long_words', true),
        breaksAtHyphens: args.flag(3, 'break_on_hyphens', true),
      }),
      args.maybeText(2, 'wrapstring') ?? '\n',
    ),
  ),
  format: onValue((value, { positional, named }) =>
    formatPercent(toText(value), named.size > 0 ? new Map(named) : tupleOf(...positional)),
  ),
  split: onText((value, args) => splitText(value, args.get(0, 'sep'), args.number(1, 'maxsplit', -1))),
  comment: onText(comment),
  quote: onValue((value) => shellQuote(value === null ? '' : toText(value))),

  regex_replace: onText(regexReplace),
  regex_search: onText(regexSearch),
  regex_findall: onText((value, args) => {
    const regex = compileRegex(args.text(0, 'regex'), `${regexFlags(args, 2, 1)}g`);
    return matchAll(regex, value).map((match) => {
      if (match.length === 1) return match[0];
      return match.length === 2 ? (match[1] ?? '') : tupleOf(...match.slice(1).map((group) => group ?? ''));
    });
  }),
  regex_escape: onText((value, args) => {
    const type = args.text(0, 're_type', 'python');
    if (type === 'python') return escapeRegex(value);
    if (type === 'posix_basic') return value.replace(/[\].[^$*\\]/g, '\\$&');
    throw new TemplateError('failed', `regex_escape has no re_type "${type}"`);
  }),

  basename: onText((value) => value.slice(value.lastIndexOf('/') + 1)),
  dirname: onText((value) => {
    const head = value.slice(0, value.lastIndexOf('/') + 1);
    return /[^/]/.test(head) ? head.replace(/\/+$/, '') : head;
  }),
  splitext: onText((value) => {
    const name = value.slice(value.lastIndexOf('/') + 1);
    const dot = name.replace(/^\.+/, (dots) => '_'.repeat(dots.length)).lastIndexOf('.');
    if (dot < 0) return tupleOf(value, '');
    const at = value.length - name.length + dot;
    return tupleOf(value.slice(0, at), value.slice(at));
  }),
  path_join: onValue((value) => {
    const parts = typeof value === 'string' ? [value] : iterate(value).map((part) => text(part));
    return parts.reduce((path, part) => {
      if (part.startsWith('/') || path === '') return part;
      return path.endsWith('/') ? path + part : `${path}/${part}`;
    }, '');
  }),
  relpath: onText((value, args) => posix.relative(args.text(0, 'start', '.'), value) || '.'),

  /** `yes`, `on`, `1` and `true` are true, None stays None, everything else is false. */
  bool: onValue((value) => {
    if (value === null || typeof value === 'boolean') return value;
    return [...trueWords, '1'].includes(toText(plainNumber(value)).toLowerCase());
  }),
  type_debug: onValue((value) => typeName(value)),
};
