/** A Redis, a repository of inventories with its clones, and the real command line for commands and workers. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Queue, QueueEvents } from 'bullmq';
import { inject } from 'vitest';
import type { JobResult } from '../../src/queue/job.ts';
import { readPools } from '../../src/queue/pools.ts';
import { untilEnded } from '../fleet/awaited.ts';
import { git, Repository } from '../gitops/pipelines/repository.ts';
import { type Ended, FleetProcess } from '../up/fleet-cli.ts';
import { endsWithParent, RedisServer } from './redis-server.ts';

/** Clusters whose only server is a port of this machine that nobody listens on. @param sites by the name of the cluster */
export function shops(sites: Readonly<Record<string, string>>): Record<string, string> {
  const files = Object.entries(sites).map(([name, site], index) => [
    `clusters/${name}.yml`,
    `server:\n  hosts:\n    ${name}-1: {ansible_host: 127.0.0.1, ansible_port: ${index + 1}}\n  vars:\n    cluster_labels: {site: ${site}}\n`,
  ]);
  const common =
    'k3s_version: v1.33.4+k3s1\nartifact_url: https://releases.invalid\nk3s_install_url: https://releases.invalid\n';
  return { ...Object.fromEntries(files), 'clusters/group_vars/all.yml': common };
}

export interface Started {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** The program and its first arguments, in place of the built command. */
  readonly program?: readonly string[];
}

export class QueueLab {
  readonly #children: ChildProcess[] = [];

  private constructor(
    readonly folder: string,
    readonly redis: RedisServer,
    readonly repository: Repository,
  ) {}

  static async start(
    files: Readonly<Record<string, string>>,
    settings?: (port: number) => readonly string[],
  ): Promise<QueueLab> {
    const folder = await mkdtemp(path.join(tmpdir(), 'fleet-queue-'));
    for (const name of ['home', 'tmp']) await mkdir(path.join(folder, name));
    return new QueueLab(folder, await RedisServer.start(settings), await Repository.make(folder, files));
  }

  /** Starts a command in the clone of the person. */
  start(args: readonly string[], options: Started = {}): FleetProcess {
    const child = this.spawn(args, options);
    return new FleetProcess(
      child,
      args.includes('json') && ['up', 'upgrade', 'plan'].includes(args[0] ?? ''),
    );
  }

  spawn(
    args: readonly string[],
    { cwd = this.repository.clone, env, program }: Started,
    ipc: 'ipc'[] = [],
  ): ChildProcess {
    const command = program ?? [process.execPath, inject('fleetCommand')];
    const child = spawn('setpriv', [...endsWithParent, ...command, ...args], {
      cwd,
      env: {
        PATH: process.env.PATH,
        HOME: path.join(this.folder, 'home'),
        TMPDIR: path.join(this.folder, 'tmp'),
        NO_COLOR: '1',
        FLEET_QUEUE: this.redis.url(),
        FLEET_INVENTORY: 'clusters',
        ...env,
      },
      stdio: ['ignore', 'pipe', 'pipe', ...ipc],
    });
    this.#children.push(child);
    return child;
  }

  run(args: readonly string[], options?: Started): Promise<Ended> {
    return this.start(args, options).ended;
  }

  async newClone(): Promise<string> {
    const clone = await mkdtemp(path.join(this.folder, 'site-'));
    await git(this.folder, 'clone', '--quiet', this.repository.bare, clone);
    return clone;
  }

  /** Starts `fleet worker`, by default in a new clone, and waits until it takes jobs. */
  async worker(args: readonly string[] = [], options: Started = {}): Promise<FleetProcess> {
    const worker = this.start(['worker', ...args], {
      ...options,
      cwd: options.cwd ?? (await this.newClone()),
    });
    await worker.untilSaid(/^Worker .* takes /m);
    return worker;
  }

  /** Writes a job to the queue of the only pool, and waits for its result. */
  resultOf(job: object): Promise<JobResult> {
    return this.redis.ask(async (connection) => {
      const [name = ''] = (await readPools(connection)).keys();
      const queue = new Queue(name, { connection, prefix: 'fleet' });
      const events = new QueueEvents(name, { connection, prefix: 'fleet', lastEventId: '0' });
      try {
        return (await (await queue.add('', job)).waitUntilFinished(events)) as JobResult;
      } finally {
        await Promise.all([queue.close(), events.close()]);
      }
    });
  }

  /** The keys of jobs and waves that Redis still has. */
  async leftovers(): Promise<readonly string[]> {
    const keys = await this.redis.ask((redis) => redis.keys('*'));
    return keys.filter(
      (key) =>
        !/^fleet:(?:pools|workers\b.*|beats:.*|.*:(?:meta|id|events|marker|stalled|stalled-check))$/.test(
          key,
        ),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) child.kill('SIGKILL');
    await Promise.all(this.#children.map(untilEnded));
    await this.redis[Symbol.asyncDispose]();
    await rm(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** The status of two unreachable clusters through a worker, for tests of another build of fleet. */
export async function statusThroughWorker(
  program: readonly string[],
  env?: NodeJS.ProcessEnv,
): Promise<string[]> {
  await using lab = await QueueLab.start(shops({ one: 'north', two: 'south' }));
  await lab.worker([], { program, env });
  const { stdout } = await lab.run(['status', '--all', '--output', 'json'], { program, env });
  const { clusters } = JSON.parse(stdout) as { clusters: { name: string; fault: { code: string } }[] };
  return clusters.map(({ name, fault }) => `${name}: ${fault.code}`);
}
