import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { DelayedError, type Job as QueuedJob, QueueEventsProducer, WaitingError, Worker } from 'bullmq';
import type { Redis } from 'ioredis';
import { deferred } from '../core/deferred.ts';
import { formatDuration } from '../core/duration-text.ts';
import type { Problem } from '../core/errors.ts';
import { whyFailed } from '../core/system-failure.ts';
import { scaled } from '../core/timeout-factor.ts';
import { oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn } from '../engine/events/event-error.ts';
import { note, type OperationContext, unlessAborted, warn } from '../k3s/operation/context.ts';
import type { QueueAddress } from './address.ts';
import { workerLostRedis } from './error-codes.ts';
import { finishWave } from './finish-wave.ts';
import {
  changesClusters,
  checkedJob,
  failureOf,
  type Job,
  type JobResult,
  type LogRow,
  type Operation,
  type PerformJob,
  PROGRESS_QUEUE,
} from './job.ts';
import { announce, type Pool, queueOf, wavesQueueOf, withdraw } from './pools.ts';
import { asQueueError, BEAT_MS, connect, queueOptions } from './redis.ts';
import { COMMAND_ALIVE_MS, Wave } from './wave.ts';

export interface WorkerOptions {
  readonly address: QueueAddress;
  readonly pool: Pool & { readonly operations: Operation[] };
  readonly atOnce: number;
  readonly perform: PerformJob;
}

/** Another worker gets a job 20 to 35 s after its worker died, and a job that kills four workers fails. */
const leases = { lockDuration: 30_000, lockRenewTime: 10_000, stalledInterval: 2_500, maxStalledCount: 3 };

/** Events are collected for this long, and sent as one log row: each row costs five round trips to Redis. */
const SENT_AFTER_MS = 1_000;

/** Takes jobs until the signal fires. Then running actions finish, and their jobs go back to the queue. @throws FleetError at the start */
export async function runWorker(options: WorkerOptions, context: OperationContext): Promise<void> {
  const redis = await connect(options.address, context);
  try {
    await new QueueWorker(redis, options, context).run();
  } catch (error) {
    throw asQueueError(error, options.address) ?? error;
  } finally {
    redis.disconnect();
  }
}

interface Running {
  readonly id: string | undefined;
  readonly job: Job;
  readonly stop: AbortController;
  /** Resolves when the operation has ended. */
  readonly ended: Promise<void>;
}

class QueueWorker {
  readonly #id = randomUUID();
  readonly #name = `${hostname()}/${process.pid}`;
  readonly #running = new Set<Running>();
  readonly #performing = new Set<Promise<unknown>>();
  readonly #progress: QueueEventsProducer;
  #lastError: string | undefined;

  constructor(
    private readonly redis: Redis,
    private readonly options: WorkerOptions,
    private readonly context: OperationContext,
  ) {
    this.#progress = new QueueEventsProducer(PROGRESS_QUEUE, queueOptions(redis));
    this.#progress.on('error', this.#onError);
  }

