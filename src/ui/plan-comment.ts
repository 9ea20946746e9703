import { formatPlace } from '../core/errors.ts';
import { groupBy } from '../core/grouping.ts';
import { allHosts } from '../core/host-names.ts';
import { count, indent, nameList } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { ShownProblem } from '../engine/events/event-error.ts';
import { createPalette } from './color.ts';
import { asAdvice, asHtml, asText, bytesOf, fenced, folded, MOST_BYTES, table } from './markdown.ts';
import { type PlanSummary, summarizePlan } from './plan-summary.ts';
import { awaitedText, changeCounts, detailViews, valueText } from './plan-view.ts';
import { sortProblems, withoutRepeats } from './problem-view.ts';

/** The plan of one cluster. */
export interface PlannedCluster {
  readonly name: string;
  readonly events: readonly StampedEvent[];
  /** The error that prevented a plan, if the events contain none. */
  readonly fault?: ShownProblem;
}

export interface CommentOptions {
  /** Distinguishes the comments of several pipelines. */
  readonly label?: string;
  /** Errors that belong to no cluster. */
  readonly errors?: readonly ShownProblem[];
  /** Additional notes, such as clusters that were skipped. */
  readonly remarks?: readonly string[];
}

const plain = createPalette(false);

/** Reserved for the last line, which lists the omitted parts. */
const RESERVED_BYTES = 3000;

/**
 * Plans as a pull request comment in GitHub Markdown: dangers, summary, a table and collapsed diffs. The last line lists any parts
 * that exceed the size limit. The first line is a marker by which a pipeline finds its comment again.
 */
export function planComment(
  clusters: readonly PlannedCluster[],
  { label, errors = [], remarks = [] }: CommentOptions = {},
): string {
  const plans = clusters.map((cluster) => planOf(cluster));
  const isOne = plans.length === 1;
  const page = new Page(`<!-- fleet plan${label === undefined ? '' : ` ${label}`} -->`);
  page.add(`### ${headingOf(plans, errors)}`);
  page.addLines(
    'danger',
    '**Lost or interrupted:**',
    plans.flatMap((plan) =>
      plan.summary.dangers.map(
        ({ text }) => `- ⚠️ ${isOne ? '' : `**${asText(plan.name)}**: `}${asText(text)}`,
      ),
    ),
  );
  page.addLines('error', '**Errors:**', [
    ...problemLines(errors),
    ...plans.flatMap((plan) => problemLines(plan.errors, isOne ? undefined : plan.name)),
  ]);
  page.addLines(
    'warning',
    '**Warnings:**',
    plans.flatMap(({ name, summary }) => problemLines(summary.warnings, isOne ? undefined : name, '❕')),
  );
  page.addLines(
    'remark',
    '',
    remarks.map((remark) => `- ${asText(remark)}`),
  );
  const [only] = plans;
  if (isOne && only !== undefined) {
    page.addLines('sentence', '**What happens:**', workLines(only.summary));
    page.addTable(['Hosts', 'To change', 'Of these, known after apply', 'Unchanged'], hostRows(only.events));
    page.addDetails('Every change', only);
    return page.text;
  }
  const notable = plans.filter(({ state }) => state !== 'nothing to change');
  page.addTable(
    ['Cluster', 'Plan'],
    notable.map(({ name, state }) => [asText(name), asText(state)]),
  );
  const quiet = plans.filter((plan) => !notable.includes(plan)).map(({ name }) => name);
  if (quiet.length > 0) page.addLines('cluster', '', [`Nothing to change: ${asText(nameList(quiet, 100))}.`]);
  for (const plan of notable) page.addDetails(plan.name, plan, workLines(plan.summary).join('\n'));
  return page.text;
}

interface Plan {
  readonly name: string;
  readonly events: readonly StampedEvent[];
  readonly summary: PlanSummary;
  readonly errors: readonly ShownProblem[];
  /** `4 to change on 2 hosts, 10 unchanged` */
  readonly state: string;
}

function planOf({ name, events, fault }: PlannedCluster): Plan {
  const summary = summarizePlan(events);
  const { toChange, undecided } = summary.counts;
  const found = withoutRepeats(summary.errors);
  const errors = found.length === 0 && fault !== undefined ? [fault] : sortProblems(found);
  const isQuiet = toChange + undecided + errors.length === 0;
  const counted = changeCounts(summary.counts, plain);
  const idle = summary.counts.awaited.length === 0 ? 'nothing to change' : awaitedText(summary.counts);
  const state = isQuiet ? idle : toChange + undecided === 0 ? 'failed' : counted;
  return { name, events, summary, errors, state };
}

function headingOf(plans: readonly Plan[], problems: readonly ShownProblem[]): string {
  const [only] = plans;
  const dangers = plans.reduce((sum, { summary }) => sum + summary.dangers.length, 0);
  const warning = dangers === 0 ? '' : `, ⚠️ ${count(dangers, 'danger')}`;
  if (only === undefined) return problems.length === 0 ? 'fleet plan: nothing to plan' : 'fleet plan: failed';
  if (plans.length === 1) return `fleet plan of ${asText(only.name)}: ${asText(only.state)}${warning}`;
  const changed = plans.filter(({ summary: { counts } }) => counts.toChange + counts.undecided > 0).length;
  const failed = plans.filter((plan) => plan.errors.length > 0).length;
  return `fleet plan: ${changed} of ${count(plans.length, 'cluster')} to change${failed === 0 ? '' : `, ${failed} failed`}${warning}`;
}

