import { formatDuration } from '../core/duration-text.ts';
import { formatPlace } from '../core/errors.ts';
import { groupBy } from '../core/grouping.ts';
import { kept } from '../core/once-per.ts';
import { visible } from '../core/terminal-text.ts';
import { count, nameList, taskTitle } from '../core/wording.ts';
import type { StampedEvent, TaskStatus } from '../engine/event.ts';
import { problemIn } from '../engine/events/event-error.ts';
import { clusterInRunId } from '../engine/events/run-id.ts';
import { createPalette } from './color.ts';
import { diffView } from './diff-view.ts';
import { htmlStyle } from './html-style.ts';
import { isConsequence, sortProblems } from './problem-view.ts';
import { type StampedEventOf, taskKey } from './renderer.ts';

type TaskEnd = StampedEventOf<'task-finished'>;

const plain = createPalette(false);

/** The last run of a journal, which may begin with the confirmed plan. */
interface Run {
  readonly started: StampedEventOf<'run-started'> | undefined;
  readonly finished: StampedEventOf<'run-finished'> | undefined;
  readonly events: readonly StampedEvent[];
  readonly status: string;
}

function lastRun(journal: readonly StampedEvent[]): Run {
  const started = journal.findLast((event) => event.kind === 'run-started');
  const events = journal.slice(started === undefined ? 0 : journal.indexOf(started));
  const finished = events.findLast((event) => event.kind === 'run-finished');
  return { started, finished, events, status: finished?.status ?? 'broken off' };
}

/** The statuses of runs, the most urgent first. */
const urgency = ['failed', 'broken off', 'interrupted', 'changed', 'would-change', 'unchanged'];

/**
 * The journals of one command as a self-contained page. Each run has its result, its errors, a timeline for each host, and every
 * change with its diff. Several runs are folded, the failed ones first and open.
 */
