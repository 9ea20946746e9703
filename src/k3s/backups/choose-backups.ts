import { dirname, resolve } from 'node:path';
import { FleetError, FleetErrors, usageError } from '../../core/errors.ts';
import { backupOfOtherCluster, noBackupFound, otherClusterInDatabase } from './error-codes.ts';
import { type Backup, findBackups, isBackup } from './folder.ts';

/** The backups that a restore uses. */
export interface Chosen {
  readonly newest: Backup;
  /** Of its cluster, newest first. A volume that the newest lacks comes from an older one. */
  readonly all: readonly Backup[];
  /** The newest of another cluster that had the same name. */
  readonly earlier: Backup | undefined;
}

/**
 * The backups in a directory that may be of this cluster. The directory of a cluster counts whatever its name is, because the inventory may
 * have another name by now. Those with its ID come first, each kind newest first.
 * @param id `undefined` if no server knows it
 * @throws FleetError BACKUP_UNKNOWN, BACKUP_DAMAGED or BACKUP_FORMAT
 */
export function backupsOfCluster(
  given: string,
  name: string,
  id: string | undefined,
): readonly [Backup, ...Backup[]] {
  const path = resolve(given);
  const { backups, errors } = findBackups(path);
  const named = backups.filter(({ cluster }) => cluster.name === name || cluster.id === id);
  const direct = backups.filter((backup) => isBackup(path) || dirname(backup.path) === path);
  const [newest, ...older] = (named.length > 0 ? named : direct).toSorted(
    (one, other) => Number(other.cluster.id === id) - Number(one.cluster.id === id),
  );
  // An older backup must not take the place of an unreadable one unnoticed.
  const isLater = ({ where }: FleetError): boolean =>
    newest === undefined ||
    (dirname(dirname(where?.file ?? '')) === dirname(newest.path) && (where?.file ?? '') > newest.path);
  FleetErrors.throwIfAny(errors.filter(isLater));
  if (newest !== undefined) return [newest, ...older];
  const others = [...new Set(backups.map((backup) => dirname(backup.path)))];
  throw usageError(noBackupFound({ path: given, name, others }));
}

/**
 * @param living absent if the cluster is lost. `takesNamesake`: only named claims are restored, which a rebuilt cluster may need
 * @throws FleetError BACKUP_OF_OTHER_CLUSTER
 */
export function chooseBackups(
  backups: readonly [Backup, ...Backup[]],
  living?: { readonly id: string | undefined; readonly name: string; readonly takesNamesake: boolean },
): Chosen {
  const [first] = backups;
  const own = backups.find(({ cluster }) => cluster.id === (living?.id ?? first.cluster.id));
  const isNamesake = first.cluster.name === living?.name;
  const newest = own ?? (isNamesake && living.takesNamesake ? first : undefined);
  if (newest === undefined) {
    const isExternal = isNamesake && first.snapshot === undefined;
    throw new FleetError(
      isExternal ? otherClusterInDatabase(first) : backupOfOtherCluster({ ...first, isNamesake }),
    );
  }
  const isOwn = ({ cluster }: Backup): boolean => cluster.id === newest.cluster.id;
  return { newest, all: backups.filter(isOwn), earlier: backups.find((one) => !isOwn(one)) };
}
