/** Debian's redis-server on a free port of loopback. FLEET_TEST_REDIS names another build, such as valkey-server. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Redis } from 'ioredis';
import { untilEnded, untilSaid } from '../fleet/awaited.ts';
import { freePort } from '../ssh/sshd.ts';

export const redisPassword = 'p@ss/w0rd-of-redis';

/** The rules that the docs give. */
const rules = '~fleet:* +@all -@dangerous +info +client|setname';

/** Arguments of setpriv: a test that times out does not reach its cleanup. */
export const endsWithParent = ['--pdeathsig', 'KILL'];

export class RedisServer {
  #child: ChildProcess | undefined;

  private constructor(
    readonly port: number,
    readonly folder: string,
    private readonly settings: readonly string[],
  ) {}

  /** @param settings gets the port; returns lines of redis.conf, which override the defaults */
  static async start(settings: (port: number) => readonly string[] = () => []): Promise<RedisServer> {
    const port = await freePort();
    const server = new RedisServer(port, await mkdtemp(path.join(tmpdir(), 'fleet-redis-')), settings(port));
    await server.restart();
    return server;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** With the login of a user who may do no more than fleet needs. */
  url(host = '127.0.0.1', scheme = 'redis'): string {
    return `${scheme}://fleet:${encodeURIComponent(redisPassword)}@${host}:${this.port}`;
  }

  /** Runs commands as the administrator. */
  async ask<Answer>(question: (redis: Redis) => Promise<Answer>): Promise<Answer> {
    const redis = new Redis({
      port: this.port,
      host: '127.0.0.1',
      password: 'admin',
      maxRetriesPerRequest: null,
    });
    try {
      return await question(redis);
    } finally {
      redis.disconnect();
    }
  }

  async restart(): Promise<void> {
    const child = spawn('setpriv', [...endsWithParent, process.env.FLEET_TEST_REDIS ?? 'redis-server', '-']);
    this.#child = child;
    const lines = [
      ...[`port ${this.port}`, 'bind 127.0.0.1', `dir ${this.folder}`, 'save ""', 'appendonly yes'],
      ...['requirepass admin', `user fleet on >${redisPassword} ${rules}`, ...this.settings],
    ];
    child.stdin.end(`${lines.join('\n')}\n`);
    await untilSaid(child, child.stdout, /Ready to accept connections/);
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    if (this.#child !== undefined) await untilEnded(this.#child);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await rm(this.folder, { recursive: true, force: true });
  }
}
