import type { FleetError, Problem } from '../../core/errors.ts';
import { hasSqliteFiles } from '../facts/server-data.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { scheduleNotInstalled, secretInArguments } from './error-codes.ts';
import type { FailedSnapshot } from './facts/failed-snapshot.ts';
import { snapshotSchedule } from './facts/snapshot-schedule.ts';
import { scheduleError, scheduleFailureOf } from './schedule-failure.ts';
import { queryServers, refuseWithoutSnapshots } from './server-states.ts';
import { usesObjectStore } from './snapshot-folder.ts';
import { scheduleOf, sqliteNotStored } from './snapshot-schedule.ts';

/** Every user of a node can read its flags, in the unit and in /proc. */
const secretSettings = ['etcd-s3-access-key', 'etcd-s3-secret-key', 'etcd-s3-session-token'];

/** One entry of `fleet snapshot schedule --output json`. */
export interface ServerSchedule {
  readonly host: string;
  /** `undefined` if scheduled snapshots are off. */
  readonly cron: string | undefined;
  readonly keep: number;
  readonly folder: string | undefined;
  readonly objectStore: string | undefined;
  /** The time of the last scheduled snapshot, in ISO 8601. */
  readonly last: string | undefined;
  readonly failed: FailedSnapshot | undefined;
  /** Secret settings that are passed as flags. */
  readonly exposed: readonly string[];
}

/** The snapshot schedule of each server. */
export async function listSchedules(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<{
  readonly servers: readonly ServerSchedule[];
  readonly warnings: readonly Problem[];
  readonly errors: readonly FleetError[];
}> {
  const states = await queryServers(loaded, context);
  const { servers } = states;
  refuseWithoutSnapshots(states);
  admit('read', states.identity, context);
  const scheduled = servers.flatMap(({ host, node, failed }) =>
    failed === undefined && scheduleFailureOf(node) !== undefined ? host : [],
  );
  const queried = await queryHosts(loaded, context, scheduled, (host) => {
    const node = nodeViewOf(loaded, host);
    return { failure: scheduleFailureOf(node), timer: snapshotSchedule(node.settings.systemdDir) };
  });
  const factsOf = new Map(queried.map(({ host, facts }) => [host, facts]));
  const warnings: Problem[] = [];
  const schedules = servers.map(({ host, node, data, snapshots }): ServerSchedule => {
    const isSqlite = hasSqliteFiles(data);
    const { isDisabled, cron, keep, prefix } = scheduleOf(node, isSqlite ? 'sqlite' : 'etcd');
    const lacksTimer = isSqlite && factsOf.get(host)?.timer?.script === '';
    const exposed = secretSettings.filter((name) =>
      node.extraArgs.some((arg) => arg === `--${name}` || arg.startsWith(`--${name}=`)),
    );
    const notStored = isSqlite ? sqliteNotStored(node, host.name) : undefined;
    if (notStored !== undefined) warnings.push(notStored);
    if (lacksTimer) warnings.push(scheduleNotInstalled({ host: host.name }));
    if (exposed.length > 0) warnings.push(secretInArguments({ host: host.name, settings: exposed }));
    return {
      host: host.name,
      cron: isDisabled || lacksTimer ? undefined : cron,
      keep,
      folder: snapshots?.folder,
      objectStore:
        usesObjectStore(node) && !isSqlite
          ? (k3sSetting(node, 'etcd-s3-bucket') ?? k3sSetting(node, 'etcd-s3-config-secret') ?? 'yes')
          : undefined,
      last: snapshots?.files.findLast(({ name }) => name.startsWith(`${prefix}-`))?.at.toISOString(),
      failed: factsOf.get(host)?.failure,
      exposed,
    };
  });
  const errors = [
    ...schedules.flatMap(({ host, failed }) => (failed === undefined ? [] : scheduleError(host, failed))),
    ...servers.flatMap(({ failed }) => failed ?? []),
  ];
  return { servers: schedules, warnings, errors };
}