export function htmlReport(...journals: readonly (readonly StampedEvent[])[]): string {
  const runs = journals
    .map(lastRun)
    .toSorted((a, b) => urgency.indexOf(a.status) - urgency.indexOf(b.status));
  const [worst = lastRun([])] = runs;
  const command = `fleet ${worst.started?.command ?? 'run'}${runs.length > 1 ? ' --all' : ''}`;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${escapeHtml(`${command}: ${worst.status}`)}</title>
<style>${htmlStyle}</style>
<main>
<h1>${escapeHtml(command)} ${badge(worst)}</h1>
${runs.length > 1 ? foldedRuns(runs) : runSections(worst)}
</main>
</html>
`;
}

function badge({ status }: Run): string {
  return `<span class="badge ${escapeHtml(status)}">${escapeHtml(status)}</span>`;
}

function foldedRuns(runs: readonly Run[]): string {
  const clusterOf = ({ started }: Run): string => clusterInRunId(started?.run ?? '') ?? '';
  const folded = runs.map(
    (run) =>
      `<details${run.status === 'failed' ? ' open' : ''}><summary><b>${escapeHtml(clusterOf(run))}</b> ${badge(run)}</summary>
${runSections(run)}
</details>`,
  );
  const clusters = count(new Set(runs.map(clusterOf)).size, 'cluster');
  return [`<header><p>${clusters}</p></header>`, ...folded].join('\n');
}

function runSections({ started, finished, events }: Run): string {
  const ends = events.filter((event) => event.kind === 'task-finished');
  return `<header>
<p>${headline(started, finished, events)}</p>
${tiles(ends)}
</header>
${problemsSection(events)}
${timelineSection(events)}
${changesSection(ends)}
${recapSection(finished)}`;
}

/** Every string from outside this file must go through this function. */
function escapeHtml(text: string): string {
  return visible(text)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
    .replaceAll("'", '&#39;');
}

function headline(
  started: StampedEventOf<'run-started'> | undefined,
  finished: StampedEventOf<'run-finished'> | undefined,
  events: readonly StampedEvent[],
): string {
  const at = events[0]?.at ?? '';
  const parts = [
    `${at.slice(0, 10)} ${at.slice(11, 19)} UTC`,
    ...(finished === undefined ? [] : [formatDuration(finished.durationMs)]),
    ...(started === undefined ? [] : [count(started.hosts, 'host'), started.sources.join(', '), started.run]),
  ];
  return parts.map(escapeHtml).join(' · ');
}

function tiles(ends: readonly TaskEnd[]): string {
  const amount = (...statuses: TaskStatus[]): number =>
    ends.filter(({ status }) => statuses.includes(status)).length;
  const all = [
    ['changed', amount('changed', 'would-change')],
    ['unchanged', amount('unchanged')],
    ['skipped', amount('skipped')],
    ['failed', amount('failed', 'failed-ignored')],
  ] as const;
  return `<ul class="tiles">${all
    .map(([name, value]) => `<li class="${value === 0 ? 'none' : name}"><b>${value}</b> ${name}</li>`)
    .join('')}</ul>`;
}

function problemsSection(events: readonly StampedEvent[]): string {
  // A failed task also fails its host, which reports the same error.
  const problems = events.flatMap((event) =>
    event.kind === 'task-finished' ? [] : (problemIn(event) ?? []),
  );
  if (problems.length === 0) return '';
  const items = sortProblems(problems.filter((one) => !isConsequence(one, problems))).map((problem) => {
    const subject = [problem.host, problem.step].filter((part) => part !== undefined).map(escapeHtml);
    const where =
      problem.where === undefined ? '' : `<p class="where">${escapeHtml(formatPlace(problem.where))}</p>`;
    const fix = problem.fix === undefined ? '' : `<p class="fix">${escapeHtml(problem.fix)}</p>`;
    return `<li><h3>${subject.join(', ')} <code>${escapeHtml(problem.code)}</code></h3><p>${escapeHtml(problem.message)}</p>${where}${fix}</li>`;
  });
  return `<section class="faults"><h2>What failed</h2><ul>${items.join('')}</ul></section>`;
}

interface Bar {
  readonly from: number;
  readonly to: number;
  readonly kind: string;
  readonly text: string;
}

function timelineSection(events: readonly StampedEvent[]): string {
  const times = events.map(({ at }) => Date.parse(at));
  const start = times[0] ?? 0;
  const end = Math.max(start + 1, times.at(-1) ?? start);
  const bars = new Map<string, Bar[]>();
  const add = (host: string, bar: Bar): void => {
    kept(bars, host, () => []).push(bar);
  };
  // The tasks of one batch report their ends together, but run one after the other.
  const starts = new Map<string, number>();
  for (const event of events) {
    const at = Date.parse(event.at);
    if (event.kind === 'task-started') kept(starts, taskKey(event), () => at);
    if (event.kind === 'host-connected') {
      add(event.host, { from: at - event.durationMs, to: at, kind: 'connect', text: 'connecting' });
    }
    if (event.kind !== 'task-finished') continue;
    const { status, durationMs } = event;
    const from = Math.min(starts.get(taskKey(event)) ?? at, at - durationMs);
    starts.delete(taskKey(event));
    // Tasks that took no time and changed nothing are left out.
    if (status === 'skipped' || (status === 'unchanged' && durationMs < 1)) continue;
    add(event.host, { from, to: from + durationMs, kind: status, text: taskTitle(event) });
  }
  if (bars.size === 0) return '';
  const percent = (ms: number): string => `${((100 * ms) / (end - start)).toFixed(3)}%`;
  const rows = [...bars].map(([host, row]) => {
    const spans = row.map(({ from, to, kind, text }) => {
      const left = Math.max(0, from - start);
      const label = escapeHtml(`${text}: ${kind}, ${formatDuration(to - from)}, at ${formatDuration(left)}`);
      return `<i class="${kind}" style="left:${percent(left)};width:${percent(Math.max(0, to - start - left))}" title="${label}"></i>`;
    });
    return `<tr><th>${escapeHtml(host)}</th><td><div>${spans.join('')}</div></td></tr>`;
  });
  const plays = playSpans(events, end).map(
    ({ name, from, to }) =>
      `<i style="left:${percent(from - start)};width:${percent(to - from)}" title="${escapeHtml(`${name}, ${formatDuration(to - from)}`)}">${escapeHtml(name)}</i>`,
  );
  const ticks = [0, 0.25, 0.5, 0.75, 1].map(
    (share) => `<span style="left:${share * 100}%">${formatDuration(share * (end - start))}</span>`,
  );
  return `<section><h2>Timeline</h2><table class="timeline">
<tr class="plays"><th></th><td><div>${plays.join('')}</div></td></tr>
${rows.join('\n')}
<tr class="ticks"><th></th><td><div>${ticks.join('')}</div></td></tr>
</table></section>`;
}

function playSpans(
  events: readonly StampedEvent[],
  end: number,
): { name: string; from: number; to: number }[] {
  const starts = events.filter((event) => event.kind === 'play-started');
  return starts.map((event, index) => {
    const next = starts[index + 1];
    return {
      name: event.play,
      from: Date.parse(event.at),
      to: next === undefined ? end : Date.parse(next.at),
    };
  });
}

function changesSection(ends: readonly TaskEnd[]): string {
  const notable = ends.filter(({ status }) => status !== 'unchanged' && status !== 'skipped');
  if (notable.length === 0) return '<section><h2>Changes</h2><p>Nothing had to be changed.</p></section>';
  const plays = groupBy(notable, ({ play }) => play).map((ofPlay) => {
    const changes = groupBy(ofPlay, (end) =>
      JSON.stringify([end.task, end.item, end.status, end.because, end.diff, end.actions, end.output]),
    ).map((group) => changeItem(group));
    return `<h3>${escapeHtml(ofPlay[0].play)}</h3>${changes.join('\n')}`;
  });
  return `<section class="changes"><h2>Changes</h2>${plays.join('\n')}</section>`;
}

function changeItem(group: readonly [TaskEnd, ...TaskEnd[]]): string {
  const [first] = group;
  const longest = Math.max(...group.map(({ durationMs }) => durationMs));
  const summary = [
    `<b class="${first.status}">${escapeHtml(taskTitle(first))}</b>`,
    `<span class="hosts">${escapeHtml(nameList(group.map(({ host }) => host)))}</span>`,
    `<span class="took">${formatDuration(longest)}</span>`,
  ].join(' ');
  const diffs = (first.diff ?? []).map((diff) => `<pre>${paintDiff(diffView(diff, plain))}</pre>`);
  const actions = (first.actions ?? []).map((action) => `<li>${escapeHtml(action)}</li>`);
  const body = [
    `<p>${escapeHtml(first.error?.message ?? first.because)}${first.knownAfterApply === true ? ' (known after apply)' : ''}</p>`,
    ...(actions.length === 0 ? [] : [`<ol>${actions.join('')}</ol>`]),
    ...diffs,
    ...(first.output === undefined || first.output === '' ? [] : [`<pre>${escapeHtml(first.output)}</pre>`]),
  ];
  return `<details${first.status === 'failed' ? ' open' : ''}><summary>${summary}</summary>${body.join('')}</details>`;
}

function paintDiff(text: string): string {
  return text
    .split('\n')
    .map((line) => {
      const kind = /^ {2}\+ /.test(line) ? 'ins' : /^ {2}- /.test(line) ? 'del' : undefined;
      return kind === undefined ? escapeHtml(line) : `<${kind}>${escapeHtml(line)}</${kind}>`;
    })
    .join('\n');
}

function recapSection(finished: StampedEventOf<'run-finished'> | undefined): string {
  const rows = Object.entries(finished?.hosts ?? {});
  if (rows.length === 0) return '';
  const columns = ['unchanged', 'changed', 'skipped', 'failed', 'ignored', 'roundTrips'] as const;
  const cells = rows.map(
    ([host, counts]) =>
      `<tr><th>${escapeHtml(host)}</th>${columns
        .map((column) => `<td class="${counts[column] === 0 ? 'none' : column}">${counts[column]}</td>`)
        .join('')}</tr>`,
  );
  return `<section><h2>Hosts</h2><table class="recap"><tr><th></th>${columns
    .map((column) => `<th>${column === 'roundTrips' ? 'round trips' : column}</th>`)
    .join('')}</tr>${cells.join('')}</table></section>`;
}
