import type { Static } from '@sinclair/typebox';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { expandReplacement } from '../jinja/regex.ts';
import { argumentsOf, choice, flag, text } from './arguments.ts';
import { type Edit, editArguments, editedPath, planEdit } from './edited-file.ts';
import { patternEmpty } from './error-codes.ts';
import { missingAttributes } from './file-attributes.ts';
import { fileTargetQueries } from './file-write.ts';
import { insertArguments, type Placement, placement } from './insert-place.ts';
import { pythonPattern } from './step-pattern.ts';

const args = argumentsOf(
  ['path'],
  {
    path: editedPath,
    ...editArguments,
    line: text('The line.', { aliases: ['value'] }),
    regexp: text(
      'The line replaces the last one that matches this regular expression. With state: absent, all lines that match are removed.',
      { aliases: ['regex'] },
    ),
    search_string: text('Like regexp, but plain text.'),
    state: choice(['present', 'absent'], 'Whether the line exists. Default present.'),
    ...insertArguments,
    firstmatch: flag('Uses the first line that matches instead of the last.'),
    backrefs: flag('\\1 and \\g<name> in line stand for groups of regexp. Without a match nothing changes.'),
  },
  missingAttributes,
);

type LineArgs = Static<typeof args>;

export const lineinfileStep = defineStep({
  name: 'lineinfile',
  module: { checkMode: { failsWithoutFile: true } },
  summary: 'Adds, replaces or removes a line in a text file.',
  args,
  examples: [
    `- lineinfile:
    path: /etc/ssh/sshd_config
    regexp: '^#?PermitRootLogin '
    line: PermitRootLogin prohibit-password
    validate: sshd -t -f %s`,
    `- lineinfile: path=/etc/hosts regexp='\\sold-name$' state=absent`,
  ],
  alters: ['file', 'content'],
  look: (args) => fileTargetQueries(args.path),
  plan(observed, args) {
    const { path, line } = args;
    if (args.regexp !== undefined && args.search_string !== undefined) {
      return refuse('both regexp and search_string are given', 'Remove one of them.');
    }
    const matches = matcher(args);
    if (typeof matches === 'string') return refuse(matches, 'Correct regexp.');
    const place =
      args.insertafter === 'BOF' && args.insertbefore === undefined ? { atStart: true } : placement(args);
    if (typeof place === 'string') return refuse(place, 'Correct insertafter or insertbefore.');
    const result = (backup = '', diff: unknown) => ({ backup, diff });
    if (args.state === 'absent') {
      if (line === undefined && matches === undefined)
        return refuse('neither line nor regexp is given', 'Add the line to remove.');
      if (observed.file.followed === undefined)
        return unchanged(`${path} does not exist`, { msg: 'file not present' });
      const shouldRemove = matches ?? ((one: string) => withoutEnding(one) === line);
      return planEdit(observed, args, {
        create: false,
        edit: (text) => withoutLines(text, shouldRemove),
        result,
      });
    }
    if (line === undefined) return refuse('line is missing', 'Add the line.');
    if (args.backrefs === true && args.regexp === undefined)
      return refuse('backrefs needs regexp', 'Add regexp.');
    const edit = (text: string): Edit => withLine(text, line, args, matches, place);
    const plan = planEdit(observed, args, { create: args.create === true, edit, result });
    const matchesAll = (args.regexp ?? args.search_string) === '';
    return matchesAll && plan.verdict !== 'refuse' ? { ...plan, warning: patternEmpty() } : plan;
  },
});

type Matches = (line: string) => RegExpExecArray | boolean | null;

function matcher({ regexp, search_string }: LineArgs): Matches | string | undefined {
  if (search_string !== undefined) return (line) => line.includes(search_string);
  if (regexp === undefined) return undefined;
  const pattern = pythonPattern(regexp);
  return typeof pattern === 'string' ? pattern : (line) => pattern.exec(line);
}

/** Patterns match against each line with its ending, so `$` does not match before the `\r` of a CRLF file. */
function linesWithEndings(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

function withoutEnding(line: string): string {
  return line.replace(/[\r\n]+$/, '');
}

function withoutLines(text: string, shouldRemove: Matches): Edit {
  const lines = linesWithEndings(text);
  const kept = lines.filter((one) => !shouldRemove(one));
  const found = lines.length - kept.length;
  return { text: kept.join(''), msg: found === 0 ? '' : `${found} line(s) removed`, result: { found } };
}

/** Replaces the matching line, or inserts the line. */
function withLine(
  text: string,
  line: string,
  { firstmatch = false, backrefs = false }: LineArgs,
  matches: Matches = () => false,
  { atStart, before, pattern }: Placement = {},
): Edit {
  const lines = linesWithEndings(text);
  const indexOf = (test: (one: string) => unknown): number =>
    firstmatch ? lines.findIndex(test) : lines.findLastIndex(test);
  const isLine = (one: string | undefined): boolean => one !== undefined && withoutEnding(one) === line;
  const anchor = indexOf((one) => !isLine(one) && pattern?.test(one));
  const matched = indexOf(matches);
  // With firstmatch, Ansible searches for an identical line only up to the anchor.
  const searched = firstmatch && anchor >= 0 ? lines.slice(0, anchor) : lines;
  const found = matched >= 0 ? matched : searched.findLastIndex(isLine);
  if (found >= 0) {
    const match = matches(lines[found] ?? '');
    const expanded = backrefs && Array.isArray(match) ? expandReplacement(line, match) : line;
    const desired = expanded.endsWith('\n') ? expanded : `${expanded}\n`;
    return {
      text: lines.with(found, desired).join(''),
      msg: lines[found] === desired ? '' : 'line replaced',
    };
  }
  if (backrefs) return { text, msg: '' };
  const msg = 'line added';
  if (atStart === true) return { text: `${line}\n${text}`, msg };
  if (anchor < 0) return { text: `${text}${/[^\r\n]$/.test(text) ? '\n' : ''}${line}\n`, msg };
  if (before !== true && isLine(lines[anchor + 1])) return { text, msg: '' };
  return { text: lines.toSpliced(before === true ? anchor : anchor + 1, 0, `${line}\n`).join(''), msg };
}
