import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, inject, onTestFinished, test, vi } from 'vitest';
import { listBackups, loadCluster, restoreBackup, saveBackup, status } from '../../../src/index.ts';
import { variant } from '../../fleet/variants.ts';
import { reinstall, useMachines } from '../../up/bank-cluster.ts';
import { shortLease } from '../../up/killed-move.ts';
import { clusterNodes, doorBefore, type Lab, on, startLab } from '../../up/lab.ts';
import { screenOf } from '../../up/shop.ts';

const vars = { cluster_context: 'shop' };
const clusterId = async (lab: Lab, server = 'server-1'): Promise<string> =>
  JSON.parse(await on(lab, server, 'cat /etc/rancher/k3s/fleet-cluster.json')).cluster;

async function keysFor({ nodes }: Lab) {
  const identity = await generateIdentity();
  const [key, to] = [join(nodes.directory, 'key.txt'), join(nodes.directory, 'backups')];
  await writeFile(key, identity);
  const recipient = await identityToRecipient(identity);
  return {
    key,
    to,
    recipient,
    save: `backup save --to ${to} --recipient ${recipient}`,
    restore: (path = to) => `backup restore ${path} --identity ${key} --yes --confirm shop`,
  };
}

describe('the backup of a cluster', () => {
  let lab: Lab;
  let keys: Awaited<ReturnType<typeof keysFor>>;
  let firstUp: string;

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 1, vars });
    keys = await keysFor(lab);
    firstUp = await screenOf(lab, 'up --yes');
  });
  afterAll(() => lab?.stop());

  test('shows in status, and brings back all machines with one command', async () => {
    expect(firstUp).toContain('It has no backup yet: fleet backup save --to DIR\n');
    expect(await screenOf(lab, 'status -e backup_max_age=26h')).toContain('Last backup: none');
    expect(await screenOf(lab, 'status -e backup_max_age=1', 1)).toContain('BACKUP_TOO_OLD');
    const { stdout } = await lab.cli.run(keys.save.split(' '), { expect: 0 });
    expect(stdout.split('\n').at(-2)).toMatch(/backups\/shop\/\d{4}-\d\d-\d\dT\d{6}Z$/);
    const id = await clusterId(lab);
    await Promise.all(['server-1', 'agent-1'].map((name) => reinstall(lab.nodes, name)));
    expect(await screenOf(lab, `backup restore ${keys.to} --identity ${keys.key} --check`, 2)).toMatch(
      /! reset the cluster to the backup of .*join agent-1/is,
    );
    await screenOf(lab, keys.restore());
    expect(await clusterId(lab)).toBe(id);
    expect(await clusterNodes(lab.cli, 'shop')).toMatchObject({
      'server-1': { ready: true },
      'agent-1': { ready: true },
    });
    expect(await screenOf(lab, 'status -e backup_max_age=26h')).toMatch(/Last backup: .* ago/);
    await screenOf(lab, 'plan');
  });

  test('says how to go back if nothing is lost', async () => {
    expect(await screenOf(lab, keys.restore())).toMatch(
      /Nothing to restore.*--claim NAMESPACE\/NAME.*fleet snapshot restore \S+ --token \S+/s,
    );
  });

  test('goes neither to the system disk when its own is away, nor unnoticed when it is deleted', async () => {
    const to = join(lab.nodes.directory, 'usb/backups');
    const save = keys.save.replace(keys.to, to);
    const swapDisks = (from: string, into: string) =>
      renameSync(join(lab.nodes.directory, from), join(lab.nodes.directory, into));
    await screenOf(lab, save);
    swapDisks('usb', 'first');
    expect(await screenOf(lab, save, 1)).toMatch(/BACKUP_TARGET_EMPTY.*--init/s);
    expect(existsSync(join(to, '..'))).toBe(false);
    expect(await screenOf(lab, 'status')).toMatch(/Last backup: .*, which is not there.*BACKUP_MISSING/s);
    await on(
      lab,
      'server-1',
      `cd /usr/local/lib/fleet; rm k3s-backup-targets.json; sed -i 's/,"machine":"[^"]*"//' k3s-last-backup.json`,
    );
    expect(await screenOf(lab, `${save} --check`, 1), 'with a record that names no machine').toContain(
      'BACKUP_TARGET_EMPTY',
    );
    await screenOf(lab, `${save} --init`);
    swapDisks('usb', 'second');
    swapDisks('first', 'usb');
    expect(await screenOf(lab, save)).not.toContain('warning');
  });

  test('is saved by the line for cron, in its environment and without a word', async () => {
    const [, command = ''] = /```sh\n(.*?)```/s.exec(readFileSync('docs/backups.md', 'utf8')) ?? [];
    const prefix = join(lab.nodes.directory, 'own prefix');
    mkdirSync(prefix);
    symlinkSync(inject('fleetCommand'), join(prefix, 'fleet.js'));
    await writeFile(join(prefix, 'fleet'), `#!/bin/sh\nexec node "${prefix}/fleet.js" "$@"\n`, {
      mode: 0o755,
    });
    await writeFile(join(prefix, 'crontab'), '#!/bin/sh\n[ "$1" = - ] && cat\n', { mode: 0o755 });
    const to = join(lab.nodes.directory, 'nightly');
    const pasted = command.replace('/backup', to).replace('age1…', keys.recipient);
    const shell = { cwd: lab.nodes.directory, env: { PATH: `${prefix}:${process.env.PATH}` } };
    const line = execFileSync('sh', ['-c', pasted], { ...shell, encoding: 'utf8' }).replace(/^(\S+ ){5}/, '');
    const cron = { cwd: '/', env: { PATH: '/usr/bin:/bin', HOME: lab.cli.home } };
    expect(await promisify(execFile)('/bin/sh', ['-c', line], cron)).toEqual({ stdout: '', stderr: '' });
    expect(readdirSync(join(to, 'shop'))).toHaveLength(1);
  });

  test('fails with 1 on a full disk, and leaves nothing', variant, async () => {
    const to = join(lab.nodes.directory, 'full');
    mkdirSync(to);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=16k', 'tmpfs', to]);
    onTestFinished(() => void execFileSync('umount', [to]));
    expect(await screenOf(lab, keys.save.replace(keys.to, to), 1)).toContain('no space is left');
    expect(readdirSync(join(to, 'shop'))).toEqual([]);
  });

  test('waits for a run that restarts k3s', variant, async () => {
    const door = await doorBefore(lab, 'server-1', 'k3s');
    const restart = lab.cli.start(['restart', '--yes', '--limit', 'server-1']);
    await expect
      .poll(() => on(lab, 'server-1', 'systemctl is-active k3s; true'), { timeout: 120_000 })
      .toBe('activating');
    const save = lab.cli.start(keys.save.split(' '));
    await save.untilSaid(new RegExp(`waiting for up to 10m for another run: .* process ${restart.pid} `));
    await door.open();
    expect([(await restart.ended).code, (await save.ended).code]).toEqual([0, 0]);
  });

  test('is saved with --all, and saved, listed and restored by the library', variant, async () => {
    await screenOf(lab, `${keys.save} --all`);
    vi.stubEnv('HOME', lab.cli.home);
    const cluster = await loadCluster(lab.nodes.inventoryPath);
    const backup = await saveBackup(cluster, { to: keys.to, passphrase: 'correct horse', keep: 1 });
    expect(await listBackups(keys.to)).toEqual({ backups: [backup], errors: [] });
    expect((await status(cluster)).lastBackup).toEqual({ createdAt: backup.createdAt, path: backup.path });
    await reinstall(lab.nodes, 'agent-1');
    const options = { path: keys.to, passphrase: 'correct horse', clusterName: 'shop' };
    const confirm = vi.fn(() => true);
    expect(await restoreBackup(cluster, { ...options, confirm })).toEqual({
      changed: true,
      wasReset: false,
      joinedHosts: ['agent-1'],
      volumes: [],
    });
    expect(JSON.stringify(confirm.mock.calls)).toContain('join agent-1');
    expect(await restoreBackup(cluster, { ...options, confirm })).toMatchObject({ changed: false });
    vi.unstubAllEnvs();
  });

  test('does not replace the cluster that up has made meanwhile, and says how to', variant, async () => {
    await screenOf(lab, keys.save);
    const id = await clusterId(lab);
    await Promise.all(['server-1', 'agent-1'].map((name) => reinstall(lab.nodes, name)));
    await screenOf(lab, 'up --yes -e token=another-token');
    await lab.nodes.writeInventory({ token: 'another-token' });
    const advice = /BACKUP_OF_OTHER_CLUSTER.*fleet reset --keep-volumes, then fleet backup restore (\S+Z)/s;
    const [, path = ''] = advice.exec(await screenOf(lab, keys.restore(), 1)) ?? [];
    const before = readdirSync(join(keys.to, 'shop'));
    await screenOf(lab, `${keys.save} --keep 1`);
    expect(readdirSync(join(keys.to, 'shop'))).toEqual([...before, expect.any(String)]);
    expect(advice.exec(await screenOf(lab, keys.restore()))?.[1]).toBe(path);
    await screenOf(lab, 'reset --keep-volumes --yes --confirm shop');
    expect(await screenOf(lab, keys.restore(path))).toContain(
      'The cluster has the token of the snapshot again',
    );
    expect(await clusterId(lab)).toBe(id);
    expect(await clusterNodes(lab.cli, 'shop')).toMatchObject({ 'agent-1': { ready: true } });
  });
});

