import { Queue, type QueueBaseOptions } from 'bullmq';
import { type ChainableCommander, Redis } from 'ioredis';
import { coerce, lt } from 'semver';
import { startDeadline } from '../core/deadline.ts';
import { formatDeadline } from '../core/duration-text.ts';
import { FleetError, type Problem } from '../core/errors.ts';
import { retry } from '../core/retry.ts';
import { whyFailed } from '../core/system-failure.ts';
import { scaled } from '../core/timeout-factor.ts';
import { oneLine } from '../core/wording.ts';
import { trustingContext } from '../engine/http/trusted-cas.ts';
import { type OperationContext, warn } from '../k3s/operation/context.ts';
import type { QueueAddress } from './address.ts';
import {
  redisCommandRefused,
  redisEvictsKeys,
  redisLoginRefused,
  redisNotPersistent,
  redisNotPrimary,
  redisTooOld,
  redisUnreachable,
} from './error-codes.ts';
import { RedisConnector } from './redis-connector.ts';

/** Begins every key, also those of BullMQ. */
export const PREFIX = 'fleet';

/** How often commands and workers show that they are alive. */
export const BEAT_MS = 2_000;

const CONNECT_TIMEOUT_MS = 10_000;
const RECONNECT_MS = 200;
/** How long an address may still lead to the former primary. */
const FAILOVER_MS = 30_000;
const OLDEST_VERSION = '6.2.0';

/** Connects, and checks the server. A connection that breaks later is made again without end. @throws FleetError */
export async function connect(
  address: QueueAddress,
  context: Pick<OperationContext, 'emit'>,
): Promise<Redis> {
  const { host, port, database: db, user: username, password, tls, shown } = address;
  const redis = new Redis({
    Connector: RedisConnector,
    host,
    port,
    db,
    username,
    password: password?.reveal(),
    tls: tls && { ...tls, secureContext: await trustingContext() },
    // Before version 6 RESP3 is an error, and the version could not be named.
    protocol: 2,
    connectTimeout: scaled(CONNECT_TIMEOUT_MS),
    // A link that drops without a reset would hold every command. BullMQ blocks for at most 10 s.
    socketTimeout: scaled(30_000),
    maxRetriesPerRequest: null,
    retryStrategy: (attempts) => Math.min(attempts * RECONNECT_MS, BEAT_MS),
    // 2 also sends the command again, which suits BullMQ's scripts. A part of a transaction must not be sent alone: see `committed`.
    reconnectOnError: (error: Error & { command?: { name: string } }) =>
      isFromReplica(error) && (/^eval/.test(error.command?.name ?? '') ? 2 : 1),
  });
  // Each queue and worker listens.
  redis.setMaxListeners(0);
  let cancelDeadline = (): void => {};
  try {
    const info = await new Promise<string>((resolve, reject) => {
      const timeoutMs = scaled(CONNECT_TIMEOUT_MS);
      cancelDeadline = startDeadline(timeoutMs, () =>
        reject(new Error(`no answer within ${formatDeadline(timeoutMs)}`)),
      );
      redis.on('error', reject);
      redis.info().then(resolve, reject);
    });
    for (const warning of checkServer(info, shown)) warn(context, warning);
    return redis;
  } catch (error) {
    redis.disconnect();
    throw asQueueError(error, address) ?? unreachable(address, error);
  } finally {
    cancelDeadline();
  }
}

/** After a failover the former primary keeps its connections, and refuses writes. Only a new connection leads to the new primary. */
function isFromReplica(error: unknown): boolean {
  return error instanceof Error && error.name === 'ReplyError' && /\bREADONLY /.test(error.message);
}

function unreachable({ shown, tls }: QueueAddress, cause: unknown): FleetError {
  const reason = whyFailed(cause);
  const isCertificate = /certificate|altnames/i.test(reason);
  return new FleetError(redisUnreachable({ url: shown, reason, usesTls: tls !== undefined, isCertificate }));
}

/** An error that Redis has answered with, for users. It has no `cause`, because ioredis attaches the arguments of AUTH. */
export function asQueueError(error: unknown, { shown }: QueueAddress): FleetError | undefined {
  if (error instanceof FleetError) return error;
  if (!(error instanceof Error) || error.name !== 'ReplyError') return undefined;
  if (/^(?:NOAUTH|WRONGPASS)/.test(error.message)) return new FleetError(redisLoginRefused({ url: shown }));
  if (isFromReplica(error)) return new FleetError(redisNotPrimary({ url: shown, isReplica: true }));
  return new FleetError(
    redisCommandRefused({ url: shown, reply: oneLine(error.message).replace(/, with args.*/, '') }),
  );
}

/**
 * @param info the answer to INFO, which hosted servers allow although they forbid CONFIG
 * @returns the warnings
 * @throws FleetError QUEUE_VERSION or QUEUE_SETTING
 */
export function checkServer(info: string, shown: string): readonly Problem[] {
  const field = (name: string): string | undefined => new RegExp(`^${name}:(.*?)\\r?$`, 'm').exec(info)?.[1];
  // Valkey reports the version of Redis that it is compatible with.
  const version = coerce(field('redis_version'));
  if (version !== null && lt(version, OLDEST_VERSION))
    throw new FleetError(redisTooOld({ url: shown, version: String(version) }));
  const policy = field('maxmemory_policy') ?? 'noeviction';
  if (policy !== 'noeviction') throw new FleetError(redisEvictsKeys({ url: shown, policy }));
  if (field('cluster_enabled') === '1' || field('role') === 'slave')
    throw new FleetError(redisNotPrimary({ url: shown, isReplica: field('role') === 'slave' }));
  if (field('aof_enabled') !== '0') return [];
  return [redisNotPersistent({ url: shown })];
}

/** For every object of BullMQ. They share the connection. */
export function queueOptions(redis: Redis): QueueBaseOptions & { readonly prefix: string } {
  return { connection: redis, prefix: PREFIX, skipVersionCheck: true };
}

/** A queue to add jobs to. Its stream of events is kept short: it has a copy of each result, and nobody reads it. */
export function openQueue(redis: Redis, name: string): Queue {
  const queue = new Queue(name, { ...queueOptions(redis), streams: { events: { maxLen: 10 } } });
  // Each call reports its own error.
  return queue.on('error', () => {});
}

/**
 * Runs the commands of a transaction, and again if a replica has refused them, so all writes go through here. ioredis returns the
 * errors of commands instead of throwing them.
 */
export async function committed(transaction: () => ChainableCommander): Promise<readonly unknown[]> {
  const end = Date.now() + scaled(FAILOVER_MS);
  const answers = await retry(
    () => transaction().exec(),
    (thrown) => {
      const error = (thrown as { previousErrors?: Error[] }).previousErrors?.[0] ?? thrown;
      if (!isFromReplica(error) || Date.now() > end) throw error;
      return RECONNECT_MS;
    },
  );
  return (answers ?? []).map(([error, answer]) => {
    if (error !== null) throw error;
    return answer;
  });
}
