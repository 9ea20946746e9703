import { declareError } from '../../core/declare-error.ts';
import { formatAge, formatDeadline, formatDuration } from '../../core/duration-text.ts';
import { quote } from '../../core/shell.ts';
import { visible } from '../../core/terminal-text.ts';
import { atMost, count, formatBytes, nameList, oneLine } from '../../core/wording.ts';
import { locked, lockLost } from '../../engine/locks/error-codes.ts';
import { goneHostReachable } from '../restore/error-codes.ts';
import { noPassphraseToEncrypt } from '../snapshots/error-codes.ts';
import {
  type Claims,
  type NoTarget,
  copyIsPlain as plainMove,
  refillStopped,
  volumeDataMissing,
} from '../volumes/error-codes.ts';
import type { Settled } from '../volumes/moment.ts';
import { claimsText, exampleMove, type MovedVolume, oldCopyPath } from '../volumes/rules/move.ts';
import { emptyVolumeAdvice } from '../volumes/volume-text.ts';
import { backupFormat, heldForDays } from './format.ts';

const { volumes } = exampleMove;
const path = '/backup/shop/2027-01-09T030000Z';

export const noKeyForBackup = noPassphraseToEncrypt.variant({
  message: 'a backup contains all Secrets and data, and neither an age public key nor a passphrase was given',
  fix: 'Make a key with age-keygen, and give its public part: --recipient age1…. Or give --passphrase-file FILE.',
  library: { fix: 'Set the option recipients, or passphrase.' },
});

const orExclude = 'Or save it with the tools of its application, and add the claim to backup_exclude.';

export const volumesNotSaved = declareError('VOLUME_NOT_SAVED', {
  explanation: 'A local volume is missing from a backup. The other volumes are saved.',
  message: ({ volumes, reason }: { volumes: Claims; reason: string }) =>
    `${claimsText(volumes)} could not be saved: ${reason}`,
  fix: `Fix the reported cause, and run again. ${orExclude}`,
  example: { volumes, reason: 'tar: ./base/1: Cannot read: Input/output error' },
});

export const nodeNotReached = volumesNotSaved.variant({
  message: ({ volumes, node, reason }: { volumes: Claims; node: string; reason: string | undefined }) =>
    `${claimsText(volumes)} could not be saved: ${reason ?? `no host of the inventory is the node ${node}`}`,
  fix: ({ node }) =>
    `Bring ${node} back, with its host in the inventory. If it is lost: fleet backup restore DIR --gone ${node}`,
  library: {
    fix: ({ node }) =>
      `Bring ${node} back, with its host in the inventory. If it is lost, call restoreBackup with it in the option gone.`,
  },
  example: { volumes, node: 'agent1', reason: 'agent1 does not answer' },
});

type NoMoment = Extract<Settled, { failure: string }> & {
  readonly volumes: Claims;
  readonly limitS: number;
  /** The pod whose probe sets the limit. */
  readonly probed: string | undefined;
};

function noMomentTexts(details: NoMoment): readonly [reason: string, fix: string] {
  if (details.failure === 'written')
    return [
      'something other than its pods writes to it, so a pause does not help',
      'Stop that program during the backup.',
    ];
  const changed = `the ${formatBytes(details.neededBytes)} that changed during the first pass`;
  if (details.failure === 'full')
    return [
      `${changed} need a copy on the node, which can spare ${formatBytes(details.roomBytes)}`,
      'Free space on its disk, or save when the application writes less.',
    ];
  const limit = formatDuration(details.limitS * 1000);
  return details.probed === undefined
    ? [
        `${changed} were not copied within the longest pause, ${limit}`,
        'Save when the application writes less.',
      ]
    : [
        `${changed} were not copied within ${limit}, and a probe would end the pod ${details.probed} in a longer pause`,
        'Raise the failureThreshold of its liveness probe, or save when the application writes less.',
      ];
}

