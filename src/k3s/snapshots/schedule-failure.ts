import { FleetError } from '../../core/errors.ts';
import type { Fact } from '../../engine/fact.ts';
import type { K3sNodeView } from '../node/node.ts';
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
  const when = at === undefined ? '' : ` at ${at.toISOString().replace(/\.\d+Z$/, 'Z')}`;
  return new FleetError({
    code: 'SNAPSHOT_SCHEDULE_FAILED',
    message: `the last scheduled snapshot failed${when}: ${reason}`,
    fix: 'Remove the cause, and save a snapshot now: fleet snapshot save. This error clears when a scheduled snapshot succeeds.',
    host,
  });
}
