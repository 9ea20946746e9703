import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { keepOnlyListedPrograms } from '../fleet/bare-node.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, kubectl, type Lab, on, remains, restartServers, startLab } from './lab.ts';

/** Snapshots of one server on SQLite, which k3s does not make itself. The nodes have no tar, nor any other program that the manual does not ask for. */

const env = { FLEET_SNAPSHOT_PASSPHRASE: 'a passphrase of this test' };
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];

describe('one server on SQLite and an agent', () => {
  let lab: Lab;
  let saved: string;
  const data = '/var/lib/rancher/k3s/server';
  // Half a day away, so that no scheduled snapshot comes between those of the tests.
  const cron = `0 ${(new Date().getUTCHours() + 12) % 24} * * *`;

  beforeAll(async () => {
    const vars = {
      cluster_context: 'k3s-ansible',
      server_config_yaml: `etcd-snapshot-schedule-cron: ${cron}`,
    };
    lab = await startLab({ servers: 1, agents: 1, vars });
    for (const node of lab.nodes.nodes) await on(lab, node, keepOnlyListedPrograms());
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const note = async (name: string): Promise<void> => {
    const file = path.join(lab.cli.folder, `${name}.json`);
    const metadata = { name: `note-${name}`, namespace: 'default' };
    await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata }));
    expect(await kubectl(lab.cli, 'create', '-f', file)).toMatchObject({ code: 0, stderr: '' });
  };
  const notes = async (): Promise<string[]> => {
    const { stdout } = await kubectl(lab.cli, 'get', 'configmaps', '-o', 'name');
    return stdout.split('\n').filter((line) => line.startsWith('configmap/note-'));
  };
  const areWell = async (): Promise<void> => {
    expect(await clusterNodes(lab.cli)).toMatchObject({
      'server-1': { ready: true },
      'agent-1': { ready: true },
    });
  };

  test('save, ls and get, while k3s runs', async () => {
    await note('kept');
    const started = 'systemctl show -p ActiveEnterTimestampMonotonic k3s';
    const before = await on(lab, 'server-1', started);
    const done = await lab.cli.run(['snapshot', 'save', 'nightly'], { expect: 0 });
    expect(await on(lab, 'server-1', started)).toBe(before);
    saved = done.stdout.trim().split('\n').at(-1) ?? '';
    expect(saved).toMatch(/^nightly-server-1-\d+\.sqlite\.tar$/);
    const listed = await lab.cli.run(['snapshot', 'ls', '--output', 'json'], { expect: 0 });
    expect(JSON.parse(listed.stdout)).toMatchObject({ snapshots: [{ name: saved, on: 'server-1' }] });
    await lab.cli.run(['snapshot', 'get', saved, '--to', 'backup'], { env, expect: 0 });
  });

  test('the schedule saves snapshots, and keeps as many as the settings say', async () => {
    const shown = await lab.cli.run(['snapshot', 'schedule', '--output', 'json'], { expect: 0 });
    expect(JSON.parse(shown.stdout)).toMatchObject({ servers: [{ cron, keep: 5 }] });
    const old = `${data}/db/snapshots/sqlite-snapshot-server-1-100000000`;
    await on(lab, 'server-1', `for one in 1 2 3 4 5 6; do touch ${old}$one.sqlite.tar; done`);
    await on(
      lab,
      'server-1',
      'systemctl is-active fleet-k3s-snapshot.timer && systemctl start fleet-k3s-snapshot',
    );
    const kept = (await on(lab, 'server-1', `ls ${data}/db/snapshots | grep ^sqlite-`)).split('\n');
    expect(kept).toHaveLength(5);
    expect(kept[0]).toContain('1000000003');
    expect(await remains(lab, lab.nodes.node('server-1'))).toEqual([]);
  });

  test('a killed restore is completed by the next run', async () => {
    await note('later');
    const restore = ['snapshot', 'restore', saved, ...confirmed, '--output', 'json'];
    const running = lab.cli.start(restore);
    await running.until(
      (event) => event.kind === 'task-started' && event.task === 'Restore SQLite from the snapshot',
    );
    running.kill('SIGKILL');
    await running.ended;
    await lab.cli.run(restore, { expect: 0 });
    expect(await notes()).toEqual(['configmap/note-kept']);
    await areWell();
    expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
    await restartServers(lab);
  });

  test.runIf(runsVariants)('a damaged file is refused, and the cluster runs on', async () => {
    const file = path.join(lab.cli.folder, 'backup', saved);
    const damaged = path.join(lab.cli.folder, 'damaged.sqlite.tar');
    const bytes = await readFile(file);
    bytes.write('?', 5000);
    await writeFile(damaged, bytes);
    const refused = await lab.cli.run(['snapshot', 'restore', damaged, ...confirmed]);
    expect(refused.code).toBe(1);
    expect(refused.stdout + refused.stderr).toContain('Nothing was changed');
    expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
  });

  test.runIf(runsVariants)('empty machines with another token get the old cluster back', async () => {
    await lab.cli.run(['reset', ...confirmed], { expect: 0 });
    expect(await on(lab, 'server-1', 'ls /etc/systemd/system /usr/local/lib')).not.toContain('fleet');
    const other = ['-e', 'token=another'];
    await lab.cli.up({ args: other });
    expect(await notes()).toEqual([]);
    const file = path.join(lab.cli.folder, 'backup', saved);
    await lab.cli.run(['snapshot', 'restore', file, ...confirmed, ...other], { env, expect: 0 });
    expect(await notes()).toEqual(['configmap/note-kept']);
    await areWell();
    // The inventory has the token of the snapshot.
    await lab.cli.plan({ expect: 0 });
    await restartServers(lab);
  });

  test.runIf(runsVariants)('on a server that has etcd it is refused', async () => {
    await lab.cli.up({ args: ['-e', JSON.stringify({ server_config_yaml: 'cluster-init: true' })] });
    const refused = await lab.cli.run(['snapshot', 'restore', saved, ...confirmed]);
    expect(refused.stderr).toContain('is a SQLite snapshot, but server-1 uses etcd');
    await areWell();
  });
});
