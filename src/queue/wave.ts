import type { Redis } from 'ioredis';
import type { Job, JobResult } from './job.ts';
import { committed, PREFIX } from './redis.ts';
import type { Source } from './source.ts';

/** As long as the record of waves. */
const KEPT_MS = 14 * 24 * 3_600_000;
/** A wave that nobody hands out for this long is over: a ship that comes online weeks later must not start an old job. */
const RELEASED_MS = 3_600_000;
/** A command that is silent for this long counts as dead. */
export const COMMAND_ALIVE_MS = 10_000;

export interface WaveHead {
  /** Equal for commands that continue each other. */
  readonly rollout: string;
  /** For users: `fleet up of ann@laptop`. */
  readonly owner: string;
  readonly clusters: readonly string[];
  /** A wave that an earlier build has stored has none. */
  readonly source?: Source;
}

/** What a worker needs to hand out the rest of a wave. */
export interface WaveWork {
  readonly atOnce: number;
  readonly timeoutMs: number;
  readonly jobs: readonly { readonly id: string; readonly job: Job; readonly routes: readonly Route[] }[];
}

/** A queue whose workers take a cluster. */
export interface Route {
  readonly queue: string;
  /** How many clusters its pool takes. */
  readonly size: number;
}

/** A cluster that a worker has started on; without `result` it has not ended. */
export interface Progress {
  readonly result?: JobResult;
  /** When it ended, in ms since 1970. */
  readonly at?: number;
}

const indexKey = `${PREFIX}:open-waves`;
const CLUSTER = 'cluster:';
const ATTEMPT = 'attempt:';

/** The state of a batch of clusters in Redis. With it, workers keep the stop rule without the command. */
export class Wave {
  readonly #key: string;

  constructor(
    private readonly redis: Redis,
    readonly id: string,
  ) {
    this.#key = `${PREFIX}:wave:${id}`;
  }

  /** The waves that their commands have not finished. */
  static async open(redis: Redis): Promise<readonly { readonly wave: Wave; readonly head: WaveHead }[]> {
    const found = [];
    for (const id of await redis.smembers(indexKey)) {
      const wave = new Wave(redis, id);
      const head = await wave.head();
      if (head === undefined) await committed(() => redis.multi().srem(indexKey, id));
      else found.push({ wave, head });
    }
    return found;
  }

  /** @param stopAfter no further cluster starts after this many failures */
  async release(head: WaveHead, work: WaveWork, stopAfter: number): Promise<void> {
    await committed(() =>
      this.redis
        .multi()
        .hset(this.#key, { head: JSON.stringify(head), work: JSON.stringify(work), stopAfter })
        .pexpire(this.#key, KEPT_MS)
        .set(`${this.#key}:released`, 1, 'PX', RELEASED_MS)
        .set(`${this.#key}:command`, 1, 'PX', COMMAND_ALIVE_MS)
        .sadd(indexKey, this.id),
    );
  }

  async keepReleased(by: 'command' | 'worker'): Promise<void> {
    await committed(() => {
      const transaction = this.redis.multi().pexpire(`${this.#key}:released`, RELEASED_MS);
      return by === 'command'
        ? transaction.set(`${this.#key}:command`, 1, 'PX', COMMAND_ALIVE_MS)
        : transaction;
    });
  }

  /** The time left until its command counts as dead, in ms; 0 if it does. */
  async commandAliveMs(): Promise<number> {
    return Math.max(0, await this.redis.pttl(`${this.#key}:command`));
  }

  head(): Promise<WaveHead | undefined> {
    return this.#json('head');
  }

  work(): Promise<WaveWork | undefined> {
    return this.#json('work');
  }

  /** Whether a worker may work on a cluster: one that was begun is finished, even after the stop rule applies. */
  async allows(cluster: string | undefined): Promise<boolean> {
    const [[stopAfter, isInterrupted, progress], isReleased, failures] = (await committed(() =>
      this.redis
        .multi()
        .hmget(this.#key, 'stopAfter', 'interrupted', CLUSTER + (cluster ?? ''))
        .exists(`${this.#key}:released`)
        .scard(`${this.#key}:failed`),
    )) as [(string | null)[], number, number];
    if (stopAfter === null || isInterrupted !== null || isReleased === 0) return false;
    return progress !== null || failures < Number(stopAfter);
  }

  /** No further cluster starts. */
  async close(): Promise<void> {
    await this.#set('stopAfter', '0');
  }

  /** Also stops the running clusters, after their running actions. */
  async interrupt(): Promise<void> {
    await this.#set('interrupted', '1');
  }

  async isInterrupted(): Promise<boolean> {
    return (await this.redis.hexists(this.#key, 'interrupted')) === 1;
  }

  progressOf(cluster: string): Promise<Progress | undefined> {
    return this.#json(CLUSTER + cluster);
  }

  async begin(cluster: string): Promise<void> {
    await committed(() =>
      this.redis
        .multi()
        .hsetnx(this.#key, CLUSTER + cluster, '{}')
        .pexpire(this.#key, KEPT_MS),
    );
  }

  /** Records the latest attempt at a cluster; `undefined` when that has found the cluster locked. */
  async setAttempt(cluster: string, id: string | undefined): Promise<void> {
    await this.#set(ATTEMPT + cluster, id ?? '');
  }

  /** Whether another attempt has taken over from this one. */
  async hasLaterAttempt(cluster: string, id: string): Promise<boolean> {
    const latest = await this.redis.hget(this.#key, ATTEMPT + cluster);
    return latest !== null && latest !== '' && latest !== id;
  }

  async end(cluster: string, result: JobResult): Promise<void> {
    const failed = `${this.#key}:failed`;
    await committed(() => {
      const transaction = this.redis
        .multi()
        .hset(this.#key, CLUSTER + cluster, JSON.stringify({ result, at: Date.now() } satisfies Progress))
        .pexpire(this.#key, KEPT_MS);
      return result.row.state === 'failed'
        ? transaction.sadd(failed, cluster).pexpire(failed, KEPT_MS)
        : transaction;
    });
  }

  async remove(): Promise<void> {
    const keys = ['', ':released', ':command', ':failed'].map((suffix) => this.#key + suffix);
    await committed(() => this.redis.multi().del(keys).srem(indexKey, this.id));
  }

  async #set(field: string, value: string): Promise<void> {
    await committed(() => this.redis.multi().hset(this.#key, field, value).pexpire(this.#key, KEPT_MS));
  }

  async #json<Value>(field: string): Promise<Value | undefined> {
    const text = await this.redis.hget(this.#key, field);
    return text === null ? undefined : (JSON.parse(text) as Value);
  }
}