export const noMoment = volumesNotSaved.variant({
  message: (details: NoMoment) =>
    `${claimsText(details.volumes)} could not be saved: ${noMomentTexts(details)[0]}`,
  fix: (details) => `${noMomentTexts(details)[1]} ${orExclude}`,
  example: { failure: 'late', neededBytes: 9e9, volumes, limitS: 16.8, probed: 'shop/db-0' },
});

export const backupIncomplete = declareError('BACKUP_INCOMPLETE', {
  explanation:
    'A backup was written, and lacks volumes. It does not count for `status`, and `--keep` spares the last good copy of these volumes. A restore from its directory takes these volumes from an older backup.',
  message: ({ path, failed }: { path: string; failed: readonly string[] }) =>
    `${oneLine(path)} is written, and lacks ${nameList(failed, 12)}`,
  fix: 'Fix the errors above, and save again.',
  example: { path, failed: ['shop/data-db-0'] },
});

export const backupLacks = backupIncomplete.variant({
  message: ({ path, failed }: { path: string; failed: readonly string[] }) =>
    `${oneLine(path)} lacks ${nameList(failed, 12)}`,
  fix: 'If an older backup has them, name the directory that has both.',
  example: { path, failed: ['shop/data-db-0'] },
});

export const claimsNotBack = backupIncomplete.variant({
  message: ({ path, failed }: { path: string; failed: readonly string[] }) =>
    `${oneLine(path)} would not bring back ${failed.join(', ')}`,
  fix: 'Save a new backup now, and keep the older ones until it has passed.',
  example: { path, failed: ['shop/data-db-0'] },
});

export const lastCopyHeld = declareError('LAST_COPY_HELD', {
  explanation: `A volume is gone or has begun anew, and \`--keep\` spares its last copy for ${heldForDays} days. The first save that misses it warns, and so do those of the last week.`,
  message: ({ path, volume, until }: { path: string; volume: Claims[number]; until: string | undefined }) =>
    `the volume of ${claimsText([volume])} is gone or has begun anew, and its last copy stays in ${oneLine(path)} ${until === undefined ? `until ${heldForDays} days after the claim's next backup` : `only until ${until.slice(0, 10)}`}`,
  fix: ({ path, volume: { claim } }) =>
    claim === ''
      ? 'To keep the copy for longer, rename that directory.'
      : `To get the data back, create the claim if it is missing, then run: fleet backup restore ${quote(path)} --claim ${quote(claim)}. To keep the copy for longer, rename that directory. If nobody needs it, add the claim to backup_exclude.`,
  library: {
    fix: 'To get the data back, call restoreBackup with that path and the option claims. To keep the copy for longer, rename that directory.',
  },
  example: { path, volume: { name: 'pvc-1f0c', claim: 'shop/data-db-0' }, until: '2027-04-10T03:00:00.000Z' },
});

export const backupNotDeleted = declareError('BACKUP_NOT_DELETED', {
  explanation: 'The new backup is saved, but `--keep` could not delete an older one.',
  message: ({ path, reason }: { path: string; reason: string }) =>
    `the backup is saved, but ${oneLine(path)} has expired and cannot be deleted: ${reason}`,
  fix: 'Fix the reported cause. The next save deletes it.',
  example: { path, reason: 'permission denied' },
});

export const targetEmptied = declareError('BACKUP_TARGET_EMPTY', {
  explanation:
    'This machine has saved the cluster to a directory before, and none of those backups is there. If its disk is not mounted, a new backup would go to the system disk.',
  message: ({ directory }: { directory: string }) =>
    `${oneLine(directory)} has no backup of this cluster, although this machine has saved there before`,
  fix: 'Mount its disk, and run again. If this is a new disk, or you have deleted the backups, begin anew there: run the same command once with --init.',
  library: { fix: 'Mount its disk. To begin anew there, set the option init once.' },
  example: { directory: '/backup/shop' },
});

export const initNotNeeded = targetEmptied.variant({
  message: ({ directory }: { directory: string }) =>
    `${oneLine(directory)} has backups, so there is no need to begin anew there`,
  fix: 'Leave out --init: with it, a disk that is not mounted goes unnoticed.',
  library: { fix: 'Leave out the option init: with it, a disk that is not mounted goes unnoticed.' },
  example: { directory: '/backup/shop' },
});

