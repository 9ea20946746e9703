import { setTimeout as sleep } from 'node:timers/promises';
import { FleetError } from '../../core/errors.ts';
import { kept } from '../../core/once-per.ts';
import type { ShellScript } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { ActionClock } from '../hosts/action-clock.ts';
import { type HostSession, isConnectionLost } from '../hosts/host-session.ts';
import { interrupted } from '../hosts/interruption.ts';
import { locked, lockInDoubt, lockLost, lockUnconfirmed, overtaken } from './error-codes.ts';
import { type Fence, fenceOf, type Handover, isRefusal, noFence } from './fence.ts';
import { HostLock } from './host-lock.ts';
import { Lease, type LeaseListener, type Stopwatch, startStopwatch, yieldTimeoutMs } from './lease.ts';
import { leaseSeconds, staleAfterSeconds } from './lease-duration.ts';
import { isLocked } from './lock-errors.ts';
import type { LeaseTerms } from './lock-scripts.ts';
import { type LockState, ownerBetween } from './lock-state.ts';
import { type LockingRun, takeOverWork } from './old-work.ts';
import { ownerOf, runIdOf } from './owner.ts';

/** One refusal follows each gap or reboot. A host that goes on refusing cannot renew the lock. */
const maxRefusals = 10;
const shortActionDeadlineMs = 60_000;

/** Keeps locks across several runs. */
export interface Lender {
  /** The runs act under this name. */
  readonly runId: string;
  /** Fires with the error when another run has taken over. */
  readonly lost: AbortSignal;
  holds(host: string): boolean;
}

export interface LocksOptions extends LockingRun, Pick<LeaseListener, 'successor' | 'onLost'> {
  readonly clock: ActionClock;
  /** In the order in which they are tried. Absent in a run without a cluster. */
  readonly leaders: (() => readonly HostSession[]) | undefined;
  /** The lock of a host when the run first observed it. */
  readonly observed: (session: HostSession) => LockState | undefined;
  /** The locks that it holds are not released. */
  readonly lender?: Lender | undefined;
}

interface Taken {
  readonly lock: HostLock;
  readonly found: LockState;
  readonly since: Stopwatch;
}

/**
 * The locks of one apply: one for each host that it changes and for each leader that it reaches, from before the first change until the
 * end. Two runs that reach a common leader cannot change the same cluster.
 */
export class Locks {
  /** Grows whenever the hosts may have changed behind the run's back. A change that was decided before must be decided again. */
  epoch = 0;
  readonly #terms: LeaseTerms;
  readonly #lease: Lease;
  readonly #fence: Fence;
  /** The locks that the run has taken, or tried to take. */
  readonly #touched = new Map<HostSession, HostLock>();
  readonly #acquired = new Map<HostSession, Promise<void>>();
  readonly #refusals = new Map<HostSession, number>();
  #leadersTaken: Promise<void> | undefined;
  #released: Promise<void> | undefined;
  #hasActed = false;
  #isLost = false;
  readonly #sinceStart = startStopwatch();

