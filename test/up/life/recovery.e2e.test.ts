// @module-tag variant: further cases of test/up/life/recover.e2e.test.ts
/** Fixed stories of the later life of a cluster. They also run on a real k3s. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { armor, Decrypter } from 'age-encryption';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { confirmed, serverFolder } from '../follow-advice.ts';
import { on, restartServers } from '../lab.ts';
import { randomOf } from '../random-moments.ts';
import { Machines } from './machines.ts';
import { Operator } from './operator.ts';

const resetByHand = 'k3s server --cluster-reset --server=';

describe('three servers and an agent', () => {
  let machines: Machines;
  let operator: Operator;
  const saved: Record<string, string> = {};

  const succeeds = async (command: string) => expect((await operator.run(command)).code).toBe(0);
  const fails = async (command: string, text: string) => {
    const outcome = await operator.run(command);
    expect([outcome.code, outcome.screen]).toEqual([1, expect.stringContaining(text)]);
    return outcome;
  };
  const failingRestore = (server: string, name: string) =>
    machines.whileBroken(server, () => fails(`snapshot restore ${saved[name]}`, '--back'));
  /** @param task the last one that finishes */
  const killAfter = async (args: readonly string[], host: string, task: string) => {
    const running = machines.lab.cli.start([...args, '--output', 'json']);
    await running.until(
      (event) => event.kind === 'task-finished' && event.host === host && event.task === task,
    );
    running.kill('SIGKILL');
    await running.ended;
  };

  beforeAll(async () => {
    machines = await Machines.start({ servers: 3, agents: 1 });
    operator = new Operator(machines, randomOf(1));
    await succeeds('up');
    for (const [name, server] of Object.entries({
      a: 'server-1',
      a2: 'server-1',
      b: 'server-2',
      c: 'server-3',
    })) {
      await operator.write();
      await operator.noteSnapshots();
      await on(machines.lab, server, `k3s etcd-snapshot save --name saved-${name}`);
      await operator.noteSnapshots();
      saved[name] = operator.snapshots.find(([one]) => one.startsWith(`saved-${name}-`))?.[0] ?? '';
    }
  });

  beforeEach(async ({ onTestFailed }) => {
    operator.story.length = 0;
    onTestFailed(() => void process.stdout.write(`${operator.story.join('\n')}\n`));
    await operator.write();
  });

  afterAll(async () => {
    await machines?.lab.stop();
  });

  test('--back after two failed restores returns to the state before the first', async () => {
    const before = await machines.objectsOn('server-2');
    await failingRestore('server-1', 'a');
    await failingRestore('server-1', 'a2');
    await succeeds('snapshot restore --back');
    for (const server of machines.servers) expect(await machines.objectsOn(server)).toEqual(before);
  });

  test('a restore that was killed after the servers had joined is finished by up', async () => {
    await killAfter(['snapshot', 'restore', saved.a ?? '', ...confirmed], 'agent-1', 'Keep the node name');
    operator.ledger.wentBack(
      operator.ledger.contentOf((name) => name === saved.a),
      true,
    );
    expect((await operator.run('up')).screen).toContain('agent-1: restarted k3s');
    await operator.write();
    await succeeds(`snapshot restore ${saved.a}`);
  });

  test('an unreachable agent does not keep the servers from the restored data', async () => {
    await machines.powerOff(['agent-1']);
    const outcome = await operator.run(`snapshot restore ${saved.a2}`);
    expect(await machines.objectsOn('server-3')).toEqual([1, 2]);
    await operator.recover(outcome);
  });

  test('the first server creates no cluster without its database, and up lets it join', async () => {
    await machines.loseDatabase(['server-1']);
    await fails('status', 'SERVER_DATA_LOST');
    expect(await on(machines.lab, 'server-1', `ls ${serverFolder}/db`)).not.toContain('etcd\n');
    await succeeds('up');
  });

  test('a snapshot restores a cluster whose etcd files are gone on all servers', async () => {
    await machines.loseDatabase(machines.servers);
    operator.ledger.lostLastCopy();
    await fails('up', 'fleet snapshot restore NAME');
    expect((await machines.lab.cli.run(['snapshot', 'ls'], { expect: 0 })).stdout).toContain(saved.b);
    await succeeds(`snapshot restore ${saved.b}`);
  });

  test('servers that were declared gone are stale when they return, although they have a quorum', async () => {
    const gone = ['server-1', 'server-2'];
    await machines.powerOff(gone);
    for (const server of gone) operator.leftBehind.add(server);
    await succeeds(`snapshot restore ${saved.c} --gone server-1 --gone server-2`);
    await operator.write();
    await machines.powerOn();
    await expect
      .poll(() => machines.objectsOn('server-1'), { timeout: 180_000, interval: 1000 })
      .toBeDefined();
    await succeeds('snapshot save saved');
    await succeeds('kubeconfig');
    await fails('up', 'STALE_SERVERS');
    const status = await fails('status', 'STALE_SERVERS');
    expect(status.screen).toMatch(
      /server-1 .* stale .*\nserver-2 .* stale .*\nserver-3 .* current .*\nagent-1 .* (current|stale) /,
    );
    await operator.recover(status);
  });

  test('after a token rotation, a snapshot of any server comes with the token that opens it', async () => {
    const token = await on(machines.lab, 'server-3', `cat ${serverFolder}/token`);
    await killAfter(['rotate', 'token', '--yes'], 'server-1', 'k3s gets a new token');
    for (const command of ['status', 'restart', 'reboot', 'remove agent-1'])
      await fails(command, 'fleet rotate token is not finished');
    await succeeds('rotate token');
    const { cli } = machines.lab;
    const env = { FLEET_SNAPSHOT_PASSPHRASE: 'a passphrase of this test' };
    await cli.run(['snapshot', 'get', saved.c ?? '', '--to', 'backup'], { env, expect: 0 });
    const decrypter = new Decrypter();
    decrypter.addPassphrase(env.FLEET_SNAPSHOT_PASSPHRASE);
    const sealed = await readFile(path.join(cli.folder, 'backup', `${saved.c}.token.age`), 'utf8');
    expect((await decrypter.decrypt(armor.decode(sealed), 'text')).trim()).toBe(token);
  });

  test('a reset by hand makes its server the cluster', async () => {
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await on(machines.lab, 'server-3', `${resetByHand} && systemctl start k3s`);
    await operator.recover(await fails('up', 'server-1 and server-2 have stale data'));
  });

  test('after a reset by hand, the old members do not start before its server', async () => {
    const old = ['server-1', 'server-3'];
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await on(machines.lab, 'server-2', resetByHand);
    for (const command of ['start', 'up', 'status', 'recover'])
      await fails(command, 'fleet recover --from server-2');
    expect(await machines.onEach(old, 'systemctl is-active k3s; true')).not.toContain('active');
    await succeeds('recover --from server-2');
  });

  test('a server that was reset by mistake joins the others again', async () => {
    await on(machines.lab, 'server-1', `systemctl stop k3s && ${resetByHand}`);
    await operator.write();
    await fails('up', 'was a mistake: `fleet recover --from server-2`');
    await succeeds('recover --from server-2');
    await succeeds('up');
  });

  test('a start fails if it brings to light a restore by hand', async () => {
    await on(machines.lab, 'server-1', 'k3s etcd-snapshot save --name by-hand');
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await on(
      machines.lab,
      'server-1',
      `${resetByHand} --cluster-reset-restore-path ${serverFolder}/db/snapshots/by-hand-* &&
       systemctl start k3s && systemctl stop k3s`,
    );
    const outcome = await fails('start', 'server-2 and server-3 have stale data');
    for (const server of ['server-2', 'server-3']) operator.leftBehind.add(server);
    await operator.recover(outcome);
    await restartServers(machines.lab);
  });
});
