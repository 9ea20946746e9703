/**
 * The real command and a real Redis, with workers whose operation ends when the test says so. Leases and beats have their real
 * length, so the tests run side by side and mostly wait.
 */

import type { ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { bundleProgram } from '../../scripts/bundle.ts';
import { untilEnded } from '../fleet/awaited.ts';
import { repositoryRoot } from '../fleet/docker.ts';
import { variant } from '../fleet/variants.ts';
import { git } from '../gitops/pipelines/repository.ts';
import { FleetProcess } from '../up/fleet-cli.ts';
import { QueueLab, type Started, shops } from './queue-lab.ts';
import type { Order, Report } from './steered-worker.ts';

vi.setConfig({ maxConcurrency: 16, testTimeout: 240_000 });

let folder: string;

beforeAll(async () => {
  // Below the root, where fleet finds its package.json.
  folder = await mkdtemp(path.join(repositoryRoot, '.cache', 'steered-worker-'));
  await bundleProgram(path.join(import.meta.dirname, 'steered-worker.ts'), path.join(folder, 'worker.mjs'));
});

afterAll(() => rm(folder, { recursive: true, force: true }));

/** a to d are the first wave, two at a time; e is the second. */
const files = {
  ...shops({ a: 'north', b: 'north', c: 'north', d: 'north', e: 'south' }),
  'clusters/waves.yml': 'at_once: 2\nstop_after: 1\nwaves:\n  - clusters: site=north\n  - clusters: all\n',
};

/** What the workers of a lab do. */
class Crew {
  /** Every start of an operation, in order. */
  readonly starts: string[] = [];
  /** Clusters that were started while they were running. */
  readonly overlaps: string[] = [];
  mostAtOnce = 0;
  readonly running = new Map<string, ChildProcess>();
  readonly #aborted = new Set<string>();
  readonly #changes = new EventEmitter();

  constructor(private readonly lab: QueueLab) {}

  async add(clusters = 'all', atOnce = 10, options: Started = {}): Promise<ChildProcess> {
    const program = [process.execPath, path.join(folder, 'worker.mjs')];
    const worker = this.lab.spawn([clusters, String(atOnce)], { ...options, program }, ['ipc']);
    worker.on('message', (report: Report) => {
      if ('aborted' in report) this.#aborted.add(report.aborted);
      if ('started' in report) {
        if (this.running.has(report.started)) this.overlaps.push(report.started);
        this.starts.push(report.started);
        this.running.set(report.started, worker);
        this.mostAtOnce = Math.max(this.mostAtOnce, this.running.size);
      }
      this.#changes.emit('change');
    });
    const failed = new FleetProcess(worker, false).ended.then(({ stderr }) => stderr);
    expect(await Promise.race([once(worker, 'message'), failed])).toEqual([{ ready: true }, undefined]);
    return worker;
  }

  async untilRunning(...clusters: readonly string[]): Promise<void> {
    while (!clusters.every((name) => this.running.has(name))) await once(this.#changes, 'change');
  }

  async untilAborted(...clusters: readonly string[]): Promise<void> {
    while (!clusters.every((name) => this.#aborted.has(name))) await once(this.#changes, 'change');
  }

  /** Ends the operations of clusters one after the other, each when it runs. */
  async end(end: Order['end'], ...clusters: readonly string[]): Promise<void> {
    for (const cluster of clusters) {
      await this.untilRunning(cluster);
      this.running.get(cluster)?.send({ cluster, end } satisfies Order);
      this.running.delete(cluster);
    }
  }

  async kill(worker: ChildProcess): Promise<void> {
    worker.kill('SIGKILL');
    await untilEnded(worker);
    for (const [name, one] of this.running) if (one === worker) this.running.delete(name);
  }

  get started(): string {
    return this.starts.toSorted().join('');
  }
}

async function setUp(settings: readonly string[] = []) {
  const lab = await QueueLab.start(files, () => settings);
  const upgrade = (...more: readonly string[]): FleetProcess =>
    lab.start(['upgrade', '--all', '--yes', ...more]);
  return { lab, crew: new Crew(lab), upgrade, [Symbol.asyncDispose]: () => lab[Symbol.asyncDispose]() };
}

/** Waits until no worker is left to hand out a wave. */
const untilWavesEnd = (lab: QueueLab) =>
  vi.waitUntil(async () => !(await lab.leftovers()).some((key) => key.startsWith('fleet:waves')), {
    timeout: 120_000,
    interval: 500,
  });

test.concurrent('a killed worker is replaced by another, which waits for its lock on the cluster', async () => {
  await using all = await setUp();
  const { lab, crew, upgrade } = all;
  const first = await crew.add();
  const command = upgrade();
  await crew.untilRunning('a', 'b');
  await crew.add();
  await crew.kill(first);
  await crew.end('LOCKED', 'a');
  await crew.end('changed', 'b', 'c', 'd', 'a', 'e');
  const { code, stderr } = await command.ended;
  expect(code, stderr).toBe(0);
  expect(stderr).toMatch(/^b: the worker \S+ continues\.$/m);
  expect(stderr).toContain('Done with 5 clusters (5 changed');
  expect(crew).toMatchObject({ started: 'aaabbcde', overlaps: [], mostAtOnce: 2 });
  expect(await lab.leftovers()).toEqual([]);
});

test.concurrent(
  'the worker of a site is preferred, and one for all clusters continues when it dies',
  variant,
  async () => {
    await using all = await setUp();
    const { crew, upgrade } = all;
    const [site, general] = [await crew.add('site=north'), await crew.add()];
    const command = upgrade();
    await crew.untilRunning('a', 'b');
    expect([...crew.running.values()]).toEqual([site, site]);
    await crew.kill(site);
    await crew.untilRunning('a', 'b');
    expect([...crew.running.values()]).toEqual([general, general]);
    await crew.end('changed', ...'abcde');
    expect(await command.ended).toMatchObject({ code: 0 });
    expect(crew.overlaps).toEqual([]);
  },
);

test.concurrent(
  'when the only worker is killed, its clusters are named and fail at the deadline',
  variant,
  async () => {
    await using all = await setUp();
    const { lab, crew, upgrade } = all;
    const only = await crew.add();
    const command = upgrade('--queue-timeout', '3');
    await crew.untilRunning('a', 'b');
    await crew.kill(only);
    const { code, stderr } = await command.ended;
    expect(code, stderr).toBe(3);
    expect(stderr).toMatch(/NO_WORKER.*for upgrade on [ab] in clusters\/[ab].yml was there within 3s/);
    expect(await lab.leftovers()).toEqual([]);
  },
);

test.concurrent('after the command is killed, workers finish its wave and no other; run again, it continues', async () => {
  await using all = await setUp();
  const { lab, crew, upgrade } = all;
  await Promise.all([crew.add(), crew.add()]);
  const killed = upgrade();
  await crew.untilRunning('a', 'b');
  killed.kill('SIGKILL');
  // b runs through the change of hands.
  await crew.end('changed', 'a', 'c', 'd', 'b');
  await untilWavesEnd(lab);
  expect(crew).toMatchObject({ started: 'abcd', mostAtOnce: 2 });

  const again = upgrade();
  await crew.end('changed', 'e');
  const { code, stderr } = await again.ended;
  expect(code, stderr).toBe(0);
  expect(stderr).toContain('4 of 5 clusters are skipped, because an earlier run completed them');
  expect(crew).toMatchObject({ started: 'abcde', overlaps: [] });
});

test.concurrent('the stop rule holds without the command, and the next one names the failure', async () => {
  await using all = await setUp();
  const { lab, crew, upgrade } = all;
  await crew.add('all', 1);
  const killed = upgrade();
  await crew.untilRunning('a');
  killed.kill('SIGKILL');
  await crew.end('BROKEN', 'a');
  await untilWavesEnd(lab);
  expect(crew.started).toBe('a');

  const again = upgrade();
  await crew.end('BROKEN', 'a');
  const { code, stderr } = await again.ended;
  expect(code, stderr).toBe(3);
  expect(stderr).toMatch(/WAVE_HAD_FAILURES.*: a \(BROKEN\)/);
  expect(stderr).toContain('stopping because 1 cluster has failed');
  expect(crew.started).toBe('aa');
});

test.concurrent(
  'a second command is refused while the first lives, and waits for its clusters once it is dead',
  variant,
  async () => {
    await using all = await setUp();
    const { lab, crew, upgrade } = all;
    await crew.add();
    const first = upgrade();
    await crew.untilRunning('a', 'b');
    const [refused, status] = await Promise.all([
      upgrade().ended,
      lab.run(['status', '--all', '--cluster', 'a', '--queue-timeout', '1']),
    ]);
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/ROLLOUT_RUNNING.*is changing a, b, c, d/),
    });
    expect(status).toMatchObject({ code: 1, stdout: expect.stringContaining('CLUSTER_BUSY') });

    first.kill('SIGKILL');
    const second = upgrade();
    await second.untilSaid(/Waiting for the clusters that .* left running: [ab], [ab]\./);
    await crew.end('changed', ...'abcde');
    expect(await second.ended).toMatchObject({ code: 0 });
    expect(crew).toMatchObject({ started: 'abcde', overlaps: [], mostAtOnce: 2 });
  },
);

test.concurrent('with persistence, a killed Redis costs only time', async () => {
  await using all = await setUp();
  const { lab, crew, upgrade } = all;
  await Promise.all([crew.add(), crew.add()]);
  const command = upgrade();
  await crew.untilRunning('a', 'b');
  await lab.redis.kill();
  await crew.end('changed', 'a');
  await command.untilSaid(/Waiting up to 5m for Redis at redis:\/\/127.0.0.1:\d+\./);
  await lab.redis.restart();
  await crew.end('changed', ...'bcde');
  const { code, stderr } = await command.ended;
  expect(code, stderr).toBe(0);
  expect(stderr).not.toContain('QUEUE_DATA_LOST');
  expect(crew).toMatchObject({ started: 'abcde', overlaps: [], mostAtOnce: 2 });
});

test.concurrent(
  'without persistence, the loss is reported, the jobs are made anew, and the stop rule holds',
  variant,
  async () => {
    await using all = await setUp(['appendonly no']);
    const { lab, crew, upgrade } = all;
    await Promise.all([crew.add(), crew.add()]);
    const command = upgrade();
    await crew.end('changed', 'a');
    await crew.untilRunning('b', 'c');
    await lab.redis.kill();
    await lab.redis.restart();
    // The workers cannot renew their locks.
    await crew.untilAborted('b', 'c');
    await command.untilSaid(/warning\[QUEUE_DATA_LOST\]/);
    await crew.end('interrupted', 'b', 'c');
    await crew.untilRunning('b', 'c');
    await crew.end('BROKEN', 'b');
    await command.untilSaid(/stopping because 1 cluster has failed/);
    await crew.end('changed', 'c');
    const { code, stderr } = await command.ended;
    expect(code, stderr).toBe(3);
    expect(stderr).toContain('warning[QUEUE_NOT_PERSISTENT]');
    expect(crew).toMatchObject({ started: 'abbcc', overlaps: [] });
  },
);

test.concurrent('a Redis that stays away ends the command at the deadline', variant, async () => {
  await using all = await setUp();
  const { lab, crew, upgrade } = all;
  await crew.add();
  const command = upgrade('--queue-timeout', '2');
  await crew.untilRunning('a', 'b');
  await lab.redis.kill();
  const { code, stderr } = await command.ended;
  expect(code, stderr).toBe(1);
  expect(stderr).toMatch(/error\[QUEUE_UNREACHABLE\].*has not answered for 2s/);
});

test.concurrent(
  'SIGTERM lets a worker finish its running actions, and another one does the rest',
  variant,
  async () => {
    await using all = await setUp();
    const { crew, upgrade } = all;
    const first = await crew.add();
    const command = upgrade();
    await crew.untilRunning('a', 'b');
    await crew.add();
    first.kill('SIGTERM');
    await crew.untilAborted('a', 'b');
    await crew.end('interrupted', 'a');
    await crew.end('changed', 'b');
    expect(await untilEnded(first)).toBe(0);
    await crew.end('changed', ...'acde');
    expect(await command.ended).toMatchObject({ code: 0 });
    expect(crew).toMatchObject({ started: 'aabcde', overlaps: [] });
  },
);

test.concurrent(
  'the first Ctrl-C starts no other cluster, and the second stops the running ones',
  variant,
  async () => {
    await using all = await setUp();
    const { lab, crew, upgrade } = all;
    await crew.add('all', 1);
    const command = upgrade();
    await crew.untilRunning('a');
    command.kill('SIGINT');
    await command.untilSaid(/interrupted: finishing running clusters/);
    command.kill('SIGINT');
    await crew.untilAborted('a');
    await crew.end('interrupted', 'a');
    expect(await command.ended).toMatchObject({ code: 130 });
    expect(crew.started).toBe('a');
    expect(await lab.leftovers()).toEqual([]);
  },
);

test.concurrent('a cluster without a worker is named, and done when one comes', variant, async () => {
  await using all = await setUp();
  const { crew, upgrade } = all;
  await crew.add('site=north:!gone');
  const command = upgrade();
  await crew.end('changed', ...'abcd');
  await command.untilSaid(/Waiting up to 5m for a worker for 1 cluster: e\./);
  await crew.add('e');
  await crew.end('changed', 'e');
  expect(await command.ended).toMatchObject({ code: 0 });
});

test.concurrent('a job that has lost the lock on its cluster fails, and is not repeated', async () => {
  await using all = await setUp();
  const { crew, upgrade } = all;
  await crew.add('all', 1);
  const command = upgrade();
  await crew.end('LOCK_LOST', 'a');
  await Promise.race([command.ended, crew.untilRunning('a')]);
  expect(crew.started).toBe('a');
  expect(await command.ended).toMatchObject({ code: 3, stderr: expect.stringContaining('LOCK_LOST') });
});

test.concurrent(
  'a worker that wakes up does not fail the cluster that another one continues',
  variant,
  async () => {
    await using all = await setUp();
    const { lab, crew, upgrade } = all;
    const sleeper = await crew.add();
    const command = upgrade('--cluster', 'a');
    await crew.untilRunning('a');
    sleeper.kill('SIGSTOP');
    crew.running.clear();
    await crew.add();
    await crew.untilRunning('a');
    sleeper.send({ cluster: 'a', end: 'LOCK_LOST' } satisfies Order);
    for (const signal of ['SIGCONT', 'SIGTERM'] as const) sleeper.kill(signal);
    await untilEnded(sleeper);
    expect((await lab.leftovers()).filter((key) => key.endsWith(':failed'))).toEqual([]);
    await crew.end('changed', 'a');
    expect(await command.ended).toMatchObject({ code: 0 });
  },
);

test.concurrent(
  'two branches roll out clusters of the same names side by side, each on its workers',
  variant,
  async () => {
    await using all = await setUp();
    const { lab, crew, upgrade } = all;
    const cwd = await lab.newClone();
    await git(cwd, 'checkout', '--quiet', '-b', 'staging');
    await git(cwd, 'push', '--quiet', 'origin', 'staging');
    const staging = new Crew(lab);
    await Promise.all([crew.add(), staging.add('all', 10, { cwd })]);
    const ofMain = upgrade();
    await crew.untilRunning('a', 'b');
    const ofStaging = lab.start(['upgrade', '--all', '--yes'], { cwd });
    await Promise.race([staging.end('changed', ...'abcde'), ofStaging.ended]);
    expect(await ofStaging.ended).toMatchObject({ code: 0 });
    await crew.end('changed', ...'abcde');
    expect(await ofMain.ended).toMatchObject({ code: 0 });
    expect([crew.started, staging.started]).toEqual(['abcde', 'abcde']);
  },
);
