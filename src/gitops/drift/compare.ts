import { compareDecisions, type Decision } from '../../engine/approval/decisions.ts';
import type { ShownProblem } from '../../engine/events/event-error.ts';
import { decisionKey } from '../decision-key.ts';
import type { ClusterDrift, DriftItem } from './cluster-drift.ts';
import type { Baseline, KnownItem } from './report-file.ts';

/** One difference. `host` and `play` are empty for cluster-wide drift. */
export interface FoundItem extends Decision {
  readonly because?: string;
}

/** The result of one check of a cluster. */
export interface DriftCheck extends Omit<Baseline, 'drift'> {
  /** The inventory has no token. */
  readonly isKeyOfServers?: boolean;
  readonly found: readonly FoundItem[];
  /** Whether a difference that was not found again is resolved: its host may have been unreachable. */
  readonly isOver: (item: Decision) => boolean;
  readonly errors: readonly ShownProblem[];
  readonly warnings?: readonly ShownProblem[];
}

/** Classifies drift as new, known or gone. @returns the drift and the next baseline */
export function compareWithBaseline(
  last: Baseline | undefined,
  { found, isOver, errors, warnings = [], isKeyOfServers = false, ...now }: DriftCheck,
): { readonly drift: ClusterDrift; readonly next: Baseline } {
  const before = last?.drift ?? [];
  // A different token or fleet version changes every digest, even without a change on the hosts.
  const hasSameDigests = last?.key === now.key && last.fleet === now.fleet;
  const comparable = (all: readonly Decision[]): readonly Decision[] =>
    hasSameDigests ? all : all.map(({ digest: _digest, ...item }) => item);
  const changed = new Set(compareDecisions(comparable(before), comparable(found)).map(decisionKey));
  const since = new Map(before.map((item) => [decisionKey(item), item.since]));
  const dated = found.map((item) => ({
    ...item,
    since: (changed.has(decisionKey(item)) ? undefined : since.get(decisionKey(item))) ?? now.at,
  }));
  const foundKeys = new Set(found.map(decisionKey));
  const left = before.filter((item) => !foundKeys.has(decisionKey(item)));
  const unseen = left.filter((item) => !isOver(item));
  // Without a key no digest of a secret is kept: one from an earlier version may have no key either.
  const kept =
    now.key === '' && !hasSameDigests ? unseen.map(({ digest: _digest, ...item }) => item) : unseen;
  const isNew = (item: Decision): boolean => changed.has(decisionKey(item));
  // The settings can be compared only with one key. Another key shows a changed inventory only if the inventory has it.
  const isComparable = !isKeyOfServers || (now.key !== '' && last?.key === now.key);
  return {
    drift: {
      cluster: now.name,
      ...(last && { lastLook: last.at }),
      ...(last &&
        isComparable && { inventoryChanged: last.settings !== now.settings || last.key !== now.key }),
      new: dated.filter(isNew).map(shown),
      known: dated.filter((item) => !isNew(item)).map(shown),
      gone: left.filter(isOver).map(shown),
      unseen: unseen.map(shown),
      errors,
      ...(warnings.length === 0 ? {} : { warnings }),
    },
    next: { ...now, drift: [...dated.map(({ because: _because, ...item }) => item), ...kept] },
  };
}

function shown({ host, play, digest: _digest, ...item }: KnownItem & FoundItem): DriftItem {
  return { ...(host === '' ? {} : { host }), ...(play === '' ? {} : { play }), ...item };
}
