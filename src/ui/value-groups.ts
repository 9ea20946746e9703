import { groupBy } from '../core/grouping.ts';
import { hostsInWords } from '../core/host-names.ts';
import { kept } from '../core/once-per.ts';
import { count } from '../core/wording.ts';
import type { DiffMark } from './diff-view.ts';
import type { StampedEventOf } from './renderer.ts';
import { isSingleValue, type ShownValues, type ValueLine, valueLines } from './value-lines.ts';

type TaskEnd = StampedEventOf<'task-finished'>;

/** A line below a sentence of a plan: a value, or without a mark a heading or a note. */
export interface ValueRow {
  readonly depth: number;
  readonly mark?: DiffMark;
  readonly text: string;
}

/** Limits for one sentence: of one file, chart or list, of all of them, and of the sets of hosts with different values. */
const MAX_LINES_PER_SUBJECT = 12;
const MAX_LINES = 30;
const MAX_HOST_GROUPS = 4;
/** In characters. */
const LONGEST_VALUE = 160;

/** The differences of a task that a short plan shows. */
export function shownValues({ shortDiff, diff = [], summary }: TaskEnd): readonly ShownValues[] {
  if (shortDiff !== undefined || summary === undefined) return shortDiff ?? diff;
  // The files of a built-in task repeat its single values, and a whole file is mostly fleet's own text.
  const values = diff.filter(isSingleValue);
  return values.length > 0
    ? values
    : diff.filter(
        ({ subject, before, after }) =>
          !subject.startsWith('/') || (before !== undefined && after !== undefined),
      );
}

interface HostsLine extends ValueLine {
  readonly hosts: Set<string>;
}

/** The values of the tasks that share a sentence: first those of all hosts, then the others below the names of their hosts. */
export function valueRows(ends: readonly TaskEnd[]): readonly ValueRow[] {
  const lines = linesWithHosts(ends);
  const allHosts = new Set(ends.map(({ host }) => host)).size;
  const hasSubjects = new Set(lines.flatMap(({ subject }) => subject ?? [])).size > 1;
  const groups = groupBy(lines, ({ hosts }) => JSON.stringify([...hosts])).toSorted(
    ([a], [b]) => b.hosts.size - a.hosts.size,
  );
  const rows: ValueRow[] = [];
  const shown = new Set<HostsLine>();
  for (const group of groups.slice(0, MAX_HOST_GROUPS)) {
    const { hosts } = group[0];
    const depth = hosts.size === allHosts ? 0 : 1;
    if (depth > 0 && shown.size < MAX_LINES) rows.push({ depth: 0, text: `On ${hostsInWords([...hosts])}:` });
    for (const alike of groupBy(group, ({ subject }) => subject ?? '')) {
      const fitting = alike.slice(0, Math.min(MAX_LINES_PER_SUBJECT, MAX_LINES - shown.size));
      const heading = hasSubjects && fitting.length > 0 ? alike[0].subject : undefined;
      if (heading !== undefined) rows.push({ depth, text: `${heading}:` });
      for (const line of fitting) {
        shown.add(line);
        rows.push({ depth: depth + Number(heading !== undefined), mark: line.mark, text: cut(line.text) });
      }
    }
  }
  const omitted = lines.filter((line) => !shown.has(line));
  return [...rows, ...omissionNote(omitted, [...shown], allHosts)];
}

function linesWithHosts(ends: readonly TaskEnd[]): readonly HostsLine[] {
  // Most hosts have the same differences.
  const parsed = new Map<string, readonly ValueLine[]>();
  const lines = new Map<string, HostsLine>();
  for (const end of ends)
    for (const diff of shownValues(end)) {
      // A file may gain the same line twice.
      const occurrences = new Map<string, number>();
      for (const line of kept(parsed, JSON.stringify(diff), () => valueLines(diff))) {
        const key = JSON.stringify([line.subject, line.mark, line.text]);
        const occurrence = (occurrences.get(key) ?? 0) + 1;
        occurrences.set(key, occurrence);
        kept(lines, `${key}${occurrence}`, () => ({ ...line, hosts: new Set<string>() })).hosts.add(end.host);
      }
    }
  return [...lines.values()];
}

function cut(text: string): string {
  return text.length <= LONGEST_VALUE
    ? text
    : `${text.slice(0, LONGEST_VALUE).replace(/[\uD800-\uDBFF]$/, '')}…`;
}

function omissionNote(
  omitted: readonly HostsLine[],
  shown: readonly HostsLine[],
  allHosts: number,
): readonly ValueRow[] {
  const hiddenCharacters = shown.reduce((sum, { text }) => sum + Math.max(0, text.length - LONGEST_VALUE), 0);
  const hosts = new Set(omitted.flatMap((line) => [...line.hosts])).size;
  const parts = [
    ...(omitted.length === 0
      ? []
      : [`${count(omitted.length, 'more line')}${allHosts === 1 ? '' : ` on ${count(hosts, 'host')}`}`]),
    ...(hiddenCharacters === 0 ? [] : [count(hiddenCharacters, 'more character')]),
  ];
  return parts.length === 0 ? [] : [{ depth: 0, text: `… ${parts.join(' and ')}: see --diff` }];
}
