import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { expandReplacement } from '../jinja/regex.ts';
import { argumentsOf, text } from './arguments.ts';
import { type Edit, editArguments, editedPath, planEdit } from './edited-file.ts';
import { encodingIgnored } from './error-codes.ts';
import { missingAttributes } from './file-attributes.ts';
import { fileTargetQueries } from './file-write.ts';
import { pythonPattern, StepPattern } from './step-pattern.ts';

const args = argumentsOf(
  ['path', 'regexp'],
  {
    path: editedPath,
    regexp: text('The regular expression. All matches are replaced. ^ and $ match at each line.'),
    ...editArguments,
    replace: text('The new text; \\1 and \\g<name> stand for groups. Without it the matches are removed.'),
    after: text('Replaces only after the first match of this regular expression.'),
    before: text(
      'Replaces only before the last match of this regular expression, or, with after, before the first match that follows it.',
    ),
    encoding: text('Only UTF-8 is supported; any other encoding gives a warning.'),
  },
  missingAttributes,
);

export const replaceStep = defineStep({
  name: 'replace',
  module: { checkMode: { failsWithoutFile: true } },
  summary: 'Replaces all matches of a regular expression in a text file.',
  args,
  examples: [`- replace:\n    path: /etc/fstab\n    regexp: '^([^#].*\\sswap\\s.*)$'\n    replace: '# \\1'`],
  alters: ['file', 'content'],
  look: (args) => fileTargetQueries(args.path),
  plan(observed, args) {
    const pattern = pythonPattern(args.regexp, 'gm');
    const { after = '', before = '' } = args;
    const bounds = `${after}(?P<subsection>.*${after !== '' && before !== '' ? '?' : ''})${before}`;
    const section = pythonPattern(bounds, 's');
    if (typeof pattern === 'string') return refuse(pattern, 'Correct regexp.');
    if (typeof section === 'string') return refuse(section, 'Correct after or before.');
    const withIndices = new RegExp(section, `${section.flags}d${after === '' ? 'y' : ''}`);
    const rangeIn = (text: string): readonly [number, number] | undefined =>
      new StepPattern(withIndices).exec(text)?.indices?.groups?.subsection;
    if (observed.content.text !== undefined && rangeIn(observed.content.text) === undefined) {
      const msg = `Pattern for before/after params did not match the given file: ${bounds}`;
      return unchanged(`after or before does not match in ${args.path}`, { msg, rc: 0 });
    }
    const plan = planEdit(observed, args, {
      create: false,
      edit: (text) => replaced(text, rangeIn(text), pattern, args.replace ?? ''),
      result: (backupFile) => ({ rc: 0, ...(backupFile === undefined ? {} : { backup_file: backupFile }) }),
    });
    if (plan.verdict === 'refuse' || /^utf[-_]?8$/i.test(args.encoding ?? 'utf8')) return plan;
    return {
      ...plan,
      warning: encodingIgnored(),
    };
  },
});

function replaced(
  text: string,
  range: readonly [start: number, end: number] | undefined,
  pattern: RegExp,
  replacement: string,
): Edit {
  if (range === undefined) return { text, msg: '' };
  const [start, end] = range;
  const section = text.slice(start, end);
  const matches = [...section.matchAll(pattern)];
  let edited = text.slice(0, start);
  let done = 0;
  for (const match of matches) {
    edited += `${section.slice(done, match.index)}${expandReplacement(replacement, match)}`;
    done = match.index + match[0].length;
  }
  edited += text.slice(start + done);
  return { text: edited, msg: edited === text ? '' : `${matches.length} replacements made` };
}
