import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable, flagTimeMalformed } from '../../core/error-codes.ts';
import { quote } from '../../core/shell.ts';
import { oneLine } from '../../core/wording.ts';
import { fetchDamaged } from '../../engine/actions/error-codes.ts';
import { exampleVersion } from '../rules/example-version.ts';

const exampleSnapshot = 'nightly-server1-1763682000';

export const externalDatastoreNotSaved = declareError('EXTERNAL_DATASTORE', {
  explanation: 'fleet takes a snapshot before an upgrade, but cannot do so for an external datastore.',
  message: ({ version }: { version: string }) =>
    `fleet does not save the external database of the cluster before the upgrade to ${version}`,
  fix: 'Back it up with its own tools, together with server/token of any server.',
  example: { version: exampleVersion },
});

export const externalDatastoreHasNoSnapshots = declareError('NO_SNAPSHOTS', {
  explanation:
    'Snapshots exist only for embedded etcd and SQLite, and the cluster uses an external datastore.',
  message: 'the cluster uses an external database, of which k3s takes no snapshots',
  fix: 'Back it up with the tools of the database, together with server/token of any server: the data cannot be read without that token.',
});

export const noClusterYet = declareError('NO_CLUSTER', {
  explanation: 'The command needs a running cluster, and no server has a datastore.',
  message: 'no server has a cluster yet',
  fix: 'Bring the servers up first: fleet up.',
});

export const noApiReady = declareError('NO_SERVER_ANSWERS', {
  explanation: 'The command needs the Kubernetes API, and none of the servers that it can use responds.',
  message: ({ reason }: { reason: string | undefined }) =>
    `no server's API is ready${reason === undefined ? '' : ` (${reason})`}`,
  fix: 'Bring the servers up first: fleet start. If that fails, fleet status names the cure.',
  example: { reason: 'server1: connection refused' },
});

export const snapshotNameInvalid = declareError('SNAPSHOT_NAME', {
  explanation:
    'A snapshot name has up to 63 letters, digits, dots, underscores and dashes, and begins with a letter or a digit.',
  message: ({ name }: { name: string }) => `${JSON.stringify(name)} is not a valid snapshot name`,
  fix: 'Use letters, digits, dots and dashes.',
  example: { name: 'before upgrade' },
});

export const snapshotNameUnsafe = snapshotNameInvalid.variant({
  message: ({ name }: { name: string }) =>
    `the snapshot ${JSON.stringify(name)} cannot be downloaded: its name is a path, begins with a dot or has control characters`,
  fix: 'Find out who has created it: fleet gives no snapshot such a name.',
  example: { name: '../nightly' },
});

export const snapshotNotFound = declareError('SNAPSHOT_UNKNOWN', {
  explanation: 'No reachable server has a snapshot of this name.',
  message: ({ name }: { name: string }) => `no server has a snapshot called ${JSON.stringify(name)}`,
  fix: 'See fleet snapshot ls.',
  example: { name: 'nightly' },
});

export const objectStoreUnreadable = declareError('OBJECT_STORE_UNKNOWN', {
  explanation:
    'The snapshot is in an object store, and the etcd-s3 settings are missing or fleet cannot use them.',
  message: ({ location, reason }: { location: string; reason: string }) =>
    `${location} is only in the object store, and fleet cannot fetch it: ${reason}`,
  fix: 'Fetch it with the tools of the object store.',
  example: {
    location: `s3://backups/${exampleSnapshot}`,
    reason: 'etcd-s3-endpoint-ca is not a file on the server',
  },
});

export const sqliteNotUploaded = declareError('NOT_IN_OBJECT_STORE', {
  explanation: 'The inventory configures an object store, but these snapshots stay on the server.',
  message: ({ host }: { host: string }) =>
    `etcd-s3 has no effect on ${host}: SQLite snapshots are not sent to an object store`,
  fix: 'Save regularly from another machine: fleet backup save. Or convert the server to etcd with `cluster-init: true` in server_config_yaml.',
  example: { host: 'server1' },
});

export const objectStoreOnlyInArguments = sqliteNotUploaded.variant({
  message: ({ host }: { host: string }) =>
    `${host} has etcd-s3 among its arguments, which k3s uses only for scheduled snapshots: this snapshot is not in the object store`,
  fix: 'Move the etcd-s3 settings to server_config_yaml.',
  example: { host: 'server1' },
});

interface Download {
  readonly source: string;
  readonly stderr: string;
  readonly bytes: number;
  readonly expectedBytes: number;
  readonly sha256: string;
  readonly expectedSha256: string;
}

export const snapshotDownloadDamaged = fetchDamaged.variant({
  message: ({ source, stderr, bytes, expectedBytes, sha256, expectedSha256 }: Download) =>
    `${source} was not downloaded intact: ${stderr.trim() || `${bytes} bytes of ${expectedBytes}, sha256 ${sha256}, expected ${expectedSha256}`}`,
  fix: 'Run it again. If it is in an object store, check the etcd-s3 settings first.',
  example: {
    source: `s3://backups/${exampleSnapshot}`,
    stderr: 'curl: (22) The requested URL returned error: 403',
    bytes: 0,
    expectedBytes: 5_242_912,
    sha256: 'e3b0c442…',
    expectedSha256: '9f86d081…',
  },
});

