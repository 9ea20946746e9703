import { isDeepStrictEqual } from 'node:util';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { withJob } from '../../ansible/steps/cron.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, type Notice, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type Database, hasSqliteFiles, isBlank, type ServerData, serverData } from '../facts/server-data.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type CronSchedule, cronSchedule } from '../rules/cron-schedule.ts';
import { fleetFolder } from '../rules/paths.ts';
import { noScheduler, scheduleUnsupportedByCron, sqliteNotUploaded } from './error-codes.ts';
import {
  cronErrorFile,
  type SnapshotSchedule,
  scheduledScript,
  scheduledUnit,
  snapshotSchedule,
} from './facts/snapshot-schedule.ts';
import { scheduleScript } from './schedule-script.ts';
import { usesObjectStore } from './snapshot-folder.ts';

const args = argumentsOf([], {
  state: choice(['present', 'absent'], 'Whether snapshots are scheduled. Default present.'),
});

interface Observed {
  readonly hostName: NodeIdentity;
  readonly data?: ServerData;
  readonly schedule: SnapshotSchedule;
}

/** The settings of k3s for scheduled snapshots, with its defaults. */
export function scheduleOf(node: K3sNodeView, database: Database) {
  const isSqlite = database === 'sqlite';
  return {
    isDisabled: k3sSetting(node, 'etcd-disable-snapshots') === 'true',
    cron: k3sSetting(node, 'etcd-snapshot-schedule-cron') ?? '0 */12 * * *',
    keep: Number(k3sSetting(node, 'etcd-snapshot-retention') ?? 5),
    prefix: k3sSetting(node, 'etcd-snapshot-name') ?? (isSqlite ? 'sqlite-snapshot' : 'etcd-snapshot'),
  };
}

/** k3s uploads only the snapshots that it takes, and it takes none of SQLite. */
export function sqliteNotStored(node: K3sNodeView, host: string): Notice | undefined {
  return usesObjectStore(node) ? sqliteNotUploaded({ host }) : undefined;
}

const removeSchedule = 'remove the snapshot schedule';

