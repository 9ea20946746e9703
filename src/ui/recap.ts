import { formatDuration } from '../core/duration-text.ts';
import { groupBy } from '../core/grouping.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { ShownProblem } from '../engine/event-error.ts';
import type { Palette } from './color.ts';
import { dangersView } from './dangers.ts';
import { problemsView } from './problem-view.ts';
import type { StampedEventOf } from './renderer.ts';
import { alignColumns, type Cell } from './table.ts';

type Finished = StampedEventOf<'run-finished'>;
type Counts = Finished['hosts'][string];

/** With more hosts than this, hosts with equal counts share a line. */
const MOST_LINES = 24;

/** The end of a run's output: a line per host, the dangers that were started, every error with its fix, and the result. */
export function recapView(
  event: Finished,
  problems: readonly ShownProblem[],
  palette: Palette,
  dangers: readonly HostDanger[] = [],
): string {
  const table = hostTable(event.hosts, failedHosts(event, problems), palette);
  return [
    ...(table.length === 0 ? [] : [palette.bold('Recap'), ...table.map((line) => `  ${line}`), '']),
    ...(dangers.length === 0 ? [] : [dangersView(dangers, palette), '']),
    ...(problems.length === 0 ? [] : [problemsView(problems, palette), '']),
    verdictLine(event, problems, palette),
  ].join('\n');
}

/** Hosts with a failed step, and hosts that could not be reached. */
function failedHosts(event: Finished, problems: readonly ShownProblem[]): ReadonlySet<string> {
  const isNamed = (name: string): boolean => problems.some(({ host }) => host === name);
  const all = Object.entries(event.hosts).filter(([name, { failed }]) => failed > 0 || isNamed(name));
  return new Set(all.map(([name]) => name));
}

function hostTable(hosts: Finished['hosts'], failed: ReadonlySet<string>, palette: Palette): string[] {
  const rows = Object.entries(hosts).map(([host, counts]) => ({
    name: oneLine(host),
    // A host that was not reached has no failed step, but counts as failed.
    counts: failed.has(host) && counts.failed === 0 ? { ...counts, failed: 1 } : counts,
  }));
  const shown =
    rows.length <= MOST_LINES
      ? rows
      : groupBy(rows, ({ counts }) => countsKey(counts)).map((group) => ({
          name: nameList(
            group.map(({ name }) => name),
            3,
          ),
          counts: group[0].counts,
        }));
  const columns = Object.keys(paints) as (keyof typeof paints)[];
  const used = columns.filter(
    (column) => column === 'unchanged' || column === 'changed' || shown.some((row) => row.counts[column] > 0),
  );
  const cell = (counts: Counts, column: keyof typeof paints): Cell => ({
    text: `${counts[column]} ${column}`,
    paint: counts[column] > 0 ? paints[column] : 'dim',
    align: 'right',
  });
  const table = shown.map(({ name, counts }) => [name, ...used.map((column) => cell(counts, column))]);
  return alignColumns(table, palette);
}

const paints = {
  unchanged: 'green',
  changed: 'yellow',
  skipped: 'cyan',
  failed: 'red',
  ignored: 'red',
} as const satisfies Record<string, keyof Palette>;

function countsKey(counts: Counts): string {
  return (Object.keys(paints) as (keyof typeof paints)[]).map((column) => counts[column]).join();
}

/** The text and colour of the last line for each result. */
const verdicts = {
  unchanged: { say: (hosts) => `Nothing to change on ${hosts}`, paint: 'green' },
  changed: { say: (hosts) => `Done on ${hosts}`, paint: 'green' },
  'would-change': { say: (hosts) => `Planned for ${hosts}; nothing was changed`, paint: 'yellow' },
  failed: { say: () => 'Failed', paint: 'red' },
  interrupted: { say: () => 'Interrupted; run again to continue', paint: 'yellow' },
} as const satisfies Record<Finished['status'], { say: (hosts: string) => string; paint: keyof Palette }>;

/** The last line: the result, the number of changes, and the duration. */
function verdictLine(event: Finished, problems: readonly ShownProblem[], palette: Palette): string {
  const all = Object.values(event.hosts);
  const changed = all.reduce((sum, counts) => sum + counts.changed, 0);
  const failed = failedHosts(event, problems).size;
  // An unreachable host has neither steps nor round trips.
  const reached = all.filter((counts) => Object.values(counts).some((number) => number > 0)).length;
  const leftOut = reached === 0 || failed > 0 || event.status === 'interrupted' ? 0 : all.length - reached;
  const { say, paint } = verdicts[event.status];
  const details = [
    ...(event.status === 'unchanged' || event.status === 'would-change' ? [] : [`${changed} changed`]),
    ...(failed === 0 ? [] : [`${failed} of ${count(all.length, 'host')} failed`]),
    ...(leftOut === 0 ? [] : [`${leftOut} left out`]),
    formatDuration(event.durationMs),
  ];
  return `${palette[paint](palette.bold(say(count(all.length - leftOut, 'host'))))} ${palette.dim(`(${details.join(', ')})`)}`;
}
