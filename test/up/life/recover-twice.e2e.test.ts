// @module-tag variant: further cases of test/up/life/recover.e2e.test.ts
/** Fixed stories of `fleet recover` after a second fault, or after a kill of its own. */
import { describe, expect, test } from 'vitest';
import { confirmed, serverFolder } from '../follow-advice.ts';
import { on } from '../lab.ts';
import { smallQuotaBytes } from './machines.ts';
import {
  ends,
  isReal,
  killAt,
  machines,
  operator,
  startsWithoutFleet,
  untilStatusSays,
  useCluster,
} from './stories.ts';

describe('a second fault during a rotation', () => {
  useCluster({ servers: 3, agents: 1 });

  // The stand-in runs no etcd during a reset, so its alarms cannot be disarmed then.
  test.runIf(isReal)('etcd gets full', async () => {
    await killAt("Use the cluster's token", ['rotate', 'token', '--yes']);
    await machines.fillEtcd();
    await machines.raiseAlarmOfFormerMember();
    await untilStatusSays('ETCD_FULL');
    for (const command of ['status', 'rotate token']) await ends(1, command, '`fleet recover`');
    await ends(1, 'recover', 'quota-backend-bytes=');
    await machines.setQuota(8 * smallQuotaBytes);
    await ends(0, 'recover');
    await ends(0, 'rotate token');
  });

  test('the recovery is killed while the remaining servers are stopped', async () => {
    await killAt("Use the cluster's token", ['rotate', 'token', '--yes']);
    await machines.loseDatabase(['server-2']);
    await killAt('Start stopped servers together', ['recover', ...confirmed]);
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await ends(0, 'recover');
    await ends(0, 'rotate token');
  });

  test('all addresses change, with the old token in the inventory', async () => {
    await machines.editInventory({ token: await on(machines.lab, 'server-1', `cat ${serverFolder}/token`) });
    await killAt('Restart k3s', ['rotate', 'token', '--yes']);
    await machines.changeAddresses(machines.hosts);
    await ends(0, 'recover');
    await ends(0, 'rotate token');
    await machines.editInventory({ token: null });
    await startsWithoutFleet();
  });
});

describe('servers with a token-file', () => {
  useCluster(
    { servers: 3, agents: 1, vars: { extra_server_args: '--token-file /root/token' } },
    'echo first-token-of-the-test > /root/token',
  );

  test('a server joins with the new token after the rotating server has lost its files', async () => {
    await killAt('Restart k3s', ['rotate', 'token', '--yes']);
    // A restart that the killed run has already sent cancels a stop.
    await on(machines.lab, 'server-1', `systemctl stop k3s || systemctl stop k3s; rm -r ${serverFolder}`);
    await ends(0, 'recover');
    await ends(0, 'rotate token');
    await startsWithoutFleet();
  });
});

describe.skipIf(isReal)('a recovery that is killed again and again', () => {
  useCluster({ servers: 3, agents: 1 });

  /** Each run repeats up to three changes, so the kills come later and later. */
  async function completes(): Promise<void> {
    const before = await operator.run('recover', 1);
    let last = before;
    for (let turn = 3; last.code === null; turn++) {
      await operator.write();
      last = await operator.run('recover', 1 + Math.floor(turn / 3));
    }
    expect([before.code, last.code]).toEqual([null, 0]);
    // A kill after the last task leaves only locks.
    if (last.screen.includes('Nothing to recover')) await ends(0, 'repair');
  }

  test('resets etcd', async () => {
    await machines.changeAddresses(machines.hosts);
    await completes();
  });

  test('lets stale servers join', async () => {
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await on(machines.lab, 'server-3', 'k3s server --cluster-reset --server= && systemctl start k3s');
    await completes();
  });
});
