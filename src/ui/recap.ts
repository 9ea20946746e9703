import { formatDuration } from '../core/duration-text.ts';
import { groupBy } from '../core/grouping.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { ShownProblem } from '../engine/events/event-error.ts';
import type { Palette } from './color.ts';
import { dangersView } from './dangers.ts';
import { isConsequence, isPassedOn, problemsView } from './problem-view.ts';
import type { StampedEventOf } from './renderer.ts';
import { alignColumns, type Cell } from './table.ts';

type Finished = StampedEventOf<'run-finished'>;
type Counts = Finished['hosts'][string] & { readonly interrupted: number };

/** With more hosts than this, hosts with equal counts share a line. */
const MOST_LINES = 24;

/** The end of a run's output: a line per host, the dangers that were started, every error with its fix, and the result. */
export function recapView(
  event: Finished,
  reported: readonly ShownProblem[],
  palette: Palette,
  dangers: readonly HostDanger[] = [],
): string {
  const problems = reported.filter(({ code }) => code !== 'INTERRUPTED');
  const hosts = countsByHost(event, reported);
  const table = hostTable(hosts, palette);
  const verdict = verdictLine(event, hosts, palette);
  if (problems.length === 0 && (event.status === 'changed' || event.status === 'unchanged')) {
    // The last lines of `up` name the new cluster.
    const others = dangers.filter(({ kind }) => kind !== 'creates');
    return [
      ...table.map((line, index) => `${index === 0 ? palette.bold('Recap') : '     '}  ${line}`),
      ...(others.length === 0 ? [] : [dangersView(others, palette)]),
      verdict,
    ].join('\n');
  }
  const hasStopped = problems.some((one) => isConsequence(one, problems));
  return [
    ...(table.length === 0 ? [] : [palette.bold('Recap'), ...table.map((line) => `  ${line}`), '']),
    ...(dangers.length === 0 ? [] : [dangersView(dangers, palette), '']),
    ...(problems.length === 0 ? [] : [problemsView(problems, palette), '']),
    ...(hasStopped ? ['The rollout stopped there, and k3s on the remaining nodes was not changed.'] : []),
    verdict,
  ].join('\n');
}

/** The events count a task that Ctrl-C stopped as failed, and a host that was not reached has no failed task. */
function countsByHost(event: Finished, problems: readonly ShownProblem[]): ReadonlyMap<string, Counts> {
  const hostsWith = (isInterrupt: boolean): ReadonlySet<string | undefined> =>
    new Set(problems.filter(({ code }) => (code === 'INTERRUPTED') === isInterrupt).map(({ host }) => host));
  const [interrupted, failed] = [hostsWith(true), hostsWith(false)];
  const passedOn = new Set(problems.filter(isPassedOn).map(({ host }) => host));
  return new Map(
    Object.entries(event.hosts).map(([host, counts]) => [
      host,
      failed.has(host)
        ? {
            ...counts,
            failed: Math.max(1, counts.failed),
            ignored: Math.max(0, counts.ignored - Number(passedOn.has(host))),
            interrupted: 0,
          }
        : { ...counts, ...(interrupted.has(host) ? { failed: 0, interrupted: 1 } : { interrupted: 0 }) },
    ]),
  );
}

function hostTable(hosts: ReadonlyMap<string, Counts>, palette: Palette): string[] {
  const rows = [...hosts].map(([host, counts]) => ({ name: oneLine(host), counts }));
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
  interrupted: 'yellow',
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
function verdictLine(event: Finished, hosts: ReadonlyMap<string, Counts>, palette: Palette): string {
  const all = Object.values(event.hosts);
  const changed = all.reduce((sum, counts) => sum + counts.changed, 0);
  const failed = [...hosts.values()].filter((counts) => counts.failed > 0).length;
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
