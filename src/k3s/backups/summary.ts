import { resolve } from 'node:path';
import { orElse } from '../../core/or-else.ts';
import { type Backup, findBackups, isBackup } from './folder.ts';
import { bytesOf, filesOf, filesOfVolume, labelOf } from './format.ts';

/** What `fleet backup ls` and the library show. A retained volume without a claim has the name of its PersistentVolume. */
export interface BackupSummary extends Pick<Backup, 'path' | 'createdAt' | 'failed' | 'leftOut'> {
  readonly cluster: string;
  readonly sizeBytes: number;
  readonly claims: readonly string[];
  /** Of each claim. */
  readonly sizes: readonly { readonly claim: string; readonly sizeBytes: number }[];
  /** A file is missing or has another size. */
  readonly isDamaged: boolean;
  /** `--keep` has deleted all its volumes but the held ones. */
  readonly isExpired: boolean;
  /** The claims of which it has the last copy. Without `until`, the copy stays until the claim has a newer one. */
  readonly held: readonly { readonly claim: string; readonly until?: string | undefined }[];
}

/** @param others of the same directory, newest first. The last save with `--keep` tells what is held */
export function summaryOf(backup: Backup, others: readonly Backup[] = []): BackupSummary {
  const { path, cluster, createdAt, volumes, failed, leftOut, damaged, isExpired = false } = backup;
  const { holds = [], createdAt: savedAt = '' } =
    others.find(
      (one) => one.holds && one.cluster.id === cluster.id && resolve(one.path, '..') === resolve(path, '..'),
    ) ?? {};
  const own = holds.filter(
    (hold) => hold.backup === backup.name && (hold.until === undefined || hold.until > savedAt),
  );
  return {
    path,
    cluster: cluster.name,
    createdAt,
    sizeBytes: bytesOf(filesOf(backup)),
    claims: volumes.map(labelOf),
    sizes: volumes.map((volume) => ({ claim: labelOf(volume), sizeBytes: bytesOf(filesOfVolume(volume)) })),
    failed,
    leftOut,
    isDamaged: damaged.length > 0,
    isExpired,
    held: volumes.flatMap((volume) =>
      own.flatMap(({ volume: name, until }) =>
        name === volume.name ? { claim: labelOf(volume), until } : [],
      ),
    ),
  };
}

/** Oldest first. @throws FleetError FILE_UNREADABLE */
export function listBackups(path: string): {
  readonly backups: readonly BackupSummary[];
  readonly errors: ReturnType<typeof findBackups>['errors'];
} {
  const { backups, errors } = findBackups(path);
  const others = isBackup(path) ? orElse(() => findBackups(resolve(path, '..')).backups, []) : backups;
  return { backups: backups.toReversed().map((backup) => summaryOf(backup, others)), errors };
}
