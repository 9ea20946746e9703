import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { type DangerSubject, dangerSubject } from '../../engine/danger.ts';
import { type Change, change, type Plan, unchanged } from '../../engine/step.ts';
import { type FileStat, type FileState, touchesOfPath } from '../facts/file.ts';
import type { FileArgs, ObservedFile } from './file-arguments.ts';
import { attributeChange, setAttributes } from './file-attributes.ts';
import { attributePairs, pathInfo, type Result, resultDiff, withResult } from './file-result.ts';
import { followedPath, withStat } from './file-state.ts';
import { run } from './run-action.ts';

/** The work for one `state` of the `file` step, apart from setting attributes and timestamps. */
export interface FileChange {
  /** The result keys that identify the file. */
  readonly names: { readonly path: string } | { readonly dest: string; readonly src?: string | null };
  /** Before and after values for the result's `diff`, apart from attributes. */
  readonly pairs: Readonly<Record<string, readonly [before: unknown, after: unknown]>>;
  /** The reason if nothing changes. */
  readonly idle?: string;
  /** Runs before the attributes are set. */
  readonly work?: {
    readonly because: string;
    readonly what: string;
    readonly subject?: DangerSubject;
    readonly script: ShellScript;
    readonly danger?: Run['danger'];
    /** The state of the path after the script. Default: unchanged. */
    readonly leaves?: FileState;
    /** The script sets the attributes too. */
    readonly setsAttributes?: true;
  };
  readonly more?: Pick<Change<ObservedFile>, 'diff' | 'touches' | 'imperative' | 'warning'>;
}

/** Plans `work`, then the attributes and timestamps of the path or, with `follow`, of the symlink's target. */
export function planFileChange(
  observed: ObservedFile,
  args: FileArgs,
  desired: FileChange,
): Plan<ObservedFile> {
  const { path, follow = true } = args;
  const { names, work, more } = desired;
  const file = work?.leaves ?? observed.file;
  const target = follow ? file.followed : file.self;
  const targetPath = follow ? followedPath(path, file) : path;
  const correction = target && attributeChange(targetPath, target, args, observed.me.umask);
  const pending = work?.setsAttributes === true ? undefined : correction;
  const times = file.followed === undefined ? undefined : timeOptions(args);
  const scripts = [
    ...(work === undefined ? [] : [work.script]),
    ...(pending?.scripts ?? []),
    ...(times === undefined ? [] : [sh`touch -c ${times} -- ${path}`]),
  ];
  const differences = pending?.because.join(', ') ?? '';
  const because = work?.because ?? (differences && `${path}: ${differences}`);
  const after = correction === undefined ? file : withStat(file, correction.after, follow);
  const script = lines(sh`set -e`, ...scripts);
  const action =
    work !== undefined
      ? { ...run(work.what, script, work.subject), danger: work.danger }
      : pending !== undefined && pending.because.length > 0
        ? setAttributes(path, pending, script)
        : run(`touch ${path}`, script, dangerSubject('file-times', path));
  const plan: Plan<ObservedFile> =
    scripts.length === 0
      ? { ...unchanged(desired.idle ?? `${path} is up to date`), warning: more?.warning }
      : change<ObservedFile>(because || 'the times are set in every run', [action], {
          after: { file: after },
          touches: touchesOfPath(targetPath, work === undefined ? 'attributes' : 'alone'),
          ...more,
          imperative: times !== undefined || correction?.repeats === true ? true : more?.imperative,
        });
  const named = 'path' in names ? names.path : names.dest;
  const described = (state: FileState): FileState =>
    named === path ? state : { self: state.followed, followed: state.followed };
  const subject = { path: named, now: described(file), expected: work ? undefined : described(after) };
  return withResult(plan, subject, (outcome): Result => {
    const stat = follow ? outcome.file.followed : outcome.file.self;
    const diff = resultDiff({ path: named }, { ...desired.pairs, ...attributePairs(target, stat) });
    return { ...names, ...pathInfo(outcome.file), diff };
  });
}

/** The options of `touch`; `undefined` if both times are preserved. */
function timeOptions({ state, access_time, modification_time }: FileArgs): readonly string[] | undefined {
  const defaultTime = state === 'touch' ? 'now' : 'preserve';
  const options = [
    ...((access_time ?? defaultTime) === 'now' ? ['-a'] : []),
    ...((modification_time ?? defaultTime) === 'now' ? ['-m'] : []),
  ];
  return options.length === 0 ? undefined : options;
}

/** The attributes of a file, directory or link newly created by the step's user. */
export function created(type: FileStat['type'], mode: string, { me }: ObservedFile): FileStat {
  return { type, mode, owner: me.user, group: me.group, uid: me.uid, gid: me.gid };
}
