import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import {
  type SnapshotSchedule,
  snapshotSchedule,
} from '../../../src/k3s/snapshots/facts/snapshot-schedule.ts';
import { k3sSnapshotScheduleStep } from '../../../src/k3s/snapshots/snapshot-schedule.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { dataOn } from '../rules/seen-of.ts';

const empty: SnapshotSchedule = {
  manager: 'systemd',
  script: '',
  service: '',
  timer: '',
  enabled: false,
  crontab: undefined,
};
const onOpenRc: SnapshotSchedule = { ...empty, manager: 'openrc', crontab: '0 1 * * * mine\n' };

interface Planned {
  readonly verdict: string;
  readonly after?: { readonly schedule: SnapshotSchedule };
}

async function planned(
  schedule: SnapshotSchedule,
  config = '',
  datastore: keyof typeof dataOn = 'sqlite',
  state?: 'absent',
): Promise<Planned> {
  const view = (await nodesOf({ servers: ['s1'], vars: { server_config_yaml: config } }))('s1');
  const data = dataOn[datastore];
  const hostName = { inUse: 's1' } as never;
  return k3sSnapshotScheduleStep.plan({ hostName, data, schedule }, { state }, view) as Planned;
}

describe('the schedule for snapshots of SQLite', () => {
  it('follows the settings for etcd, and is written once', async () => {
    const config =
      'etcd-snapshot-schedule-cron: "@daily"\netcd-snapshot-retention: 3\netcd-snapshot-name: nightly';
    const plan = await planned(empty, config);
    const desired = plan.after?.schedule ?? empty;
    expect(desired.timer).toContain('OnCalendar=*-*-* 0:0:00');
    expect(desired.script).toMatch(/nightly-s1.*prune 3 /s);
    execFileSync('sh', ['-n'], { input: desired.script });
    expect((await planned(desired, config)).verdict).toBe('unchanged');
    expect((await planned(desired, '')).verdict).toBe('change');
    expect((await planned({ ...desired, script: 'of an earlier fleet' }, config)).after?.schedule).toEqual(
      desired,
    );
  });

  it('is also there before k3s has created its database', async () => {
    expect((await planned(empty, '', 'none')).verdict).toBe('change');
    expect((await planned(empty, 'cluster-init: true', 'none')).verdict).toBe('unchanged');
  });

  it('goes with SQLite, with k3s, or if snapshots are switched off', async () => {
    const desired = (await planned(empty)).after?.schedule ?? empty;
    expect((await planned(desired, '', 'etcd')).after?.schedule).toEqual(empty);
    expect(await planned(desired, '', 'etcd')).toMatchObject({ does: ['remove the snapshot schedule'] });
    expect((await planned(desired, '', 'sqlite', 'absent')).after?.schedule).toEqual(empty);
    expect((await planned(desired, 'etcd-disable-snapshots: true')).after?.schedule).toEqual(empty);
    expect((await planned(empty, '', 'etcd')).verdict).toBe('unchanged');
  });

  it('is a job of cron without systemd, beside the jobs of others', async () => {
    const desired = (await planned(onOpenRc)).after?.schedule ?? empty;
    expect(desired.crontab).toMatch(/^0 1 \* \* \* mine\n#Ansible: .*\n0 0,12 \* \* \* \/bin\/sh /);
    expect((await planned(desired)).verdict).toBe('unchanged');
    expect((await planned(desired, '', 'sqlite', 'absent')).after?.schedule).toEqual(onOpenRc);
  });

  it('that cannot be kept is told', async () => {
    expect(await planned(empty, 'etcd-snapshot-schedule-cron: often')).toMatchObject({ verdict: 'refuse' });
    const without = await planned({ ...onOpenRc, crontab: undefined });
    expect(without).toMatchObject({ verdict: 'unchanged', warning: { code: 'NO_SCHEDULE' } });
  });

  it('is not there on a fresh host', () => {
    const fact = snapshotSchedule(emptyFolder());
    const stdout = execFileSync('sh', ['-c', fact.sh.text], { encoding: 'utf8' });
    expect(fact.parse({ stdout, stderr: '', code: 0 })).toMatchObject({ timer: '', enabled: false });
  });
});
