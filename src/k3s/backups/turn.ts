import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { asFleetErrors, FleetError } from '../../core/errors.ts';
import { visible } from '../../core/terminal-text.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { newRunId } from '../../engine/events/run-id.ts';
import { lockState } from '../../engine/locks/lock-state.ts';
import { ownerOf } from '../../engine/locks/owner.ts';
import { parseSaveLock, saveLock, writeSaveLock } from '../facts/save-lock.ts';
import { Interrupted, note, type OperationContext, unlessAborted } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { type HostQueries, withHostQueries } from '../operation/query-hosts.ts';
import { saveTakenOver, stillLocked } from './error-codes.ts';

/** One save of a cluster runs at a time, and it waits for the runs that change the cluster. */

/** For all waits of one save together. */
const longestWaitMs = 10 * 60_000;
const pollEveryMs = 1000;
const beatEveryMs = 15_000;
const scriptDeadlineMs = 15_000;

/** An upgrade is several runs. A snapshot between two of them would take their lock. */
const quietMs = 10_000;

/** Who is in the way. */
interface Holder {
  readonly kind: 'save' | 'run';
  readonly host: string;
  readonly owner: string;
}

/** The save goes on while some servers are down, and the work says why if all are. @throws FleetError LOCKED or LOCK_LOST */
export function inTurn<Result>(
  loaded: LoadedCluster,
  context: OperationContext,
  work: (turn: Turn) => Promise<Result>,
): Promise<Result> {
  // The lock is released after Ctrl-C too.
  const lasting = { ...context, signal: new AbortController().signal };
  return withHostQueries(loaded, lasting, { asRoot: true }, async (query) => {
    const servers = loaded.cluster().servers.map(({ name }) => name);
    const turn = new Turn(query, servers, context);
    try {
      await unlessAborted(context.signal, () => turn.take());
      return await work(turn);
    } catch (error) {
      // Its successor has deleted its files, which explains any error.
      if (!context.signal.aborted) await turn.confirm();
      throw error;
    } finally {
      await turn.release();
    }
  });
}

export class Turn {
  readonly runId = newRunId();
  readonly #owner = ownerOf(this.runId);
  /** The servers that have its lock. */
  readonly #held = new Set<string>();
  #heartbeat: NodeJS.Timeout | undefined;
  #beating: Promise<unknown> = Promise.resolve();
  #waitedMs = 0;
  /** The owners of the runs that had released the servers' locks last. */
  #lastRuns = '';

  constructor(
    /** The save shares these shells, because sshd may allow only five sessions. */
    readonly query: HostQueries,
    private readonly servers: readonly string[],
    private readonly context: OperationContext,
  ) {}

