import { dirname } from 'node:path';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { readNotes, writeNote } from '../operation/server-notes.ts';
import {
  newestDirectories,
  type SavedDirectories,
  savedDirectories,
} from '../volumes/facts/saved-directories.ts';
import { backupNotRecorded } from './error-codes.ts';
import type { Backup } from './folder.ts';
import { backupRecord, thisMachine } from './last-backup.ts';
import { type Recording, recordTarget } from './targets.ts';

/** What the servers learn of a save or a restore. Each function warns if no server has taken it. */

/** Only a complete backup becomes the last one. */
export async function recordBackup(
  loaded: LoadedCluster,
  recording: Recording,
  { createdAt, path, cluster: { id: cluster }, failed }: Backup,
  context: OperationContext,
): Promise<void> {
  const record = { format: 1, cluster, createdAt, path, machine: thisMachine() };
  const reasons = await Promise.all([
    recordTarget(loaded, recording, { cluster, directory: dirname(path) }),
    failed.length === 0 ? writeNote(loaded, recording.run, backupRecord, record) : undefined,
  ]);
  const reason = reasons.find((one) => one !== undefined);
  if (reason !== undefined) warn(context, backupNotRecorded({ reason }));
}

export type Directories = SavedDirectories['volumes'];

/** @param update gets the present ones */
export async function recordDirectories(
  loaded: LoadedCluster,
  recording: Recording,
  update: (present: Directories) => Directories,
  context: OperationContext,
): Promise<void> {
  const { serial, volumes: present } = newestDirectories(
    await readNotes(loaded, recording.query, savedDirectories),
  );
  const volumes = update(present);
  if (serial === 0 && Object.keys(volumes).length === 0) return;
  const reason = await writeNote(loaded, recording.run, savedDirectories, {
    format: 1,
    serial: serial + 1,
    volumes,
  });
  if (reason !== undefined) warn(context, backupNotRecorded({ reason }));
}

/** Of the newest copy of each volume. @param backups newest first */
export function directoriesIn(backups: readonly Pick<Backup, 'volumes'>[]): Directories {
  const copies = backups.toReversed().flatMap(({ volumes }) => volumes);
  return Object.fromEntries(copies.flatMap(({ name, directory }) => (directory ? [[name, directory]] : [])));
}
