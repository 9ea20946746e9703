import { type ChildProcess, execFile } from 'node:child_process';
import { existsSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { provideKubernetes } from '../fleet/control-plane.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts, realReleases } from '../fleet/k3s-artifacts.ts';
import { startVirtualNode, type VirtualNode } from '../fleet/virtual-node.ts';
import { prepareBank } from './bank-cluster.ts';
import { FleetCli } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';
import { bank, query } from './postgres.ts';

const patiently = { timeout: 1_200_000, interval: 1000 };
const disk = '/mnt/disk';

/** One server, whose `hostPath` volumes are on a disk of their own. Each test continues from the one before. */
describe.skipIf(realReleases() === undefined).each([
  ['a container', false],
  ['the virtual node, with cgroup v2 and the systemd driver', true],
])('backups of PostgreSQL under writes, on %s', (_name, isVirtual) => {
  let lab: Lab;
  let virtual: VirtualNode | undefined;
  let cli: FleetCli;
  let setup: Awaited<ReturnType<typeof prepareBank>>;
  let transfers: ChildProcess | undefined;
  let to: string;

  const node = () => virtual ?? lab.nodes.node('server-1');
  const run = (script: string) => virtual?.run(script) ?? on(lab, 'server-1', script);
  // On this machine, because an emulated processor takes half a minute to start it.
  const kubectl = async (args: string) => {
    const access = [
      '--kubeconfig',
      join(cli.home, '.kube/config'),
      '--server',
      `https://${node().address}:6443`,
    ];
    const program = join(await provideKubernetes(), 'kubectl');
    return (await promisify(execFile)(program, [...access, '-n', 'shop', ...args.split(' ')])).stdout;
  };
  const audit = () => vi.waitFor(() => bank.audit(node()), { ...patiently, timeout: 120_000 });
  const fleet = async (command: string, code = 0) => {
    const inventory = /^backup (ls|verify)/.test(command) ? null : undefined;
    const env = { FLEET_TIMEOUT_FACTOR: isVirtual ? '10' : '1' };
    const ended = await cli.run(command.split(' '), { env, inventory });
    const screen = ended.stdout + ended.stderr;
    process.stderr.write(`$ fleet ${command}\n${screen}\n`);
    expect(ended.code, screen).toBe(code);
    return screen;
  };
  const save = (more = '', code = 0) =>
    fleet(`backup save --to ${to} --recipient ${setup.recipient}${more}`, code);
  const restore = (path: string, more = '', code = 0) =>
    fleet(`backup restore ${path} --identity ${setup.key} --yes --confirm shop${more}`, code);
  const backups = () => readdirSync(join(to, 'shop')).map((name) => join(to, 'shop', name));
  const untilReady = () =>
    vi.waitFor(() => kubectl('wait --for condition=Ready pod/db-0 --timeout 60s'), patiently);
  const restartDatabase = async (script: string) => {
    await run(script);
    await kubectl('delete pod db-0');
    await untilReady();
  };

  /** @returns the least and the most transfers that the backup can have */
  async function saveUnderWrites(more = ''): Promise<readonly [number, number]> {
    const [before, restarts] = [await audit(), await kubectl('get pod db-0 -o jsonpath={..restartCount}')];
    transfers = bank.transfer(node(), isVirtual ? 20 : 400);
    await vi.waitUntil(async () => (await audit()) > before + 50, patiently);
    expect(await save(more)).toMatch(/data-db-0: .* paused shop\/db-0/);
    expect([transfers.exitCode, await kubectl('get pod db-0 -o jsonpath={..restartCount}')]).toEqual([
      null,
      restarts,
    ]);
    transfers.kill();
    return [before + 50, await audit()];
  }

  beforeAll(async () => {
    lab = await startLab({ servers: 1 });
    setup = await prepareBank(lab.nodes, '', { volumeType: 'hostPath', isProbed: !isVirtual });
    // An emulated processor has no time for add-ons and probes, and would lose the leases of its controllers.
    const server_config_yaml = stringify({
      disable: ['coredns', 'traefik', 'servicelb', 'metrics-server'],
      'default-local-storage-path': disk,
      'disable-network-policy': true,
      'disable-helm-controller': true,
      'kube-controller-manager-arg': ['leader-elect=false'],
      'kube-scheduler-arg': ['leader-elect=false'],
    });
    const airgap_dir = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
    const vars = { ...setup.vars, server_config_yaml, airgap_dir, node_labels: ['disk=ssd'] };
    if (isVirtual) virtual = await startVirtualNode({ beside: lab.nodes, vars });
    else await lab.nodes.writeInventory(vars);
    cli = virtual ? await FleetCli.make(virtual.directory, virtual.inventoryPath) : lab.cli;
    await run(`mkdir -p /srv/disk ${disk} && mount --bind /srv/disk ${disk}`);
    const copy = `src=${setup.image} dest=/var/lib/rancher/k3s/agent/images/`;
    await cli.run(['run', 'all', '--become', '-m', 'copy', '-a', copy], { expect: 0 });
    await fleet('up --yes');
    await untilReady();
    // By default its log would soon be the largest part.
    for (const sql of ["alter system set max_wal_size = '32MB'", 'select pg_reload_conf()'])
      await vi.waitFor(() => query(node(), sql), patiently);
    await vi.waitFor(() => bank.create(node(), 1), patiently);
    if (isVirtual)
      expect(await run('ls -d /sys/fs/cgroup/kubepods.slice/*/*-pod*.slice/cgroup.freeze')).not.toBe('');
  });

  beforeEach(() => {
    to = join(lab.nodes.directory, 'usb/backups');
  });

  afterAll(async () => {
    transfers?.kill();
    await virtual?.stop();
    await lab?.stop();
  });

  test('start with right sums, each that verify has passed', async () => {
    const rounds = isVirtual ? 1 : 10;
    to = join(lab.nodes.directory, 'rounds');
    const ranges: (readonly [number, number])[] = [];
    while (ranges.length < rounds) ranges.push(await saveUnderWrites());
    expect(
      (await fleet(`backup verify ${to} --identity ${setup.key}`)).match(/can be restored/g),
    ).toHaveLength(rounds);
    for (const [at, path] of backups().entries()) {
      const [least = 0, most = 0] = ranges[at] ?? [];
      await restore(path, ' --claim shop/data-db-0');
      expect(await audit()).toSatisfy((found: number) => found > least && found <= most);
      await run(`rm -r ${disk}/*.before-restore-*`);
    }
  });

  test('are refused while their disk is not mounted', async () => {
    await saveUnderWrites();
    const [mounted, away] = [join(to, '..'), join(to, '../../away')];
    renameSync(mounted, away);
    expect(await save('', 1)).toContain('BACKUP_TARGET_EMPTY');
    expect(existsSync(mounted)).toBe(false);
    expect(await fleet('status --wait')).toContain('which is not there');
    renameSync(away, mounted);
  });

  test('do not take a database that has begun anew for the real one', async () => {
    const [least] = await saveUnderWrites(' --keep 1');
    await restartDatabase(`umount -l ${disk}`);
    const named = /VOLUME_BEGUN_ANEW.*shop\/data-db-0/s;
    expect(await fleet('status', 1)).toMatch(named);
    expect(await save(' --keep 1', 1)).toMatch(named);
    expect(await fleet(`backup restore ${to} --identity ${setup.key} --check`, 1)).toMatch(named);

    await restartDatabase(`mount --bind /srv/disk ${disk}`);
    await fleet('status --wait');
    await kubectl('scale statefulset db --replicas 0');
    await kubectl('wait --for delete pod/db-0 --timeout 600s');
    await run(`cp -a /srv/disk /srv/larger && umount -l ${disk} && mount --bind /srv/larger ${disk}`);
    await kubectl('scale statefulset db --replicas 1');
    await untilReady();
    await fleet('status --wait');
    await saveUnderWrites(' --keep 1');

    await restartDatabase(`rm -r ${disk}/*_data-db-0`);
    expect(await fleet('status', 1)).toMatch(named);
    await restore(to, ' --claim shop/data-db-0');
    expect(await audit()).toBeGreaterThan(least);
    await fleet('status --wait');
  });

  test('keep the database of a namespace that was deleted', async () => {
    const [least] = await saveUnderWrites(' --keep 2');
    const last = backups().at(-1);
    await kubectl('delete namespace shop');
    expect(await save(' --keep 2')).toMatch(/LAST_COPY_HELD.*shop\/data-db-0/s);
    for (const _night of [2, 3]) expect(await save(' --keep 2')).not.toContain('warning');
    expect(await fleet(`backup ls ${to}`)).toMatch(new RegExp(`${last}:\n  shop/data-db-0: .*, held until`));
    await fleet('up --yes');
    await restore(`${last}`, ' --claim shop/data-db-0 --claim shop/notes');
    expect(await audit()).toBeGreaterThan(least);
  });
});
