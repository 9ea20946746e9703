import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { Queue } from 'bullmq';
import type { Redis } from 'ioredis';
import type {
  BatchToRelease,
  ClustersContext,
  EndedRun,
  Pass,
  PassObserver,
  ReleasedBatch,
  Workers,
} from '../clusters/context.ts';
import { type ClusterOrder, type ClusterSet, membersOf } from '../clusters/load-clusters.ts';
import type { Member } from '../clusters/member.ts';
import { rowHeadOf } from '../clusters/run-on-member.ts';
import { deferred } from '../core/deferred.ts';
import { formatDeadline } from '../core/duration-text.ts';
import { FleetError } from '../core/errors.ts';
import { userName } from '../core/local-system.ts';
import { kept } from '../core/once-per.ts';
import { Redactor } from '../core/secrets/secret.ts';
import { whyFailed } from '../core/system-failure.ts';
import { scaled } from '../core/timeout-factor.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import { newRunId } from '../engine/events/run-id.ts';
import { note, warn } from '../k3s/operation/context.ts';
import type { QueueAddress } from './address.ts';
import type { Commit } from './commit.ts';
import { Dispatcher, type Errand } from './dispatcher.ts';
import { redisLostData, redisTimedOut } from './error-codes.ts';
import { failureOf, JOB_FORMAT, type Job, type JobResult } from './job.ts';
import { wavesQueueOf } from './pools.ts';
import { asQueueError, BEAT_MS, connect, openQueue } from './redis.ts';
import { Roster } from './roster.ts';
import { Routes } from './routes.ts';
import { chooseSource } from './source.ts';
import { takeOverWaves } from './take-over.ts';
import { COMMAND_ALIVE_MS, Wave, type WaveHead } from './wave.ts';

export interface HandOutOptions extends Pick<Job, 'diff' | 'verbose'> {
  readonly address: QueueAddress;
  readonly commit: Commit;
  /** How long a worker, another job on a cluster, or Redis is waited for. */
  readonly timeoutMs: number;
}

type Context = Pick<ClustersContext, 'emit' | 'signal' | 'stopRunning'>;

/** A silence of Redis is reported after this time. */
const SILENT_MS = 3 * BEAT_MS;

/** Runs a command whose operations are jobs for workers. @throws FleetError if Redis cannot be used */
export async function withWorkers<Result>(
  set: ClusterSet,
  options: HandOutOptions,
  context: Context,
  command: (workers: Workers) => Promise<Result>,
): Promise<Result> {
  const redis = await connect(options.address, context);
  const workers = new QueuedWorkers(redis, set, options, context);
  try {
    await workers.start();
    return await command(workers);
  } catch (error) {
    throw asQueueError(error, options.address) ?? error;
  } finally {
    await workers.close();
    redis.disconnect();
  }
}

class QueuedWorkers implements Workers {
  readonly #lost = deferred<never>();
  readonly lost = this.#lost.promise;
  readonly #invocation = newRunId();
  readonly #roster: Roster;
  readonly #dispatcher: Dispatcher;
  readonly #routes: Routes;
  readonly #watch = setInterval(() => this.#checkSilence(), BEAT_MS / 2);
  /** The clusters that wait, and whether they were named already. */
  readonly #unserved = new Map<string, boolean>();
  readonly #busy = new Map<string, boolean>();
  #silentSince: number | undefined;

  constructor(
    private readonly redis: Redis,
    private readonly set: ClusterSet,
    private readonly options: HandOutOptions,
    private readonly context: Context,
  ) {
    this.lost.catch(() => {});
    this.#roster = new Roster(redis);
    this.#dispatcher = new Dispatcher(redis, this.#roster, { timeoutMs: options.timeoutMs, removes: true });
    this.#routes = new Routes(set.all, this.#roster, ({ inventory }) => options.commit.pathOf(inventory));
    this.#roster.onBeat.add(async (hasLostData) => this.#report(hasLostData));
  }

