import { posix } from 'node:path';
import type { Secret } from '../../core/secrets/secret.ts';
import { sh } from '../../core/shell.ts';
import type { HostView } from '../../engine/step.ts';
import { change, type Plan, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { asideFolder } from '../facts/aside-folders.ts';
import type { InUse } from '../facts/in-use.ts';
import { inState, type ServerData } from '../facts/server-data.ts';
import { askIdentities, ownRecordScript, writeRecords } from '../node/record-writes.ts';
import { copyCredentialsBack, emptyServer, serverDataFunctions } from '../node/set-aside.ts';
import { k3sNode } from '../node-view/node.ts';
import { askServerData, askService } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { checkSqliteFunction, damagedCode } from '../snapshots/check-sqlite.ts';
import { bootstrapKey } from '../snapshots/rules/snapshot-content.ts';
import { snapshotFolderOf } from '../snapshots/snapshot-folder.ts';
import { readTarFunction, writeTarFunction } from '../snapshots/tar-functions.ts';
import { laterChangesLost } from './begin-snapshot.ts';
import { serverHasNoToken } from './error-codes.ts';
import { withDatabase } from './restore-reset.ts';
import { restoreStep } from './restore-step.ts';
import { refuseUnlessStopped } from './restore-stopped.ts';
import type { RestorePlan } from './rules/restore-plan.ts';

interface SqliteRestore {
  readonly snapshot: string;
  readonly stamp: string;
  /** Of the snapshot, if the server has another one. */
  readonly token: Secret | undefined;
}

function sqliteRestore({ source, stamp }: RestorePlan, host: HostView): SqliteRestore | undefined {
  const isHere = source.data === 'snapshot' && source.isSqlite && source.server === host.name;
  return isHere ? { snapshot: source.name, stamp, token: source.token } : undefined;
}

/** Beside the database, so that its files only need to be renamed. */
function unpackedFolder(dataFolder: string): string {
  return `${dataFolder}/server/db-unpacked-by-fleet`;
}

/** Runs before k3s is stopped, so that a damaged snapshot, a wrong token or a full disk causes no downtime. */
export const k3sRestoreUnpackedStep = restoreStep<SqliteRestore, Omit<Observed, 'service'>>({
  name: 'k3s_restore_unpacked',
  nodeEffect: 'live',
  summary:
    'A SQLite snapshot is unpacked next to the database. Its checksums, its pages and its token are verified.',
  does: { does: ['unpack the snapshot', 'verify it'] },
  part: sqliteRestore,
  look(_part, host) {
    const node = k3sNode(host);
    return {
      data: askServerData(node),
      identities: askIdentities(node),
    };
  },
  plan(observed, part, host) {
    const node = k3sNode(host);
    const data = node.settings.k3sServerLocation;
    const identity = identifyCluster(observed.identities);
    const { restore } = identity.shared.operation;
    if (restore !== undefined && restore.phase !== 'begun') return unchanged('its database is restored');
    // The restore stays open while the server has no database.
    const isBegun =
      restore !== undefined &&
      (observed.data.movedAside.includes(restore.stamp) || observed.data.isHalfMoved);
    const close = isBegun
      ? sh`:`
      : ownRecordScript(withOperation(identity, { restore: undefined }), host.name);
    const token = part.token ?? observed.data.token;
    if (token === undefined) return refuseWith(serverHasNoToken());
    return change(
      `${part.snapshot} is to be restored`,
      [
        {
          kind: 'run',
          what: `unpack and check ${part.snapshot}`,
          danger: 'none',
          survives: true,
          deadlineMs: 900_000,
          script: sh`${readTarFunction}
${writeTarFunction}
${checkSqliteFunction}
umask 077
work=${unpackedFolder(data)} file=${posix.join(snapshotFolderOf(node), part.snapshot)}
trap 'exit 1' HUP INT PIPE TERM
close_restore() (
${close}
)
failed() { rm -rf "$work"; close_restore; echo "$1. "${isBegun ? 'Restore another snapshot, or go back with: fleet snapshot restore --back' : 'Nothing was changed.'} >&2; exit 1; }
[ -r "$file" ] || failed "$file cannot be read"
rm -rf "$work"; mkdir -p "$work" && cd "$work" || failed 'There is no place for it'
case $(od -An -tx1 -N 2 "$file") in
  *1f*8b) command -v gzip > /dev/null || failed 'It is compressed, and gzip is not installed'
    gzip -dc < "$file" | read_tar ;;
  *) read_tar < "$file" ;;
esac
case $? in
  0) ;;
  2) failed 'It is damaged: it is not a complete tar archive' ;;
  *) failed "It cannot be unpacked; $(df -Pk "$work" | awk 'NR == 2 { print $4 }') KiB are free" ;;
esac
[ -f state.db ] && sha256sum -c SHA256SUMS > /dev/null || failed 'It is damaged: its files do not match their checksums'
write_tar state.db* | check_sqlite
[ $? != ${damagedCode} ] || failed 'It is damaged: it has no intact SQLite database'
# The pattern comes through a pipe, because every user can read arguments.
for part in state.db*; do
  if printf '%s\n' ${bootstrapKey(token)} | LC_ALL=C grep -qFf - "$part"; then exit 0; fi
done
failed 'It was made with another token than the present one; name that one with --token FILE'`,
        },
      ],
      { imperative: true },
    );
  },
});

interface Observed {
  readonly identities: ObservedIdentities;
  readonly service: InUse;
  readonly data: ServerData;
}

export const k3sRestoreSqliteStep = restoreStep<SqliteRestore, Observed>({
  name: 'k3s_restore_sqlite',
  nodeEffect: 'restart',
  summary:
    'The server has the SQLite database of the snapshot that k3s_restore_unpacked unpacked. The old one is kept as server/db-before-restore-STAMP, with its CAs, credentials and token.',
  does: ({ snapshot }) => (snapshot ? `restore SQLite from ${snapshot}` : 'restore SQLite'),
  part: sqliteRestore,
  look(_part, host) {
    const node = k3sNode(host);
    return {
      identities: askIdentities(node),
      service: askService(node),
      data: askServerData(node),
    };
  },
  plan(observed, part, host): Plan<Observed> {
    const folder = k3sNode(host).settings.k3sServerLocation;
    const identity = identifyCluster(observed.identities);
    const { restore } = identity.shared.operation;
    if (restore?.stamp !== part.stamp)
      return refuse('this restore has not begun here', 'Run the same command again.');
    if (restore.phase !== 'begun') return unchanged('its database is restored');
    const running = refuseUnlessStopped(observed.service);
    if (running !== undefined) return running;
    const aside = asideFolder(folder, part.stamp);
    const done = withOperation(identity, { restore: { ...restore, phase: 'restored' } });
    return change(
      `its database is replaced by ${part.snapshot}; the old one is kept as ${aside}`,
      [
        {
          kind: 'run',
          what: `put the database of ${part.snapshot} in place`,
          survives: true,
          danger: 'none',
          deadlineMs: 900_000,
          script: sh`${serverDataFunctions}
set -e; umask 077
server=${folder}/server work=${unpackedFolder(folder)} aside=${aside}
[ -f "$work/state.db" ] || { echo "$work has no database" >&2; exit 1; }
${emptyServer(folder)}
mkdir -p "$server/db"
# Older releases of fleet moved them with the database.
if [ -d "$aside/snapshots" ]; then mv "$aside/snapshots" "$server/db/"; fi
# k3s starts with this token, unless its settings have one.
${copyCredentialsBack(folder, ['token'])}
copy_own database "$work" "$server/db"; sync
${ownRecordScript(done, host.name)}
rm -rf "$work"`,
        },
      ],
      {
        dangers: [laterChangesLost(part.snapshot)],
        touches: ['k3s:snapshots:*', 'file:*', 'content:*'],
        after: {
          identities: withDatabase(writeRecords(done, host.name).identities, host.name, 'sqlite'),
          data: inState(
            { ...observed.data, hasClusterFiles: true },
            { state: 'current', database: 'sqlite' },
          ),
        },
      },
    );
  },
});