export const scheduleNotInstalled = declareError('NO_SCHEDULE', {
  explanation:
    'k3s schedules no snapshots of SQLite, and the systemd timer or cron job with which fleet does so is missing.',
  message: ({ host }: { host: string }) => `${host} uses SQLite, and has no scheduled snapshots yet`,
  fix: 'Run fleet up.',
  example: { host: 'server1' },
});

export const noScheduler = scheduleNotInstalled.variant({
  message: ({ host }: { host: string }) =>
    `${host} has no scheduled snapshots: it has neither systemd nor cron`,
  fix: 'Install cron, and run fleet up again.',
  example: { host: 'server1' },
});

export const scheduleUnsupportedByCron = scheduleNotInstalled.variant({
  message: ({ host }: { host: string }) =>
    `${host} has no scheduled snapshots: cron cannot express etcd-snapshot-schedule-cron`,
  fix: 'Write it as five fields without a time zone.',
  example: { host: 'server1' },
});

export const scheduledSnapshotFailed = declareError('SNAPSHOT_SCHEDULE_FAILED', {
  explanation: 'A server could not save or upload its latest scheduled snapshot.',
  message: ({ at, reason }: { at: Date | undefined; reason: string }) => {
    const when = at === undefined ? '' : ` at ${at.toISOString().replace(/\.\d+Z$/, 'Z')}`;
    return `the last scheduled snapshot failed${when}: ${reason}`;
  },
  fix: 'Remove the cause, and save a snapshot now: fleet snapshot save. This error clears when a scheduled snapshot succeeds.',
  example: { at: new Date('2026-03-01T12:00:00Z'), reason: 'no space left on device' },
});

export const secretInArguments = declareError('SECRET_IN_ARGUMENTS', {
  explanation: 'Credentials of the object store are flags of k3s, which appear in its unit and in /proc.',
  message: ({ host, settings }: { host: string; settings: readonly string[] }) =>
    `${settings.join(', ')} of ${host} are in extra_server_args, which every user of the node can read`,
  fix: 'Move them to server_config_yaml: fleet writes it to a file that only root can read.',
  example: { host: 'server1', settings: ['etcd-s3-access-key', 'etcd-s3-secret-key'] },
});

export const snapshotDamaged = declareError('SNAPSHOT_DAMAGED', {
  explanation:
    'A snapshot is incomplete, does not match its checksum, or has no intact SQLite database. A restore refuses it before anything stops.',
  message: ({ snapshot, isSqlite }: { snapshot: string; isSqlite: boolean }) =>
    `${oneLine(snapshot)} is damaged, or is not a snapshot: it ${isSqlite ? 'has no intact SQLite database' : 'does not match its checksum'}`,
  fix: ({ isSqlite }) =>
    `Name another copy of it, or another snapshot: see fleet snapshot ls. ${isSqlite ? 'If there is none, unpack it with tar, and try the .recover command of sqlite3.' : 'The name of a compressed etcd snapshot must end in .zip.'}`,
  example: { snapshot: exampleSnapshot, isSqlite: false },
});

export const encryptedSnapshotDamaged = snapshotDamaged.variant({
  message: ({ path }: { path: string }) =>
    `${oneLine(path)} is damaged or incomplete, or is not a binary age file`,
  fix: 'Name another copy of it, or another snapshot. You can test a file with age --decrypt.',
  example: { path: `${exampleSnapshot}.age` },
});

interface SnapshotVersions {
  readonly snapshot: string;
  readonly writtenBy: string | undefined;
  readonly version: string;
}

function rollbackAdvice({ snapshot, writtenBy }: SnapshotVersions): string {
  return `set k3s_version to ${writtenBy ?? 'the version that wrote it'}, and run fleet rollback --snapshot ${oneLine(quote(snapshot))}`;
}

function rollbackCallAdvice({ writtenBy }: SnapshotVersions): string {
  return `set k3s_version to ${writtenBy ?? 'the version that wrote it'}, and call rollback with the option snapshot`;
}

export const snapshotNewer = declareError('SNAPSHOT_NEWER', {
  explanation:
    'A newer minor version of k3s or etcd has written the snapshot than the one that would read it. It is refused before anything stops.',
  message: ({ snapshot, component, writtenBy, version }: SnapshotVersions & { component: 'k3s' | 'etcd' }) =>
    `${version} cannot read ${oneLine(snapshot)}: a newer minor version of ${component} wrote it${writtenBy === undefined ? '' : ` (${writtenBy})`}`,
  fix: (details) =>
    `Name an older snapshot: see fleet snapshot ls. Or ${rollbackAdvice(details)}. On a server without k3s, set that version and restore again.`,
  library: {
    fix: (details) =>
      `Name an older snapshot. Or ${rollbackCallAdvice(details)}. On a server without k3s, set that version and restore again.`,
  },
  example: {
    snapshot: exampleSnapshot,
    component: 'k3s',
    writtenBy: 'v1.34.1+k3s1',
    version: 'v1.33.4+k3s1',
  },
});