  async start(): Promise<void> {
    await Promise.race([this.#roster.refresh(), this.lost]);
    if (this.#roster.error !== undefined) throw this.#roster.error;
    const ofWorkers = [...this.#roster.pools.values()].map(({ source }) => source);
    this.#roster.source = chooseSource(this.options.commit.sources, ofWorkers);
  }

  /** What it leaves in Redis expires, so it does not wait for a Redis that is away. */
  async close(): Promise<void> {
    clearInterval(this.#watch);
    const closed = Promise.allSettled([this.#dispatcher.close(), this.#roster.close()]);
    await Promise.race([closed, new Promise((resolve) => setTimeout(resolve, scaled(BEAT_MS)).unref())]);
  }

  async inspect<Report>(member: Member, pass: Pass, observer: PassObserver): Promise<EndedRun<Report>> {
    const errand = this.#errandOf(member, this.#jobOf(member, pass), Date.now());
    const { onLog, end } = this.#relay<Report>(member, pass, observer);
    // Its labels are unknown, and so is its worker.
    const result = member.isUnread ? undefined : await this.#dispatcher.run({ ...errand, onLog });
    return end(result ?? failureOf(member.errors[0]));
  }

  async release({ pass, observer, members, stopAfter, approvals }: BatchToRelease): Promise<ReleasedBatch> {
    const wave = new Wave(this.redis, randomUUID());
    const since = Date.now();
    const errands = new Map(
      members.map((member) => {
        const job = {
          ...this.#jobOf(member, pass),
          wave: wave.id,
          approval: approvals.get(member.name)?.keys,
        };
        return [member, { ...this.#errandOf(member, job as Job, since), wave }];
      }),
    );
    const { signal, stopRunning } = this.context;
    const wavesQueues = new Map<string, Queue>();
    /** The clusters that a worker has begun, with their results. */
    const known = new Map<string, JobResult | undefined>();
    const applySignals = async (): Promise<void> => {
      if (signal.aborted) await wave.close();
      if (stopRunning.aborted) await wave.interrupt();
    };
    const write = async (): Promise<void> => {
      // Before the release, so that the stop rule holds from its first moment.
      for (const [name, result] of known) await (result ? wave.end(name, result) : wave.begin(name));
      const head = {
        ...this.#headOf(pass, members),
        owner: `fleet ${pass.command} of ${userName()}@${hostname()}`,
      };
      const jobs = [...errands.values()].map(({ id, job, routes }) => ({ id, job, routes: routes() }));
      const work = { atOnce: pass.waves.atOnce, timeoutMs: this.options.timeoutMs, jobs };
      await wave.release(head, work, signal.aborted ? 0 : stopAfter);
      await applySignals();
      const removed = { removeOnComplete: true, removeOnFail: true };
      const queues = new Set(jobs.flatMap(({ routes }) => routes.map(({ queue }) => queue)));
      const sources = [...queues].flatMap((queue) => this.#roster.pools.get(queue)?.source ?? []);
      for (const name of sources.map(wavesQueueOf))
        kept(wavesQueues, name, () => openQueue(this.redis, name));
      for (const waves of wavesQueues.values())
        await waves.add(head.owner, {}, { ...removed, jobId: wave.id, delay: COMMAND_ALIVE_MS });
    };
    const onBeat = (hasLostData: boolean): Promise<void> =>
      hasLostData ? write() : wave.keepReleased('command');
    const onSignal = (): void =>
      void applySignals()
        .then(() => this.#roster.refresh())
        .catch(this.#lost.reject);
    await write();
    this.#roster.onBeat.add(onBeat);
    for (const one of [signal, stopRunning]) one.addEventListener('abort', onSignal);
    // Also those whose turn comes later: somebody may need the time to start a worker.
    for (const errand of errands.values())
      if (this.#roster.best(errand.routes()).length === 0) errand.onUnserved?.();
    this.#report(false);
    return {
      change: async (member) => {
        const errand = errands.get(member);
        if (errand === undefined) throw new Error(`${member.name} is not in the batch`);
        const { onLog, end } = this.#relay(member, pass, observer, () => known.set(member.name, undefined));
        const result = await this.#dispatcher.run({ ...errand, onLog });
        if (result === undefined) return undefined;
        known.set(member.name, { ...result, notices: [] });
        return end(result).result;
      },
      close: async () => {
        this.#roster.onBeat.delete(onBeat);
        for (const one of [signal, stopRunning]) one.removeEventListener('abort', onSignal);
        await wave.remove();
        for (const waves of wavesQueues.values()) {
          await waves.remove(wave.id);
          await waves.close();
        }
      },
    };
  }

  async takeOver(order: ClusterOrder): Promise<ReadonlyMap<Member, Date>> {
    const members = membersOf(order);
    const head = this.#headOf(order, members);
    const completed = await Promise.race([
      takeOverWaves(this.redis, this.#roster, head, this.context),
      this.lost,
    ]);
    return new Map(
      members.flatMap((member) => {
        const at = completed.get(member.name);
        return at === undefined ? [] : [[member, at] as const];
      }),
    );
  }

  /** The hash of a cluster's inputs would identify the rollout better, but a guessed password could be tested against it. */
  #headOf({ command, request }: ClusterOrder, members: readonly Member[]): Omit<WaveHead, 'owner'> {
    const [first] = members;
    const salt = first && request?.(first).salt;
    return {
      rollout: salt ?? [command, this.options.commit.id, this.set.inventory.cluster].join(' '),
      clusters: members.map(({ name }) => name),
      source: this.#roster.source,
    };
  }

  #jobOf(member: Member, { command, request }: Pass): Job {
    const { commit, diff, verbose } = this.options;
    return {
      format: JOB_FORMAT,
      commit: commit.id,
      inventory: commit.pathOf(member.inventory),
      cluster: member.name,
      operation: command,
      invocation: this.#invocation,
      ...(diff ? { diff } : {}),
      ...(verbose ? { verbose } : {}),
      ...request?.(member),
    } as Job;
  }

  #errandOf(member: Member, job: Job, since: number): Errand {
    const { name } = member;
    return {
      id: randomUUID(),
      job,
      since,
      routes: () => this.#routes.of(member, job.operation),
      onUnserved: () => this.#unserved.set(name, this.#unserved.get(name) ?? false),
      onBusy: () => this.#busy.set(name, this.#busy.get(name) ?? false),
    };
  }

  /** Shows a job to the observer as if its operation ran here. */
  #relay<Report>(
    member: Member,
    { kind }: Pass,
    observer: PassObserver,
    onStart?: () => void,
  ): { readonly onLog: Errand['onLog']; readonly end: (result: JobResult) => EndedRun<Report> } {
    const { name } = member;
    let plan: StampedEvent[] = [];
    let isStarted = false;
    const start = (): void => {
      // Workers mask the secrets.
      if (!isStarted) observer.started(name, new Redactor());
      isStarted = true;
      onStart?.();
      for (const waiting of [this.#unserved, this.#busy]) waiting.delete(name);
    };
    return {
      onLog: (row) => {
        if ('worker' in row) {
          if (isStarted) note(this.context, `${oneLine(name)}: the worker ${oneLine(row.worker)} continues.`);
          plan = [];
          return start();
        }
        for (const event of row.events) {
          if (kind === 'plan') plan.push(event);
          observer.event(name, event);
        }
      },
      end: ({ row: { state, versions, nodes, drift, fault }, status, report, thrown, notices }) => {
        start();
        const figures = {
          ...(nodes && { nodes }),
          ...(drift === undefined ? {} : { drift }),
          ...(fault && { fault }),
        };
        const row = { ...rowHeadOf(member), state, versions, ...figures };
        const result = { row, status, report: report as Report, thrown };
        const details = { plan, notices, exception: undefined };
        observer.ended(result, details);
        return { result, details };
      },
    };
  }

  #report(hasLostData: boolean): void {
    const { address, timeoutMs } = this.options;
    if (hasLostData) warn(this.context, redisLostData({ url: address.shown }));
    const waits = [
      [this.#unserved, 'a worker for'],
      [this.#busy, 'another job on'],
    ] as const;
    for (const [waiting, what] of waits) {
      const names = [...waiting].flatMap(([name, isNamed]) => (isNamed ? [] : name));
      for (const name of names) waiting.set(name, true);
      if (names.length > 0)
        note(
          this.context,
          `Waiting up to ${formatDeadline(timeoutMs)} for ${what} ${count(names.length, 'cluster')}: ${nameList(names.map(oneLine), 20)}.`,
        );
    }
  }

  #checkSilence(): void {
    const { address, timeoutMs } = this.options;
    const { answeredAt, error } = this.#roster;
    if (Date.now() - answeredAt < SILENT_MS) {
      this.#silentSince = undefined;
      return;
    }
    if (this.#silentSince === undefined)
      note(this.context, `Waiting up to ${formatDeadline(timeoutMs)} for Redis at ${address.shown}.`);
    // Counted from the note, because this process may have been suspended before.
    this.#silentSince ??= Date.now();
    if (Date.now() < this.#silentSince + timeoutMs) return;
    this.#lost.reject(
      new FleetError(
        redisTimedOut({ url: address.shown, timeoutMs, reason: error ? whyFailed(error) : undefined }),
      ),
    );
  }
}
