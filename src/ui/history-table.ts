import { formatAge } from '../core/duration-text.ts';
import { oneLine } from '../core/wording.ts';
import type { LastBackup } from '../k3s/backups/last-backup.ts';
import { commitText, type HistoryEntry, timeText } from '../k3s/history/history.ts';
import type { Table } from './table.ts';

export const historyHead: readonly string[] = [
  'SERIAL',
  'STARTED',
  'OUTCOME',
  'COMMAND',
  'K3S',
  'USER',
  'COMMIT',
];

export function historyCells({
  serial,
  startedAt,
  outcome,
  command,
  k3sVersion,
  user,
  git,
}: HistoryEntry): readonly string[] {
  return [
    String(serial),
    timeText(startedAt),
    outcome,
    command,
    k3sVersion ?? '-',
    user,
    git === undefined ? '-' : commitText(git),
  ];
}

/** The table that `fleet history` prints. */
export function historyTable(entries: readonly HistoryEntry[]): Table {
  const rows = entries.map((entry) => [...historyCells(entry), entry.git?.repository ?? '-']);
  return { head: [...historyHead, 'REPOSITORY'], rows };
}

export function lastChangeLine({ serial, command, user, startedAt, outcome, git }: HistoryEntry): string {
  const commit = git === undefined ? '' : `, commit ${commitText(git)}`;
  return oneLine(
    `Last change: #${serial}, fleet ${command} by ${user} at ${timeText(startedAt)}${commit}, ${outcome}`,
  );
}

export function lastBackupLine(last: LastBackup | null, now: Date): string {
  if (last === null) return 'Last backup: none. To save one: fleet backup save --to DIR';
  return oneLine(
    `Last backup: ${formatAge(now.getTime() - Date.parse(last.createdAt))} ago, ${last.path}${last.isMissing ? ', which is not there' : ''}`,
  );
}
