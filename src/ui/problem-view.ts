import { formatPlace, type Place } from '../core/errors.ts';
import { groupBy } from '../core/grouping.ts';
import { visible } from '../core/terminal-text.ts';
import { indent, nameList, oneLine } from '../core/wording.ts';
import type { ShownProblem } from '../engine/event-error.ts';
import type { Palette } from './color.ts';

/** One error with its place and its fix. @param places all places of an error that occurs several times */
export function problemView(
  problem: ShownProblem,
  palette: Palette,
  mark = 'error',
  places = problem.where === undefined ? [] : [problem.where],
): string {
  const paint = mark === 'error' ? palette.red : palette.yellow;
  const [first = '', ...more] = visible(problem.message).trimEnd().split('\n');
  const subject = [problem.host, problem.step].filter((part) => part !== undefined).map(oneLine);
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
  const distinct = sharedByHosts(sortProblems(withoutRepeats(problems)));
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
  return groupBy(problems, ({ host, ...rest }) =>
    JSON.stringify([host === undefined, rest.code, rest.message, rest.fix, rest.step, rest.where]),
  ).map(([first, ...more]) => {
    const names = [first, ...more].flatMap(({ host }) => host ?? []);
    return names.length < 2 ? first : { ...first, host: nameList(names) };
  });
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
