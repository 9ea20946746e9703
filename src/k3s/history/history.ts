import type { Revision } from '../checkout/checkout.ts';
import type { HistoryCopy, StoredEntry } from './history-file.ts';

/** Every run reads the whole file from each server. An entry has about 550 bytes. */
export const maxEntries = 30;

/** By host; `undefined` for one that did not respond. */
export type HistoryCopies = ReadonlyMap<string, HistoryCopy | undefined>;

/** An entry as users see it. */
export interface HistoryEntry extends Omit<StoredEntry, 'git' | 'setsCommit'> {
  readonly git?: Omit<Revision, 'rootCommit' | 'filesDigest'>;
}

/** The entries of all copies, oldest first. A server that was down lacks some, or has missed the end of a run. */
export function mergeCopies(copies: HistoryCopies): readonly StoredEntry[] {
  const byRun = new Map<string, StoredEntry>();
  for (const copy of copies.values())
    for (const entry of copy?.state === 'read' ? copy.entries : [])
      if (byRun.get(entry.run)?.endedAt === undefined) byRun.set(entry.run, entry);
  return tidied(
    [...byRun.values()].sort(
      (a, b) => a.serial - b.serial || Date.parse(a.startedAt) - Date.parse(b.startedAt),
    ),
  );
}

/** Drops the oldest entries except the applied commit's entry, and closes those whose run has lost the lock to a later one. */
export function tidied(entries: readonly StoredEntry[]): readonly StoredEntry[] {
  const applied = entries.findLast(({ setsCommit }) => setsCommit);
  return entries
    .filter((entry, index) => entry === applied || index >= entries.length - maxEntries)
    .map((entry) =>
      entry.outcome === 'pending' && entry !== entries.at(-1) ? { ...entry, outcome: 'interrupted' } : entry,
    );
}

export function publicEntry({ setsCommit: _setsCommit, git, ...entry }: StoredEntry): HistoryEntry {
  if (git === undefined) return entry;
  const { repository, commit, committedAt, modified } = git;
  return { ...entry, git: { repository, commit, committedAt, modified } };
}

/** `2026-03-01 09:30:00 UTC` */
export function timeText(iso: string): string {
  return `${iso.slice(0, 19).replace('T', ' ')} UTC`;
}

export function commitText({ commit, modified }: Pick<Revision, 'commit' | 'modified'>): string {
  return `${commit.slice(0, 12)}${modified ? ' (modified)' : ''}`;
}
