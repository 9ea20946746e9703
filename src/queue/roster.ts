import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { deferred } from '../core/deferred.ts';
import { kept } from '../core/once-per.ts';
import { type Pool, type Presence, presentWorkers, readPools } from './pools.ts';
import { BEAT_MS, committed, PREFIX } from './redis.ts';
import { type Source, sourcesMatch } from './source.ts';
import type { Route } from './wave.ts';

const COUNTER_KEPT_MS = 24 * 3_600_000;

/** The workers of a queue, added up. */
export interface Staff {
  readonly atOnce: number;
  readonly running: number;
}

/** Which workers are there. It is read anew at each beat, which also shows whether Redis answers and still has its data. */
export class Roster {
  /** By queue. Pools are only added. */
  readonly pools = new Map<string, Pool>();
  /** The repository and branch whose workers count. */
  source: Source | undefined;
  /** When Redis last answered, and the error since then. */
  answeredAt = Date.now();
  error: unknown;
  /** When a loss of data was last noticed. */
  lostDataAt = 0;
  /** Called within each beat. */
  readonly onBeat = new Set<(hasLostData: boolean) => Promise<void>>();
  readonly #counterKey = `${PREFIX}:beats:${randomUUID()}`;
  readonly #staffedAt = new Map<string, number>();
  readonly #timer = setInterval(() => void this.#beat(), BEAT_MS).unref();
  #staff = new Map<string, Staff>();
  #workers: readonly Presence[] = [];
  #beats = 0;
  #reading: Promise<void> | undefined;
  #next = deferred<void>();
  #isLossHandled = true;

  constructor(private readonly redis: Redis) {}

  /** Resolves after the next beat. */
  get nextBeat(): Promise<void> {
    return this.#next.promise;
  }

  /** Resolves after a beat that begins later than this call. */
  async refresh(): Promise<void> {
    await this.#reading;
    await this.#beat();
  }

  /** The clusters that workers are changing. In another repository or branch, the same name may be another cluster. */
  get changing(): readonly string[] {
    return this.#workers.flatMap(({ queue, changing }) =>
      sourcesMatch(this.pools.get(queue)?.source, this.source) ? changing : [],
    );
  }

  /** `undefined` if no worker takes the jobs of this queue. */
  staffOf(queue: string): Staff | undefined {
    return this.#staff.get(queue);
  }

  /** The routes that have workers and the fewest clusters: the worker at a site is preferred to one for all clusters. */
  best(routes: readonly Route[]): readonly Route[] {
    const staffed = routes.filter(({ queue }) => this.#staff.has(queue));
    const smallest = Math.min(...staffed.map(({ size }) => size));
    return staffed.filter(({ size }) => size === smallest);
  }

  /** When one of the routes last had a worker; 0 if never. */
  staffedAt(routes: readonly Route[]): number {
    return Math.max(0, ...routes.map(({ queue }) => this.#staffedAt.get(queue) ?? 0));
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#reading;
    await committed(() => this.redis.multi().del(this.#counterKey));
  }

  #beat(): Promise<void> {
    this.#reading ??= this.#read()
      .then(
        () => {
          [this.answeredAt, this.error] = [Date.now(), undefined];
          this.#next.resolve();
          this.#next = deferred();
        },
        (error: unknown) => {
          this.error = error;
        },
      )
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  async #read(): Promise<void> {
    const [beats] = (await committed(() =>
      this.redis.multi().incr(this.#counterKey).pexpire(this.#counterKey, COUNTER_KEPT_MS),
    )) as [number];
    // The counter also falls back if Redis starts from an old snapshot.
    if (beats <= this.#beats) [this.lostDataAt, this.#isLossHandled] = [Date.now(), false];
    this.#beats = beats;
    this.#workers = await presentWorkers(this.redis);
    if (this.pools.size === 0 || this.#workers.some(({ queue }) => !this.pools.has(queue)))
      for (const [queue, pool] of await readPools(this.redis)) kept(this.pools, queue, () => pool);
    this.#staff = new Map();
    for (const { queue, atOnce, running } of this.#workers.filter((worker) => worker.atOnce > 0)) {
      const others = this.#staff.get(queue) ?? { atOnce: 0, running: 0 };
      this.#staff.set(queue, { atOnce: others.atOnce + atOnce, running: others.running + running });
      this.#staffedAt.set(queue, Date.now());
    }
    for (const listener of this.onBeat) await listener(!this.#isLossHandled);
    this.#isLossHandled = true;
  }
}
