import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { realReleases } from '../../fleet/k3s-artifacts.ts';
import { variant, withVariants } from '../../fleet/variants.ts';
import { endedAs } from '../fleet-cli.ts';
import { confirmed, serverFolder } from '../follow-advice.ts';
import { type Lab, on } from '../lab.ts';
import { Machines, mountPoint } from './machines.ts';

const files = '/etc/rancher/k3s/fleet-cluster.json /etc/rancher/k3s/fleet-guard.sh';
const hooks = '/etc/systemd/system/k3s.service.d /etc/conf.d/k3s';

for (const [families, options] of withVariants(['debian'], realReleases() === undefined ? ['alpine'] : []))
  describe.each(families)('on %s', options, (family) => {
    let machines: Machines;
    let lab: Lab;
    const server = (script: string) => on(lab, 'server-1', script);

    beforeAll(async () => {
      machines = await Machines.start({ servers: 1, family });
      lab = machines.lab;
      await lab.cli.up();
      await machines.write('server-1', 1);
    });

    afterAll(() => lab?.stop());

    test('k3s creates no cluster while the disk with its data is not mounted', async () => {
      const objects = () => machines.objectsOn('server-1');
      const patience = { timeout: 180_000, interval: 500 };
      const kubeconfig = await readFile(lab.cli.kubeconfig, 'utf8');

      // As a cluster of an earlier release.
      const process = () => server("pgrep -of '^/usr/local/bin/k3s server'");
      const running = await process();
      await server(`rm -rf ${files} ${hooks}; ! command -v systemctl || systemctl daemon-reload`);
      await lab.cli.plan({ expect: 0 });
      expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
      await server(`ls ${files}`);
      await lab.cli.plan({ expect: 0 });
      expect(await process()).toBe(running);

      await machines.mountAtBoot(['server-1'], false);
      for (const args of [
        ['reboot', '--yes'],
        ['status'],
        ['up', '--yes'],
        ['start', '--yes'],
        ['snapshot', 'save'],
      ]) {
        const { stdout, stderr } = await lab.cli.run(args, { expect: 1 });
        expect(stdout + stderr, args[0]).toContain(`nothing is mounted at ${mountPoint}`);
      }
      expect(await server(family === 'alpine' ? 'cat /var/log/k3s.log' : 'journalctl -b -u k3s')).toContain(
        'To start anyway, delete',
      );
      expect(await server(`find ${mountPoint} -name 'state.db*'`)).toBe('');
      expect(await readFile(lab.cli.kubeconfig, 'utf8')).toBe(kubeconfig);

      await server(`mount ${mountPoint}`);
      if (family === 'alpine') await lab.cli.run(['start', '--yes'], { expect: 0 });
      await expect.poll(objects, patience).toEqual([1]);

      await server('rm /etc/rancher/k3s/fleet-guard.sh');
      await server(family === 'alpine' ? 'rc-service k3s restart > /dev/null 2>&1' : 'systemctl restart k3s');
      await expect.poll(objects, patience).toEqual([1]);
    });

    test.runIf(family === 'debian')(
      'an old copy of the database beneath the mount point is not taken for the cluster',
      variant,
      async () => {
        const screenOf = async (...args: string[]) => {
          const { stdout, stderr } = await lab.cli.run(args, { expect: 1 });
          return stdout + stderr;
        };
        await lab.cli.up();
        await machines.copyBeneathMount('server-1');
        await machines.write('server-1', 2);
        await machines.mountAtBoot(['server-1'], false);

        const screen = await screenOf('reboot', '--yes');
        expect(await machines.objectsOn('server-1')).toBeUndefined();
        expect(await on(lab, 'server-1', 'journalctl -b -u k3s -o cat')).toMatch(
          /fleet-guard: .* an old copy/,
        );
        for (const args of [['status'], ['up', '--yes'], ['snapshot', 'save'], ['kubeconfig']])
          expect(await screenOf(...args), args[0]).toContain(`nothing is mounted at ${mountPoint}`);
        expect(screen).toContain('fleet stop --pods --limit server-1');
        await lab.cli.run(['stop', '--pods', '--limit', 'server-1', '--yes'], { expect: 0 });
        await on(lab, 'server-1', /on server-1 run `(.+?)`/.exec(screen)?.[1] ?? 'false');
        await lab.cli.run(['start', '--yes'], { expect: 0 });
        expect(await machines.objectsOn('server-1')).toEqual([1, 2]);

        // The same files, for a person who has given up the disk.
        await machines.boot(['server-1']);
        await on(lab, 'server-1', `rm ${/delete (\S+) on/.exec(screen)?.[1]}`);
        await lab.cli.up();
        expect(await on(lab, 'server-1', 'cat /etc/rancher/k3s/fleet-cluster.json')).not.toContain(
          `"${mountPoint}"`,
        );
      },
    );

    test('a reset removes the guard', async () => {
      await lab.cli.run(['reset', ...confirmed], { expect: 0 });
      expect(await server(`ls -d ${files} ${hooks} 2> /dev/null; true`)).toBe('');
    });
  });