export const backupNotRecorded = declareError('BACKUP_NOT_RECORDED', {
  explanation:
    'No server could note a backup or a restore, so `fleet status` knows only the state before it. This is a warning.',
  message: ({ reason }: { reason: string }) => `no server has recorded the backup: ${reason}`,
  fix: 'Fix the reported cause before the next backup.',
  example: { reason: 'No space left on device' },
});

const owner = 'ops@nas, process 4242 of 3f2a9c1b7d05, run 20270109-030000-a1b2c3';

export const stillLocked = locked.variant({
  message: ({
    kind,
    host,
    owner,
    waitedMs,
  }: {
    kind: 'save' | 'run';
    host: string;
    owner: string;
    waitedMs: number;
  }) =>
    `after ${formatDeadline(waitedMs)} another ${kind} still holds the lock on ${host}: ${visible(owner)}`,
  fix: 'Save again when it has ended. If it hangs, end that process.',
  example: { kind: 'save', host: 'server1', owner, waitedMs: 600_000 },
});

export const saveTakenOver = lockLost.variant({
  message: ({ host, owner }: { host: string; owner: string }) =>
    `this save has stood still, and another has taken over the lock on ${host}: ${visible(owner)}`,
  fix: 'See fleet backup ls for the backup of the other save, and check that the target disk answers.',
  example: { host: 'server1', owner },
});

export const storageLeftOut = declareError('NOT_IN_BACKUP', {
  explanation: 'A backup has only the datastore of k3s and the local-path volumes. This is a warning.',
  message: ({ claims }: { claims: readonly string[] }) =>
    `the backup leaves out other kinds of storage: ${nameList(claims, 12)}`,
  fix: 'Save them with the tools of that storage. With the claims in backup_exclude this is no warning.',
  example: { claims: ['media/films'] },
});

export const databaseLeftOut = storageLeftOut.variant({
  message: 'the backup leaves out the external database, which has all objects of the cluster',
  fix: 'Save it with its own tools, and restore it before the backup.',
});

export const hostLeftOut = storageLeftOut.variant({
  message: ({ host, reason }: { host: string; reason: string }) =>
    `the backup leaves out ${host}, which is down and has no volume to save: ${reason}`,
  fix: 'See fleet status.',
  example: { host: 'agent2', reason: 'connection refused' },
});

export const copyIsPlain = plainMove.variant({
  message: ({ host, volumes }: { host: string; volumes: Claims }) =>
    `the tar of ${host} keeps neither extended attributes nor holes, nor the times of directories, so the backup of ${claimsText(volumes)} has none`,
  fix: 'If the application needs them, install GNU tar there: the package tar.',
  example: { host: 'agent2', volumes },
});

export const snapshotLeft = declareError('SNAPSHOT_LEFT', {
  explanation: 'The snapshot of a backup could not be deleted from its server. This is a warning.',
  message: ({ name, reason }: { name: string; reason: string }) =>
    `${name} is still on its server: ${reason}`,
  fix: 'The next backup deletes it.',
  example: { name: 'fleet-backup-server1-1763682000', reason: 'server1 does not answer' },
});

export const backupDamaged = declareError('BACKUP_DAMAGED', {
  explanation:
    'A file of a backup is missing or changed, or would not unpack. `fleet backup verify` checks all files, and a restore those that it needs.',
  message: ({ file, reason, claim }: { file: string; reason: string; claim?: string | undefined }) =>
    `${oneLine(file)}${claim ? `, the copy of ${claim},` : ''} is damaged: ${reason}`,
  fix: ({ claim }) =>
    `Name another copy of this backup, or an older one of fleet backup ls.${claim ? ` To give this claim an empty volume instead, add -e backup_exclude=${quote(claim)}.` : ''}`,
  example: {
    file: `${path}/shop_data-db-0.tar.age`,
    reason: 'its checksum differs',
    claim: 'shop/data-db-0',
  },
});

