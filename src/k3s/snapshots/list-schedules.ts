import type { Invocation } from '../../cli/command.ts';
import { minute, tellFailed } from '../../cli/commands/snapshot.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { type Cell, columnText } from '../../ui/column-text.ts';
import { type OpenedFleet, openFleet } from '../load/load-cluster.ts';
import { accessTo } from '../operation/connect.ts';
import { askHosts, asRoot } from '../operation/query-hosts.ts';
import type { FailedSnapshot } from './facts/failed-snapshot.ts';
import { snapshotSchedule } from './facts/snapshot-schedule.ts';
import { scheduleError, scheduleFailureOf } from './schedule-failure.ts';
import { refuseWithoutSnapshots, type SeenServer, seenServers } from './server-states.ts';
import { k3sSetting, usesObjectStore } from './snapshot-folder.ts';
import { scheduleOf, sqliteNotStored } from './snapshot-schedule.ts';

/** Every user of a node can read its flags, in the unit and in /proc. */
const secretSettings = ['etcd-s3-access-key', 'etcd-s3-secret-key', 'etcd-s3-session-token'];

/** `fleet snapshot schedule`: when each server saves a snapshot by itself. */
export async function tellSchedule(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  refuseWithoutSnapshots(servers);
  const { unscheduled, failures } = await scheduleStates(invocation, opened, servers);
  const rows = servers.map((server) => {
    const { host, node, data, snapshots } = server;
    const isSqlite = data?.datastore === 'sqlite';
    const { isDisabled, cron, keep, prefix } = scheduleOf(node, data?.datastore);
    const scheduled = snapshots?.files.filter(({ name }) => name.startsWith(`${prefix}-`)) ?? [];
    return {
      host: host.name,
      cron: isDisabled || unscheduled.includes(server) ? undefined : cron,
      keep,
      folder: snapshots?.folder,
      objectStore:
        usesObjectStore(node) && !isSqlite
          ? (k3sSetting(node, 'etcd-s3-bucket') ?? k3sSetting(node, 'etcd-s3-config-secret') ?? 'yes')
          : undefined,
      last: scheduled.at(-1)?.at.toISOString(),
      failed: failures.get(host.name),
      exposed: secretSettings.filter((name) =>
        node.extraArgs.some((arg) => arg === `--${name}` || arg.startsWith(`--${name}=`)),
      ),
    };
  });
  if (settings.output === 'json') console.json({ servers: rows });
  else {
    console.result(
      columnText(
        ['HOST', 'SCHEDULE', 'KEEPS', 'LAST', 'OBJECT STORE', 'FOLDER'],
        rows.map((row): (string | Cell)[] => [
          row.host,
          row.cron ?? { text: 'switched off', paint: 'yellow' },
          String(row.keep),
          row.failed === undefined
            ? lastText(row.last)
            : { text: `FAILED; last saved: ${lastText(row.last)}`, paint: 'red' },
          row.objectStore ?? '-',
          row.folder ?? '-',
        ]),
        console.outPalette,
      ),
    );
    console.note(
      'Change it in server_config_yaml (etcd-snapshot-schedule-cron, etcd-snapshot-retention, etcd-s3 …), then run fleet up.',
    );
  }
  for (const { host, node, data } of servers) {
    const notStored = data?.datastore === 'sqlite' ? sqliteNotStored(node, host.name) : undefined;
    if (notStored !== undefined) console.warn(notStored);
  }
  for (const { host } of unscheduled) {
    console.warn({
      code: 'NO_SCHEDULE',
      message: `${host.name} uses SQLite, and does not save snapshots by itself yet`,
      fix: 'Run fleet up.',
    });
  }
  for (const { host, exposed } of rows) {
    if (exposed.length === 0) continue;
    console.warn({
      code: 'SECRET_IN_ARGUMENTS',
      message: `${exposed.join(', ')} of ${host} are in extra_server_args, which every user of the node can read`,
      fix: 'Move them to server_config_yaml: fleet writes it to a file that only root can read.',
    });
  }
  if (failures.size > 0) console.errors([...failures].map(([host, failure]) => scheduleError(host, failure)));
  const code = tellFailed(invocation, servers);
  return failures.size > 0 ? exit.failed : code;
}

function lastText(at: string | undefined): string {
  return at === undefined ? '-' : minute(new Date(at));
}

interface ScheduleStates {
  /** The servers on SQLite that `fleet up` has not given a schedule, although their settings want one. */
  readonly unscheduled: readonly SeenServer[];
  /** By inventory name. */
  readonly failures: ReadonlyMap<string, FailedSnapshot>;
}

async function scheduleStates(
  invocation: Invocation,
  opened: OpenedFleet,
  servers: readonly SeenServer[],
): Promise<ScheduleStates> {
  const asked = servers.flatMap((server) => {
    const failure = server.failed === undefined ? scheduleFailureOf(server.node) : undefined;
    const timer = snapshotSchedule(server.node.settings.systemdDir);
    return failure === undefined ? [] : [{ name: server.host.name, server, failure, timer }];
  });
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map(asked.map(({ name, failure, timer }) => [name, [failure, timer]])),
    asRoot,
  );
  const answerOf = new Map(answers.map((answer) => [answer.host, answer]));
  return {
    unscheduled: asked.flatMap(({ name, server, timer }) =>
      server.data?.datastore === 'sqlite' && answerOf.get(name)?.of(timer)?.script === '' ? [server] : [],
    ),
    failures: new Map(
      asked.flatMap(({ name, failure }) => {
        const failed = answerOf.get(name)?.of(failure);
        return failed === undefined ? [] : [[name, failed] as const];
      }),
    ),
  };
}