  /** In the order of the inventory, so that of two saves one gets all locks. Does nothing if it has one. */
  async take(): Promise<void> {
    if (this.#held.size > 0) return;
    clearInterval(this.#heartbeat);
    for (;;) {
      const { reached } = await this.#untilFree();
      let hasAll = true;
      for (const [host, previous] of reached) {
        const owner = await this.#write(host, previous);
        if (owner === this.#owner) this.#held.add(host);
        hasAll = owner === undefined || owner === this.#owner;
        if (!hasAll) break;
      }
      if (hasAll) break;
      await this.release();
    }
    this.#heartbeat = setInterval(() => {
      this.#beating = this.#beating.then(() => this.#successor());
    }, beatEveryMs).unref();
  }

  /** @throws FleetError LOCK_LOST if another save has taken over */
  async confirm(): Promise<void> {
    const successor = await this.#successor();
    if (successor !== undefined) throw new FleetError({ ...saveTakenOver(successor), host: successor.host });
  }

  async release(): Promise<void> {
    clearInterval(this.#heartbeat);
    await this.#beating;
    await Promise.all([...this.#held].map((host) => this.#write(host, '', true)));
    this.#held.clear();
  }

  /** Repeats work that has failed while a run changed the cluster, once that run has ended. */
  async despiteRuns<Result>(work: () => Promise<Result>): Promise<Result> {
    for (;;) {
      const before = this.#lastRuns;
      try {
        return await work();
      } catch (error) {
        if (error instanceof Interrupted || this.context.signal.aborted) throw error;
        await this.confirm();
        const { holder } = await this.#observe();
        const isLocked = asFleetErrors(error).some(({ code }) => code === 'LOCKED');
        if (holder === undefined && !isLocked && this.#lastRuns === before) throw error;
        if (this.#waitedMs >= scaled(longestWaitMs)) throw error;
        await this.#untilFree(true);
        // Also a node that was rebooting is tried again.
        this.query.refresh();
      }
    }
  }

  /** @param followsRun a run has just ended, or is still there */
  async #untilFree(followsRun = false): Promise<Observed> {
    let last: Holder | undefined;
    let busyAtMs = followsRun ? performance.now() : -quietMs;
    for (;;) {
      const begunMs = performance.now();
      const observed = await this.#observe();
      // The run may be rebooting the only server.
      const holder = observed.holder ?? (observed.reached.size === 0 ? last : undefined);
      if (holder?.kind === 'run') busyAtMs = performance.now();
      if (holder === undefined && performance.now() - busyAtMs >= quietMs) return observed;
      const leftMs = scaled(longestWaitMs) - this.#waitedMs;
      if (holder !== undefined && leftMs <= 0)
        throw new FleetError({
          ...stillLocked({ ...holder, waitedMs: scaled(longestWaitMs) }),
          host: holder.host,
        });
      if (holder !== undefined && holder.owner !== last?.owner) {
        const time = formatDeadline(Math.ceil(leftMs / 1000) * 1000);
        note(this.context, `waiting for up to ${time} for another ${holder.kind}: ${visible(holder.owner)}`);
      }
      last = holder ?? last;
      await unlessAborted(this.context.signal, () => sleep(pollEveryMs));
      this.#waitedMs += performance.now() - begunMs;
    }
  }

  async #observe(): Promise<Observed> {
    this.query.refresh();
    const runLock = lockState(this.runId);
    const results = await Promise.all(this.servers.map((host) => this.query.host(host, [runLock, saveLock])));
    const holders = results.flatMap((result): Holder | [] => {
      const [{ host }, run, save] = [result, result.of(runLock)?.holder, result.of(saveLock)];
      if (save?.isHeld && save.owner !== this.#owner) return { kind: 'save', host, owner: save.owner };
      return run?.isAbandoned === false ? { kind: 'run', host, owner: run.owner } : [];
    });
    const process = this.#owner.slice(0, -this.runId.length);
    // The snapshot of this save is a run too.
    const ended = results.flatMap((result) => result.of(runLock)?.lastOwner || []);
    if (ended.some((owner) => !owner.startsWith(process))) this.#lastRuns = ended.join();
    const reached = results.flatMap((result) => {
      const save = result.of(saveLock);
      return save === undefined ? [] : [[result.host, save.owner] as const];
    });
    return { holder: holders[0], reached: new Map(reached) };
  }

  /** Also renews the lock. */
  async #successor(): Promise<Holder | undefined> {
    const holders = [...this.#held].map(async (host): Promise<Holder[]> => {
      const owner = await this.#write(host, '');
      return owner === undefined || owner === this.#owner ? [] : [{ kind: 'save', host, owner }];
    });
    return (await Promise.all(holders)).flat()[0];
  }

  /** @returns the owner afterwards; `undefined` if the server is down, or cannot write */
  async #write(host: string, expected: string, isRelease = false): Promise<string | undefined> {
    const session = this.query.session(host);
    session.tryAgain();
    const script = writeSaveLock(this.#owner, expected, isRelease);
    const sent = session.isBusy
      ? session.runBeside(script, { deadlineMs: scriptDeadlineMs })
      : session.runScript(script, scriptDeadlineMs);
    const answer = await sent.catch(() => undefined);
    return answer?.code === 0 ? parseSaveLock(answer).owner : undefined;
  }
}

interface Observed {
  readonly holder: Holder | undefined;
  /** The reachable servers, each with the last owner of the lock of saves. */
  readonly reached: ReadonlyMap<string, string>;
}