  async run(): Promise<void> {
    const { pool, atOnce, address } = this.options;
    const { signal } = this.context;
    await this.#announce();
    const shared = { ...queueOptions(this.redis), ...leases, runRetryDelay: BEAT_MS };
    const jobs = new Worker(queueOf(pool), (job, token) => this.#process(job, token), {
      ...shared,
      concurrency: atOnce,
    });
    jobs.on('completed', ({ id }) => this.#tell(id)).on('failed', (job) => this.#tell(job?.id));
    // The job may be another worker's by now.
    jobs.on('lockRenewalFailed', (ids) => {
      for (const { id = '', stop } of this.#running) if (ids.includes(id)) stop.abort();
    });
    const workers: Worker[] = [jobs];
    if (pool.operations.some(changesClusters))
      workers.push(
        new Worker(wavesQueueOf(pool.source), (job, token) => this.#finishWave(job, token), {
          ...shared,
          concurrency: 10,
        }),
      );
    for (const worker of workers) worker.on('error', this.#onError);
    const timer = setInterval(() => void this.#beat(), BEAT_MS);
    note(
      this.context,
      `Worker ${this.#name} takes ${pool.operations.join(', ')} for ${oneLine(pool.clusters)} from ${address.shown}, ${atOnce} at a time.`,
    );
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));

    const closed = Promise.all([this.#announce(), ...workers.map((worker) => worker.close())]);
    for (const { stop } of this.#running) stop.abort();
    while (this.#performing.size > 0) await Promise.all(this.#performing);
    clearInterval(timer);
    // If Redis is away, BullMQ finds the jobs stalled.
    const left = closed.then(() => withdraw(this.redis, this.#id)).catch(this.#onError);
    await Promise.race([left, new Promise((resolve) => setTimeout(resolve, scaled(3 * BEAT_MS)).unref())]);
  }

  #announce(): Promise<void> {
    const { pool, atOnce } = this.options;
    return announce(this.redis, this.#id, pool, {
      name: this.#name,
      queue: queueOf(pool),
      atOnce: this.context.signal.aborted ? 0 : atOnce,
      running: this.#running.size,
      changing: [...this.#running].flatMap(({ job }) => (job.wave === undefined ? [] : job.cluster)),
    });
  }

  async #beat(): Promise<void> {
    // Commands would pile up until Redis is back.
    if (this.redis.status !== 'ready') return;
    try {
      await this.#announce();
      if (this.#lastError !== undefined)
        note(this.context, `Redis at ${this.options.address.shown} answers.`);
      this.#lastError = undefined;
      for (const { job, stop } of this.#running)
        if (job.wave !== undefined && (await new Wave(this.redis, job.wave).isInterrupted())) stop.abort();
    } catch (error) {
      this.#onError(error);
    }
  }

  /** @returns `null` if the wave of the job does not allow it */
  async #process(queued: QueuedJob, token: string | undefined): Promise<JobResult | null> {
    let job: Job;
    try {
      job = checkedJob(queued.data, this.options.pool.operations);
    } catch (error) {
      note(this.context, `${oneLine(queued.name)}: ${oneLine(whyFailed(error))}`);
      return failureOf(error);
    }
    // A job whose lock was lost may come back while its actions still run.
    const earlier = [...this.#running].filter((other) => other.job.cluster === job.cluster);
    const ended = deferred<void>();
    const running = { id: queued.id, job, stop: new AbortController(), ended: ended.promise };
    this.#running.add(running);
    try {
      for (const other of earlier) if (other.id === queued.id) other.stop.abort();
      await Promise.all(earlier.map((other) => other.ended));
      const wave = job.wave === undefined ? undefined : new Wave(this.redis, job.wave);
      const result = await (wave ? this.#change(queued, running, wave) : this.#perform(queued, running));
      if (result?.status !== 'interrupted' || (await wave?.isInterrupted())) return result;
      // Fails if the lock is lost; then the job is stalled or gone.
      await queued.moveToWait(token).catch(() => {});
      throw new WaitingError();
    } finally {
      this.#running.delete(running);
      ended.resolve();
    }
  }

  async #change(queued: QueuedJob, running: Running, wave: Wave): Promise<JobResult | null> {
    const { cluster } = running.job;
    // First, so that a command which closes the wave waits for this cluster.
    await this.#announce();
    const progress = await wave.progressOf(cluster);
    if (progress?.result !== undefined) return progress.result;
    if (!(await wave.allows(cluster))) return null;
    const attempt = randomUUID();
    await Promise.all([wave.begin(cluster), wave.setAttempt(cluster, attempt)]);
    // The lock on the cluster outlives a dead worker by a short time.
    const waitsForLock = progress !== undefined && queued.attemptsMade + 1 < (queued.opts.attempts ?? 0);
    const result = await this.#perform(queued, running, waitsForLock);
    const { fault } = result.row;
    if (waitsForLock && fault?.code === 'LOCKED') {
      await wave.setAttempt(cluster, undefined);
      throw new Error(fault.message);
    }
    // If the lock went to another worker with the same job, the result of that worker counts.
    const isReplaced = fault?.code === 'LOCK_LOST' && (await wave.hasLaterAttempt(cluster, attempt));
    if (result.status !== 'interrupted' && !isReplaced) await wave.end(cluster, result);
    return result;
  }

  /** @param hidesLocked whether an attempt that meets a lock is repeated, and so must not be shown as failed */
  async #perform(queued: QueuedJob, { job, stop }: Running, hidesLocked = false): Promise<JobResult> {
    const title = `${oneLine(job.cluster)}: ${job.operation} at ${job.commit.slice(0, 12)}`;
    const startedAt = Date.now();
    let sent: Promise<unknown> = Promise.resolve();
    const send = (row: LogRow): void => {
      // Fails if the job is gone.
      sent = sent
        .then(() => queued.log(JSON.stringify(row)))
        .then(
          () => this.#tell(queued.id),
          () => {},
        );
    };
    const events: StampedEvent[] = [];
    const flush = (): void => (events.length > 0 ? send({ events: events.splice(0) }) : undefined);
    const timer = setInterval(flush, SENT_AFTER_MS);
    let isLocked = false;
    let lockLost: Problem | undefined;
    const emit = (event: StampedEvent): void => {
      const problem = problemIn(event);
      if (problem?.code === 'LOCK_LOST') lockLost ??= problem;
      isLocked ||= hidesLocked && problem?.code === 'LOCKED';
      if (!isLocked) events.push(event);
    };
    note(this.context, `${title} started`);
    send({ worker: this.#name });
    if (this.context.signal.aborted) stop.abort();
    const performing = this.options.perform(job, { emit, signal: stop.signal });
    this.#performing.add(performing);
    const ended = await performing;
    // A worker that wakes up is also interrupted, and an interrupted job would be repeated over the run that took over.
    const result: JobResult =
      lockLost === undefined
        ? ended
        : { ...ended, status: 'failed', row: { ...ended.row, state: 'failed', fault: lockLost } };
    this.#performing.delete(performing);
    clearInterval(timer);
    flush();
    const { fault } = result.row;
    const why = fault === undefined ? '' : `: ${fault.code}: ${oneLine(fault.message)}`;
    note(this.context, `${title} ${result.status} after ${formatDuration(Date.now() - startedAt)}${why}`);
    await sent;
    return result;
  }

  /** The job of a wave comes again and again while its command is alive. */
  async #finishWave(queued: QueuedJob, token: string | undefined): Promise<void> {
    const wave = new Wave(this.redis, queued.id ?? '');
    if ((await wave.commandAliveMs()) > 0) {
      await queued.moveToDelayed(Date.now() + COMMAND_ALIVE_MS / 2, token);
      throw new DelayedError();
    }
    const work = await wave.work();
    if (work === undefined) return;
    note(
      this.context,
      `${oneLine(queued.name)} does not respond; this worker hands out the rest of its wave.`,
    );
    const { signal } = this.context;
    await unlessAborted(signal, () => finishWave(this.redis, wave, work)).catch(async (error: unknown) => {
      if (!signal.aborted) throw error;
      await queued.moveToWait(token);
      throw new WaitingError();
    });
  }

  #tell(id: string | undefined): void {
    this.#progress.publishEvent({ eventName: 'changed', id }).catch(this.#onError);
  }

  /** ioredis repeats an error at each attempt to reconnect. */
  readonly #onError = (error: unknown): void => {
    const { address } = this.options;
    const reason = oneLine(whyFailed(error));
    if (reason === this.#lastError) return;
    this.#lastError = reason;
    warn(
      this.context,
      asQueueError(error, address)?.toFault() ?? workerLostRedis({ url: address.shown, reason }),
    );
  };
}
