import { compareDecisions, type Decision } from '../../engine/approval/decisions.ts';
import type { ShownFault } from '../../engine/event-error.ts';
import type { ClusterDrift, DriftItem } from './cluster-drift.ts';
import type { KnownItem, LastLook } from './report-file.ts';

/** One difference that a look has found. `host` and `play` are empty for what concerns the cluster as a whole. */
export interface FoundItem extends Decision {
  readonly because?: string;
}

/** What a look at a cluster has found. */
export interface Look extends Omit<LastLook, 'drift'> {
  readonly found: readonly FoundItem[];
  /** Whether a difference that was not found any more is over, and not only hidden: its host may not have answered. */
  readonly isOver: (item: Decision) => boolean;
  readonly errors: readonly ShownFault[];
}

/** Tells new, known and gone drift apart. @returns it with what the next look is to be compared with */
export function compareLooks(
  last: LastLook | undefined,
  { found, isOver, errors, ...now }: Look,
): { readonly drift: ClusterDrift; readonly next: LastLook } {
  const before = last?.drift ?? [];
  // With another token or another fleet every digest differs, which says nothing about the hosts.
  const hasSameDigests = last?.key === now.key && last.fleet === now.fleet;
  const comparable = (all: readonly Decision[]): readonly Decision[] =>
    hasSameDigests ? all : all.map(({ digest: _digest, ...item }) => item);
  const changed = new Set(compareDecisions(comparable(before), comparable(found)).map(keyOf));
  const since = new Map(before.map((item) => [keyOf(item), item.since]));
  const dated = found.map((item) => ({
    ...item,
    since: (changed.has(keyOf(item)) ? undefined : since.get(keyOf(item))) ?? now.at,
  }));
  const foundKeys = new Set(found.map(keyOf));
  const left = before.filter((item) => !foundKeys.has(keyOf(item)));
  const unseen = left.filter((item) => !isOver(item));
  const isNew = (item: Decision): boolean => changed.has(keyOf(item));
  return {
    drift: {
      cluster: now.name,
      ...(last === undefined
        ? {}
        : { lastLook: last.at, inventoryChanged: last.settings !== now.settings || last.key !== now.key }),
      new: dated.filter(isNew).map(shown),
      known: dated.filter((item) => !isNew(item)).map(shown),
      gone: left.filter(isOver).map(shown),
      unseen: unseen.map(shown),
      errors,
    },
    next: { ...now, drift: [...dated.map(({ because: _because, ...item }) => item), ...unseen] },
  };
}

/** Identifies what is compared from look to look. */
export function keyOf({ host, play, task, item }: Omit<Decision, 'digest'>): string {
  return JSON.stringify([host, play, task, item]);
}

function shown({ host, play, digest: _digest, ...item }: KnownItem & FoundItem): DriftItem {
  return { ...(host === '' ? {} : { host }), ...(play === '' ? {} : { play }), ...item };
}
