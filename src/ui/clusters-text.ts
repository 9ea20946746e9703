import type { ClusterRow } from '../clusters/cluster-row.ts';
import { formatDuration } from '../core/duration-text.ts';
import { count, indent, nameList, oneLine } from '../core/wording.ts';
import type { HostDanger } from '../engine/approval/danger-groups.ts';
import type { ShownProblem } from '../engine/events/event-error.ts';
import type { ClustersTally } from './clusters-tally.ts';
import type { Palette } from './color.ts';
import { dangersView } from './dangers.ts';
import { problemsView, problemView } from './problem-view.ts';
import { definitionLines } from './table.ts';

export interface ClustersOptions {
  /** The fleet command, without its arguments. */
  readonly command: string;
  readonly palette: Palette;
  /** The command changes nothing: `changed` means that something would change. */
  readonly planOnly?: boolean;
  readonly now?: () => number;
}

/**
 * One line with the outcome of a cluster, followed by its dangers and errors.
 * @param errors the errors of its run; if empty, the error of the row is shown
 */
export function clusterEndView(
  row: ClusterRow,
  {
    durationMs,
    errors,
    dangers = [],
  }: {
    readonly durationMs: number;
    readonly errors: readonly ShownProblem[];
    readonly dangers?: readonly HostDanger[] | undefined;
  },
  { palette, planOnly = false }: ClustersOptions,
): string {
  const { bold, dim, red, yellow, green } = palette;
  const words = {
    waiting: dim('not started'),
    working: yellow('not finished'),
    well: green(planOnly ? 'ok' : 'unchanged'),
    changed: yellow(planOnly ? 'something to change' : 'changed'),
    postponed: yellow('postponed'),
    failed: red(bold('FAILED')),
  } as const satisfies Record<ClusterRow['state'], string>;
  const took = durationMs < 100 ? '' : dim(` (${formatDuration(durationMs)})`);
  const reason =
    row.state === 'postponed' && row.fault !== undefined ? `: ${oneLine(row.fault.message)}` : '';
  const begun = dangers.length === 0 ? '' : `\n${indent(dangersView(dangers, palette), '  ')}`;
  const line = `${bold(`${oneLine(row.name)}:`)} ${words[row.state]}${took}${reason}${begun}`;
  if (row.state !== 'failed') return line;
  const all = errors.length > 0 ? errors : row.fault === undefined ? [] : [row.fault];
  return all.length === 0 ? line : `${line}\n${indent(problemsView(all, palette), '  ')}`;
}

/** The final summary: deduplicated warnings, failed clusters by error code, the outcome and the next step. */
export function clustersRecap(tally: ClustersTally, durationMs: number, options: ClustersOptions): string {
  const { palette } = options;
  const warnings = [...tally.warnings.values()].map(({ example, first, clusters }) => {
    const where =
      clusters === 1 ? oneLine(first) : `${count(clusters, 'cluster')}, such as ${oneLine(first)}`;
    return problemView(
      { ...example, host: [where, example.host].filter(Boolean).join(', ') },
      palette,
      'warning',
    );
  });
  // A table follows a plan and names its clusters.
  const left =
    options.planOnly === true
      ? []
      : [
          ...byCode('Postponed clusters', tally.postponed, palette),
          ...byCode('Failed clusters', tally.failed, palette),
        ];
  return [
    ...(warnings.length + left.length > 0 ? [''] : []),
    ...warnings,
    ...left,
    verdictLine(tally, durationMs, options),
    ...nextLine(tally, options),
  ].join('\n');
}

/** A title, and a line for each code with the names of its clusters. */
function byCode(
  title: string,
  codes: ReadonlyMap<string, readonly string[]>,
  palette: Palette,
): readonly string[] {
  if (codes.size === 0) return [];
  const rows = [...codes].map(
    ([code, names]) => [oneLine(code) || 'unknown', nameList(names.map(oneLine))] as const,
  );
  return [palette.bold(title), ...definitionLines(rows, palette).map((line) => `  ${line}`)];
}

function verdictLine(
  tally: ClustersTally,
  durationMs: number,
  { palette, planOnly }: ClustersOptions,
): string {
  const { bold, dim, green, red, yellow } = palette;
  const all = count(tally.all, 'cluster');
  const headline = {
    done: green(bold(planOnly === true ? `Checked ${all}` : `Done with ${all}`)),
    failed: red(bold(`${tally.count('failed')} of ${all} failed`)),
    stopped: red(bold(tally.rule === undefined ? 'Stopped' : `Stopped because ${oneLine(tally.rule)}`)),
    interrupted: yellow(bold('Interrupted')),
  }[tally.verdict];
  const amounts = [
    [tally.count('changed'), planOnly === true ? 'to change' : 'changed'],
    [tally.count('well'), planOnly === true ? 'ok' : 'unchanged'],
    [tally.count('postponed'), 'postponed'],
    [tally.verdict === 'failed' ? 0 : tally.count('failed'), 'failed'],
    [tally.left, tally.isInterrupted ? 'not finished' : 'not started'],
  ] as const;
  const details = amounts.filter(([amount]) => amount > 0).map(([amount, word]) => `${amount} ${word}`);
  return `${headline} ${dim(`(${[...details, formatDuration(durationMs)].join(', ')})`)}`;
}

/** The hint to resume. Omitted after a plan, or if all clusters are done. */
function nextLine(tally: ClustersTally, { palette, planOnly }: ClustersOptions): readonly string[] {
  if (planOnly === true || tally.unfinished === 0) return [];
  return [
    `  ${palette.green('next:')} run the same command again to continue (${count(tally.unfinished, 'cluster')} left)`,
  ];
}

/** `paused after wave 1 of 3: continues at 14:05, in 12m 30s` */
export function pauseLine(after: string, until: Date | undefined, now: number): string {
  const resumption =
    until === undefined
      ? 'waiting for confirmation'
      : `continues at ${clockTime(until, now)}, in ${formatDuration(until.getTime() - now)}`;
  return `paused after ${oneLine(after)}: ${resumption}`;
}

/** Local time, with the date unless it is today. */
function clockTime(time: Date, now: number): string {
  const two = (value: number): string => String(value).padStart(2, '0');
  const clock = `${two(time.getHours())}:${two(time.getMinutes())}`;
  if (time.toDateString() === new Date(now).toDateString()) return clock;
  return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())} ${clock}`;
}
