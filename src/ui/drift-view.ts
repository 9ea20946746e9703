import { groupBy } from '../core/grouping.ts';
import { indent, nameList, oneLine, taskTitle } from '../core/wording.ts';
import type { ClusterDrift, DriftItem } from '../gitops/drift/cluster-drift.ts';
import type { Palette } from './color.ts';
import { countsOf, driftLineOfAll } from './drift-line.ts';

const titles = {
  new: 'New',
  gone: 'Gone',
  known: 'Known',
  unseen: 'Known, but not checked this time',
} as const;
type Kind = keyof typeof titles;

/** The drift of one cluster: the counts, then each kind of drift with its hosts. Errors are only counted. */
export function driftView(
  drift: ClusterDrift,
  palette: Palette,
  kinds: readonly Kind[] = ['new', 'gone', 'known', 'unseen'],
): string {
  const head = `${palette.bold(`${oneLine(drift.cluster)}:`)} ${countsOf(drift).join(', ')}`;
  return [
    `${head}${palette.dim(lastCheckText(drift))}`,
    ...kinds.flatMap((kind) => kindView(kind, drift, palette)),
  ].join('\n');
}

/**
 * Several clusters: the counts of each with its new and gone drift, then a total. Clusters without drift appear only in the total.
 * @param left clusters of the last report that no longer exist
 */
export function driftsView(all: readonly ClusterDrift[], left: readonly string[], palette: Palette): string {
  const notable = all.filter((drift) =>
    (['new', 'gone', 'known', 'errors'] as const).some((kind) => drift[kind].length > 0),
  );
  return [
    ...notable.map((drift) => driftView(drift, palette, ['new', 'gone'])),
    palette.bold(driftLineOfAll(all, left)),
  ].join('\n\n');
}

function lastCheckText({ lastLook, inventoryChanged, new: added }: ClusterDrift): string {
  if (lastLook === undefined) return ' (first check)';
  const last = `last check ${lastLook.slice(0, 16).replace('T', ' ')} UTC`;
  if (added.length === 0 || inventoryChanged === undefined) return ` (${last})`;
  return ` (${last}; the inventory has ${inventoryChanged ? '' : 'not '}changed since)`;
}

/** The same difference on several hosts is one line. */
function kindView(kind: Kind, drift: ClusterDrift, palette: Palette): readonly string[] {
  const items = drift[kind];
  if (items.length === 0) return [];
  const lines = groupBy(items, groupKey).map(([first, ...more]) => {
    const hosts = [first, ...more].flatMap(({ host }) => (host === undefined ? [] : oneLine(host)));
    const where = hosts.length === 0 ? '' : `  ${palette.cyan(nameList(hosts))}`;
    const since = kind === 'new' ? '' : palette.dim(`  since ${first.since.slice(0, 10)}`);
    const because =
      kind !== 'new' || first.because === undefined ? '' : `\n  ${palette.dim(oneLine(first.because))}`;
    return `${taskTitle(first)}${where}${since}${because}`;
  });
  return [indent(`${palette.bold(titles[kind])}\n${indent(lines.join('\n'), '  ')}`, '  ')];
}

function groupKey({ play, task, item, because, since }: DriftItem): string {
  return JSON.stringify([play, task, item, because, since.slice(0, 10)]);
}
