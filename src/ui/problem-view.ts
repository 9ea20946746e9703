import { formatPlace, type Place } from '../core/errors.ts';
import { escapeRegExp } from '../core/glob.ts';
import { groupBy } from '../core/grouping.ts';
import { visible } from '../core/terminal-text.ts';
import { indent, nameList, oneLine } from '../core/wording.ts';
import type { ShownProblem } from '../engine/events/event-error.ts';
import type { Palette } from './color.ts';

/** Names of the task in playbooks/k3s.yml that passes on the error of another task. Old journals have the second. */
const reportingTasks: readonly string[] = ['Report the failure', 'The change has failed'];

/** Whether the error is that of another task, which the engine has counted as rescued. */
export function isPassedOn({ step: task }: ShownProblem): boolean {
  return reportingTasks.includes(task ?? '');
}

/** One error with its place and its fix. @param places all places of an error that occurs several times */
export function problemView(
  problem: ShownProblem,
  palette: Palette,
  mark = 'error',
  places = problem.where === undefined ? [] : [problem.where],
): string {
  const paint = mark === 'error' ? palette.red : palette.yellow;
  const [first = '', ...more] = visible(problem.message).trimEnd().split('\n');
  const step = isPassedOn(problem) ? undefined : problem.step;
  const subject = [problem.host, step].filter((part) => part !== undefined).map(oneLine);
  const head = [
    paint(palette.bold(mark)) + paint(`[${oneLine(problem.code)}]`),
    ...(subject.length === 0 ? [] : [palette.bold(`${subject.join(', ')}:`)]),
    first,
  ].join(' ');
  return [
    head,
    ...(more.length === 0 ? [] : [indent(more.join('\n'), '    ')]),
    ...places.map((place) => `  at: ${palette.cyan(oneLine(formatPlace(nearby(place))))}`),
    ...(problem.fix === undefined ? [] : [fixLines(problem.fix, palette)]),
  ].join('\n');
}

/** Several errors without repetitions, sorted by file and line, then by host. An error in several places is shown once, with all of them. */
export function problemsView(problems: readonly ShownProblem[], palette: Palette, mark = 'error'): string {
  const distinct = sharedByHosts(
    sortProblems(withoutRepeats(problems).filter((one) => !isConsequence(one, problems))),
  );
  return groupBy(distinct, ({ code, host, step, message, fix }) =>
    JSON.stringify([code, host, step, message, fix]),
  )
    .map((same) =>
      problemView(
        same[0],
        palette,
        mark,
        same.flatMap(({ where }) => where ?? []),
      ),
    )
    .join('\n');
}

/** Whether an error only says that the rollout stopped because of a host whose own error is among `all`. */
export function isConsequence({ code, host }: ShownProblem, all: readonly ShownProblem[]): boolean {
  return code === 'TOO_MANY_UNAVAILABLE' && all.some((other) => other.code !== code && other.host === host);
}

export function sortProblems(problems: readonly ShownProblem[]): ShownProblem[] {
  return [...problems].sort(
    (a, b) =>
      compare(a.where?.file, b.where?.file) ||
      (a.where?.line ?? 0) - (b.where?.line ?? 0) ||
      (a.where?.column ?? 0) - (b.where?.column ?? 0) ||
      compare(a.host, b.host) ||
      compare(a.code, b.code),
  );
}

/** A failed task and its failed host report the same error. Keeps the one that names the step. */
export function withoutRepeats(problems: readonly ShownProblem[]): ShownProblem[] {
  const distinct = new Map<string, ShownProblem>();
  for (const problem of problems) {
    const { code, host, message, where } = problem;
    // An error of a file has no host, and counts once for each place.
    const key = JSON.stringify([code, host, message, host === undefined ? where : undefined]);
    const known = distinct.get(key);
    if (known === undefined || (known.step === undefined && problem.step !== undefined))
      distinct.set(key, problem);
  }
  return [...distinct.values()];
}

/** Merges equal errors of several hosts into one that names them all. */
function sharedByHosts(problems: readonly ShownProblem[]): ShownProblem[] {
  const keyOf = ({ host, code, fix, step, where }: ShownProblem, message: string): string =>
    JSON.stringify([host === undefined, code, message, fix, step, where]);
  const equal = groupBy(problems, (one) => keyOf(one, one.message));
  // Errors that differ only in the name of their own host are equal too.
  return groupBy(equal, ([one, other]) =>
    keyOf(one, other === undefined ? withHostAs(one, '\0') : one.message),
  ).map((groups) => {
    const [[first]] = groups;
    const names = groups.flat().flatMap(({ host }) => host ?? []);
    if (names.length < 2) return first;
    const host = nameList(names);
    return { ...first, host, message: groups.length > 1 ? withHostAs(first, host) : first.message };
  });
}

function withHostAs({ host, message }: ShownProblem, text: string): string {
  if (host === undefined) return message;
  return message.replace(new RegExp(`(?<=^|\\s)${escapeRegExp(host)}(?=[:,;]?(?:\\s|$))`, 'g'), () => text);
}

/** Makes a path inside the current directory relative. */
function nearby(place: Place): Place {
  const folder = `${process.cwd()}/`;
  return place.file.startsWith(folder) ? { ...place, file: place.file.slice(folder.length) } : place;
}

function fixLines(fix: string, palette: Palette): string {
  const [first = '', ...more] = visible(fix).trimEnd().split('\n');
  return [`  ${palette.green('fix:')} ${first}`, ...more.map((line) => `       ${line}`)].join('\n');
}

/** `undefined` comes last. */
function compare(a: string | undefined, b: string | undefined): number {
  if (a === b) return 0;
  if (a === undefined) return 1;
  if (b === undefined) return -1;
  return a.localeCompare(b, 'en', { numeric: true });
}
