import { usageError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import { objectStoreOf } from '../rules/object-store.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import type { ServerState } from '../snapshots/server-states.ts';
import { usesObjectStore } from '../snapshots/snapshot-folder.ts';
import { objectStoreNotConfigured } from './error-codes.ts';
import { type RestoreTarget, refuseOtherDatastore } from './restore-target.ts';
import type { SnapshotSource } from './rules/restore-plan.ts';

/** A snapshot as the source of a plan. */

export function snapshotSource(
  { target, snapshot, file, fileKey, stored }: RestoreTarget,
  token: Secret | undefined,
): SnapshotSource {
  const isSqlite = isSqliteSnapshot(snapshot);
  return {
    data: 'snapshot',
    server: target.host.name,
    name: snapshot,
    isStored: stored,
    isSqlite,
    file,
    fileKey,
    token,
  };
}

/** @throws FleetError OTHER_DATASTORE or OBJECT_STORE_UNKNOWN */
export function requireUsableTarget(
  { snapshot, target, stored }: RestoreTarget,
  identity: ClusterIdentity,
): void {
  refuseOtherDatastore(snapshot, target, identity);
  if (stored) refuseWithoutObjectStore(target);
}

/** During a restore there is no API to read a Secret from. */
function refuseWithoutObjectStore({ node, host }: ServerState): void {
  const store = usesObjectStore(node)
    ? objectStoreOf((name) => k3sSetting(node, name))
    : { because: 'etcd-s3 is not set' };
  if (!('because' in store)) return;
  throw usageError(objectStoreNotConfigured({ host: host.name, reason: store.because }));
}