describe('one of three servers', variant, () => {
  const patience = { timeout: 120_000, interval: 500 };
  let machines: Machines;
  let lab: Lab;
  const logOf = (host: string) => () => on(lab, host, 'journalctl -b -u k3s -o cat');
  const expectOneCluster = async (): Promise<void> => {
    await lab.cli.up();
    for (const host of machines.servers) expect(await machines.objectsOn(host), host).toEqual([1]);
    await lab.cli.plan({ expect: 0 });
  };
  const removeFromEtcd = async (host: string): Promise<void> => {
    const deletion = `k3s kubectl delete node --ignore-not-found ${host}`;
    await on(lab, 'server-2', `timeout 90 sh -c "until ${deletion}; do sleep 0.5; done"`);
    await on(
      lab,
      host,
      `timeout 60 sh -c "until [ -e ${serverFolder}/db/etcd/tombstone ]; do sleep 0.2; done"`,
    );
  };

  beforeAll(async () => {
    machines = await Machines.start({ servers: 3 });
    lab = machines.lab;
    await lab.cli.up();
    await machines.write('server-1', 1);
  });

  afterAll(() => lab?.stop());

  test('gets a new guard without a restart', async () => {
    const invocation = () => on(lab, 'server-1', 'systemctl show -p InvocationID k3s');
    const before = await invocation();
    await on(lab, 'server-1', 'echo "exit 0" > /etc/rancher/k3s/fleet-guard.sh');
    expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
    await on(lab, 'server-1', 'grep -q tombstone /etc/rancher/k3s/fleet-guard.sh');
    expect(await invocation()).toBe(before);
  });

  test('that began the cluster and was removed stays down, until up joins it', async () => {
    await removeFromEtcd('server-1');
    await machines.boot(['server-1']);
    await expect
      .poll(logOf('server-1'), patience)
      .toContain('fleet-guard: this server was removed from etcd');
    expect(await machines.objectsOn('server-1')).toBeUndefined();
    await expectOneCluster();
  });

  test('that has lost its token and its database stays down, until up joins it', async () => {
    await on(lab, 'server-3', "sed -i '/^K3S_TOKEN=/d' /etc/systemd/system/k3s.service.env");
    await machines.loseDatabase(['server-3']);
    await expect.poll(logOf('server-3'), patience).toContain('without a token to join with');
    expect(await on(lab, 'server-3', `find ${serverFolder}/db -name 'state.db*'`)).toBe('');
    await expectOneCluster();
  });

  test('that was removed, and whose join address does not answer, creates no cluster', async () => {
    const dropIn = '/etc/rancher/k3s/config.yaml.d/99-self.yaml';
    await removeFromEtcd('server-3');
    await on(lab, 'server-3', `echo 'server: https://127.0.0.1:6443' > ${dropIn}`);
    await machines.boot(['server-3']);
    await expect.poll(logOf('server-3'), patience).toContain('failed to validate token');
    expect(await machines.objectsOn('server-3')).toBeUndefined();
    await on(lab, 'server-3', `systemctl stop k3s; rm ${dropIn}`);
    await expectOneCluster();
  });
});
