import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { fleetFolder } from '../../rules/paths.ts';

/** Saves a snapshot of SQLite. systemd or cron runs it, because k3s has no schedule for SQLite. */
export const scheduledScript = `${fleetFolder}/k3s-snapshot.sh`;
export const scheduledUnit = 'fleet-k3s-snapshot';
/** The stderr of cron's last run, if that failed. On a tmpfs, because a full disk is the usual cause. */
export const cronErrorFile = `/run/${scheduledUnit}.error`;

/** The timer or cron job for SQLite snapshots on a host. */
export interface SnapshotSchedule {
  readonly manager: 'systemd' | 'openrc' | 'none';
  /** The contents of the script, the service and the timer; empty for a missing file. */
  readonly script: string;
  readonly service: string;
  readonly timer: string;
  /** Whether systemd starts the timer at boot. */
  readonly enabled: boolean;
  /** Root's crontab, where there is no systemd; `undefined` if the host has no cron. */
  readonly crontab: string | undefined;
}

const mark = '--- fleet: next file ---';

export function snapshotSchedule(systemdFolder: string): Fact<SnapshotSchedule> {
  const unit = `${systemdFolder}/${scheduledUnit}`;
  return {
    key: `k3s:snapshot-schedule:${systemdFolder}`,
    sh: sh`show() { [ ! -e "$1" ] || cat "$1"; echo ${mark}; }
show ${scheduledScript}; show ${`${unit}.service`}; show ${`${unit}.timer`}
if [ -d /run/systemd/system ]; then
  echo systemd; if [ -L ${`${systemdFolder}/timers.target.wants/${scheduledUnit}.timer`} ]; then echo enabled; fi
elif command -v rc-service > /dev/null 2>&1; then
  echo openrc; if command -v crontab > /dev/null 2>&1; then echo cron; crontab -l 2> /dev/null; fi
else echo none; fi
true`,
    parse: ({ stdout }) => {
      const [script = '', service = '', timer = '', rest = ''] = stdout.split(`${mark}\n`);
      const [manager = '', state, ...crontab] = rest.split('\n');
      if (manager !== 'systemd' && manager !== 'openrc' && manager !== 'none')
        throw new Error(`unknown init system ${JSON.stringify(manager)}`);
      return {
        manager,
        script,
        service,
        timer,
        enabled: state === 'enabled',
        crontab: state === 'cron' ? crontab.join('\n') : undefined,
      };
    },
  };
}