export const snapshotOlder = declareError('SNAPSHOT_OLDER', {
  explanation:
    'An older minor version of k3s has written the snapshot, so the restored data is upgraded. This is a warning.',
  message: ({ snapshot, writtenBy, version }: SnapshotVersions) =>
    `${writtenBy} wrote ${oneLine(snapshot)}: its data will be upgraded to ${version}`,
  fix: (details) => `To go back to the older k3s too, ${rollbackAdvice(details)}.`,
  library: { fix: (details) => `To go back to the older k3s too, ${rollbackCallAdvice(details)}.` },
  example: { snapshot: exampleSnapshot, writtenBy: 'v1.33.4+k3s1', version: 'v1.34.1+k3s1' },
});

export const snapshotTokenDiffers = declareError('SNAPSHOT_TOKEN', {
  explanation:
    'The CAs and keys in the snapshot are encrypted with another token. It is refused before anything stops.',
  message: ({ snapshot }: { snapshot: string }) => `${oneLine(snapshot)} was made with another token`,
  fix: 'Name the token of the snapshot: --token FILE.',
  library: { fix: 'Name the token of the snapshot in the option tokenFile.' },
  example: { snapshot: exampleSnapshot },
});

export const snapshotTokenNotKept = snapshotTokenDiffers.variant({
  message: ({ path }: { path: string }) =>
    `${oneLine(path)} was downloaded, but no reachable server has the token that it was made with`,
  fix: 'Bring the other servers back, and run this again. If you have that token yourself, add --without-token.',
  example: { path: exampleSnapshot },
});

export const tokenFileUnreadable = fileUnreadable.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `cannot read ${path}: ${reason}`,
  fix: 'Check its permissions.',
  example: { path: '.fleet/production.token', reason: 'permission denied' },
});

const givePassphrase =
  'Give --passphrase-file FILE, or set FLEET_SNAPSHOT_PASSPHRASE; see `fleet help snapshot` for age keys and for skipping the token.';

export const noPassphraseToEncrypt = declareError('NO_PASSPHRASE', {
  explanation:
    'A downloaded snapshot or the token beside it is encrypted, which needs a passphrase or an age key.',
  message:
    'Without its token a snapshot can be restored only on the cluster it was made on, and no passphrase was given',
  fix: givePassphrase,
});

export const noPassphraseToDecrypt = noPassphraseToEncrypt.variant({
  message: ({ path }: { path: string }) =>
    `${path} holds the token of the snapshot, encrypted, and no passphrase was given`,
  fix: givePassphrase,
  library: { fix: 'Set the option passphrase.' },
  example: { path: `${exampleSnapshot}.token.age` },
});

export const noPassphraseForSnapshot = noPassphraseToEncrypt.variant({
  message:
    'a snapshot contains all Secrets, and neither a passphrase nor an age public key was given to encrypt it',
  fix: 'Give --recipient KEY or --passphrase-file FILE, or set FLEET_SNAPSHOT_PASSPHRASE. To download it in plain text, add --no-encrypt.',
});

export const noKeyForSnapshot = noPassphraseToEncrypt.variant({
  message: ({ path, key }: { path: string; key: 'passphrase' | 'identity' }) =>
    `${path} is encrypted, and its ${key} was not given`,
  fix: ({ key }) =>
    key === 'identity'
      ? 'Give --identity FILE, with the private age key.'
      : 'Give --passphrase-file FILE, or set FLEET_SNAPSHOT_PASSPHRASE.',
  library: { fix: ({ key }) => `Set the option ${key === 'identity' ? 'identityFile' : 'passphrase'}.` },
  example: { path: `${exampleSnapshot}.age`, key: 'identity' },
});

export const tokenNotDecrypted = declareError('PASSPHRASE_WRONG', {
  explanation:
    'A snapshot or its token file was encrypted with another passphrase or age key, or is damaged.',
  message: ({ path, key }: { path: string; key: 'passphrase' | 'identity' }) =>
    `${path} cannot be decrypted with that ${key}`,
  fix: 'Check which one it was encrypted with; you can test it with age --decrypt.',
  example: { path: `${exampleSnapshot}.token.age`, key: 'passphrase' },
});

export const recipientInvalid = flagTimeMalformed.variant({
  message: '--recipient takes an age public key, age1…',
  fix: 'Make one with: age-keygen.',
});

export const snapshotSkipped = declareError('SNAPSHOT_SKIPPED', {
  explanation: 'A restore or a recovery goes on without its own snapshot, for which there is no space.',
  message: ({ when }: { when: string }) =>
    `no snapshot is saved ${when}, because the disk is too full or read-only; k3s' old datastore is kept aside`,
  fix: 'Free up space on the servers: fleet check names the file systems. Then run fleet snapshot save.',
  example: { when: 'before the restore' },
});

export const snapshotNotListed = declareError('SNAPSHOT_NOT_LISTED', {
  explanation: 'fleet cannot find the name of the snapshot that it has saved.',
  message: 'the snapshot was saved, but its server did not list it afterwards',
  fix: 'List the snapshots to find its name.',
});
