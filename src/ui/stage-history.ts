import { groupBy } from '../core/grouping.ts';
import { kept } from '../core/once-per.ts';

/** A change or a failure on one host. */
export interface StageEntry {
  readonly host: string;
  /** Hosts with the same text can share a line. */
  readonly text: string;
  readonly isFailure: boolean;
}

type Line<Entry> = readonly [Entry, ...Entry[]];

interface Queued<Entry> {
  readonly entry: Entry;
  readonly position: number;
  readonly key: string;
}

/**
 * Groups the entries of a stage into lines, in the order of events: each host keeps its order, and no failure stands before an earlier
 * change. A text that a host repeats counts once, unless a failure lies in between.
 */
export function historyLines<Entry extends StageEntry>(entries: readonly Entry[]): readonly Line<Entry>[] {
  const queues = queuesByHost(entries);
  const hostsLeft = new Map(groupBy(queues.flat(), ({ key }) => key).map((all) => [all[0].key, all.length]));
  const lines: Line<Entry>[] = [];
  for (;;) {
    const heads = queues.flatMap((queue) => queue.at(-1) ?? []).sort((a, b) => a.position - b.position);
    const next = nextLine(
      groupBy(heads, ({ key }) => key),
      hostsLeft,
    );
    if (next === undefined) return lines;
    const [{ key, entry }, ...others] = next;
    lines.push([entry, ...others.map((other) => other.entry)]);
    hostsLeft.set(key, (hostsLeft.get(key) ?? 0) - next.length);
    for (const queue of queues) if (queue.at(-1)?.key === key) queue.pop();
  }
}

/** The entries of each host, the earliest last. */
function queuesByHost<Entry extends StageEntry>(entries: readonly Entry[]): readonly Queued<Entry>[][] {
  const hosts = new Map<string, { failures: number; readonly queued: Map<string, Queued<Entry>> }>();
  for (const [position, entry] of entries.entries()) {
    const host = kept(hosts, entry.host, () => ({ failures: 0, queued: new Map() }));
    const key = entry.isFailure ? entry.text : `${host.failures} ${entry.text}`;
    if (host.queued.has(key)) continue;
    host.queued.set(key, { entry, position, key });
    if (entry.isFailure) host.failures += 1;
  }
  return [...hosts.values()].map(({ queued }) => [...queued.values()].reverse());
}

/** Prefers a line that no other host would join later. @param candidates the earliest first */
function nextLine<Entry extends StageEntry>(
  candidates: readonly Line<Queued<Entry>>[],
  hostsLeft: ReadonlyMap<string, number>,
): Line<Queued<Entry>> | undefined {
  const earliestChange = candidates.find(([{ entry }]) => !entry.isFailure)?.[0].position ?? Infinity;
  const allowed = candidates.filter(
    (line) => !line[0].entry.isFailure || line.every(({ position }) => position < earliestChange),
  );
  return allowed.find((line) => line.length === hostsLeft.get(line[0].key)) ?? allowed[0];
}