export const goodCopyFound = backupDamaged.variant({
  message: ({ damage }: { damage: string; time: string; words: readonly string[] }) => damage,
  fix: ({ time, words }) =>
    `The newest good copy is of ${time}. To take it, run with the same inventory and key: fleet backup restore ${words.map(quote).join(' ')}`,
  library: {
    fix: ({ time, words }) =>
      `The newest good copy is of ${time}. To take it, call restoreBackup with the path and the claims of: ${words.join(' ')}`,
  },
  example: {
    damage: `${path}/shop_data-db-0.tar.age, the copy of shop/data-db-0, is damaged: its checksum differs`,
    time: '2027-01-08 03:00 UTC',
    words: ['/backup', '--claim', 'shop/data-db-0@2027-01-08T030000Z'],
  },
});

export const backupFormatNewer = declareError('BACKUP_FORMAT', {
  explanation: 'A newer version of fleet has written the backup.',
  message: ({ path, format }: { path: string; format: number }) =>
    `${oneLine(path)} has format ${format}, and this fleet knows only format ${backupFormat}`,
  fix: 'Update fleet.',
  example: { path, format: backupFormat + 1 },
});

export const noBackupFound = declareError('BACKUP_UNKNOWN', {
  explanation: 'A directory has no backup that the restore can use.',
  message: ({ path, name }: { path: string; name: string; others: readonly string[] }) =>
    `${oneLine(path)} has no backup of the cluster ${name}`,
  fix: ({ others }) =>
    others.length === 0
      ? 'Name the directory that fleet backup save --to has got, or a backup in it.'
      : `If the cluster had another name, give its directory: ${oneLine(nameList(others))}`,
  example: { path: '/backup', name: 'shop', others: ['/backup/staging'] },
});

export const noBackupToVerify = noBackupFound.variant({
  message: ({ path }: { path: string }) => `${oneLine(path)} has no backup`,
  fix: 'Check that its disk is mounted, and name the directory that fleet backup save --to has got, or a backup in it.',
  library: {
    fix: 'Check that its disk is mounted, and name the directory that saveBackup has got, or a backup in it.',
  },
  example: { path: '/backup' },
});

export const snapshotNotInBackup = noBackupFound.variant({
  message: ({ path }: { path: string }) =>
    `no server has data, and ${oneLine(path)} has no snapshot, because its cluster had an external database`,
  fix: 'Restore that database, set its datastore-endpoint in the inventory, and run again.',
  example: { path },
});

function replacing(backup: string): string {
  return `fleet reset --keep-volumes, then fleet backup restore ${quote(backup)}`;
}

export const backupOfOtherCluster = declareError('BACKUP_OF_OTHER_CLUSTER', {
  explanation:
    'The hosts run another cluster than that of the backup, as after `fleet up` on empty machines. A restore never resets a cluster that lives.',
  message: ({ path, isNamesake }: { path: string; isNamesake: boolean }) =>
    `these hosts run another cluster than that of ${oneLine(path)}${isNamesake ? ': fleet up has made a new one since' : ', with another name'}`,
  fix: ({ path, isNamesake }) =>
    `${isNamesake ? '' : 'Check the inventory and the path. '}To replace the present cluster, which deletes its objects: ${replacing(path)}.${isNamesake ? ' To keep it, and fill some of its claims: --claim NAMESPACE/NAME.' : ''}`,
  library: {
    fix: 'To replace the present cluster, call reset with the option keepVolumes, then restoreBackup. To fill some of its claims, set the option claims.',
  },
  example: { path, isNamesake: true },
});

export const otherClusterInDatabase = backupOfOtherCluster.variant({
  message: ({ path }: { path: string }) =>
    `the external database has another cluster than that of ${oneLine(path)}, which lacks the database`,
  fix: () =>
    'Check the inventory and the path. If the database was empty, k3s has begun a new cluster in it. To replace that: fleet reset --keep-volumes, restore the external database with its own tools, and run again. To keep it, and fill some of its claims: fleet up, then --claim NAMESPACE/NAME.',
  library: {
    fix: 'To replace the present cluster, call reset with the option keepVolumes, restore the external database, and call restoreBackup again. To fill some of its claims, set the option claims.',
  },
  example: { path },
});