test(
  'a restore of three servers names recover while one has the data, and goes on after a kill',
  variant,
  async () => {
    await using lab = await startLab({ servers: 3, vars });
    const keys = await keysFor(lab);
    await lab.cli.up();
    await screenOf(lab, keys.save);
    const id = await clusterId(lab);
    await reinstall(lab.nodes, 'server-3');
    expect(await screenOf(lab, keys.restore())).not.toContain('reset the cluster');
    await Promise.all(['server-2', 'server-3'].map((name) => reinstall(lab.nodes, name)));
    expect(await screenOf(lab, keys.restore(), 1)).toMatch(/fleet recover.*nothing was changed/s);
    await reinstall(lab.nodes, 'server-1');
    const args = [...keys.restore().split(' '), '--output', 'json'];
    for (const step of ['k3s_restore_reset', 'k3s_service', 'k3s_install']) {
      const running = lab.cli.start(args, { env: { FLEET_LOCK_LEASE: '6' } });
      await running.until((event) => event.kind === 'task-finished' && event.step === step);
      running.kill('SIGKILL');
      await running.ended;
    }
    await screenOf(lab, keys.restore());
    expect(await clusterId(lab, 'server-3')).toBe(id);
    expect(Object.values(await clusterNodes(lab.cli, 'shop')).map(({ voter }) => voter)).toEqual([
      true,
      true,
      true,
    ]);
    await screenOf(lab, 'status');
  },
);

