import { FleetError } from '../../core/errors.ts';
import type { Fact } from '../../engine/fact.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { scheduledSnapshotFailed } from './error-codes.ts';
import { type FailedSnapshot, failedSnapshot } from './facts/failed-snapshot.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';
import { scheduleOf } from './snapshot-schedule.ts';

/** The query for a server; `undefined` if it schedules no snapshots. */
export function scheduleFailureOf(node: K3sNodeView): Fact<FailedSnapshot | undefined> | undefined {
  const { isDisabled, prefix } = scheduleOf(node, 'etcd');
  if (node.role !== 'server' || node.externalDatastore || isDisabled) return undefined;
  return failedSnapshot(node.settings.k3sServerLocation, snapshotFolderOf(node), prefix);
}

export function scheduleError(host: string, { at, reason }: FailedSnapshot): FleetError {
  return new FleetError({ ...scheduledSnapshotFailed({ at, reason }), host });
}
