/** Backups, for tables. */
import { readFileSync } from 'node:fs';
import type { Backup } from '../../../src/k3s/backups/folder.ts';
import type { BackupIndex, SavedVolume } from '../../../src/k3s/backups/format.ts';

/** As fleet has written it for a real k3s. */
export const indexText = readFileSync(new URL('backup-1.json', import.meta.url), 'utf8');
export const index = JSON.parse(indexText) as BackupIndex;
export const [database] = index.volumes as [SavedVolume];

export function backupOn(day: number, more: Partial<Backup> = {}): Backup {
  const name = `2027-01-0${day}T030000Z`;
  return {
    ...index,
    name,
    createdAt: `2027-01-0${day}T03:00:00.000Z`,
    path: `/backup/shop/${name}`,
    damaged: [],
    ...more,
  };
}
