import type { StampedEvent } from '../engine/event.ts';
import type { Palette } from './color.ts';
import { dangerLines } from './dangers.ts';
import { type PlanLine, type PlanSummary, summarizePlan, versionLines } from './plan-summary.ts';
import { countsText, detailViews, problemsBesideDetails, valueText } from './plan-view.ts';
import { problemsView } from './problem-view.ts';

interface PlanDisplay {
  readonly diff: boolean;
  /** The command has already changed something, as an upgrade that plans again. */
  readonly followsChanges?: boolean;
}

/** The summary of a plan; with `diff`, preceded by every change with its diff. */
export function planText(
  events: readonly StampedEvent[],
  { diff, followsChanges = false }: PlanDisplay,
  palette: Palette,
): string {
  const summary = summarizePlan(events);
  if (!diff) return summaryText(summary, palette, followsChanges, '--diff shows each.');
  const work = summary.work.map((line) => ({ ...line, values: [] }));
  const short = summaryText(
    { ...summary, work, errors: problemsBesideDetails(events) },
    palette,
    followsChanges,
  );
  return [...detailViews(events, palette), short].join('\n\n');
}

/** The plan of one of many clusters: only its dangers, version changes and changed values; empty without any. */
export function briefPlanText(events: readonly StampedEvent[], palette: Palette): string {
  const { dangers, work } = summarizePlan(events);
  const withValues = work.filter(({ values }) => values.length > 0);
  return [dangerLines(dangers, palette), ...versionLines(events), ...workLines(withValues, palette)]
    .filter((line) => line !== '')
    .join('\n');
}

/**
 * A short plan for the terminal: dangers first.
 * @param hint how to see more, if there is more to see
 */
function summaryText(summary: PlanSummary, palette: Palette, followsChanges: boolean, hint = ''): string {
  const { dangers, work, remarks, errors, counts } = summary;
  const isEmpty = counts.toChange + counts.undecided === 0;
  const paragraphs = [
    dangerLines(dangers, palette),
    [...workLines(work, palette), ...remarks].join('\n'),
    errors.length === 0 ? '' : problemsView(errors, palette),
    isEmpty || counts.failed === 0 ? '' : 'The plan is incomplete: it lacks the tasks that follow an error.',
    `${countsText(counts, palette, followsChanges)}${isEmpty || hint === '' ? '' : ` ${palette.dim(hint)}`}`,
  ];
  return paragraphs.filter((paragraph) => paragraph !== '').join('\n\n');
}

function workLines(work: readonly PlanLine[], palette: Palette): readonly string[] {
  return work.flatMap(({ text, more, values }) => [
    text,
    ...[...more, ...values.map((row) => valueText(row, palette))].map((one) => `  ${one}`),
  ]);
}