test(
  'a restore from an old checkout gives no server its manifests, and holds one lock',
  variant,
  async () => {
    await using lab = await startLab({ servers: 3, vars });
    const keys = await keysFor(lab);
    const { directory } = lab.nodes;
    const git = (...args: string[]) =>
      execFileSync('git', [
        '-C',
        directory,
        '-c',
        'user.name=ops',
        '-c',
        'user.email=ops@example.com',
        ...args,
      ]);
    const commit = async (value: string) => {
      await writeFile(
        join(directory, 'setting.yaml'),
        `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: setting, namespace: default}\ndata: {value: ${value}}\n`,
      );
      git('add', 'inventory.yml', 'setting.yaml');
      git('commit', '-m', value);
      await lab.cli.up();
    };
    await lab.nodes.writeInventory({ ...vars, extra_manifests: [join(directory, 'setting.yaml')] });
    git('init', '-q');
    await commit('first');
    await screenOf(lab, keys.save);
    await commit('second');
    git('reset', '--hard', 'HEAD~');
    await reinstall(lab.nodes, 'server-3');
    expect(await screenOf(lab, keys.restore(), 1)).toMatch(
      /CHECKOUT_BEHIND.*--allow-older-commit.*nothing was changed/s,
    );
    const check = `backup restore ${keys.to} --identity ${keys.key} --check --allow-older-commit`;
    expect(await screenOf(lab, check, 2)).toContain('! Go back to an inventory older than');
    git('reset', '--hard', 'ORIG_HEAD');
    const running = lab.cli.start([...keys.restore().split(' '), '--output', 'json']);
    const owners = () =>
      Promise.all(lab.nodes.nodes.map((node) => on(lab, node, 'cat /run/fleet/lock/owner')));
    await running.until((event) => event.kind === 'run-started');
    running.kill('SIGSTOP');
    const atFirst = await owners().finally(() => running.kill('SIGCONT'));
    await running.until((event) => event.kind === 'task-started' && event.step === 'k3s_install');
    expect([new Set(atFirst).size, await owners()]).toEqual([1, atFirst]);
    expect((await running.ended).code).toBe(0);
    await screenOf(lab, 'plan');
  },
);

test(
  'a restore on a new server leaves an unreachable agent its Node, unless it is gone',
  variant,
  async () => {
    await using lab = await startLab({ servers: 1, agents: 1, vars: { ...vars, workload_timeout: 60 } });
    const keys = await keysFor(lab);
    await lab.cli.up();
    await lab.nodes.kill(lab.nodes.node('agent-1'));
    expect(await screenOf(lab, keys.save)).toContain('leaves out agent-1');
    await reinstall(lab.nodes, 'server-1');
    await screenOf(lab, keys.restore());
    expect(Object.keys(await clusterNodes(lab.cli, 'shop'))).toEqual(['agent-1', 'server-1']);
    await screenOf(lab, `${keys.restore()} --gone agent-1`);
    expect(Object.keys(await clusterNodes(lab.cli, 'shop'))).toEqual(['server-1']);
  },
);

