import { groupBy } from '../core/grouping.ts';
import { hostsInWords } from '../core/host-names.ts';
import { capitalized, count, indent, nameList, oneLine, taskTitle } from '../core/wording.ts';
import { refused } from '../engine/error-codes.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { ShownProblem } from '../engine/events/event-error.ts';
import { hasWork, type PlanCounts } from '../engine/events/plan-counts.ts';
import type { Palette } from './color.ts';
import { type DiffMark, diffMark, diffView } from './diff-view.ts';
import { problemView } from './problem-view.ts';
import type { StampedEventOf } from './renderer.ts';
import type { ValueRow } from './value-groups.ts';
import { valueLines } from './value-lines.ts';
import { wavesView } from './waves-view.ts';

type TaskEnd = StampedEventOf<'task-finished'>;

/** The errors that `detailViews` does not show, because they belong to no task. */
export function problemsBesideDetails(events: readonly StampedEvent[]): readonly ShownProblem[] {
  const ends = events.filter((event) => event.kind === 'task-finished');
  return events
    .filter((event) => event.kind === 'host-failed' || event.kind === 'run-failed')
    .filter(({ error }) => !ends.some((end) => end.status === 'failed' && isSameProblem(end.error, error)))
    .map(({ error }) => error);
}

/**
 * The order of the hosts, then the changes of each play with reason, diff and actions. Hosts with equal changes are grouped.
 */
export function detailViews(events: readonly StampedEvent[], palette: Palette): readonly string[] {
  const ends = withoutRepeatedFailures(events.filter((event) => event.kind === 'task-finished'));
  const waves = events.findLast((event) => event.kind === 'waves-planned');
  const plays = groupBy(
    ends.filter(({ status }) => status === 'would-change' || status === 'changed' || status === 'failed'),
    ({ play }) => play,
  ).map((group) => playView(group, palette));
  return [...(waves === undefined ? [] : [wavesView(waves, palette)]), ...plays];
}

/** `Plan: 9 to change on 3 hosts (2 known after apply), 45 unchanged.` The first number is the one that the run reports. */
export function countsText(counts: PlanCounts, palette: Palette, followsChanges: boolean): string {
  if (counts.toChange + counts.undecided > 0)
    return `${palette.bold('Plan:')} ${changeCounts(counts, palette)}.`;
  if (hasWork(counts))
    return `${palette.bold('Plan:')} ${palette.yellow(awaitedText(counts))}. See fleet status.`;
  return counts.failed === 0
    ? `${palette.green(palette.bold('Nothing to change.'))} ${palette.dim(`${counts.unchanged} checked.`)}`
    : `${palette.red(palette.bold('Planning failed:'))} there is no plan, and nothing ${followsChanges ? 'more ' : ''}was changed.`;
}

/** For a plan without changes. */
export function awaitedText({ awaited }: PlanCounts): string {
  return `only wait for ${nameList([...new Set(awaited)])} to become ready`;
}

/** `+ disable: traefik`, indented by its depth. */
export function valueText({ depth, mark, text }: ValueRow, palette: Palette): string {
  return `${'  '.repeat(depth)}${mark === undefined ? text : `${paintMark(mark, palette)} ${text}`}`.trimEnd();
}

export function changeCounts(counts: PlanCounts, palette: Palette): string {
  const failed = counts.failed === 0 ? '' : `, ${palette.red(`${counts.failed} failed`)}`;
  const undecided = counts.undecided === 0 ? '' : ` (${counts.undecided} known after apply)`;
  return (
    `${palette.yellow(`${counts.toChange + counts.undecided} to change`)} on ` +
    `${count(counts.hostsToChange, 'host')}${undecided}, ${counts.unchanged} unchanged${failed}`
  );
}

/** Leaves out a failure that a rescue repeats. */
function withoutRepeatedFailures(ends: readonly TaskEnd[]): readonly TaskEnd[] {
  const reported = new Set<string>();
  return ends.filter(({ status, host, error }) => {
    if (status !== 'failed' || error === undefined) return true;
    const key = JSON.stringify([host, error.code, error.message]);
    return !reported.has(key) && reported.add(key);
  });
}

