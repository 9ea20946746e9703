import { createHash } from 'node:crypto';
import {
  type FinishedStatus,
  type JobsOptions,
  type Queue,
  QueueEvents,
  type QueueEventsListener,
} from 'bullmq';
import type { Redis } from 'ioredis';
import pLimit, { type LimitFunction } from 'p-limit';
import { deferred } from '../core/deferred.ts';
import { FleetError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { staleAfterSeconds } from '../engine/locks/lease-duration.ts';
import { clusterBusy, jobNotTaken, jobUnfinished, noWorker } from './error-codes.ts';
import { failureOf, interruptedJob, type Job, type JobResult, type LogRow, PROGRESS_QUEUE } from './job.ts';
import { BEAT_MS, openQueue, queueOptions } from './redis.ts';
import type { Roster } from './roster.ts';
import { sourcesMatch, sourceText } from './source.ts';
import type { Route, Wave } from './wave.ts';

const LOCKED_RETRY_SECONDS = 10;

/** The command removes a job when it has read the result; these limits are for the jobs of dead commands. */
const keptJobs = { age: 3_600, count: 1_000 };

const jobOptions: JobsOptions = {
  removeOnComplete: keptJobs,
  removeOnFail: keptJobs,
  // A worker asks for another attempt only while the lock of its dead predecessor expires.
  attempts: staleAfterSeconds / LOCKED_RETRY_SECONDS + 3,
  backoff: { type: 'fixed', delay: LOCKED_RETRY_SECONDS * 1000 },
};

/** After a loss of data, workers need this long to reconnect and announce the clusters that they are still changing. */
const ANNOUNCED_AGAIN_MS = 3 * BEAT_MS;

/** One job, from before it is added until its result is known. */
export interface Errand {
  readonly id: string;
  readonly job: Job;
  readonly wave?: Wave;
  readonly routes: () => readonly Route[];
  /** The wait for a worker counts from here, or from when the last one left. */
  readonly since: number;
  readonly onLog?: (row: LogRow) => void;
  /** Called at each beat without a worker for it. */
  readonly onUnserved?: () => void;
  /** Called at each beat in which another job has the cluster. */
  readonly onBusy?: () => void;
}

/** `undefined`: its wave was stopped before a worker started on it. */
type Outcome = JobResult | undefined;

/** The job is in no queue, and is to be added again. */
const again = Symbol('again');

/**
 * Adds jobs to the queues of present workers, and follows them. It acts only on the state that it reads from Redis, so two
 * dispatchers may follow the same job, and a restart of Redis loses nothing but time.
 */
export class Dispatcher {
  readonly #queues = new Map<string, Queue>();
  readonly #windows = new Map<string, LimitFunction>();
  readonly #wakeUp = new Map<string, () => void>();
  readonly #progress: QueueEvents;
  readonly #wakeAll = async (): Promise<void> => {
    for (const [queue, window] of this.#windows) window.concurrency = this.#windowOf(queue);
    for (const wake of this.#wakeUp.values()) wake();
  };

  /** @param options.removes whether it removes the jobs whose results it has read */
  constructor(
    private readonly redis: Redis,
    private readonly roster: Roster,
    private readonly options: { readonly timeoutMs: number; readonly removes: boolean },
  ) {
    this.#progress = new QueueEvents(PROGRESS_QUEUE, queueOptions(redis));
    // The roster reports a lost connection.
    this.#progress.on('error', () => {});
    this.#progress.on<QueueEventsListener & { changed: (event: { id: string }) => void }>(
      'changed',
      ({ id }: { id: string }) => this.#wakeUp.get(id)?.(),
    );
    roster.onBeat.add(this.#wakeAll);
  }

  async run(errand: Errand): Promise<Outcome> {
    const { job, wave } = errand;
    for (;;) {
      const progress = await wave?.progressOf(job.cluster);
      if (progress?.result !== undefined) return progress.result;
      if (await this.#isStopped(errand)) return progress && interruptedJob;
      const [route] = this.roster
        .best(errand.routes())
        .toSorted((a, b) => this.#loadOf(a.queue) - this.#loadOf(b.queue));
      if (route === undefined) {
        const since = Math.max(errand.since, this.roster.staffedAt(errand.routes()));
        if (Date.now() > since + this.options.timeoutMs) return this.#fail(errand, this.#noWorker(job));
        errand.onUnserved?.();
        await this.roster.nextBeat;
        continue;
      }
      const outcome = await this.#window(route.queue)(() => this.#addAndFollow(errand, route.queue));
      if (outcome !== again) return outcome;
    }
  }

  async close(): Promise<void> {
    this.roster.onBeat.delete(this.#wakeAll);
    await Promise.all([this.#progress, ...this.#queues.values()].map((queue) => queue.close()));
  }

  /** The queue holds only what its workers take next, so that a dead command leaves little, and others get their turn. */
  #windowOf(queue: string): number {
    return 2 * (this.roster.staffOf(queue)?.atOnce ?? Number.POSITIVE_INFINITY);
  }

  #window(queue: string): LimitFunction {
    return kept(this.#windows, queue, () => pLimit(this.#windowOf(queue)));
  }

  #loadOf(queue: string): number {
    const { activeCount, pendingCount, concurrency } = this.#window(queue);
    return (activeCount + pendingCount) / concurrency;
  }

  #queue(name: string): Queue {
    return kept(this.#queues, name, () => openQueue(this.redis, name));
  }

  /** A wave that was lost with the data of Redis is released again by the next beat. */
  async #isStopped({ wave, job }: Errand): Promise<boolean> {
    if (wave === undefined || (await wave.allows(job.cluster))) return false;
    await this.roster.refresh();
    return !(await wave.allows(job.cluster));
  }

  async #addAndFollow(errand: Errand, queue: string): Promise<Outcome | typeof again> {
    const { id, job } = errand;
    for (const until = Date.now() + this.options.timeoutMs; ; await this.roster.nextBeat) {
      if (this.roster.staffOf(queue) === undefined) return again;
      if (Date.now() < this.roster.lostDataAt + ANNOUNCED_AGAIN_MS) continue;
      const open = await this.#openJob(errand);
      if (open?.id === id) return this.#follow(errand, open.queue);
      // A worker that has lost its job still finishes its running actions.
      const isChanged = job.wave !== undefined && this.roster.changing.includes(job.cluster);
      if (open === undefined && !isChanged) {
        const options = { ...jobOptions, jobId: id, deduplication: { id: keyOf(job) } };
        const added = await this.#queue(queue).add(`${job.operation} ${job.cluster}`, job, options);
        if (added.id === id) return this.#follow(errand, queue);
      }
      if ((await errand.wave?.progressOf(job.cluster))?.result || (await this.#isStopped(errand)))
        return again;
      if (Date.now() > until) return this.#fail(errand, this.#busy(job));
      errand.onBusy?.();
    }
  }

  /** The open job of the cluster in any of its queues. Removes those that no worker will take. */
  async #openJob({ job, routes }: Errand): Promise<{ id: string; queue: string } | undefined> {
    for (const { queue } of routes()) {
      const id = await this.#queue(queue).getDeduplicationJobId(keyOf(job));
      if (id === null) continue;
      if (this.roster.staffOf(queue) !== undefined || !(await this.#remove(queue, id))) return { id, queue };
    }
    return undefined;
  }

  async #follow(errand: Errand, name: string): Promise<Outcome | typeof again> {
    const { id, job } = errand;
    const queue = this.#queue(name);
    let rowsRead = 0;
    let movedAt = Date.now();
    try {
      for (;;) {
        const changed = deferred<void>();
        this.#wakeUp.set(id, changed.resolve);
        // In this order, so that the log of a finished job is complete.
        const state = await queue.getJobState(id);
        const { logs, count } = await queue.getJobLogs(id, rowsRead);
        rowsRead = count;
        for (const row of logs) errand.onLog?.(JSON.parse(row) as LogRow);
        if (state === 'completed' || state === 'failed') return await this.#resultOf(errand, name, state);
        if (state === 'unknown') return await this.roster.refresh().then(() => again);
        const staff = this.roster.staffOf(name);
        const isWaiting = state !== 'active';
        // BullMQ removes no job whose lock a worker holds.
        if (
          (staff === undefined || (isWaiting && (await this.#isStopped(errand)))) &&
          (await this.#remove(name, id))
        )
          return again;
        if (!isWaiting || staff === undefined || staff.running >= staff.atOnce || logs.length > 0)
          movedAt = Date.now();
        if (Date.now() > movedAt + this.options.timeoutMs && (await this.#remove(name, id)))
          return await this.#fail(errand, this.#notTaken(job, name));
        await changed.promise;
      }
    } finally {
      this.#wakeUp.delete(id);
    }
  }

  async #resultOf(errand: Errand, queue: string, state: FinishedStatus): Promise<Outcome | typeof again> {
    const finished = await this.#queue(queue).getJob(errand.id);
    if (finished === undefined) return again;
    const result = finished.returnvalue as JobResult | null;
    const isDeclined = state === 'completed' && result === null;
    if (this.options.removes || isDeclined) await this.#remove(queue, errand.id);
    if (isDeclined) return again;
    return result ?? this.#fail(errand, new FleetError(jobUnfinished({ reason: finished.failedReason })));
  }

  async #remove(queue: string, id: string): Promise<boolean> {
    return (await this.#queue(queue).remove(id)) === 1;
  }

  /** Counts for the stop rule like the failure of an operation. */
  async #fail({ wave, job }: Errand, error: FleetError): Promise<JobResult> {
    const result = failureOf(error);
    await wave?.end(job.cluster, result);
    return result;
  }

  #noWorker({ cluster, operation, inventory }: Job): FleetError {
    const { source } = this.roster;
    const pools = [...this.roster.pools]
      .filter(([queue]) => this.roster.staffOf(queue) !== undefined)
      .map(([, pool]) => ({
        ...pool,
        source: sourcesMatch(pool.source, source) ? undefined : sourceText(pool.source),
      }));
    const { timeoutMs } = this.options;
    return new FleetError(
      noWorker({ operation, cluster, inventory, timeoutMs, source: source && sourceText(source), pools }),
    );
  }

  #notTaken({ cluster }: Job, queue: string): FleetError {
    return new FleetError(jobNotTaken({ cluster, queue, timeoutMs: this.options.timeoutMs }));
  }

  #busy({ cluster }: Job): FleetError {
    return new FleetError(clusterBusy({ cluster, timeoutMs: this.options.timeoutMs }));
  }
}

/** Names may be long, and contain the colon that separates the parts of a key. */
function keyOf({ cluster }: Job): string {
  return createHash('sha256').update(cluster).digest('hex').slice(0, 32);
}
