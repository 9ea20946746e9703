import type { Static } from '@sinclair/typebox';
import { defineStep, refuse } from '../../engine/step.ts';
import { argumentsOf, choice, flag, path, text } from './arguments.ts';
import { editFile, joinLines, splitLines } from './edited-file.ts';
import { withResult } from './file-result.ts';
import { fileTargetQueries } from './file-write.ts';

const DEFAULT_FILE = '/etc/security/limits.conf';

const args = argumentsOf(['domain', 'limit_type', 'limit_item', 'value'], {
  domain: text('A user, @group, a range of IDs, or *.'),
  limit_type: choice(['soft', 'hard', '-'], 'The kind of limit; - is both.'),
  limit_item: choice(
    [
      ...['as', 'chroot', 'core', 'cpu', 'data', 'fsize', 'locks', 'maxlogins', 'maxsyslogins', 'memlock'],
      ...['msgqueue', 'nice', 'nofile', 'nproc', 'priority', 'rss', 'rtprio', 'sigpending', 'stack'],
    ],
    'The resource, as in limits.conf(5).',
  ),
  value: text('A number or `unlimited`; for nice and priority -20 to 19.'),
  use_max: flag('Keeps a higher limit that the file has.'),
  use_min: flag('Keeps a lower limit that the file has.'),
  comment: text('A comment for a new or changed line.'),
  dest: path(`The file. Default ${DEFAULT_FILE}.`),
  backup: flag('Keeps a backup of the old file.'),
});

type Args = Static<typeof args>;

export const pamLimitsStep = defineStep({
  name: 'pam_limits',
  summary: 'Sets a resource limit for logins. Services take theirs from systemd instead.',
  args,
  examples: [`- pam_limits: domain=* limit_type=- limit_item=nofile value=1048576`],
  look: ({ dest = DEFAULT_FILE }) => fileTargetQueries(dest),
  plan(observed, args) {
    const { dest = DEFAULT_FILE, limit_item: item, value, backup } = args;
    if (args.use_max === true && args.use_min === true)
      return refuse('use_max and use_min exclude each other', 'Remove one of them.');
    if (!/^[^\s#]+$/.test(args.domain))
      return refuse(`${JSON.stringify(args.domain)} is not a valid domain`, 'Write a user, @group or *.');
    if (amountOf(value, item) === undefined)
      return refuse(
        `${value} is not a valid value for ${item}`,
        isPriority(item) ? 'Write a number from -20 to 19.' : 'Write a number from 0 on, or unlimited.',
      );
    const plan = editFile(observed, { path: dest, backup }, true, (text) => withLimit(text, args));
    const { lines } = splitLines(withLimit(observed.content.text ?? '', args));
    const msg = `${lines.findLast((line) => valueIn(line, args) !== undefined)}\n`;
    return withResult(plan, undefined, ({ backupFile }) => ({ msg, backup_file: backupFile }));
  },
});

function withLimit(text: string, args: Args): string {
  const { lines, ending } = splitLines(text);
  if (lines.every((line) => valueIn(line, args) === undefined))
    return joinLines([...lines, limitLine(args, '')], ending);
  const edited = lines.map((line) => {
    const current = valueIn(line, args);
    return current === undefined || isKept(current, args) ? line : limitLine(args, line);
  });
  return edited.every((line, index) => line === lines[index]) ? text : joinLines(edited, ending);
}

/** The value, if the line sets the task's limit. */
function valueIn(line: string, args: Args): string | undefined {
  const [domain, type, item, value] = line.replace(/#.*/, '').trim().split(/\s+/);
  return domain === args.domain && type === args.limit_type && item === args.limit_item ? value : undefined;
}

function isKept(current: string, { value, limit_item: item, use_max, use_min }: Args): boolean {
  if (current === value) return true;
  const [has = Number.NaN, wants = Number.NaN] = [amountOf(current, item), amountOf(value, item)];
  return (use_max === true && has >= wants) || (use_min === true && has <= wants);
}

function limitLine({ domain, limit_type, limit_item, value, comment }: Args, old: string): string {
  const note = comment?.replace(/\s*[\r\n]\s*/g, ' ') || /#(.*)/.exec(old)?.[1];
  return [domain, limit_type, limit_item, value, ...(note ? [`#${note}`] : [])].join('\t');
}

/** `undefined` for an invalid value. */
function amountOf(value: string, item: string): number | undefined {
  if (isPriority(item)) return /^(?:-20|-?1?\d)$/.test(value) ? Number(value) : undefined;
  if (['unlimited', 'infinity', '-1'].includes(value)) return Number.POSITIVE_INFINITY;
  return /^\d+$/.test(value) ? Number(value) : undefined;
}

function isPriority(item: string): boolean {
  return item === 'nice' || item === 'priority';
}
