import type { Static } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { crontab } from '../facts/account.ts';
import { argumentsOf, choice, flag, notSupported, text } from './arguments.ts';
import { splitLines, unreadable } from './edited-file.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const time = (what: string, aliases?: readonly string[]) => text(`${what} Default *.`, { aliases });

const args = argumentsOf(
  ['name'],
  {
    name: text('The name of the job. It is written as a comment that identifies the job in later runs.'),
    job: text('The command.', { aliases: ['value'] }),
    state: choice(['present', 'absent'], 'Whether the job exists. Default present.'),
    user: text('The owner of the crontab. Default: the user of the step; with cron_file, root.'),
    minute: time('Minutes.'),
    hour: time('Hours.'),
    day: time('Days of the month.', ['dom']),
    month: time('Months.'),
    weekday: time('Days of the week, 0 is Sunday.', ['dow']),
    special_time: choice(
      ['reboot', 'yearly', 'annually', 'monthly', 'weekly', 'daily', 'hourly'],
      'A named schedule, instead of the five time fields.',
    ),
    disabled: flag('Writes the job as a comment.'),
    cron_file: text('A file in /etc/cron.d, instead of a crontab.'),
    env: flag('Sets an environment variable instead of a job: name is the variable, job is its value.'),
  },
  notSupported(['backup', 'insertbefore', 'insertafter']),
);

type Job = Static<typeof args>;

type Observed = Partial<FileTarget> & { readonly crontab?: string };

export const cronStep = defineStep<typeof args, Observed>({
  name: 'cron',
  summary: 'Adds, updates or removes a cron job.',
  args,
  examples: [`- cron: name="etcd snapshot" minute=0 hour=3 job="/usr/local/bin/k3s etcd-snapshot save"`],
  look: (args) =>
    args.cron_file === undefined
      ? { crontab: ask(crontab(args.user)) }
      : fileTargetQueries(fileOf(args.cron_file)),
  plan(observed, args): Plan<Observed> {
    const { name, user, cron_file } = args;
    const isPresent = args.state !== 'absent';
    if (isPresent && args.job === undefined) return refuse('job is missing', 'Add the command to run.');
    if (args.special_time !== undefined && scheduleFields(args).some((field) => field !== '*'))
      return refuse(
        'special_time cannot be combined with minute, hour, day, month or weekday',
        'Remove one of them.',
      );
    if (cron_file === '/etc/crontab')
      return refuse(
        'cron_file is /etc/crontab, which belongs to the system',
        'Use a file in /etc/cron.d: cron_file: NAME.',
      );
    const refusal =
      cron_file === undefined ? undefined : unreadable(observed as FileTarget, fileOf(cron_file));
    if (refusal !== undefined) return refusal;
    const before = cron_file === undefined ? observed.crontab : (observed.content?.text ?? '');
    if (before === undefined) {
      return isPresent
        ? refuse('cron is not installed', 'Install it first: package: name=cron, or cronie.')
        : unchanged('cron is not installed');
    }
    const next = withJob(before, args, cron_file === undefined ? undefined : (user ?? 'root'));
    const result = { ...namesIn(next), ...(cron_file === undefined ? {} : { cron_file }) };
    if (next === before) return unchanged(`job ${name} ${isPresent ? 'exists' : 'does not exist'}`, result);
    if (cron_file !== undefined) {
      const path = fileOf(cron_file);
      if (next.trim() === '' && args.env !== true) {
        return change(`${name} is the last job in ${path}`, [{ kind: 'remove', path }], {
          diff: [{ subject: path, before, after: undefined }],
          result: () => ({ cron_file, state: 'absent' }),
        });
      }
      const writePlan = planFileWrite(observed as FileTarget, {
        path,
        content: next,
        newMode: '0644',
        makeParents: true,
      }) as Plan<Observed>;
      return writePlan.verdict === 'change' ? { ...writePlan, result: () => result } : writePlan;
    }
    const script = sh`printf %s ${next} | crontab ${user === undefined ? [] : ['-u', user]} -`;
    return change(
      isPresent ? `job ${name} is missing or differs` : `job ${name} exists`,
      [
        run(
          `write the crontab${user === undefined ? '' : ` of ${user}`}`,
          script,
          dangerSubject('crontab', ...(user === undefined ? [] : [user])),
        ),
      ],
      {
        diff: [{ subject: `crontab ${user ?? ''}`.trim(), before, after: next }],
        after: { crontab: next },
        result: () => result,
        // The current user's crontab has two fact keys: with and without the user name.
        touches: ['cron:*'],
      },
    );
  },
});

function fileOf(name: string): string {
  return name.startsWith('/') ? name : `/etc/cron.d/${name}`;
}

/** Ansible's marker: the line before each job is this prefix and the job name. */
const marker = '#Ansible: ';

function namesIn(crontab: string): { readonly jobs: readonly string[]; readonly envs: readonly string[] } {
  const lines = crontab.split(/\r?\n/);
  return {
    jobs: lines.filter((line) => line.startsWith(marker)).map((line) => line.slice(marker.length)),
    envs: lines.filter((line) => /^\S+=/.test(line)).map((line) => line.slice(0, line.indexOf('='))),
  };
}

function scheduleFields({ minute, hour, day, month, weekday }: Job): readonly string[] {
  return [minute, hour, day, month, weekday].map((field) => field ?? '*');
}

/** Adds or removes one job or variable. Also adds a final newline, because cron ignores a last line without one. */
export function withJob(text: string, job: Job, user: string | undefined): string {
  const { lines } = splitLines(text);
  const edited = job.env === true ? withVariable(lines, job) : withCommand(lines, job, user);
  if (edited.join('\n') === lines.join('\n') && /(?:^|\n)$/.test(text)) return text;
  return edited.length === 0 ? '' : `${edited.join('\n').replace(/\n+$/, '')}\n`;
}

function withVariable(lines: readonly string[], { name, job = '', state }: Job): readonly string[] {
  const desired = state === 'absent' ? [] : [`${name}="${job}"`];
  const isOld = (line: string): boolean => line.startsWith(`${name}=`);
  return lines.some(isOld)
    ? lines.flatMap((line) => (isOld(line) ? desired : [line]))
    : [...desired, ...lines];
}

function withCommand(lines: readonly string[], job: Job, user: string | undefined): readonly string[] {
  const heading = `${marker}${job.name}`;
  const schedule = job.special_time === undefined ? scheduleFields(job).join(' ') : `@${job.special_time}`;
  const command = (job.job ?? '').replace(/^[\r\n]+|[\r\n]+$/g, '');
  const entry = `${job.disabled === true ? '#' : ''}${schedule} ${user === undefined ? '' : `${user} `}${command}`;
  const desired = job.state === 'absent' ? [] : [heading, entry];
  if (lines.includes(heading))
    return lines.flatMap((line, index) =>
      line === heading ? desired : lines[index - 1] === heading ? [] : [line],
    );
  // An identical job without a marker is adopted.
  const unnamed = lines.findIndex(
    (line, index) => line === entry && lines[index - 1]?.startsWith(marker) !== true,
  );
  return unnamed < 0 || desired.length === 0
    ? [...lines, ...desired]
    : lines.toSpliced(unnamed, 1, ...desired);
}
