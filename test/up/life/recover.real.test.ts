/** The ways back from an outage on one minor version of k3s. The operator compares the objects with its ledger after each command. */
import { describe, expect, test } from 'vitest';
import { serverFolder } from '../follow-advice.ts';
import { clusterNodes, on } from '../lab.ts';
import {
  ends,
  isReal,
  machines,
  operator,
  supersedesFailedRestore,
  useCluster,
  withoutTwo,
} from './stories.ts';

const patience = { timeout: 120_000, interval: 1000 };
const run = (host: string, script: string) => on(machines.lab, host, script);
const logOf = (server: string) => run(server, 'journalctl -b -u k3s -o cat');

/** Writes an object. @returns all objects of the cluster */
async function written(): Promise<readonly number[]> {
  const before = (await machines.objectsOn('server-3')) ?? [];
  await operator.write();
  const after = (await machines.objectsOn('server-3')) ?? [];
  expect(after).toHaveLength(before.length + 1);
  return after;
}

async function expectMembersWith(objects: readonly number[]): Promise<void> {
  for (const server of machines.servers) expect(await machines.objectsOn(server), server).toEqual(objects);
  await expect
    .poll(() => clusterNodes(machines.lab.cli), patience)
    .toMatchObject(Object.fromEntries(machines.servers.map((one) => [one, { ready: true, voter: true }])));
}

/** Since the last boot. */
async function expectStartRefused(server: string): Promise<void> {
  await expect.poll(() => logOf(server), patience).toMatch(/fleet-guard: |Starting k3s v/);
  expect(await logOf(server)).not.toContain('Starting k3s v');
  expect(await machines.objectsOn(server)).toBeUndefined();
}

describe.skipIf(!isReal)('three servers and an agent', () => {
  useCluster({ servers: 3, agents: 1 });

  // First, because a restore or a recovery gives server-1 a server to join.
  test('the removed first server boots again and again, creates no cluster, and joins again', async () => {
    await machines.powerOff(['server-1']);
    await machines.lab.cli.run(['remove', '--gone', 'server-1', '--yes'], { expect: 0 });
    const objects = await written();
    await machines.powerOn();
    await expect.poll(() => logOf('server-1'), patience).toContain('permanently removed');
    await machines.boot(['server-1']);
    await expect.poll(() => logOf('server-1'), patience).toMatch(/fleet-guard: |permanently removed/);
    expect(await machines.objectsOn('server-1')).toBeUndefined();
    // k3s writes it unless it misses the message of etcd, which depends on the moment.
    await run('server-1', `touch ${serverFolder}/db/etcd/tombstone`);
    await machines.boot(['server-1']);
    await expectStartRefused('server-1');
    expect(await run('server-1', `ls ${serverFolder}/db`)).not.toMatch(/etcd-old|state\.db/);
    await operator.recover(await operator.run('status'));
    await expectMembersWith(objects);
  });

  test('a server without token and database creates no cluster, and joins again', async () => {
    await run('server-2', 'sed -i /K3S_TOKEN/d /etc/systemd/system/k3s.service.env');
    await machines.loseDatabase(['server-2']);
    const objects = await written();
    await expectStartRefused('server-2');
    expect(await run('server-2', `ls ${serverFolder}/db`)).not.toMatch(/etcd|state\.db/);
    await operator.recover(await operator.run('status'));
    await expectMembersWith(objects);
  });

  test('a restore fails, and that of an older snapshot supersedes it', async () => {
    const before = await written();
    await supersedesFailedRestore();
    await expectMembersWith([...before, Math.max(...before) + 1]);
  });

  test('one server continues without a quorum, and the lost ones return and join', async () => {
    const before = await written();
    await machines.powerOff(['server-1', 'server-2']);
    await ends(0, withoutTwo);
    expect(await machines.objectsOn('server-3')).toEqual(before);
    const objects = await written();
    await machines.powerOn();
    await ends(1, 'status', '`fleet recover`');
    await operator.recover(await operator.run('recover'));
    await expectMembersWith(objects);
  });
});