  constructor(private readonly options: LocksOptions) {
    this.#terms = { owner: ownerOf(options.runId), leaseSeconds: leaseSeconds() };
    this.#fence = fenceOf(this.#terms.owner);
    this.#lease = new Lease(this.#terms.leaseSeconds, {
      signal: options.signal,
      successor: options.successor,
      onWaiting: (leaders, deadlineMs) =>
        options.emit({ kind: 'warning', ...lockInDoubt({ leaders, seconds: deadlineMs / 1000 }) }),
      onResumed: () => this.#outdateFacts(),
      onLost: (error) => this.#lose(error),
    });
  }

  get hasBegun(): boolean {
    return this.#leadersTaken !== undefined;
  }

  /**
   * Takes the locks of all reachable leaders, then the lock of the host, and takes over the work of earlier runs on them.
   * @throws FleetError LOCKED that names the holder; INTERRUPTED if the run has lost a lock
   */
  async acquire(session: HostSession): Promise<void> {
    await this.acquireLeaders();
    await this.#lease.confirm(session.host);
    await kept(this.#acquired, session, () =>
      this.#takeHost(session).catch((error) => {
        if (isConnectionLost(error)) this.#acquired.delete(session);
        throw error;
      }),
    );
  }

  /** As `acquire`, and leaves out the hosts that cannot be locked for another reason than a run. @returns the others */
  async acquireAll(sessions: readonly HostSession[]): Promise<readonly HostSession[]> {
    await this.acquireLeaders();
    const results = await Promise.allSettled(sessions.map((session) => this.acquire(session)));
    for (const result of results)
      if (result.status === 'rejected' && (isLocked(result.reason) || this.#released !== undefined))
        throw result.reason;
    return sessions.filter((_, index) => results[index]?.status === 'fulfilled');
  }

  /** The first part of `acquire`. */
  acquireLeaders(): Promise<void> {
    this.#leadersTaken ??= this.#takeLeaders();
    return this.#leadersTaken;
  }

  /** For a lender: the next run must learn that the hosts may have changed. */
  noteAction(): void {
    this.#hasActed = true;
  }

  /** For the actions of one round trip. Pass their answers to `wasRefused`. @throws FleetError INTERRUPTED if the run has lost a lock */
  async fenceOn({ host }: HostSession): Promise<Fence> {
    await this.#lease.confirm(host);
    if (this.#lease.lockOn(host) === undefined) return noFence;
    this.#hasActed = true;
    return this.#fence;
  }

  /** Whether the fence has kept an action from running. The next `fenceOn` finds out why. */
  wasRefused(session: HostSession, answer: Answer): boolean {
    const refusals = isRefusal(answer) ? (this.#refusals.get(session) ?? 0) + 1 : 0;
    this.#refusals.set(session, refusals);
    if (refusals > 0) this.#lease.doubt(session.host);
    if (refusals >= maxRefusals)
      this.#lose(new FleetError(lockUnconfirmed({ hosts: [session.host], refusals })));
    return refusals > 0;
  }

  /** See `SendFenced`. */
  async fenced(session: HostSession, send: (fence: Fence) => Promise<Answer>): Promise<Answer> {
    for (;;) {
      const answer = await send(await this.fenceOn(session));
      if (!this.wasRefused(session, answer)) return answer;
    }
  }

  /** Runs one action behind the fence. */
  act(
    session: HostSession,
    script: ShellScript,
    deadlineMs = shortActionDeadlineMs,
    handover: Handover = { deadlineMs },
  ): Promise<Answer> {
    return this.fenced(session, (fence) => session.runScript(fence.around(script, handover), deadlineMs));
  }

  /** Takes the lock of a host again. @throws FleetError INTERRUPTED if another run was faster */
  afterReboot(host: string): Promise<void> {
    this.#lease.doubt(host);
    return this.#lease.confirm(host);
  }

  /** Asked after a failure, which may be the work of a run that has taken over, and must not be rolled back then. */
  async areLost(): Promise<boolean> {
    for (const { session } of this.#lease.leaders) this.#lease.doubt(session.host);
    await this.#lease.check();
    return this.#released !== undefined;
  }

  /** Also reports a lock that was lost after the last action. */
  release(): Promise<void> {
    this.#lease.end();
    this.#released ??= this.#releaseAll();
    return this.#released;
  }

  /**
   * Between runs that all reach the first leader, its lock decides; the other leaders are locked in parallel. Runs that start with
   * different leaders could deadlock, so the newer run yields.
   */
  async #takeLeaders(): Promise<void> {
    const leaders = this.options.leaders?.() ?? [];
    const answers = await Promise.allSettled(leaders.map((leader) => leader.connect()));
    const reached = leaders.filter((_, index) => answers[index]?.status === 'fulfilled');
    const taken: (Taken | undefined)[] = [];
    const refused = new AbortController();
    while (taken.length === 0 && reached.length > 0 && !refused.signal.aborted) {
      try {
        taken.push(await this.#take(reached.shift() as HostSession));
      } catch (error) {
        if (!isConnectionLost(error)) refused.abort(error);
      }
    }
    const attempts = (refused.signal.aborted ? [] : reached).map(async (leader) => {
      try {
        taken.push(await this.#take(leader, refused.signal));
      } catch (error) {
        // A leader that cannot be locked for another reason is treated as down.
        if (isLocked(error)) refused.abort(error);
      }
    });
    await Promise.all(attempts);
    if (refused.signal.aborted) {
      await this.#releaseAll();
      throw refused.signal.reason;
    }
    // The run may have slept before it had a heartbeat.
    if (this.#sinceStart() > staleAfterSeconds * 1000) this.#outdateFacts();
    const held = taken.filter((one) => one !== undefined);
    for (const { lock, since } of held) this.#lease.add(lock, since);
    await Promise.all(held.map((one) => kept(this.#acquired, one.lock.session, () => this.#takeOver(one))));
  }

  async #takeHost(session: HostSession): Promise<void> {
    const taken = await this.#take(session);
    if (taken === undefined) return;
    this.#lease.add(taken.lock, taken.since);
    await this.#takeOver(taken);
  }

  /**
   * @param yieldSignal ends the wait for a newer run to yield
   * @returns `undefined` for a user other than root
   */
  async #take(session: HostSession, yieldSignal?: AbortSignal): Promise<Taken | undefined> {
    const isLeader = this.options.leaders?.().some(({ host }) => host === session.host) === true;
    const lock = kept(this.#touched, session, () => new HostLock(session, this.#terms, isLeader));
    for (const until = Date.now() + scaled(yieldTimeoutMs); this.#released === undefined; await sleep(200)) {
      const since = startStopwatch();
      const attempt = await lock.take(this.#lease.validMsOn(lock));
      if (attempt.kind === 'not-root') return void this.#touched.delete(session);
      if (this.#released !== undefined) await lock.release(false);
      else if (attempt.kind !== 'busy') return this.#unlessOvertaken({ lock, found: attempt.found, since });
      else {
        const { owner } = attempt;
        // Without an owner the lock is being taken or released at this moment.
        const mayYield = owner === '' || (yieldSignal !== undefined && this.options.runId < runIdOf(owner));
        if (!mayYield || yieldSignal?.aborted === true || Date.now() >= until)
          throw new FleetError({
            ...locked({ host: session.host, owner, staleAfterSeconds }),
            host: session.host,
          });
      }
    }
    throw interrupted();
  }

  /**
   * After another run on the same cluster, the tasks that have ended as unchanged may be wrong, and so may the approved plan. A play on
   * some host only outdates the facts.
   */
  #unlessOvertaken(taken: Taken): Taken {
    const { lock, found } = taken;
    const observed = this.options.observed(lock.session);
    if (observed === undefined) return taken;
    const owner = ownerBetween(observed, found);
    const isOfCluster = lock.isLeader || this.options.leaders?.().length === 0;
    const { host } = lock.session;
    if (owner !== undefined && isOfCluster) throw new FleetError({ ...overtaken({ host, owner }), host });
    if (owner !== undefined || observed.holder?.isAbandoned === false) this.#outdateFacts();
    return taken;
  }

  async #takeOver({ lock: { session }, found }: Taken): Promise<void> {
    if (found.jobs.length + found.actions.length === 0) return;
    await takeOverWork(session, found, this.options, (script) => this.act(session, script));
    this.#outdateFacts();
  }

  #outdateFacts(): void {
    this.epoch += 1;
    this.options.clock.outdateAll();
  }

  /** The other locks go at once, so that their hosts refuse the actions that are already on their way. */
  #lose(error: FleetError): void {
    this.#isLost = true;
    this.options.onLost(error);
    void this.release();
  }

  async #releaseAll(): Promise<void> {
    const locks = [...this.#touched.values()];
    this.#touched.clear();
    const standings = await Promise.all(
      locks.map(async (lock) => {
        await lock.session.api.closeWrites();
        const isKept = this.options.lender?.holds(lock.session.host) === true && !this.#isLost;
        return isKept ? undefined : lock.release(this.#hasActed);
      }),
    );
    if (!this.#hasActed) return;
    // A run that has not got past that leader has changed nothing yet.
    const hadLeader = locks.some(({ isLeader }, index) => isLeader && standings[index]?.kind === 'held');
    for (const [index, lock] of locks.entries()) {
      const { host } = lock.session;
      const standing = standings[index];
      if (standing?.kind !== 'lost' || this.#lease.lockOn(host) !== lock) continue;
      if (standing.hasEnded || !lock.isLeader || !hadLeader)
        this.options.onLost(new FleetError({ ...lockLost({ host, owner: standing.owner }), host }));
    }
  }
}