/** `etcd-snapshot-schedule-cron` has no effect on SQLite. */
export const k3sSnapshotScheduleStep = k3sStep<typeof args, Observed>({
  name: 'k3s_snapshot_schedule',
  nodeEffect: 'live',
  summary:
    'A server on SQLite saves scheduled snapshots with a systemd timer or cron, using the etcd-snapshot settings. On etcd, k3s schedules them.',
  does: ({ state }) => (state === 'absent' ? removeSchedule : 'schedule snapshots'),
  args,
  examples: ['- k3s_snapshot_schedule:\n', '- k3s_snapshot_schedule: {state: absent}\n'],
  alters: ['schedule'],
  look(_args, host) {
    const node = k3sNode(host);
    return {
      hostName: askIdentity(node),
      // Several servers never share SQLite. Before the first start, `startsOnSqlite` gives the datastore.
      ...(node.servers.length === 1 ? { data: askStable(serverData(node.settings)) } : {}),
      schedule: ask(snapshotSchedule(node.settings.systemdDir)),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const node = k3sNode(host);
    const { isDisabled, cron, keep, prefix } = scheduleOf(node, 'sqlite');
    const { data } = observed;
    const isSqlite = hasSqliteFiles(data) || (data !== undefined && isBlank(data) && startsOnSqlite(node));
    if (args.state === 'absent' || !isSqlite || isDisabled) return without(observed, node);
    const when = cronSchedule(cron);
    if (when === undefined) {
      return refuse(
        `etcd-snapshot-schedule-cron: ${JSON.stringify(cron)} is not a valid cron schedule`,
        'Write five fields, `0 */12 * * *`, or a name such as `@daily`.',
      );
    }
    const name = `${prefix}-${observedNodeName(node, observed.hostName)}`;
    const desired = desiredSchedule(observed.schedule, scheduleScript(node, name, keep), when, host.name);
    if ('code' in desired) return unchangedBut('no snapshots are scheduled', desired);
    if (isDeepStrictEqual(desired, observed.schedule)) return unchanged('its snapshots are scheduled');
    const warning = sqliteNotStored(node, host.name);
    return change(
      `a snapshot is saved at ${JSON.stringify(cron)}, and the last ${keep} are kept`,
      [makeFolder(fleetFolder), ...actionsFor(desired, node)],
      {
        shortDiff: [
          {
            subject: 'snapshots',
            syntax: 'item',
            before: observed.schedule.script ? 'schedule' : undefined,
            after: `schedule: ${cron}, retention: ${keep}`,
          },
        ],
        after: { schedule: desired },
        ...(warning === undefined ? {} : { warning }),
      },
    );
  },
});

/** Whether k3s will create its cluster on SQLite. */
function startsOnSqlite(node: K3sNodeView): boolean {
  return (
    node.role === 'server' &&
    node.servers.length === 1 &&
    !node.externalDatastore &&
    k3sSetting(node, 'cluster-init') !== 'true'
  );
}

const service = `# Written by fleet.
[Unit]
Description=Snapshot of the SQLite database of k3s

[Service]
Type=oneshot
ExecStart=/bin/sh ${scheduledScript}
Nice=10
`;

const job = {
  name: 'fleet: snapshot of k3s',
  job: `/bin/sh ${scheduledScript} 2> ${cronErrorFile} && rm -f ${cronErrorFile}`,
};

function desiredSchedule(
  now: SnapshotSchedule,
  script: string,
  { timer, crontab }: CronSchedule,
  host: string,
): SnapshotSchedule | Notice {
  if (now.manager === 'systemd') {
    const text = `# Written by fleet.
[Unit]
Description=Snapshots of the SQLite database of k3s

[Timer]
${timer.join('\n')}
Persistent=true

[Install]
WantedBy=timers.target
`;
    return { ...now, script, service, timer: text, enabled: true };
  }
  if (now.crontab === undefined) return noScheduler({ host });
  if (crontab === undefined) return scheduleUnsupportedByCron({ host });
  const [minute, hour, day, month, weekday] = crontab.split(' ');
  const next = withJob(now.crontab, { ...job, minute, hour, day, month, weekday }, undefined);
  return { ...now, script, crontab: next };
}

function actionsFor(desired: SnapshotSchedule, { settings }: K3sNodeView): readonly Action[] {
  const script = rootFile(scheduledScript, desired.script);
  if (desired.crontab !== undefined) return [script, writeCrontab(desired.crontab)];
  const unit = `${settings.systemdDir}/${scheduledUnit}`;
  return [
    script,
    rootFile(`${unit}.service`, desired.service, '0644'),
    rootFile(`${unit}.timer`, desired.timer, '0644'),
    {
      kind: 'run',
      what: `start ${scheduledUnit}.timer`,
      script: sh`systemctl enable --quiet ${scheduledUnit}.timer && systemctl restart ${scheduledUnit}.timer`,
    },
  ];
}

function writeCrontab(text: string): Action {
  return {
    kind: 'run',
    what: 'write the crontab of root',
    danger: 'none',
    script: sh`printf %s ${text} | crontab -`,
  };
}

function without({ schedule }: Observed, { settings }: K3sNodeView): Plan<Observed> {
  const crontab =
    schedule.crontab === undefined
      ? undefined
      : withJob(schedule.crontab, { ...job, state: 'absent' }, undefined);
  const desired = { ...schedule, script: '', service: '', timer: '', enabled: false, crontab };
  if (isDeepStrictEqual(desired, schedule)) return unchanged('fleet schedules no snapshots here');
  const unit = `${settings.systemdDir}/${scheduledUnit}`;
  const stop: Action = {
    kind: 'run',
    what: `stop ${scheduledUnit}.timer`,
    danger: 'none',
    // systemd keeps the stamp file of a persistent timer, which would make a later timer of that name fire at once.
    script: sh`systemctl disable --quiet --now ${scheduledUnit}.timer 2> /dev/null
rm -f ${unit}.timer ${unit}.service /var/lib/systemd/timers/stamp-${scheduledUnit}.timer; systemctl daemon-reload`,
  };
  return change(
    'fleet no longer schedules snapshots here',
    [
      crontab === undefined ? stop : writeCrontab(crontab),
      { kind: 'remove', path: scheduledScript, danger: 'none' },
      ...(crontab === undefined ? [] : [{ kind: 'remove', path: cronErrorFile, danger: 'none' } as const]),
    ],
    { does: [removeSchedule], after: { schedule: desired } },
  );
}
