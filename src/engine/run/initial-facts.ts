import { amended } from '../../core/declare-error.ts';
import type { AnyFact, Fact } from '../fact.ts';
import { valueIn } from '../hosts/fact-store.ts';
import { asHostError } from '../hosts/host-error.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { Sessions } from '../hosts/sessions.ts';
import { asRoot } from '../hosts/sessions.ts';
import { type LockState, lockState } from '../locks/lock-state.ts';
import { hasOldWork } from '../locks/old-work.ts';
import { worksOnItsHosts } from '../tasks/entries.ts';
import { lookAhead } from '../tasks/look-ahead.ts';
import type { RunContext } from '../tasks/run-context.ts';
import type { RunOptions } from './run-options.ts';

/** A run uses the facts of the plan before it only if they are newer than this. */
const freshForMs = 30_000;

type InitialFactsOptions = Pick<
  RunOptions,
  'plays' | 'waves' | 'leaders' | 'mayBeDown' | 'open' | 'recorder'
>;

/** Gathers the initial facts: one round trip per host, with every query that is known before the first task. */
export class InitialFacts {
  /** When the facts were last gathered, in ms since the epoch. */
  askedAt = 0;
  /** The lock of each host when it was first observed: for an approved plan, before that plan. */
  readonly firstLocks = new Map<HostSession, LockState>();
  /** The clock tick at that time: after any action the facts must be gathered again. */
  #tick: number | undefined;
  /** Hosts that are known not to be the control node. */
  readonly #remoteHosts = new Set<string>();
  /** Hosts without a connection, and why. */
  readonly #unreached = new Map<string, unknown>();
  readonly #queried = new Set<HostSession>();
  readonly #lockState: Fact<LockState>;

  constructor(
    private readonly sessions: Sessions,
    private readonly what: InitialFactsOptions,
    runId: string,
  ) {
    this.#lockState = lockState(runId);
  }

  /** True if unknown, such as for a host that was not reached yet. */
  isControlNode(host: string): boolean {
    return this.what.open.isControlNode !== undefined && !this.#remoteHosts.has(host);
  }

  /** Whether the first connection to a host has failed. */
  isUnreached(host: string): boolean {
    return this.#unreached.has(host);
  }

  /** Whether the run continues without a host. Only a failed connection is tolerated, not an error on a host that was reached. */
  isLeftOut(host: string): boolean {
    return this.isUnreached(host) && this.what.mayBeDown?.includes(host) === true;
  }

  /** Queries all hosts, unless a plan did so a moment ago. Unreachable hosts are marked as failed. */
  async take(context: RunContext): Promise<void> {
    if (!context.oneByOne && this.#tick === context.clock.now && Date.now() - this.askedAt < freshForMs) {
      for (const [host, error] of this.#unreached) this.#unreachable(context, host, error);
    } else {
      await this.#gather(context);
      if (context.signal.aborted) return;
    }
    if (context.mode === 'apply') await this.#takeOverOldWork(context);
  }

  async #gather(context: RunContext): Promise<void> {
    const startedAt = Date.now();
    this.sessions.forgetAll();
    this.#unreached.clear();
    this.#queried.clear();
    const { plays, waves, leaders, recorder } = this.what;
    const worked = new Set(
      plays.filter(worksOnItsHosts).flatMap((play) => play.hosts.map(({ name }) => name)),
    );
    const connecting = new Map([...worked].map((name) => [name, this.sessions.connect(name)]));
    for (const connection of connecting.values()) connection.catch(() => {});
    let queries = 0;
    const recordsOf = (session: HostSession): readonly AnyFact<unknown>[] =>
      recorder?.hosts.includes(session.host) && session === this.sessions.of(session.host, asRoot)
        ? recorder.factsOf(session.host)
        : [];
    // With `oneByOne` the look-ahead only determines which hosts are needed, and which may be down.
    const prefetched = <Query>(facts: readonly Query[]): readonly Query[] => (context.oneByOne ? [] : facts);
    const ask = async (
      session: HostSession,
      facts: readonly AnyFact<unknown>[],
      isAwaited: boolean,
    ): Promise<void> => {
      // A plan runs this query too, because an apply right after it reuses the results. It goes first: if no job is running by then, all
      // later results show a finished state.
      const isFirst = !this.#queried.has(session);
      const all = [
        ...(isFirst ? [this.#lockState] : []),
        ...prefetched(isFirst ? [...recordsOf(session), ...facts] : facts),
      ];
      this.#queried.add(session);
      queries += all.length;
      await (connecting.get(session.host) ?? session.connect()).catch((error) => {
        if (isAwaited) return;
        this.#unreached.set(session.host, error);
        this.#unreachable(context, session.host, error);
      });
      if (context.stateOf(session.host).failed !== undefined) return;
      const probe = this.what.open.isControlNode?.(session.host) ?? true;
      if (probe === true) return void (await session.ask(all));
      const known = (await session.ask([...all, probe])).get(probe.key);
      if (known !== undefined && 'value' in known && known.value === false)
        this.#remoteHosts.add(session.host);
    };
    const answers: Promise<unknown>[] = [];
    for await (const group of lookAhead(plays, context, waves, leaders))
      answers.push(
        group.of === 'host'
          ? ask(group.session, group.facts, group.isAwaited)
          : context.control.ask(prefetched(group.facts)),
      );
    const asked = new Set([...this.#queried].map(({ host }) => host));
    for (const name of worked)
      if (!asked.has(name)) answers.push(ask(this.sessions.of(name, undefined), [], false));
    // After Ctrl-C slow queries are abandoned, because nothing is changing the hosts yet.
    await Promise.race([Promise.all(answers), aborted(context.signal)]);
    if (context.signal.aborted) return;
    for (const session of this.#queried) {
      const state = valueIn<LockState>(session.facts.last(this.#lockState.key));
      if (state !== undefined && !this.firstLocks.has(session)) this.firstLocks.set(session, state);
    }
    this.#tick = context.clock.now;
    this.askedAt = Date.now();
    context.emit({
      kind: 'look-finished',
      hosts: this.#queried.size,
      facts: queries,
      durationMs: Date.now() - startedAt,
    });
  }

  #unreachable(context: RunContext, host: string, thrown: unknown): void {
    // With `ignore_unreachable` each task decides itself.
    if (!this.#ignoresUnreachable(host)) this.#fail(context, host, thrown);
  }

  #fail(context: RunContext, host: string, thrown: unknown): void {
    const state = context.stateOf(host);
    if (state.failed !== undefined) return;
    const error = asHostError(thrown, host);
    state.failed = error;
    if (this.isLeftOut(host)) {
      const warning = amended(error, ({ message, fix }) => ({ message: `left out: ${message}`, fix }));
      context.emit({ kind: 'warning', ...warning, host, leftOut: error.toFault() });
    } else context.emit({ kind: 'host-failed', host, error: error.toFault() });
  }

  #ignoresUnreachable(host: string): boolean {
    return this.what.plays.some(
      ({ ignoresUnreachable, hosts }) =>
        ignoresUnreachable === true && hosts.some(({ name }) => name === host),
    );
  }

  async #takeOverOldWork(context: RunContext): Promise<void> {
    const busy = [...this.#queried].filter((session) => {
      const state = valueIn<LockState>(session.facts.last(this.#lockState.key));
      return state !== undefined && hasOldWork(state);
    });
    // If a lock is taken, the run that the work belongs to is still alive.
    await Promise.all(
      busy.map((session) =>
        context.locks.acquire(session).catch((thrown) => this.#fail(context, session.host, thrown)),
      ),
    );
    if (busy.length > 0) context.clock.outdateAll();
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
