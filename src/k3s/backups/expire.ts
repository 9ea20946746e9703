import { lstatSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { writeAtomically } from '../../core/atomic-write.ts';
import { FleetError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { count } from '../../core/wording.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import { backupNotDeleted, lastCopyHeld } from './error-codes.ts';
import { type Backup, findBackups, requireIntact } from './folder.ts';
import { type BackupIndex, filesOf, filesOfVolume, indexName, indexText, labelOf } from './format.ts';
import { type Retention, type RetentionRules, retentionOf } from './retention.ts';

/** Carries out `--keep`. */

/**
 * Reads the files of each held copy on which the deletion of an older one relies. Another cluster may have had the same name: its backups
 * stay.
 * @param parent the directory of the cluster
 */
export async function planExpiry(
  parent: string,
  newest: Pick<BackupIndex, 'cluster' | 'createdAt' | 'volumes'>,
  rules: RetentionRules,
  context: OperationContext,
): Promise<Retention> {
  let older = findBackups(parent).backups.filter(
    (one) => one.cluster.id === newest.cluster.id && isAsWritten(one),
  );
  const read = new Set<string>();
  for (;;) {
    const retention = retentionOf(newest, older, rules);
    const deleted = retention.expired.flatMap(({ backup, held }) =>
      backup.volumes.filter((one) => !held.includes(one)),
    );
    const [next] = retention.held
      .filter(({ saved }) =>
        deleted.some((one) => one.name === saved.name || labelOf(one) === labelOf(saved)),
      )
      .flatMap(({ backup, saved }) => filesOfVolume(saved).map((file) => ({ backup, file })))
      .filter(({ backup, file }) => !read.has(join(backup.path, file.name)));
    if (next === undefined) return retention;
    const { backup, file } = next;
    read.add(join(backup.path, file.name));
    await requireIntact(backup, file).catch((error: FleetError) => {
      warn(context, error.toFault());
      older = older.map((one) => (one === backup ? { ...one, damaged: [...one.damaged, file.name] } : one));
    });
  }
}

/** Whether it is where fleet has written it, and not a copy or a link that somebody has made. */
function isAsWritten({ path, name }: Backup): boolean {
  return basename(path) === name && lstatSync(path).isDirectory();
}

/** @returns an error for each backup that could not be deleted */
export async function expire(
  { held, expired }: Retention,
  context: OperationContext,
): Promise<readonly FleetError[]> {
  for (const { backup, saved, until, warns } of held)
    if (warns) warn(context, lastCopyHeld({ path: backup.path, volume: saved, until }));
  const errors: FleetError[] = [];
  let [deleted, reduced] = [0, 0];
  for (const { backup, held: volumes } of expired) {
    if (backup.isExpired && volumes.length === backup.volumes.length && volumes.length > 0) continue;
    try {
      await reduceTo(backup, volumes);
      if (volumes.length === 0) deleted += 1;
      else reduced += 1;
    } catch (cause) {
      errors.push(
        new FleetError({ ...backupNotDeleted({ path: backup.path, reason: whyFailed(cause) }), cause }),
      );
    }
  }
  if (deleted > 0) note(context, `Deleted ${count(deleted, 'older backup')}.`);
  if (reduced > 0)
    note(
      context,
      `Of ${count(reduced, 'older backup')} only the last copies of volumes stay: see fleet backup ls.`,
    );
  return errors;
}

/** Files of others stay, with their directory. The index changes last, so that the next run finishes an interrupted deletion. */
async function reduceTo(
  { path, damaged: _damaged, ...index }: Backup,
  held: Retention['expired'][number]['held'],
): Promise<void> {
  const others = index.volumes.filter((one) => !held.includes(one));
  for (const { name } of held.length === 0 ? filesOf(index) : others.flatMap(filesOfVolume))
    await rm(join(path, name), { force: true });
  const [indexPath, temporary] = [join(path, indexName), join(path, `.${indexName}`)];
  if (held.length > 0) {
    const failed = [...index.failed, ...others.map(labelOf)];
    const reduced = { ...index, volumes: [...held], failed, holds: undefined, isExpired: true };
    return writeAtomically(indexPath, indexText(reduced), 0o600, temporary);
  }
  for (const file of [temporary, indexPath]) await rm(file, { force: true });
  await rmdir(path).catch(() => {});
}