export const earlierClusterFound = backupOfOtherCluster.variant({
  message: ({ path }: { path: string }) =>
    `${oneLine(path)} is of another cluster with the same name, and is not used`,
  fix: ({ path }) => `If fleet up has replaced that cluster, and you want it back: ${replacing(path)}`,
  example: { path },
});

export const claimNotInBackup = declareError('CLAIM_UNKNOWN', {
  explanation:
    'A claim that is to be restored must be in the backup, and have a local-path volume in the cluster.',
  message: ({ claim }: { claim: string; similar: string | undefined }) =>
    `the backup has no claim ${JSON.stringify(claim)}`,
  fix: ({ similar }) =>
    `${similar === undefined ? 'Write NAMESPACE/NAME.' : `Did you mean ${similar}?`} fleet backup ls -v lists the claims of each backup.`,
  example: { claim: 'data-db-0', similar: 'shop/data-db-0' },
});

export const claimNotInCluster = claimNotInBackup.variant({
  message: ({ claim }: { claim: string; similar: string | undefined }) =>
    `the cluster has no claim ${JSON.stringify(claim)} with a local-path volume`,
  fix: ({ similar }) => (similar === undefined ? 'Write NAMESPACE/NAME.' : `Did you mean ${similar}?`),
  example: { claim: 'data-db-0', similar: 'shop/data-db-0' },
});

export const claimWithoutVolume = claimNotInBackup.variant({
  message: ({ claim, exists }: { claim: string; exists: boolean }) =>
    exists ? `the claim ${claim} is not of the local-path provisioner` : `the cluster has no claim ${claim}`,
  fix: ({ exists }) =>
    exists
      ? 'Make it again with the class local-path. Or unpack its copy by hand, as docs/backups.md shows.'
      : 'Create it first, with its workload: for example with fleet up. Then run again.',
  example: { claim: 'shop/data-db-0', exists: false },
});

export const claimsMadeAgain = declareError('CLAIM_NOT_RESTORED', {
  explanation:
    'A restore leaves claims of the backup as they are, although they were deleted or emptied, may have begun anew, or belong to a restored one. It fills them on request. This is a warning.',
  message: ({ claims }: { claims: readonly string[] }) =>
    `claims were made again since the backup, and keep their present data: ${nameList(claims, 12)}`,
  fix: ({ claims }) => `To take one back to the backup, add --claim ${quote(claims[0] ?? '')}`,
  library: { fix: 'To take one back to the backup, name it in the option claims.' },
  example: { claims: ['shop/data-db-0'] },
});

export const claimsDeleted = claimsMadeAgain.variant({
  message: ({ claims }: { claims: readonly string[] }) =>
    `saved claims no longer exist: ${nameList(claims, 12)}`,
  fix: ({ claims }) =>
    `To get the data of one back, create it with fleet up, then run this command with --claim ${quote(claims[0] ?? '')}. For all of a namespace: --claim 'NAMESPACE/*'`,
  library: { fix: 'To get the data of one back, create it, and name it in the option claims.' },
  example: { claims: ['shop/data-db-0'] },
});

export const volumesEmptied = claimsMadeAgain.variant({
  message: ({ volume, files }: { volume: Claims[number]; files: number }) =>
    `${claimsText([volume])} is left empty: its directory is the one that was saved, so its application has deleted the ${count(files, 'saved file')}`,
  fix: ({ volume }) => `To get them back, add --claim ${quote(volume.claim || volume.name)}`,
  library: { fix: 'To get them back, name it in the option claims.' },
  example: { volume: { name: 'pvc-1f0c', claim: 'mail/queue' }, files: 12 },
});

