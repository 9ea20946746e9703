import { setTimeout as sleep } from 'node:timers/promises';
import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { interrupted, pause } from '../hosts/interruption.ts';
import { lockLost, lockUnconfirmed } from './error-codes.ts';
import type { HostLock, Standing } from './host-lock.ts';

/** A run that yields needs a round trip to each leader, which may be far away. */
export const yieldTimeoutMs = 10_000;
/** Long enough for a laptop to find its network again, and for the only server to reboot. */
const confirmTimeoutMs = 120_000;

/** The milliseconds since a moment. */
export type Stopwatch = () => number;

/** Reads both clocks: the monotonic one stands still while a laptop sleeps, and the other can be set back. */
export function startStopwatch(): Stopwatch {
  const [wall, monotonic] = [Date.now(), performance.now()];
  return () => Math.max(Date.now() - wall, performance.now() - monotonic);
}

export interface LeaseListener {
  /** Ends the wait for a leader. */
  readonly signal: AbortSignal;
  /** Names a run that has followed this one, from a record that outlasts a reboot. */
  successor(): Promise<string | undefined>;
  onWaiting(leaders: readonly string[], deadlineMs: number): void;
  /** The run still has its locks after a gap in its heartbeats. */
  onResumed(): void;
  onLost(error: FleetError): void;
}

type Standings = ReadonlyMap<HostLock, Standing>;

/**
 * Keeps the locks of a run alive, and knows whether the run may act. It may for two thirds of the lease after a leader has answered a
 * heartbeat, as in the leader election of Kubernetes. Without leaders any locked host counts.
 */
export class Lease {
  readonly leaders: HostLock[] = [];
  readonly #validMs: number;
  readonly #beatMs: number;
  readonly #held = new Map<string, HostLock>();
  /** Locks that must be asked for before the next action. */
  readonly #doubted = new Set<HostLock>();
  readonly #beating = new Set<HostLock>();
  /** Started when the last answered heartbeat was sent. */
  #sinceRenewal: Stopwatch | undefined;
  #asking: Promise<boolean> | undefined;
  #heartbeat: NodeJS.Timeout | undefined;
  #hasEnded = false;

  constructor(
    leaseSeconds: number,
    private readonly listener: LeaseListener,
  ) {
    this.#validMs = (leaseSeconds * 2000) / 3;
    this.#beatMs = (leaseSeconds * 1000) / 6;
  }

