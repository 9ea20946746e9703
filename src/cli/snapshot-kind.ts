import { closeSync, openSync, readSync } from 'node:fs';
import { constants, gunzipSync } from 'node:zlib';
import { FleetError } from '../core/errors.ts';
import { oneLine } from '../core/wording.ts';
import { isSqliteSnapshot, sqliteSuffix } from '../k3s/snapshots/rules/sqlite-snapshot.ts';
import type { SeenServer } from '../k3s/snapshots/server-states.ts';
import { k3sSetting } from '../k3s/snapshots/snapshot-folder.ts';

/** The name of a local snapshot on the server. That of SQLite is recognized by its ending, which somebody may have removed here. */
export function nameOnServer(file: string, name: string): string {
  return isSqliteSnapshot(name) || !holdsSqlite(file) ? name : `${name}${sqliteSuffix(false)}`;
}

/** Whether the file is a tar, compressed or not, that begins with the database. */
function holdsSqlite(file: string): boolean {
  const start = Buffer.alloc(4096);
  const open = openSync(file, 'r');
  try {
    const length = readSync(open, start);
    const isCompressed = start.readUInt16BE() === 0x1f8b;
    const header = isCompressed
      ? gunzipSync(start.subarray(0, length), { finishFlush: constants.Z_SYNC_FLUSH })
      : start;
    return header.toString('latin1', 0, 9) === 'state.db\0';
  } catch {
    return false;
  } finally {
    closeSync(open);
  }
}

/**
 * k3s can restore a snapshot only to the kind of datastore that it was made of.
 * @throws FleetError OTHER_DATASTORE
 */
export function refuseOtherDatastore(snapshot: string, { data, host, node }: SeenServer): void {
  const isOfSqlite = isSqliteSnapshot(snapshot);
  const willBeEtcd = data?.datastore === 'none' && k3sSetting(node, 'cluster-init') === 'true';
  if (isOfSqlite ? data?.datastore !== 'etcd' && !willBeEtcd : data?.datastore !== 'sqlite') return;
  throw new FleetError({
    code: 'OTHER_DATASTORE',
    message: isOfSqlite
      ? `${oneLine(snapshot)} is a snapshot of SQLite, and ${host.name} uses etcd`
      : `${oneLine(snapshot)} is no snapshot of SQLite, which ${host.name} uses`,
    fix:
      data?.datastore === 'none'
        ? 'Take cluster-init out of server_config_yaml and restore. To move to etcd afterwards, set it again and run fleet up.'
        : isOfSqlite
          ? 'Restore it on a single server without cluster-init: fleet reset, take cluster-init out of server_config_yaml, fleet up, and restore. To return to etcd then, set cluster-init again and run fleet up.'
          : 'Convert the server to etcd first: set `cluster-init: true` in server_config_yaml and run fleet up.',
    blame: 'usage',
  });
}
