import { createHash } from 'node:crypto';
import { type Static, Type } from '@sinclair/typebox';
import type { Redis } from 'ioredis';
import { orElse } from '../core/or-else.ts';
import { schemaProblem } from '../k3s/facts/schema-problem.ts';
import { committed, PREFIX } from './redis.ts';
import { type Source, sourceSchema } from './source.ts';

/** A worker that has not announced itself for this long is absent. */
const PRESENT_MS = 15_000;

const names = Type.Array(Type.String());

const poolSchema = Type.Object({
  /** As for `--cluster`. */
  clusters: Type.String(),
  /** From the root of the repository. */
  inventories: names,
  operations: names,
  source: sourceSchema,
});

const presenceSchema = Type.Object({
  name: Type.String(),
  queue: Type.String(),
  /** How many jobs it runs in parallel; 0 while it stops. */
  atOnce: Type.Integer({ minimum: 0 }),
  running: Type.Integer(),
  /** The clusters that it is changing. */
  changing: names,
});

/** Workers that take the same jobs. BullMQ cannot filter the jobs of a queue, so each pool has its own. */
export type Pool = Static<typeof poolSchema>;
export type Presence = Static<typeof presenceSchema>;

const poolsKey = `${PREFIX}:pools`;
const workersKey = `${PREFIX}:workers`;

/** Readable in Bull Board: `site=north-1f3a5c7e`. */
export function queueOf(pool: Pool): string {
  return `${pool.clusters.replace(/[^\w.=-]+/g, '_').slice(0, 40)}-${digestOf(pool)}`;
}

/** The queue whose jobs let a worker of this source finish a wave. */
export function wavesQueueOf(source: Source): string {
  return `waves-${digestOf(source)}`;
}

function digestOf(value: Pool | Source): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 8);
}

/** BullMQ's own list of workers is that of the connections: it needs CLIENT LIST, and has workers whose link is dead. */
export async function announce(redis: Redis, id: string, pool: Pool, presence: Presence): Promise<void> {
  await committed(() =>
    redis
      .multi()
      .hsetnx(poolsKey, presence.queue, JSON.stringify(pool))
      .sadd(workersKey, id)
      .set(`${workersKey}:${id}`, JSON.stringify(presence), 'PX', PRESENT_MS),
  );
}

export async function withdraw(redis: Redis, id: string): Promise<void> {
  await committed(() => redis.multi().srem(workersKey, id).del(`${workersKey}:${id}`));
}

export async function presentWorkers(redis: Redis): Promise<readonly Presence[]> {
  const ids = await redis.smembers(workersKey);
  const texts = ids.length === 0 ? [] : await redis.mget(ids.map((id) => `${workersKey}:${id}`));
  const absent = ids.filter((_, index) => texts[index] === null);
  if (absent.length > 0) await committed(() => redis.multi().srem(workersKey, absent));
  return texts.flatMap((text) => parsed<Presence>(presenceSchema, text) ?? []);
}

/** By queue. A pool stays after its last worker has left, because its queue may hold a job. */
export async function readPools(redis: Redis): Promise<ReadonlyMap<string, Pool>> {
  return new Map(
    Object.values(await redis.hgetall(poolsKey)).flatMap((text) => {
      const pool = parsed<Pool>(poolSchema, text);
      return pool === undefined ? [] : [[queueOf(pool), pool] as const];
    }),
  );
}

function parsed<Value>(schema: object, text: string | null): Value | undefined {
  const value = orElse((): unknown => JSON.parse(text ?? ''), undefined);
  return schemaProblem(schema, value) === undefined ? (value as Value) : undefined;
}