  /** @param sinceTaken started before the lock was asked for */
  add(lock: HostLock, sinceTaken: Stopwatch): void {
    if (this.#hasEnded || this.#held.has(lock.session.host)) return;
    this.#held.set(lock.session.host, lock);
    if (lock.isLeader) this.leaders.push(lock);
    this.#sinceRenewal ??= sinceTaken;
    this.#heartbeat ??= setInterval(() => this.#beat(), this.#beatMs).unref();
  }

  lockOn(host: string): HostLock | undefined {
    return this.#held.get(host);
  }

  /** For how long a host may accept actions: no longer than the leaders' locks are safe. */
  validMsOn(lock: HostLock): number {
    return this.#counts(lock) ? this.#validMs : Math.max(0, this.#validMs - (this.#sinceRenewal?.() ?? 0));
  }

  doubt(host: string): void {
    const lock = this.#held.get(host);
    if (lock !== undefined) this.#doubted.add(lock);
  }

  /** Asks the hosts once, if there is a gap or a doubt. @returns false if there is a gap, and no host that counts has answered */
  check(): Promise<boolean> {
    if (this.#isUncertain) {
      this.#asking ??= this.#ask().finally(() => {
        this.#asking = undefined;
      });
    }
    return this.#asking ?? Promise.resolve(true);
  }

  /** Returns when the run may send an action to a host: at once, unless there is a gap or a doubt. @throws FleetError INTERRUPTED */
  async confirm(host: string): Promise<void> {
    const deadlineMs = scaled(confirmTimeoutMs);
    let waited: Stopwatch | undefined;
    // A doubt may be newer than the question that is on its way.
    if (this.#asking !== undefined) await this.#asking;
    while (!(await this.check()) && !this.#hasEnded) {
      const leaders = this.leaders.map(({ session }) => session.host);
      // The host's own check is enough then, and its connection has the better error.
      if (leaders.length === 0 || leaders.includes(host)) break;
      if (waited === undefined) this.listener.onWaiting(leaders, deadlineMs);
      waited ??= startStopwatch();
      if (waited() < deadlineMs) await pause(1000, this.listener.signal);
      else this.#lose(new FleetError(lockUnconfirmed({ hosts: leaders, waitedSeconds: deadlineMs / 1000 })));
    }
    if (this.#hasEnded) throw interrupted();
  }

  end(): void {
    this.#hasEnded = true;
    clearInterval(this.#heartbeat);
  }

  get #hasGap(): boolean {
    return (this.#sinceRenewal?.() ?? 0) >= this.#validMs;
  }

  get #isUncertain(): boolean {
    return !this.#hasEnded && (this.#hasGap || this.#doubted.size > 0);
  }

  /** Whether an answer from its host renews the lease. */
  #counts(lock: HostLock): boolean {
    return lock.isLeader || this.leaders.length === 0;
  }

  #renewed(sinceSent: Stopwatch): void {
    if (this.#sinceRenewal === undefined || sinceSent() < this.#sinceRenewal())
      this.#sinceRenewal = sinceSent;
  }

  #beat(): void {
    void this.check();
    if (this.#hasGap) return;
    const sinceSent = startStopwatch();
    for (const lock of this.#held.values()) {
      if (this.#beating.has(lock)) continue;
      this.#beating.add(lock);
      void lock.beat(this.validMsOn(lock)).then(({ kind }) => {
        this.#beating.delete(lock);
        if (kind === 'held' && this.#counts(lock) && !this.#hasGap) this.#renewed(sinceSent);
        if (kind === 'held' || kind === 'unreachable') return;
        this.#doubted.add(lock);
        void this.check();
      });
    }
  }

  /** Asks the leaders first: no other host may accept actions again before they have answered. */
  async #ask(): Promise<boolean> {
    const hadGap = this.#hasGap;
    const asked = [...this.#held.values()].filter(
      (lock) => hadGap || lock.isLeader || this.#doubted.has(lock),
    );
    this.#doubted.clear();
    const sinceSent = await this.#settle(asked.filter((lock) => this.#counts(lock)));
    if (this.#hasEnded) return true;
    if (sinceSent === undefined && this.#hasGap) return false;
    if (!hadGap && this.#hasGap) return this.#ask();
    if (sinceSent !== undefined) this.#renewed(sinceSent);
    await this.#settle(asked.filter((lock) => !this.#counts(lock)));
    if (hadGap) this.listener.onResumed();
    return true;
  }

  /**
   * Renews locks, takes those again that a reboot has cleared, and ends the run if one is lost.
   * @returns the time since they were asked for, if the run holds at least one of them
   */
  async #settle(locks: readonly HostLock[]): Promise<Stopwatch | undefined> {
    for (const waited = startStopwatch(); locks.length > 0 && !this.#hasEnded; await sleep(200)) {
      const sinceSent = startStopwatch();
      const standings = await this.#withRebootedTaken(await this.#revive(locks));
      const holdsAny = someAre(standings, 'held');
      const losses = [...standings].flatMap(([lock, standing]) =>
        standing.kind === 'lost' ? [{ lock, ...standing }] : [],
      );
      const [loss] = losses;
      if (loss === undefined) return holdsAny ? sinceSent : undefined;
      // The other run gives a leader's lock back when it finds this run on another leader.
      const mayYield = holdsAny && losses.every(({ lock, hasEnded }) => lock.isLeader && !hasEnded);
      if (!mayYield || waited() >= scaled(yieldTimeoutMs))
        this.#lose(
          new FleetError({
            ...lockLost({ host: loss.lock.session.host, owner: loss.owner }),
            host: loss.lock.session.host,
          }),
        );
    }
    return undefined;
  }

  /** After the first answer the other hosts get the time of one heartbeat, so that one that is down does not use up the lease. */
  async #revive(locks: readonly HostLock[]): Promise<Standings> {
    const answered = new Map<HostLock, Standing>();
    let timer: NodeJS.Timeout | undefined;
    await new Promise<unknown>((resolve) => {
      const answers = locks.map(async (lock) => {
        const standing = await lock.revive(this.validMsOn(lock));
        answered.set(lock, standing);
        if (standing.kind !== 'unreachable') timer ??= setTimeout(resolve, this.#beatMs);
      });
      void Promise.all(answers).then(resolve);
    });
    clearTimeout(timer);
    return new Map(locks.map((lock) => [lock, answered.get(lock) ?? { kind: 'unreachable' }]));
  }

  async #withRebootedTaken(standings: Standings): Promise<Standings> {
    const rebooted = [...standings.keys()].filter((lock) => standings.get(lock)?.kind === 'rebooted');
    const [first] = rebooted;
    if (first === undefined || someAre(standings, 'lost')) return standings;
    // The reboots have also cleared the name of any run in between.
    const owner = first.isLeader && !someAre(standings, 'held') ? await this.listener.successor() : undefined;
    if (owner !== undefined) return new Map([[first, { kind: 'lost', owner, hasEnded: true }]]);
    if (this.#hasEnded) return standings;
    const taken = rebooted.map(async (lock) => [lock, await lock.takeAgain(this.validMsOn(lock))] as const);
    return new Map([...standings, ...(await Promise.all(taken))]);
  }

  #lose(error: FleetError): void {
    if (this.#hasEnded) return;
    this.end();
    this.listener.onLost(error);
  }
}

function someAre(standings: Standings, kind: Standing['kind']): boolean {
  return [...standings.values()].some((standing) => standing.kind === kind);
}
