import { type Deferred, deferred } from '../core/deferred.ts';
import { FleetError } from '../core/errors.ts';
import type { ChildProcess } from '../core/local-program.ts';
import { kept } from '../core/once-per.ts';
import { whyFailed } from '../core/system-failure.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Checkout, Tree } from './checkout.ts';
import { jobProcessEnded } from './error-codes.ts';
import { changesClusters, failureOf, type JobResult, type PerformJob } from './job.ts';
import type { FromChild, ToChild } from './job-server.ts';

/** Between the plan and the change, or two waves, the process of a command is kept for this long. */
const IDLE_MS = 60_000;

/**
 * Runs the jobs of each command in a process of their own, in a checkout of its commit. Operations keep ansible.cfg, custom steps and
 * release channels for the life of a process, which is right for one command and wrong for weeks.
 */
export class JobProcesses {
  readonly #processes = new Map<string, JobProcess>();
  readonly #closing = new Set<Promise<void>>();
  /** Has loaded fleet already, which is half of what a worker adds to a command. */
  #spare: ChildProcess | undefined;

  /** @param settings plain data for the `JobServer` of each process */
  constructor(
    private readonly checkout: Checkout,
    private readonly settings: unknown,
    private readonly startProcess: () => ChildProcess,
  ) {
    this.#spare = startProcess();
  }

  readonly perform: PerformJob = async (job, context) => {
    const key = `${job.commit} ${job.invocation}`;
    for (const [other, { isIdle }] of this.#processes) if (other !== key && isIdle) this.#close(other);
    const started = kept(this.#processes, key, () => {
      const child = this.#spare?.connected ? this.#spare : this.startProcess();
      this.#spare = undefined;
      return new JobProcess(child, this.checkout, job.commit, this.settings);
    });
    clearTimeout(started.idleTimer);
    const result = await started.perform(job, context);
    if (started.isIdle && this.#processes.get(key) === started) {
      // Jobs that end together all find the process idle. A second timer would kill it during a later job.
      clearTimeout(started.idleTimer);
      if (started.hasFailed) this.#close(key);
      else started.idleTimer = setTimeout(() => this.#close(key), IDLE_MS);
      this.#spare ??= this.startProcess();
    }
    return result;
  };

  async close(): Promise<void> {
    this.#spare?.kill('SIGKILL');
    for (const key of this.#processes.keys()) this.#close(key);
    await Promise.all(this.#closing);
  }

  #close(key: string): void {
    const closed = this.#processes.get(key)?.close();
    this.#processes.delete(key);
    if (closed === undefined) return;
    this.#closing.add(closed);
    void closed.then(() => this.#closing.delete(closed));
  }
}

class JobProcess {
  idleTimer: NodeJS.Timeout | undefined;
  hasFailed = false;
  readonly #child: ChildProcess;
  readonly #tree: Promise<Tree>;
  readonly #ended = deferred<JobResult>();
  readonly #running = new Map<number, { emit(event: StampedEvent): void; result: Deferred<JobResult> }>();
  #lastId = 0;

  constructor(
    child: ChildProcess,
    private readonly checkout: Checkout,
    commit: string,
    settings: unknown,
  ) {
    this.#child = child;
    this.#child.on('message', (message: FromChild) => {
      const running = this.#running.get(message.id);
      if ('event' in message) running?.emit(message.event);
      else running?.result.resolve(message.result);
    });
    this.#child.on('error', (error) => this.#fail(crashed(whyFailed(error))));
    this.#child.on('exit', (code, signal) =>
      this.#fail(crashed(signal ? `signal ${signal}` : `exit code ${code}`)),
    );
    this.#tree = checkout.treeOf(commit);
    this.#tree.then(
      (tree) => this.#send({ tree, settings }),
      (error: unknown) => this.#fail(error),
    );
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  readonly perform: PerformJob = async (job, { emit, signal }) => {
    const id = ++this.#lastId;
    const result = deferred<JobResult>();
    const stop = (): void => this.#send({ stop: id });
    this.#running.set(id, { emit, result });
    try {
      await this.#tree.catch(() => {});
      if (this.hasFailed) return await this.#ended.promise;
      const tip = changesClusters(job.operation) ? await this.checkout.tipAfter(job.commit) : undefined;
      this.#send({ id, job, tip });
      if (signal.aborted) stop();
      signal.addEventListener('abort', stop);
      return await result.promise;
    } catch (error) {
      return failureOf(error);
    } finally {
      this.#running.delete(id);
    }
  };

  async close(): Promise<void> {
    clearTimeout(this.idleTimer);
    this.#child.kill('SIGKILL');
    const tree = await this.#tree.catch(() => undefined);
    if (tree !== undefined) await this.checkout.remove(tree);
  }

  #fail(error: unknown): void {
    this.hasFailed = true;
    this.#ended.resolve(failureOf(error));
    for (const { result } of this.#running.values()) void this.#ended.promise.then(result.resolve);
  }

  #send(message: ToChild): void {
    // Its exit is reported.
    if (this.#child.connected) this.#child.send(message, () => {});
  }
}

function crashed(reason: string): FleetError {
  return new FleetError(jobProcessEnded({ reason }));
}
