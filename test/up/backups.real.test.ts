import type { ChildProcess } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import {
  bankMachines,
  imageCopy,
  prepareBank,
  reinstall,
  untilRolledOut,
  useMachines,
} from './bank-cluster.ts';
import { afterKilled, killedAt } from './killed-move.ts';
import { type Lab, on, startLab } from './lab.ts';
import { bank, query } from './postgres.ts';
import { patiently, screenOf, storage } from './shop.ts';

/** @returns the setting for the servers */
async function startDatabase(lab: Lab): Promise<string> {
  await on(lab, 'database-1', 'systemctl start etcd');
  return `datastore-endpoint: http://${lab.nodes.node('database-1').address}:2379`;
}

describe.skipIf(realReleases() === undefined).each([
  ['SQLite', ''],
  ['etcd', 'cluster-init: true'],
  ['an external database', undefined],
])('a backup of PostgreSQL under writes, with %s', (datastore, config) => {
  let lab: Lab;
  let setup: Awaited<ReturnType<typeof prepareBank>>;
  let [server, agent] = ['server-1', 'agent-1'];
  let transfers: ChildProcess | undefined;
  let notesId: string;

  const kubectl = (args: string) => on(lab, server, `k3s kubectl -n shop ${args}`);
  const audit = () => bank.audit(lab.nodes.node(agent));
  const restarts = () => kubectl('get pods -o jsonpath={.items[*].metadata.uid}{..restartCount}');
  const fleet = async (command: string, code = 0) => {
    const begun = Date.now();
    const screen = await screenOf(lab, command, code);
    process.stderr.write(`$ fleet ${command} # ${Date.now() - begun} ms\n${screen}\n`);
    return screen;
  };
  const restoring = () => `backup restore backups --identity ${setup.key} --yes --confirm shop`;
  const restore = (more = '') => fleet(`${restoring()}${more}`);

  /** @returns the number of transfers before it */
  async function saveUnderWrites(): Promise<number> {
    const [before, pods] = [audit(), await restarts()];
    transfers = bank.transfer(lab.nodes.node(agent));
    await vi.waitUntil(() => audit() > before + 100, patiently);
    const screen = await fleet(`backup save --to backups --recipient ${setup.recipient} --keep 2`);
    expect(screen).toMatch(/data-db-0: .* paused shop\/db-0/);
    expect(screen).toMatch(/notes: .* no pause/);
    expect([transfers.exitCode, await restarts()]).toEqual([null, pods]);
    transfers.kill();
    return before + 100;
  }

  async function expectBack(leastTransfers: number): Promise<void> {
    // kube-proxy follows the readiness of the pod within a second.
    expect(await vi.waitFor(audit, { timeout: 5000, interval: 200 })).toBeGreaterThan(leastTransfers);
    expect(await kubectl('exec deployment/notes -- cat /data/id')).toBe(notesId);
    await fleet('status --wait');
  }

  beforeAll(async () => {
    lab = await startLab({ ...bankMachines, databases: config === undefined ? 1 : 0 });
    setup = await prepareBank(lab.nodes, config ?? (await startDatabase(lab)));
    await useMachines(lab.nodes, setup.vars, server, agent);
    await lab.cli.run(imageCopy(setup.image), { expect: 0 });
    expect(await fleet('up --yes')).toContain('fleet backup save');
    await untilRolledOut(lab.nodes);
    await vi.waitFor(() => bank.create(lab.nodes.node(agent), 2), patiently);
    notesId = await kubectl('exec deployment/notes -- cat /data/id');
  });

  afterAll(async () => {
    transfers?.kill();
    await lab?.stop();
  });

  test('comes back after the loss of the agent’s disk', async () => {
    const least = await saveUnderWrites();
    const notesPod = await kubectl('get pod -l app=notes -o name');
    await reinstall(lab.nodes, agent);
    await lab.cli.run(imageCopy(setup.image), { expect: 0 });
    await fleet(`backup restore backups --identity ${setup.key} --check`, 2);
    expect(await restore()).not.toContain('reset the cluster');
    await expectBack(least);
    expect(await kubectl('get pod -l app=notes -o name')).toBe(notesPod);
    expect(await restore()).toContain('Nothing to restore');
    await fleet('plan');
  });

  test('comes back after the loss of the only server’s, and the agent keeps its newer rows', async () => {
    await saveUnderWrites();
    const latest = audit();
    await reinstall(lab.nodes, server);
    expect(await fleet('status', 1)).toContain('fleet backup restore');
    await restore();
    await expectBack(latest - 1);
    await fleet('plan');
  });

  test.skipIf(datastore !== 'SQLite')('fills the claims of a namespace that was deleted', async () => {
    const least = await saveUnderWrites();
    await kubectl('delete namespace shop');
    await fleet('up --yes');
    await restore(' --claim shop/data-db-0 --claim shop/notes');
    await expectBack(least);
  });

  test.skipIf(datastore !== 'SQLite')('is of one moment with the tar that k3s unpacks', async () => {
    await on(lab, agent, 'ln -s /var/lib/rancher/k3s/data/current/bin/tar /usr/local/bin/tar');
    onTestFinished(async () => void (await on(lab, agent, 'rm /usr/local/bin/tar')));
    expect(await on(lab, agent, 'tar --help 2>&1; true')).toContain('BusyBox');
    const least = await saveUnderWrites();
    await restore(' --claim shop/data-db-0');
    await expectBack(least);
  });

  test.skipIf(datastore !== 'SQLite')(
    'comes back after a restore that was killed at any point',
    { timeout: 3_600_000 },
    async () => {
      const least = await saveUnderWrites();
      const args = [...restoring().split(' '), '--claim', 'shop/data-db-0'];
      let at = 0;
      for (; ; at += 1) {
        query(lab.nodes.node(agent), 'truncate pgbench_history');
        const { point } = await killedAt(lab.cli, at, args);
        if (point === undefined) break;
        const { code, stdout, stderr } = await afterKilled(lab.cli, args);
        expect(code, `${point}\n${stdout}${stderr}`).toBe(0);
        await expectBack(least);
      }
      expect(at).toBeGreaterThan(4);
    },
  );

  test('comes back on machines with other names and addresses', async () => {
    const least = await saveUnderWrites();
    for (const name of [server, agent]) await lab.nodes.kill(lab.nodes.node(name));
    [server, agent] = ['nas', 'pi'];
    await useMachines(lab.nodes, setup.vars, server, agent);
    await lab.cli.run(imageCopy(setup.image), { expect: 0 });
    await fleet(`backup restore backups --identity ${setup.key} --check`, 2);
    await restore();
    await expectBack(least);
    expect(await kubectl('get nodes -o jsonpath={..metadata.name}')).toBe('nas pi');
    await fleet('plan');
  });

  test.skipIf(datastore !== 'SQLite').each([
    [10, 30],
    [2, 500],
  ])('has right sums each of %d times, with %d MB', { timeout: 3_600_000 }, async (rounds, megabytes) => {
    const sql = (text: string) => query(lab.nodes.node(agent), text);
    // By default its log would be twice as large as the data.
    for (const text of ["alter system set max_wal_size = '96MB'", 'select pg_reload_conf()']) sql(text);
    await bank.create(lab.nodes.node(agent), Math.round(megabytes / 15));
    for (let round = 0; round < rounds; round += 1) {
      const least = await saveUnderWrites();
      await restore(' --claim shop/data-db-0');
      await expectBack(least);
      await on(lab, agent, `rm -r ${storage}/*.before-restore-*`);
    }
  });
});
