import type { StampedEvent } from '../engine/event.ts';
import type { Palette } from './color.ts';
import { dangerLines } from './dangers.ts';
import { type PlanSummary, summarizePlan, versionLines } from './plan-summary.ts';
import { countsText, detailViews, problemsBesideDetails, valueText } from './plan-view.ts';
import { problemsView } from './problem-view.ts';

/** The summary of a plan; with `diff`, preceded by every change with its diff. */
export function planText(
  events: readonly StampedEvent[],
  { diff }: { readonly diff: boolean },
  palette: Palette,
): string {
  const summary = summarizePlan(events);
  if (!diff) return summaryText(summary, palette, '--diff shows each.');
  const work = summary.work.map((line) => ({ ...line, values: [] }));
  const short = summaryText({ ...summary, work, errors: problemsBesideDetails(events) }, palette);
  return [...detailViews(events, palette), short].join('\n\n');
}

/** The plan of one of many clusters: only its dangers and version changes; empty without any. */
export function briefPlanText(events: readonly StampedEvent[], palette: Palette): string {
  return [dangerLines(summarizePlan(events).dangers, palette), ...versionLines(events)]
    .filter((line) => line !== '')
    .join('\n');
}

/**
 * A short plan for the terminal: dangers first.
 * @param hint how to see more, if there is more to see
 */
function summaryText(summary: PlanSummary, palette: Palette, hint = ''): string {
  const { dangers, work, remarks, errors, counts } = summary;
  const isEmpty = counts.toChange + counts.undecided === 0;
  const paragraphs = [
    dangerLines(dangers, palette),
    [
      ...work.flatMap(({ text, more, values }) => [
        text,
        ...[...more, ...values.map((row) => valueText(row, palette))].map((one) => `  ${one}`),
      ]),
      ...remarks,
    ].join('\n'),
    errors.length === 0 ? '' : problemsView(errors, palette),
    isEmpty || counts.failed === 0 ? '' : 'The plan is incomplete: it lacks the tasks that follow an error.',
    `${countsText(counts, palette)}${isEmpty || hint === '' ? '' : ` ${palette.dim(hint)}`}`,
  ];
  return paragraphs.filter((paragraph) => paragraph !== '').join('\n\n');
}