test('status and plan name the restore for a new machine in place of the only node', variant, async () => {
  await using lab = await startLab({ servers: ['server-1', 'nas'], agents: 1 });
  await useMachines(lab.nodes, vars, 'server-1');
  await lab.cli.up();
  await useMachines(lab.nodes, vars, 'nas');
  for (const command of ['status', 'plan'])
    expect(await screenOf(lab, command, 1)).toMatch(
      /CONTEXT_TAKEN.*fleet backup restore DIR, and not fleet up/s,
    );
});

describe('the backup of a cluster with an external database', variant, () => {
  let lab: Lab;
  let keys: Awaited<ReturnType<typeof keysFor>>;
  let id: string;
  const useHosts = (server: string, agent?: string) =>
    useMachines(
      lab.nodes,
      {
        token: undefined,
        extra_server_args: `--datastore-endpoint http://${lab.nodes.node('database-1').address}:2379`,
      },
      server,
      agent,
    );

  beforeAll(async () => {
    lab = await startLab({ servers: ['server-1', 'nas'], agents: 1, databases: 1, vars });
    keys = await keysFor(lab);
    await on(lab, 'database-1', 'systemctl start etcd');
    await useHosts('server-1', 'agent-1');
    await lab.cli.up();
    expect(await screenOf(lab, keys.save)).toContain('leaves out the external database');
    id = await clusterId(lab);
  });
  afterAll(() => lab?.stop());

  test('brings it back with its token, on a server with another name and address', async () => {
    await reinstall(lab.nodes, 'server-1');
    expect(await screenOf(lab, 'status', 1)).toContain('fleet backup restore');
    await useHosts('nas', 'agent-1');
    rmSync(join(lab.cli.folder, '.fleet'), { recursive: true });
    expect(await screenOf(lab, keys.restore())).toContain('To do: run fleet up on agent-1');
    expect(await clusterId(lab, 'nas')).toBe(id);
    expect(Object.keys(await clusterNodes(lab.cli, 'shop'))).toEqual(['agent-1', 'nas']);
    expect(await screenOf(lab, 'status')).toMatch(/Last backup: .* ago/);
    await screenOf(lab, 'plan');
  });

  test('does not take an empty database for the cluster', async () => {
    await screenOf(lab, keys.save);
    await Promise.all(['nas', 'agent-1'].map((name) => reinstall(lab.nodes, name)));
    await on(
      lab,
      'database-1',
      'systemctl stop etcd; mv /var/lib/etcd/default /var/lib/etcd/saved; systemctl start etcd',
    );
    await useHosts('server-1', 'agent-1');
    expect(await screenOf(lab, keys.restore(), 1)).toMatch(
      /BACKUP_OF_OTHER_CLUSTER.*restore the external database/s,
    );
    await screenOf(lab, 'reset --keep-volumes --yes --confirm shop');
    await on(
      lab,
      'database-1',
      'systemctl stop etcd; cd /var/lib/etcd; rm -r default; mv saved default; systemctl start etcd',
    );
    await screenOf(lab, keys.restore());
    expect(await clusterId(lab)).toBe(id);
    expect(Object.keys(await clusterNodes(lab.cli, 'shop'))).toEqual(['agent-1', 'server-1']);
  });

  async function killAfterJoin(lost: string, server: string, agent?: string): Promise<void> {
    await screenOf(lab, keys.save);
    await reinstall(lab.nodes, lost);
    await useHosts(server, agent);
    const running = lab.cli.start([...keys.restore().split(' '), '--output', 'json'], { env: shortLease });
    await running.until((event) => event.kind === 'run-finished');
    running.kill('SIGKILL');
    await running.ended;
  }

  test('gives its agent the new address after a restore that was killed', async () => {
    await killAfterJoin('server-1', 'nas', 'agent-1');
    expect(await screenOf(lab, keys.restore())).toContain('To do: run fleet up on agent-1');
    expect(await clusterNodes(lab.cli, 'shop')).toMatchObject({ 'agent-1': { ready: true } });
    expect(await screenOf(lab, 'status')).toMatch(/Last backup: .* ago/);
    expect(await screenOf(lab, keys.restore())).toContain('Nothing to restore');
  });

  test('gives the kubeconfig the new address after a restore without agents that was killed', async () => {
    await screenOf(lab, 'remove agent-1 --yes');
    await useHosts('nas');
    await killAfterJoin('nas', 'server-1');
    // An incomplete backup, which is never recorded.
    const index = join(keys.to, 'shop', `${readdirSync(join(keys.to, 'shop')).sort().at(-1)}`, 'backup.json');
    await writeFile(
      index,
      JSON.stringify({ ...JSON.parse(readFileSync(index, 'utf8')), failed: ['shop/data'] }),
    );
    await screenOf(lab, keys.restore());
    expect(Object.keys(await clusterNodes(lab.cli, 'shop'))).toEqual(['server-1']);
    expect(await screenOf(lab, 'status')).not.toMatch(/Last backup: .* ago/);
  });
});
