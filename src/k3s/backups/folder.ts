import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isDict } from '../../core/dict.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { orElse } from '../../core/or-else.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { sourceUnreadable } from '../../engine/transfer/error-codes.ts';
import { sha256Of } from '../../engine/transfer/local-file.ts';
import { schemaProblem } from '../facts/schema-problem.ts';
import { backupDamaged, backupFormatNewer } from './error-codes.ts';
import {
  type BackupFile,
  type BackupIndex,
  backupFormat,
  filesOf,
  indexName,
  indexSchema,
  type SavedVolume,
} from './format.ts';

/** The backups on the control node. Reading them needs neither a key nor the cluster. */

export interface Backup extends BackupIndex {
  readonly path: string;
  /** The names of the files that are missing or have another size. */
  readonly damaged: readonly string[];
}

export interface Copy {
  readonly backup: Backup;
  readonly saved: SavedVolume;
}

export interface FoundBackups {
  /** Newest first. */
  readonly backups: readonly Backup[];
  /** One for each `backup.json` that cannot be read. */
  readonly errors: readonly FleetError[];
}

export function isBackup(path: string): boolean {
  return existsSync(join(path, indexName));
}

/** @param path a backup, the directory of a cluster, or that of `--to` @throws FleetError FILE_UNREADABLE */
export function findBackups(path: string): FoundBackups {
  const found = backupFolders(path, 2).map(readBackup);
  return {
    backups: found
      .filter((one): one is Backup => !(one instanceof FleetError))
      .sort((one, other) => other.createdAt.localeCompare(one.createdAt)),
    errors: found.filter((one) => one instanceof FleetError),
  };
}

/** A hidden directory is an unfinished backup. Others may be unreadable, such as lost+found. */
function backupFolders(path: string, depth: number): readonly string[] {
  if (isBackup(path)) return [path];
  if (depth === 0) return [];
  try {
    return readdirSync(path)
      .filter((name) => !name.startsWith('.'))
      .flatMap((name) => orElse(() => backupFolders(join(path, name), depth - 1), []));
  } catch (cause) {
    throw usageError({ ...sourceUnreadable({ path, reason: whyFailed(cause) }), cause });
  }
}

function readBackup(path: string): Backup | FleetError {
  const file = join(path, indexName);
  let index: unknown;
  try {
    index = JSON.parse(readFileSync(file, 'utf8'));
  } catch (cause) {
    return damagedFile(file, cause instanceof SyntaxError ? 'it is not JSON' : whyFailed(cause));
  }
  if (isDict(index) && typeof index.format === 'number' && index.format > backupFormat)
    return new FleetError({ ...backupFormatNewer({ path, format: index.format }), where: { file } });
  const problem = schemaProblem(indexSchema, index);
  if (problem !== undefined) return damagedFile(file, problem);
  const valid = index as BackupIndex;
  return { ...valid, path, damaged: wrongSizes(path, valid) };
}

export function wrongSizes(path: string, index: BackupIndex): readonly string[] {
  return filesOf(index).flatMap((one) => (sizeOf(path, one) === one.sizeBytes ? [] : one.name));
}

function sizeOf(folder: string, { name }: BackupFile): number | undefined {
  return orElse(() => statSync(join(folder, name)).size, undefined);
}

/** Reads the whole file. @throws FleetError BACKUP_DAMAGED */
export async function requireIntact({ path }: Backup, file: BackupFile, claim?: string): Promise<void> {
  const own = join(path, file.name);
  const size = sizeOf(path, file);
  if (size === undefined) throw damagedFile(own, 'it is missing', claim);
  if (size !== file.sizeBytes) throw damagedFile(own, `it has ${size} of ${file.sizeBytes} bytes`, claim);
  const sha256 = await sha256Of(own).catch((cause: unknown) => {
    throw damagedFile(own, `it cannot be read: ${whyFailed(cause)}`, claim);
  });
  if (sha256 !== file.sha256) throw damagedFile(own, 'its checksum differs', claim);
}

export function damagedFile(file: string, reason: string, claim?: string): FleetError {
  return new FleetError({ ...backupDamaged({ file, reason, claim }), where: { file } });
}
