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
  bytesOf,
  filesOf,
  indexName,
  indexSchema,
} from './format.ts';

/** The backups on the control node. Reading them needs neither a key nor the cluster. */

export interface Backup extends BackupIndex {
  readonly path: string;
  /** A file is missing or has another size. */
  readonly isDamaged: boolean;
}

export interface FoundBackups {
  /** Newest first. */
  readonly backups: readonly Backup[];
  /** One for each `backup.json` that cannot be read. */
  readonly errors: readonly FleetError[];
}

/** What `fleet backup ls` and the library show. */
export interface BackupSummary
  extends Pick<Backup, 'path' | 'createdAt' | 'failed' | 'leftOut' | 'isDamaged'> {
  readonly cluster: string;
  readonly sizeBytes: number;
  /** For a retained volume without a claim, the name of its PersistentVolume. */
  readonly claims: readonly string[];
}

export function summaryOf(backup: Backup): BackupSummary {
  const { path, cluster, createdAt, volumes, failed, leftOut, isDamaged } = backup;
  const claims = volumes.map(({ claim, name }) => claim || name);
  return {
    path,
    cluster: cluster.name,
    createdAt,
    sizeBytes: bytesOf(filesOf(backup)),
    claims,
    failed,
    leftOut,
    isDamaged,
  };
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
    return damaged(file, cause instanceof SyntaxError ? 'it is not JSON' : whyFailed(cause));
  }
  if (isDict(index) && typeof index.format === 'number' && index.format > backupFormat)
    return new FleetError({ ...backupFormatNewer({ path, format: index.format }), where: { file } });
  const problem = schemaProblem(indexSchema, index);
  if (problem !== undefined) return damaged(file, problem);
  const valid = index as BackupIndex;
  return { ...valid, path, isDamaged: filesOf(valid).some((one) => sizeOf(path, one) !== one.sizeBytes) };
}

function sizeOf(folder: string, { name }: BackupFile): number | undefined {
  return orElse(() => statSync(join(folder, name)).size, undefined);
}

/** Reads the whole file. @throws FleetError BACKUP_DAMAGED */
export async function requireIntact({ path }: Backup, file: BackupFile, claim?: string): Promise<void> {
  const own = join(path, file.name);
  const size = sizeOf(path, file);
  if (size === undefined) throw damaged(own, 'it is missing', claim);
  if (size !== file.sizeBytes) throw damaged(own, `it has ${size} of ${file.sizeBytes} bytes`, claim);
  if ((await sha256Of(own)) !== file.sha256) throw damaged(own, 'its checksum differs', claim);
}

function damaged(file: string, reason: string, claim?: string): FleetError {
  return new FleetError({ ...backupDamaged({ file, reason, claim }), where: { file } });
}
