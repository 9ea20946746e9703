import { FleetError, usageError } from '../../core/errors.ts';
import type { TokenKeys } from '../snapshots/sealed-token.ts';
import { claimsNotBack, noBackupToVerify } from './error-codes.ts';
import { type Backup, findBackups, requireIntact } from './folder.ts';
import { type BackupFile, filesOfVolume, labelOf } from './format.ts';
import { OpenFiles } from './open-files.ts';

/** Proves backups without the cluster, and writes nothing. */

export interface VerifyOptions extends Pick<TokenKeys, 'identityFile' | 'passphrase'> {
  /** A backup, or a directory with some. */
  readonly path: string;
  /** The user has named a key, so a backup that it cannot open is an error. */
  readonly requiresKey: boolean;
  readonly onVerified?: (backup: VerifiedBackup) => void;
}

export interface VerifiedBackup {
  readonly path: string;
  /** Without a key only sizes and checksums were checked. */
  readonly isDecrypted: boolean;
  /** Those that passed. */
  readonly claims: readonly string[];
  /** Those that would not come back from it: they are damaged, or could not be saved. */
  readonly lostClaims: readonly string[];
  readonly errors: readonly FleetError[];
}

export interface Verification {
  /** Oldest first. */
  readonly backups: readonly VerifiedBackup[];
  /** Those of the backups, and one for each `backup.json` that cannot be read. */
  readonly errors: readonly FleetError[];
}

/** For `--output json` and the library, which report the errors apart. */
export function publicVerdict({
  errors,
  ...rest
}: VerifiedBackup): Omit<VerifiedBackup, 'errors'> & { readonly isGood: boolean } {
  return { ...rest, isGood: errors.length === 0 };
}

/** @throws FleetError BACKUP_UNKNOWN if there is none, as on a disk that is not mounted */
export async function verifyBackups(options: VerifyOptions): Promise<Verification> {
  const { backups, errors } = findBackups(options.path);
  if (backups.length + errors.length === 0) throw usageError(noBackupToVerify(options));
  const verified: VerifiedBackup[] = [];
  for (const backup of backups.toReversed()) {
    const isNewest = backups.find(({ cluster }) => cluster.id === backup.cluster.id) === backup;
    const result = await verifyBackup(backup, isNewest, options);
    options.onVerified?.(result);
    verified.push(result);
  }
  return { backups: verified, errors: [...errors, ...verified.flatMap((one) => one.errors)] };
}

/** @param isNewest an older backup may be incomplete, because a newer one has what it lacks */
async function verifyBackup(
  backup: Backup,
  isNewest: boolean,
  options: VerifyOptions,
): Promise<VerifiedBackup> {
  const { path, snapshot, token, volumes, isExpired } = backup;
  const files = new OpenFiles(options);
  const errors: FleetError[] = [];
  let [isDecrypted, isKeyWrong] = [true, false];
  const passes = async (
    own: readonly BackupFile[],
    read: () => Promise<void>,
    claim?: string,
  ): Promise<boolean> => {
    try {
      if (isDecrypted) await read();
      else for (const file of own) await requireIntact(backup, file, claim);
      return true;
    } catch (error) {
      if (!(error instanceof FleetError)) throw error;
      const lacksKey = error.code === 'NO_PASSPHRASE' && !options.requiresKey;
      if (!lacksKey) errors.push(error);
      if (error.blame !== 'usage' && !lacksKey) return false;
      // All files of a backup have the same key.
      [isDecrypted, isKeyWrong] = [false, !lacksKey];
      return passes(own, read, claim);
    }
  };
  await passes(snapshot === undefined ? [token] : [snapshot, token], () => files.checkSnapshot(backup));
  const claims: string[] = [];
  const damaged: string[] = [];
  for (const saved of volumes) {
    const isGood = await passes(
      filesOfVolume(saved),
      () => files.checkVolume({ backup, saved }),
      labelOf(saved),
    );
    (isGood && !isKeyWrong ? claims : damaged).push(labelOf(saved));
  }
  const lostClaims = [...damaged, ...(isExpired ? [] : backup.failed)];
  if (lostClaims.length > 0 && (damaged.length > 0 || isNewest) && !isKeyWrong)
    errors.push(new FleetError(claimsNotBack({ path, failed: lostClaims })));
  return { path, isDecrypted, claims, lostClaims, errors };
}