function problemLines(problems: readonly ShownProblem[], cluster?: string, mark = '❌'): readonly string[] {
  return problems.map(({ code, host, step, message, fix, where }) => {
    const subject = [cluster, host, step].flatMap((part) => (part === undefined ? [] : asText(part)));
    const place = where === undefined ? '' : ` (${asText(formatPlace(where))})`;
    return `- ${mark} **${asText(code)}** ${subject.length === 0 ? '' : `${subject.join(', ')}: `}${asText(message)}${place}${fix === undefined ? '' : `<br>${asAdvice(fix)}`}`;
  });
}

function workLines({ work, remarks }: PlanSummary): readonly string[] {
  return [
    ...work.map(({ text, more, values }) => {
      const sentence = `- ${[text, ...more].map(asText).join(' ')}`;
      const rows = colored(values.map((row) => valueText(row, plain)).join('\n'));
      return rows === '' ? sentence : `${sentence}\n${indent(fenced(rows, 'diff'), '  ')}`;
    }),
    ...remarks.map((remark) => `- ${asText(remark)}`),
  ];
}

/** Hosts with equal counts share a row. */
function hostRows(events: readonly StampedEvent[]): readonly (readonly string[])[] {
  const ends = events.filter((event) => event.kind === 'task-finished');
  const hosts = groupBy(ends, ({ host }) => host).map((hostEnds) => {
    const changes = hostEnds.filter(({ status }) => status === 'would-change' || status === 'changed');
    const later = changes.filter(({ knownAfterApply }) => knownAfterApply === true).length;
    const unchanged = hostEnds.filter(({ status }) => status === 'unchanged').length;
    return { host: hostEnds[0].host, cells: [changes.length, later, unchanged].map(String) };
  });
  return groupBy(hosts, ({ cells }) => cells.join()).map((alike) => [
    asText(allHosts(alike.map(({ host }) => host))),
    ...alike[0].cells,
  ]);
}

/** Builds a comment within the size limit, and lists the omitted parts. */
class Page {
  readonly #parts: string[];
  readonly #leftOut: string[] = [];
  #room = MOST_BYTES - RESERVED_BYTES;

  constructor(mark: string) {
    this.#parts = [mark];
    this.#room -= bytesOf(mark);
  }

  get text(): string {
    if (this.#leftOut.length === 0) return this.#parts.join('\n\n');
    const names = this.#leftOut.map((name) => shortened(name, 80));
    const omissionNote = (most: number): string =>
      `**Left out to fit the comment size limit:** ${asText(nameList(names, most))}.`;
    let most = 20;
    while (most > 1 && bytesOf(omissionNote(most)) > RESERVED_BYTES - 2) most -= 1;
    return [...this.#parts, omissionNote(most)].join('\n\n');
  }

  add(part: string): boolean {
    const bytes = bytesOf(part) + 2;
    if (bytes > this.#room) return false;
    this.#room -= bytes;
    this.#parts.push(part);
    return true;
  }

  /** @param what the noun for lines that are omitted */
  addLines(what: string, heading: string, lines: readonly string[]): void {
    const [fitting, rest] = this.#split(lines, String, bytesOf(heading) + 2);
    const list = fitting.join('\n');
    if (fitting.length > 0) this.add(heading === '' ? list : `${heading}\n\n${list}`);
    if (rest > 0) this.#leftOut.push(count(rest, what));
  }

  addTable(head: readonly string[], rows: readonly (readonly string[])[]): void {
    const [fitting, rest] = this.#split(rows, (row) => table([], [row]), bytesOf(table(head, [])));
    if (fitting.length > 0) this.add(table(head, fitting));
    if (rest > 0) this.#leftOut.push(`${count(rest, 'row')} of the table`);
  }

  /** Adds a collapsed section with the introduction and every change with its diff. */
  addDetails(title: string, { events, name }: Plan, introduction = ''): void {
    if (this.#room < 1000) {
      this.#leftOut.push(`all differences of ${name}`);
      return;
    }
    const changes = detailViews(events, plain).flatMap((view) => view.split('\n\n'));
    const [fitting, rest] = this.#split(changes, colored, bytesOf(title) * 8 + bytesOf(introduction) + 200);
    const content = [
      introduction,
      fitting.length === 0 ? '' : fenced(fitting.map(colored).join('\n\n'), 'diff'),
    ];
    const isAdded =
      content.some((part) => part !== '') &&
      this.add(folded(asHtml(title), content.filter((part) => part !== '').join('\n\n')));
    if (!isAdded && changes.length > 0) this.#leftOut.push(`all differences of ${name}`);
    else
      for (const change of changes.slice(changes.length - rest))
        this.#leftOut.push(change.split('\n')[0]?.trim() ?? '');
  }

  /** The first items for which there is room, and how many are left. */
  #split<Item>(
    items: readonly Item[],
    textOf: (item: Item) => string = String,
    around = 0,
  ): [fitting: readonly Item[], rest: number] {
    let room = this.#room - around - 2;
    const end = items.findIndex((item) => {
      room -= bytesOf(textOf(item)) + 2;
      return room < 0;
    });
    return end < 0 ? [items, 0] : [items.slice(0, end), items.length - end];
  }
}

/** Code hosts colour the lines of a diff by their first character. */
function colored(text: string): string {
  return text.replace(/^( +)([-+!])(?= )/gm, '$2$1');
}

function shortened(text: string, most: number): string {
  return text.length <= most ? text : `${text.slice(0, most)}…`;
}
