import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { constants, gunzipSync } from 'node:zlib';
import { usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import type { RestoreRecord } from '../facts/cluster-record.ts';
import { hasEtcdFiles, hasOnlyCredentials, hasSqliteFiles } from '../facts/server-data.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import { stampOf } from '../rules/stamp.ts';
import type { SnapshotPlace } from '../snapshots/inspect.ts';
import type { UnlockedSnapshot } from '../snapshots/local-snapshot.ts';
import { isSqliteSnapshot, sqliteSuffix } from '../snapshots/rules/sqlite-snapshot.ts';
import { withoutEncryptedSuffix } from '../snapshots/sealed-token.ts';
import type { ServerState } from '../snapshots/server-states.ts';
import { serversWith } from '../snapshots/server-states.ts';
import { otherDatastore, snapshotNotSpecified, snapshotToRestoreNotFound } from './error-codes.ts';
import type { Observation } from './observation.ts';

/** The snapshot to restore, and the server to restore it on. */
export interface RestoreTarget extends SnapshotPlace {
  readonly stamp: string;
  /** Whether an earlier run has put its data in place, and no server has run since. */
  readonly isRestored: boolean;
}

export type NamedSnapshot = Pick<RestoreTarget, 'snapshot' | 'stored'> &
  Partial<Pick<RestoreTarget, 'file' | 'fileKey'>>;

/** What the user has named: a local file, or a snapshot of the servers or their object store. */
export function snapshotNamed(
  { snapshot: given, s3: stored = false }: { readonly snapshot?: string; readonly s3?: boolean },
  unlocked?: UnlockedSnapshot,
): NamedSnapshot {
  if (given === undefined) throw usageError(snapshotNotSpecified());
  const file = !stored && existsSync(given) ? resolve(given) : undefined;
  const snapshot =
    file === undefined ? given : nameOnServer(file, withoutEncryptedSuffix(basename(file)), unlocked?.start);
  return { snapshot, file, stored, fileKey: unlocked?.key };
}

/**
 * Finds the server for a snapshot. An interrupted restore of the same snapshot continues on the same server. Any restore
 * takes the stamp of one that has not started k3s, and so the databases that it has moved aside.
 * @throws FleetError SNAPSHOT_UNKNOWN
 */
export function targetFor(
  { snapshot, file, stored, fileKey }: NamedSnapshot,
  { stores: servers, identity }: Pick<Observation, 'stores' | 'identity'>,
  now: Date,
): RestoreTarget {
  const candidates =
    file === undefined && !stored
      ? serversWith(servers, snapshot)
      : [...servers.filter(({ installed }) => installed?.args !== undefined), ...servers];
  const { restore } = identity.shared.operation;
  const begun =
    restore?.snapshot === snapshot ? servers.find(({ host }) => host.name === restore.on) : undefined;
  const isRestored = begun !== undefined && restore?.phase === 'restored';
  const target = isRestored ? begun : (candidates.find((one) => one === begun) ?? candidates[0]);
  if (target === undefined) {
    const names = servers.flatMap(({ snapshots }) => snapshots?.files.map(({ name }) => name) ?? []);
    throw usageError(snapshotToRestoreNotFound({ name: snapshot, nearest: nearest(snapshot, names) }));
  }
  return { target, snapshot, file, fileKey, stored, stamp: nextStamp(restore, now), isRestored };
}

export function nextStamp(open: RestoreRecord | undefined, now: Date): string {
  return open === undefined || open.phase === 'started' ? stampOf(now) : open.stamp;
}

/** The name of a local snapshot on the server. SQLite snapshots are recognized by their suffix, which the local file may have lost. */
export function nameOnServer(file: string, name: string, start: Buffer = startOf(file)): string {
  return isSqliteSnapshot(name) || !holdsSqlite(start) ? name : `${name}${sqliteSuffix(false)}`;
}

function startOf(file: string): Buffer {
  const start = Buffer.alloc(4096);
  const open = openSync(file, 'r');
  try {
    return start.subarray(0, readSync(open, start));
  } finally {
    closeSync(open);
  }
}

/** Whether the file is a tar, compressed or not, that begins with the database. */
function holdsSqlite(start: Buffer): boolean {
  try {
    const isCompressed = start.readUInt16BE() === 0x1f8b;
    const header = isCompressed ? gunzipSync(start, { finishFlush: constants.Z_SYNC_FLUSH }) : start;
    return header.toString('latin1', 0, 9) === 'state.db\0';
  } catch {
    return false;
  }
}

/**
 * k3s can restore a snapshot only to the kind of datastore that it came from. With `cluster-init`, which fleet sets if there are
 * several servers, it would migrate a SQLite snapshot to etcd without reading its CAs and keys, and generate new ones.
 * @throws FleetError OTHER_DATASTORE
 */
export function refuseOtherDatastore(
  snapshot: string,
  { data, host, node }: ServerState,
  { shared }: ClusterIdentity,
): void {
  const isSqlite = isSqliteSnapshot(snapshot);
  const ofFiles = hasEtcdFiles(data) ? 'etcd' : hasSqliteFiles(data) ? 'sqlite' : undefined;
  // A server that has lost only its database still has the settings and the credentials for it.
  const datastore = hasOnlyCredentials(data) ? shared.datastore : ofFiles;
  const isServerEmpty = datastore === undefined;
  const hasClusterInit = k3sSetting(node, 'cluster-init') === 'true';
  const hasOtherServers = node.servers.length > 1;
  const willBeEtcd = isServerEmpty && (hasClusterInit || hasOtherServers);
  if (isSqlite ? datastore !== 'etcd' && !willBeEtcd : datastore !== 'sqlite') return;
  throw usageError(
    otherDatastore({ snapshot, host: host.name, isSqlite, isServerEmpty, hasClusterInit, hasOtherServers }),
  );
}
