// @module-tag variant: further cases of test/up/own-disk.e2e.test.ts
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { keptFolder } from '../../src/k3s/rules/paths.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** The data directory is a bind mount; the database, the configuration, its parts and the unit's drop-ins are behind symlinks. */
const layout = `set -e
mkdir -p /mnt/data/k3s/server /mnt/db /mnt/etc/k3s /mnt/parts /mnt/drop-ins /var/lib/rancher
mount --bind /mnt/data /var/lib/rancher
ln -s /mnt/db /mnt/data/k3s/server/db
ln -s /mnt/etc /etc/rancher
ln -s /mnt/parts /mnt/etc/k3s/config.yaml.d
ln -s /mnt/drop-ins /etc/systemd/system/k3s.service.d
echo 'mirrors: {}' > /mnt/registries.yaml
ln -s /mnt/registries.yaml /mnt/etc/k3s/registries.yaml
echo nameserver 127.0.0.1 > /etc/resolv.conf`;

describe('a server whose files are behind links and a bind mount', () => {
  let lab: Lab;
  const invocation = () => on(lab, 'server-1', 'systemctl show -P InvocationID k3s');

  /** The plan announces the restart, the run makes it, and then nothing is left to do. */
  async function expectRestart(): Promise<void> {
    const before = await invocation();
    const planned = await lab.cli.plan({ expect: 2 });
    expect(endedAs(planned.events, 'would-change').join('\n')).toContain('Start or restart k3s');
    await lab.cli.up();
    expect(await invocation()).not.toBe(before);
    await lab.cli.plan({ expect: 0 });
  }

  beforeAll(async () => {
    lab = await startLab({ servers: 1 });
    await on(lab, 'server-1', layout);
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('is Ready, keeps the links, and a second run changes nothing', async () => {
    expect(await clusterNodes(lab.cli)).toMatchObject({ 'server-1': { ready: true } });
    expect(await on(lab, 'server-1', 'ls /mnt/db')).toContain('state.db');
    await lab.cli.plan({ expect: 0 });
  });

  test('restarts for a setting of the inventory', async () => {
    await lab.nodes.writeInventory({ server_config_yaml: 'write-kubeconfig-mode: "0640"' });
    await expectRestart();
  });

  test.each([
    ['a part of its configuration', `echo 'node-label+: [a=b]' > /mnt/parts/10-mine.yaml`],
    ['a drop-in of its unit', `printf '[Service]\\nEnvironment=A=b\\n' > /mnt/drop-ins/mine.conf`],
    ['its registries', `echo 'configs: {}' >> /mnt/registries.yaml`],
  ])('restarts when %s has changed behind a link', async (_what, script) => {
    await on(lab, 'server-1', script);
    await expectRestart();
  });

  test('keeps the binary itself for a rollback if that is behind a relative link', async () => {
    await on(lab, 'server-1', 'cd /usr/local/bin && cp k3s k3s-real && ln -sf k3s-real k3s');
    await expectRestart();
    const kept = `${keptFolder}/"$(cat ${keptFolder}/current)"/k3s`;
    expect(await on(lab, 'server-1', `cmp ${kept} /usr/local/bin/k3s-real && echo same`)).toContain('same');
  });
});
