import { lstatSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Backup } from './folder.ts';
import { filesOf, indexName, type SavedVolume } from './format.ts';

/** What `--keep` deletes. */

export interface Retention {
  readonly expired: readonly Backup[];
  /** Older backups that stay, each with the claims of which it has the last copy. */
  readonly held: readonly { readonly backup: Backup; readonly claims: readonly string[] }[];
}

/**
 * After a reinstallation, or with a claim that was made again, newer backups may have an empty database. So each PersistentVolume keeps its last
 * copy from each installation. A pure function.
 * @param backups of one cluster, newest first
 * @param existing the claims of the cluster, and the names of its PersistentVolumes
 */
export function retentionOf(
  backups: readonly Backup[],
  keep: number,
  existing: ReadonlySet<string>,
): Retention {
  const oldest = backups.filter(({ failed, isDamaged }) => failed.length === 0 && !isDamaged)[keep - 1];
  const older = oldest === undefined ? [] : backups.slice(backups.indexOf(oldest) + 1);
  const isSame = (one: SavedVolume) => (other: SavedVolume) =>
    one.name === other.name && one.installation === other.installation;
  const held = older.flatMap((backup) => {
    const newer = backups
      .slice(0, backups.indexOf(backup))
      .flatMap(({ volumes, isDamaged }) => (isDamaged ? [] : volumes));
    const claims = backup.volumes
      .filter((volume) => existing.has(volume.claim || volume.name) && !newer.some(isSame(volume)))
      .map(({ claim, name }) => claim || name);
    return claims.length === 0 ? [] : { backup, claims };
  });
  return { expired: older.filter((backup) => !held.some((one) => one.backup === backup)), held };
}

/** Whether it is where fleet has written it, and not a copy or a link that somebody has made. */
export function isAsWritten({ path, name }: Backup): boolean {
  return basename(path) === name && lstatSync(path).isDirectory();
}

/** Other files stay, with their directory. The index goes last, so that the next run finishes an interrupted deletion. */
export async function deleteBackup(backup: Backup): Promise<void> {
  for (const name of [...filesOf(backup).map(({ name }) => name), indexName])
    await rm(join(backup.path, name), { force: true });
  await rmdir(backup.path).catch(() => {});
}
