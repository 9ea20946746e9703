// @module-tag variant: further cases of test/up/life/recover.e2e.test.ts
/** Fixed stories of `fleet recover` while a rotation is unfinished. */
import { describe, test } from 'vitest';
import {
  ends,
  killAt,
  machines,
  recoverWithPlan,
  startsWithoutFleet,
  untilStatusSays,
  useCluster,
  withoutTwo,
} from './stories.ts';

describe('three servers and an agent', () => {
  useCluster({ servers: 3, agents: 1 });

  test('the server is lost while only it uses the new token', async () => {
    const [others, environment] = [['server-2', 'server-3'], '/etc/systemd/system/k3s.service.env'];
    await machines.onEach(others, `cp -p ${environment} /root/before`);
    await killAt("Use the cluster's token", ['rotate', 'token', '--yes']);
    await machines.powerOff(['server-1']);
    // The kill may have come too late for one of them.
    await machines.onEach(others, `cp -p /root/before ${environment}`);
    await machines.boot(others);
    await ends(0, 'recover --gone server-1', 'Afterwards run `fleet rotate token`');
    await machines.powerOn();
    await ends(0, 'recover');
    await ends(0, 'rotate token');
    await machines.onEach(machines.servers, '! ls /var/lib/rancher/k3s/server/fleet-next-token');
  });

  /** With the first task after the datastore has the new credentials. */
  describe.each([
    ['token', "Use the cluster's token"],
    ['ca', "Use the cluster's token"],
    ['encryption-keys', 'Restart k3s'],
  ])('an unfinished rotate %s', (what, task) => {
    test('a server joins the quorum again', async () => {
      await killAt(task, ['rotate', what, '--yes']);
      await machines.loseDatabase(['server-2']);
      await untilStatusSays('`fleet recover`');
      await ends(1, `rotate ${what}`, 'REJOIN_NEEDED');
      await recoverWithPlan();
      await ends(1, 'status', `\`fleet rotate ${what}\``);
      await ends(0, `rotate ${what}`);
    });

    test('its server is lost with the quorum, and returns', async () => {
      await killAt('Restart k3s', ['rotate', what, '--yes']);
      await machines.powerOff(['server-1', 'server-2']);
      await ends(0, withoutTwo, `Afterwards run \`fleet rotate ${what}\``);
      await machines.powerOn();
      await ends(0, 'recover');
      await ends(0, `rotate ${what}`);
      await startsWithoutFleet();
    });
  });
});
