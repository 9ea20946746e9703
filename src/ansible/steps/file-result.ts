import { lines, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import type { Plan } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { linesOf } from '../facts/answer-lines.ts';
import { type FileStat, type FileState, noFile, parseStat, STAT_FORMAT } from '../facts/file.ts';
import { modeAfterChown } from './file-attributes.ts';
import { stateOf } from './file-state.ts';
import { run } from './run-action.ts';

export type Result = Readonly<Record<string, unknown>>;

/** The state after a step has run. */
export interface FileOutcome {
  readonly file: FileState;
  readonly backupFile?: string;
  /** The combined stdout of the step's actions. */
  readonly stdout: string;
}

/** The file that a result describes. */
export interface ResultSubject {
  readonly path: string;
  /** The state if the step changes nothing. */
  readonly now: FileState;
  /** The state after the change. If it lacks the size, UID or GID, `stat` runs on the host. */
  readonly expected?: FileState;
}

/** Adds the keys of Ansible's result to a plan. Without a subject, the result does not describe a file. */
export function withResult<Observed>(
  plan: Plan<Observed>,
  subject: ResultSubject | undefined,
  resultOf: (outcome: FileOutcome) => Result,
): Plan<Observed> {
  if (plan.verdict === 'refuse') return plan;
  if (plan.verdict === 'unchanged') {
    return { ...plan, result: { ...plan.result, ...resultOf({ file: subject?.now ?? noFile, stdout: '' }) } };
  }
  const isKnown = subject === undefined || isComplete(subject.expected);
  return {
    ...plan,
    actions: isKnown ? plan.actions : withStatAtEnd(plan.actions, subject.path),
    result(answers, times) {
      if (answers.some((answer) => answer !== undefined && answer.code !== 0))
        return { changed: false, failed: true };
      const stdout = answers.map((answer) => answer?.stdout ?? '').join('\n');
      const last = answers.at(-1);
      const file = isKnown || last === undefined ? (subject?.expected ?? noFile) : printedState(last);
      const [backupFile] = linesOf(stdout, 'backup');
      return { ...plan.result?.(answers, times), ...resultOf({ file, backupFile, stdout }) };
    },
  };
}

function isComplete(file: FileState | undefined): boolean {
  return [file?.self, file?.followed].every(
    (stat) => stat?.uid !== undefined && stat.gid !== undefined && stat.sizeBytes !== undefined,
  );
}

function withStatAtEnd(
  actions: readonly [Action, ...Action[]],
  path: string,
): readonly [Action, ...Action[]] {
  const format = `stat ${STAT_FORMAT}`;
  const stat = sh`if [ -L ${path} ]; then stat -c ${format} -- ${path}; fi
if [ -e ${path} ]; then stat -L -c ${format} -- ${path}; fi`;
  const last = actions.at(-1);
  if (last?.kind !== 'run')
    return [...actions, run(`read the attributes of ${path}`, stat, dangerSubject('file-stat', path))];
  const joined = { ...last, script: lines(sh`set -e`, last.script, stat) };
  const [first = joined, ...others] = actions.with(-1, joined);
  return [first, ...others];
}

/** Parses the lines that `stat` prints in the format `stat STAT_FORMAT`. */
export function printedState(answer: Answer): FileState {
  const [self, target] = linesOf(answer.stdout, 'stat').map((line) => parseStat(line, answer));
  return { self, followed: self?.type === 'link' ? target : self };
}

/** The keys that Ansible adds to every result with a `path` or `dest`, unless the path is missing or a broken symlink. */
export function pathInfo({ self, followed }: FileState): Result {
  if (self === undefined || followed === undefined) return {};
  const { uid, gid, owner, group, sizeBytes: size } = self;
  return { uid, gid, owner, group, mode: resultMode(self.mode), state: stateOf(self), size };
}

/** Ansible's format: `0644`, or `02755` with special bits. */
function resultMode(mode: string): string {
  return mode.startsWith('0') ? mode : `0${mode}`;
}

/** The `diff` of an Ansible result: the values that differ, plus `common` on both sides. */
export function resultDiff(
  common: Result,
  pairs: Readonly<Record<string, readonly [before: unknown, after: unknown]>>,
): { readonly before?: Result; readonly after?: Result } {
  const differing = Object.entries(pairs).filter(([, [before, after]]) => before !== after);
  const side = (index: 0 | 1): Result => ({
    ...common,
    ...Object.fromEntries(differing.map(([name, pair]) => [name, pair[index]])),
  });
  return Object.keys(side(0)).length === 0 ? {} : { before: side(0), after: side(1) };
}

/** Owner, group and mode before and after, for `resultDiff`. */
export function attributePairs(
  before: FileStat | undefined,
  after: FileStat | undefined,
): Readonly<Record<string, readonly [unknown, unknown]>> {
  if (before === undefined || after === undefined) return {};
  const isChowned = before.uid !== after.uid || before.gid !== after.gid;
  const mode = isChowned && before.type !== 'directory' ? modeAfterChown(before.mode) : before.mode;
  return {
    owner: [before.uid, after.uid],
    group: [before.gid, after.gid],
    mode: [resultMode(mode), resultMode(after.mode)],
  };
}