function playView(ends: readonly [TaskEnd, ...TaskEnd[]], palette: Palette): string {
  // Grouped by task first, so that the order does not depend on which host was decided first.
  const groups = groupBy(ends, taskTitle).flatMap((ofTask) => groupBy(ofTask, changeKey));
  const hosts = [...new Set(ends.map(({ host }) => host))].map(oneLine);
  return [
    `${palette.bold(oneLine(ends[0].play))} ${palette.dim(`(${nameList(hosts)})`)}`,
    ...groups.map((group) => changeView(group, palette)),
  ].join('\n\n');
}

/** Hosts with an equal key are shown as one group. */
function changeKey(end: TaskEnd): string {
  const { task, item, because, diff, actions, knownAfterApply, status, error } = end;
  const values = [diff, valuesBesideDiff(end).map(({ subject: _subject, ...sides }) => sides)];
  return JSON.stringify([task, item, because, values, actions, knownAfterApply, status, error?.message]);
}

/** The values of the short plan that the task's diff does not have. */
function valuesBesideDiff({ shortDiff = [], diff = [] }: TaskEnd): NonNullable<TaskEnd['shortDiff']> {
  return shortDiff.filter(({ subject }) => !diff.some((one) => one.subject === subject));
}

/** With more hosts, a change names them as ranges. */
const MAX_HOST_NAMES = 6;

function changeView(group: readonly [TaskEnd, ...TaskEnd[]], palette: Palette): string {
  const [first] = group;
  const mark = markOf(first);
  const names = group.map(({ host }) => oneLine(host));
  const where = names.length <= MAX_HOST_NAMES ? names.join(', ') : hostsInWords(names);
  const head = `${paintMark(mark, palette)} ${palette.bold(headingOf(first))}  ${palette.cyan(where)}`;
  if (first.status === 'failed') {
    const problem = first.error ?? { code: refused.code, message: first.because };
    // The heading already names all hosts of the group; the error names only one.
    const { host: _host, step: _step, ...shared } = problem;
    return indent([head, indent(problemView(shared, palette), '    ')].join('\n'), '  ');
  }
  const steps = first.actions ?? [];
  return indent(
    [
      head,
      `    ${oneLine(first.because)}${first.knownAfterApply === true ? palette.dim(' (known after apply)') : ''}`,
      ...(first.diff ?? []).map((diff) => indent(diffView(diff, palette), '    ')),
      ...valuesBesideDiff(first)
        .flatMap(valueLines)
        .map((line) => valueText({ ...line, depth: 2 }, palette)),
      ...(first.localFiles === undefined
        ? []
        : [palette.dim(`    on the control node: ${first.localFiles.map(oneLine).join(', ')}`)]),
      ...(steps.length === 0 ? [] : [palette.dim(`    does: ${steps.map(oneLine).join('; ')}`)]),
    ].join('\n'),
    '  ',
  );
}

function headingOf(end: TaskEnd): string {
  const { summary, item } = end;
  return taskTitle(summary === undefined ? end : { task: capitalized(summary.imperative), item });
}

function markOf(end: TaskEnd): DiffMark | '!' {
  if (end.status === 'failed') return '!';
  const marks = new Set((end.diff ?? []).map(diffMark));
  const [only] = marks;
  return marks.size === 1 && only !== undefined ? only : '~';
}

function paintMark(mark: DiffMark | '!', palette: Palette): string {
  const paints = { '+': palette.green, '-': palette.red, '~': palette.yellow, '!': palette.red };
  return palette.bold(paints[mark](mark));
}

function isSameProblem(a: TaskEnd['error'], b: NonNullable<TaskEnd['error']>): boolean {
  return a !== undefined && a.code === b.code && a.message === b.message && a.host === b.host;
}