export const volumesMayBeNew = claimsMadeAgain.variant({
  message: ({ claims }: { claims: readonly string[] }) =>
    `claims have data, but have got another node or disk since the backup, where their pods may have begun anew: ${nameList(claims, 12)}`,
  fix: ({ claims }) => `Unless you have restored or moved them, add --claim ${quote(claims[0] ?? '')}`,
  library: { fix: 'Unless you have restored or moved them, name them in the option claims.' },
  example: { claims: ['shop/data-db-0'] },
});

export const momentsMixed = claimsMadeAgain.variant({
  message: ({ volumes }: { volumes: Claims }) =>
    `a pod uses ${claimsText(volumes)} together, and they will not be of one moment`,
  fix: 'If they depend on each other, as a database and its log do, name one backup, and each claim with --claim.',
  library: { fix: 'If they depend on each other, name one backup, and each claim in the option claims.' },
  example: { volumes },
});

export const volumesKept = refillStopped.variant({
  message: ({ name, reason, volumes }: { name: string; reason: string | undefined; volumes: Claims }) =>
    `${name} keeps ${claimsText(volumes)}, whose data may be newer than the backup: ${reason ?? 'it is a node, and not in the inventory'}`,
  fix: ({ name }) =>
    `Bring it back, with its host in the inventory. Only if it is off and permanently lost: --gone ${name}`,
  library: {
    fix: ({ name }) =>
      `Bring it back. Only if it is off and permanently lost, add ${name} to the option gone.`,
  },
  example: { name: 'agent1', reason: 'agent1 does not answer', volumes },
});

export const noNodeForBackup = refillStopped.variant({
  message: ({ volumes, unfit }: NoTarget) =>
    [
      `no node can take ${claimsText(volumes)}:`,
      ...atMost(
        unfit.map(({ host, reason }) => `${host}: ${reason}`),
        'host',
      ),
    ].join('\n'),
  fix: 'Remove one of these obstacles, or add a machine to the inventory, and run again.',
  example: { host: 'agent1', volumes, unfit: [{ host: 'agent2', reason: 'it is cordoned' }] },
});

export const volumesWithoutCopy = volumeDataMissing.variant({
  message: ({ volumes }: { volumes: Claims }) =>
    `the data of ${claimsText(volumes)} is missing, and is not in the backup`,
  fix: ({ volumes: [first] }) =>
    `If another backup has it, restore that with --claim ${quote(first?.claim ?? '')}. ${emptyVolumeAdvice(first?.claim)}`,
  example: { volumes },
});

export const oldCopySurvives = refillStopped.variant({
  message: ({ volume, host }: { volume: MovedVolume; host: string }) =>
    `a move of ${claimsText([volume])} was interrupted, and its data on ${host} is newer than the backup: ${oldCopyPath(volume)}`,
  fix: ({ volume }) =>
    `Rename that directory to ${volume.path}, and run again. To take the backup's instead, add --claim ${quote(volume.claim)}`,
  library: { fix: ({ volume }) => `Rename that directory to ${volume.path}, and call restoreBackup again.` },
  example: { volume: volumes[0] as MovedVolume, host: 'agent1' },
});

export const goneNodeAlive = goneHostReachable.variant({
  message: ({ node }: { node: string }) => `the node ${node} still reports to the cluster, so it is not gone`,
  fix: 'Repair its SSH login, or switch the machine off: its pods still write to its volumes.',
  example: { node: 'agent1' },
});

export const backupTooOld = declareError('BACKUP_TOO_OLD', {
  explanation: 'The cluster has no complete backup that is as recent as `backup_max_age` demands.',
  message: ({ ageMs, maxAgeMs }: { ageMs: number | undefined; maxAgeMs: number }) =>
    `${ageMs === undefined ? 'there is no complete backup' : `the last complete backup is ${formatAge(ageMs)} old`}, and backup_max_age is ${formatAge(maxAgeMs)}`,
  fix: 'Run fleet backup save --to DIR, and check its schedule.',
  library: { fix: 'Call saveBackup, and check its schedule.' },
  example: { ageMs: 180_000_000, maxAgeMs: 93_600_000 },
});
