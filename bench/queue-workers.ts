/** A Redis, a repository and worker processes, for the benchmarks of the queue. */
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { orElse } from '../src/core/or-else.ts';
import { untilEnded, untilSaid } from '../test/fleet/awaited.ts';
import { provideProgram } from '../test/fleet/machine.ts';
import { git } from '../test/gitops/pipelines/repository.ts';
import { endsWithParent, RedisServer } from '../test/queue/redis-server.ts';
import type { CpuOf } from './measure.ts';

export class QueueWorkers implements CpuOf {
  readonly #workers: ChildProcess[] = [];

  private constructor(
    readonly redis: RedisServer,
    private readonly clone: string,
  ) {}

  /** Starts workers in a clone, and waits until they take jobs. @param args of Node */
  static async start(
    clone: string,
    count: number,
    args: readonly string[],
    env: NodeJS.ProcessEnv = {},
  ): Promise<QueueWorkers> {
    await provideProgram('redis-server', 'redis-server', 'the queue is measured on it');
    const started = new QueueWorkers(await RedisServer.start(), clone);
    await Promise.all(Array.from({ length: count }, () => started.#add(args, env)));
    return started;
  }

  get env(): Readonly<Record<string, string>> {
    return { FLEET_QUEUE: this.redis.url() };
  }

  /** Of Redis, the workers and their job processes. */
  readonly cpuMs = (): number =>
    [this.redis.pid, ...this.#workers.map(({ pid }) => pid ?? 0)].reduce((sum, pid) => sum + cpuMsOf(pid), 0);

  /** The highest resident memory of Redis so far, in bytes. */
  redisPeak(): number {
    return (
      1024 * Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${this.redis.pid}/status`, 'utf8'))?.[1])
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const worker of this.#workers) worker.kill('SIGTERM');
    await Promise.all(this.#workers.map(untilEnded));
    await this.redis[Symbol.asyncDispose]();
  }

  async #add(args: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
    const worker = spawn('setpriv', [...endsWithParent, process.execPath, ...args], {
      cwd: this.clone,
      env: { ...process.env, ...this.env, ...env },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#workers.push(worker);
    await untilSaid(worker, worker.stderr, /^Worker /m);
    worker.stderr.resume();
  }
}

/** Commits all of a folder, and pushes it to a bare repository beside it. */
export async function pushAll(clone: string): Promise<void> {
  const bare = `${clone}.git`;
  await git(path.dirname(clone), 'init', '--quiet', '--bare', '--initial-branch=main', bare);
  await git(clone, 'init', '--quiet', '--initial-branch=main');
  await git(clone, 'config', 'remote.origin.url', bare);
  await git(clone, 'add', '--all', '--', '.', ':!.fleet');
  await git(clone, 'commit', '--quiet', '--allow-empty', '--message', 'Change the clusters');
  await git(clone, 'push', '--quiet', 'origin', 'main');
}

/** Of a process and its children, running or ended. The kernel counts in hundredths of a second. */
function cpuMsOf(pid: number): number {
  const read = (name: string): string => orElse(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'), '');
  const own = read('stat')
    .replace(/^.*\) /, '')
    .split(' ')
    .slice(11, 15)
    .map((ticks) => 10 * Number(ticks));
  const children = read(`task/${pid}/children`).split(' ').filter(Boolean).map(Number);
  return [...own, ...children.map(cpuMsOf)].reduce((sum, ms) => sum + ms, 0);
}
