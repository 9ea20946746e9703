/** What the fixed stories of `fleet recover` share. After each the plan must be empty, and on a real k3s a Service must answer. */
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { loadCluster, recover } from '../../../src/index.ts';
import { realReleases, testedReleases } from '../../fleet/k3s-artifacts.ts';
import type { NodesWanted } from '../../fleet/nodes.ts';
import { on } from '../lab.ts';
import { randomOf } from '../random-moments.ts';
import { deployWebService } from '../web-service.ts';
import { Machines, smallQuotaBytes } from './machines.ts';
import { Operator } from './operator.ts';

export const isReal = realReleases() !== undefined;
export const withoutTwo = 'recover --gone server-1 --gone server-2';

/** Of the cluster that `useCluster` has started last. */
export let machines: Machines;
export let operator: Operator;

export async function ends(code: number, command: string, text = ''): Promise<string> {
  const outcome = await operator.run(command);
  expect([outcome.code, outcome.screen]).toEqual([code, expect.stringContaining(text)]);
  return outcome.screen;
}

async function screenOf(command: string): Promise<string> {
  const { stdout, stderr } = await machines.lab.cli.run(command.split(' '));
  return stdout + stderr;
}

export const untilStatusSays = (text: string): Promise<void> =>
  expect.poll(() => screenOf('status'), { timeout: 120_000 }).toContain(text);

/** Approves the plan, so the run stops at any danger that the plan has not named. */
export async function recoverWithPlan(gone: string[] = []): ReturnType<typeof recover> {
  const { nodes, cli } = machines.lab;
  const cluster = await loadCluster(nodes.inventoryPath, {
    extraVars: { kubeconfig: cli.kubeconfig },
  });
  return recover(cluster, { gone, clusterName: 'k3s-ansible', confirm: () => true });
}

/** @param task one that has work in every run: a task without any never starts */
export async function killAt(task: string, args: string[]): Promise<void> {
  const running = machines.lab.cli.start([...args, '--output', 'json']);
  await running.until((event) => event.kind === 'task-started' && event.task === task);
  running.kill('SIGKILL');
  await running.ended;
}

export async function startsWithoutFleet(): Promise<void> {
  await machines.boot(machines.hosts);
  await expect
    .poll(async () => (await machines.lab.cli.run(['status'])).code, { timeout: 240_000, interval: 2000 })
    .toBe(0);
}

/** @param script runs on each server before the installation */
export function useCluster(desired: NodesWanted, script = 'true'): void {
  beforeAll(async () => {
    // Most stories upgrade nothing, and so run with real releases of one minor version too.
    machines = await Machines.start(desired, testedReleases.minor || testedReleases.first);
    operator = new Operator(machines, randomOf(1));
    await machines.setQuota(smallQuotaBytes);
    await machines.onEach(machines.servers, script);
    await ends(0, 'up');
    if (isReal) await deployWebService(machines.lab.nodes, 0);
  });
  beforeEach(async ({ onTestFailed }) => {
    operator.story.length = 0;
    onTestFailed(() => void process.stdout.write(`${operator.story.join('\n')}\n`));
    await operator.write();
  });
  afterEach(async () => {
    await operator.write();
    expect(await screenOf('plan')).toContain('Nothing to change');
    const request =
      'curl -sf -m 3 --retry 40 --retry-all-errors --retry-delay 1 http://127.0.0.1:30080/index.html';
    if (isReal) await machines.onEach(machines.hosts, request);
  });
  afterAll(() => machines?.lab.stop());
}

export async function curesFullEtcd(): Promise<void> {
  await machines.fillEtcd();
  await machines.onEach(['server-1'], 'systemctl restart --no-block k3s');
  await expect
    .poll(
      () =>
        on(machines.lab, 'server-1', 'journalctl -u k3s -o cat | grep -c "database space exceeded"; true'),
      { timeout: 60_000 },
    )
    .not.toBe('0');
  await untilStatusSays('ETCD_FULL');
  for (const command of ['check', 'plan'])
    expect(await screenOf(command)).toMatch(/NOSPACE.*quota-backend-bytes=\d+/s);
  await ends(1, 'rotate token', 'ETCD_FULL');
  await machines.setQuota(8 * smallQuotaBytes);
  await ends(0, 'up');
  expect(await ends(0, 'status')).not.toContain('quota');
}

/** Writes an object before each of two snapshots. The restore of the newer one fails, and that of the older one succeeds. */
export async function supersedesFailedRestore(): Promise<void> {
  const saved = async (server: string): Promise<string> => {
    await operator.write();
    await operator.noteSnapshots();
    await on(machines.lab, server, 'k3s etcd-snapshot save --name saved');
    await operator.noteSnapshots();
    return operator.snapshots.find(([, where]) => where === server)?.[0] ?? '';
  };
  const [older, newer] = [await saved('server-1'), await saved('server-2')];
  await machines.whileBroken('server-2', () => ends(1, `snapshot restore ${newer}`, '--back'));
  await machines.boot(['server-1']);
  await expect
    .poll(() => on(machines.lab, 'server-1', 'journalctl -b -u k3s -o cat'), { timeout: 60_000 })
    .toContain('a restore or a rollback is replacing the data of this server');
  for (const command of ['status', 'start', 'restart', 'reboot', 'remove agent-1', 'up'])
    await ends(1, command, `the restore of ${newer} on server-2 is not finished`);
  await ends(0, `snapshot restore ${older}`);
  await ends(1, 'snapshot restore --back', 'error[');
}
