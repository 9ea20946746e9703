import { asFleetErrors, type FleetError, usageError } from '../../core/errors.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { secretsIn } from '../../core/secrets/secret.ts';
import type { Approval } from '../approval/approval.ts';
import { type EmitEvent, type Event, originOf, type StampedEvent } from '../event.ts';
import { newRunId } from '../events/run-id.ts';
import { shortenedEvent } from '../events/shortened-event.ts';
import type { FactReader } from '../fact.ts';
import { ControlFacts } from '../facts/control-facts.ts';
import { Predictions } from '../facts/predicted-facts.ts';
import type { Host } from '../fleet.ts';
import { ActionClock } from '../hosts/action-clock.ts';
import { Sessions } from '../hosts/sessions.ts';
import { isLocked } from '../locks/lock-errors.ts';
import type { Locks } from '../locks/locks.ts';
import type { Play } from '../play.ts';
import { BetweenWaves } from '../rolling/between-waves.ts';
import { noWaves } from '../rolling/error-codes.ts';
import { type EarlyPreviews, Rolling } from '../rolling/rolling.ts';
import type { Batch } from '../tasks/batch.ts';
import { runBatch } from '../tasks/batch-run.ts';
import { batchesOf } from '../tasks/batches.ts';
import { mayChange, worksOnItsHosts } from '../tasks/entries.ts';
import { HostvarsWatch } from '../tasks/hostvars-watch.ts';
import { type HostState, newHostState, type RunContext } from '../tasks/run-context.ts';
import { InitialFacts } from './initial-facts.ts';
import { RunAuthority } from './run-authority.ts';
import type { RunOptions } from './run-options.ts';
import { hostCounts, type RunResult, resultOf } from './run-result.ts';

/** Hosts worked on at the same time unless `--forks` says otherwise. ssh/ has a separate limit on connections. */
const defaultForks = 100;

/** A rolling play whose remaining waves follow a later play. */
interface Postponed {
  readonly after: Play;
  readonly resume: () => Promise<boolean>;
}

/** Prepares a run. Nothing is connected to before `plan` or `apply`. */
export function openRun(options: RunOptions): Run {
  return new Run(options);
}

/** One run over a fleet. `plan` and `apply` share facts as long as they are fresh. */
export class Run {
  readonly id: string;
  readonly #sessions: Sessions;
  readonly #initialFacts: InitialFacts;
  readonly #control: ControlFacts;
  readonly #predictions = new Predictions();
  #locks: Locks | undefined;
  #lastContext: RunContext | undefined;
  readonly #emit: EmitEvent;
  #sequence = 0;
  /** From the end of a plan to the first facts of its apply, as during a prompt, a lost connection interrupts nothing. */
  #isIdle = false;
  readonly #running = new Set<string>();
  /** Previews of later rolling plays, with their clock tick: any action on any host invalidates them. */
  readonly #earlyPreviews = new Map<Play, { readonly previews: EarlyPreviews; readonly tick: number }>();
  readonly #warned = new Set<string>();
  /** The unreachable hosts that a batch of a plan or apply has needed. */
  readonly #missed = oncePer((_context: RunContext) => new Set<string>());
  readonly #betweenWaves = oncePer(
    (context: RunContext) => new BetweenWaves(context, this.options.plays, this.#warned),
  );

  constructor(private readonly options: RunOptions) {
    this.id = newRunId(options.cluster);
    this.#emit = (event: Event) => {
      this.#sequence += 1;
      const stamped = { at: new Date().toISOString(), sequence: this.#sequence, ...event };
      options.emit(shortenedEvent(options.redactor.maskDeep(stamped, originOf) as StampedEvent));
    };
    const onAbort = (): void => this.#emit({ kind: 'interrupted', running: [...this.#running] });
    options.signal.addEventListener('abort', onAbort, { once: true });
    const emitOfSessions: EmitEvent = (event) => {
      if (event.kind !== 'host-lost' || !this.#isIdle) this.#emit(event);
    };
    this.#sessions = new Sessions(options.open, emitOfSessions, options.oneByOne);
    this.#control = new ControlFacts(this.#sessions.clock, options.oneByOne);
    this.#initialFacts = new InitialFacts(this.#sessions, options, options.lender?.runId ?? this.id);
  }

  /** Decides everything and changes nothing. */
  plan(): Promise<RunResult> {
    return this.#run('plan');
  }

  /**
   * @param approval of a plan: the run stops before a danger that the plan did not list
   * @param mayDeleteData allows the actions with `deletesData`: the user has confirmed the deletion, or has written the playbook
   */
  apply(approval?: Approval, mayDeleteData?: boolean): Promise<RunResult> {
    return this.#run('apply', approval, mayDeleteData);
  }

  /** The hosts after the last plan or apply, over its connections. */
  get reader(): FactReader | undefined {
    return this.#lastContext && this.#betweenWaves(this.#lastContext);
  }

  async #run(mode: 'plan' | 'apply', approval?: Approval, mayDeleteData?: boolean): Promise<RunResult> {
    const startedAt = Date.now();
    const states = new Map<string, HostState>();
    const authority = new RunAuthority(this.options, {
      runId: this.id,
      emit: this.#emit,
      sessions: this.#sessions,
      observed: (session) => this.#initialFacts.firstLocks.get(session),
      // With a clock of its own: writing the record outdates no fact of a task.
      recording: () =>
        new BetweenWaves(
          { ...context, clock: new ActionClock(), beforeChange: (session) => context.locks.acquire(session) },
          this.options.plays,
          this.#warned,
        ),
    });
    this.#locks = authority.locks;
    const context: RunContext = { ...this.#context(mode, states, authority, approval), mayDeleteData };
    this.#lastContext = context;
    const fail = (error: FleetError): void => {
      this.#emit({ kind: 'run-failed', error: error.toFault() });
      states.set('', { ...newHostState(), failed: error });
    };
    const isLeftOut = (host: string): boolean => this.#initialFacts.isLeftOut(host);
    const hosts = new Set(this.options.plays.flatMap((play) => play.hosts.map(({ name }) => name)));
    for (const name of hosts) context.stateOf(name);
    this.#emit({
      kind: 'run-started',
      run: this.id,
      ...(this.options.invocation === undefined ? {} : { invocation: this.options.invocation }),
      command: this.options.command,
      mode,
      sources: [...this.options.fleet.sources],
      hosts: hosts.size,
    });
    try {
      await this.#initialFacts.take(context);
      this.#isIdle = false;
      await authority.observed();
      await this.#playsToTheEnd(context);
    } catch (thrown) {
      const [error] = asFleetErrors(thrown);
      // Ctrl-C between waves is no failure.
      if ((error.code !== 'INTERRUPTED' || !context.signal.aborted) && !(await context.locks.areLost()))
        fail(error);
    } finally {
      if (mode === 'plan') this.#predictions.clear();
      else this.#initialFacts.firstLocks.clear();
      const failure = await authority.end(resultOf(states, isLeftOut, mode, this.options.signal).status);
      if (failure !== undefined) fail(failure);
    }
    if (authority.revoked !== undefined) {
      // It is the cause of whatever has stopped the hosts.
      for (const state of states.values()) state.failed = undefined;
      fail(authority.revoked);
    }
    const result = resultOf(states, isLeftOut, mode, this.options.signal);
    this.#emit({
      kind: 'run-finished',
      status: result.status,
      hosts: hostCounts(
        states,
        (host) => hosts.has(host),
        (host) => this.#sessions.roundTripsOf(host),
      ),
      durationMs: Date.now() - startedAt,
    });
    this.#isIdle = true;
    return result;
  }

  async #playsToTheEnd(context: RunContext): Promise<void> {
    if (!(await this.#plays(context))) return;
    const hasFailed = (host: string): boolean =>
      context.stateOf(host).failed !== undefined && !this.#initialFacts.isLeftOut(host);
    if (context.mode === 'apply' && !context.signal.aborted && ![...context.knownHosts()].some(hasFailed))
      await this.options.waves?.finish?.(this.#betweenWaves(context));
  }

  /**
   * Before the first play that may change anything, checks whether the planner would refuse a later rolling play.
   * @returns whether all plays have run
   */
  async #plays(context: RunContext): Promise<boolean> {
    const { plays } = this.options;
    const postponed: Postponed[] = [];
    let isAsked = context.mode === 'plan';
    for (const [index, play] of plays.entries()) {
      if (this.#isLockedOut(context)) return false;
      if (!isAsked && play.strategy !== 'rolling' && mayChange(play)) {
        isAsked = true;
        for (const later of plays.slice(index + 1)) {
          if (this.#haveAllFailed(context, later)) return false;
          if (later.strategy !== 'rolling' || later.hosts.length === 0 || context.signal.aborted) continue;
          const tick = context.clock.now;
          this.#earlyPreviews.set(later, { previews: await this.#rolling(context, later).foresee(), tick });
        }
      }
      if (!(await this.#play(context, play, postponed))) return false;
      for (const { resume } of postponed.filter(({ after }) => after === play))
        if (!(await resume())) return false;
    }
    return true;
  }

  /** Whether another run has the cluster. The planner would take the hosts that have reported it for unreachable. */
  #isLockedOut(context: RunContext): boolean {
    return [...context.knownHosts()].some((host) => {
      const { failed } = context.stateOf(host);
      return isLocked(failed) && this.options.leaders?.includes(failed?.host ?? '') === true;
    });
  }

  /** Whether all hosts of a rolling play have failed and reported why. The planner would only repeat that reason. */
  #haveAllFailed(context: RunContext, play: Play): boolean {
    const { strategy, hosts } = play;
    if (this.options.waves?.continuesWithout?.(play) === true) return false;
    const isLost = ({ name }: Host): boolean =>
      context.stateOf(name).failed !== undefined && !this.#initialFacts.isLeftOut(name);
    return strategy === 'rolling' && hosts.length > 0 && hosts.every(isLost);
  }

  #rolling(context: RunContext, play: Play): Rolling {
    const source = this.options.waves ?? refuseRolling(play);
    const { askedAt } = this.#initialFacts;
    const foreseen = context.oneByOne ? undefined : this.#earlyPreviews.get(play);
    const previews = foreseen?.tick === context.clock.now ? foreseen.previews : undefined;
    return new Rolling(context, play, source, this.#betweenWaves(context), this.#forks, askedAt, previews);
  }

  get #forks(): number {
    // With `oneByOne` no guard notices that the task of another host has changed the same file.
    return this.options.oneByOne ? 1 : (this.options.forks ?? defaultForks);
  }

  #context(
    mode: 'plan' | 'apply',
    states: Map<string, HostState>,
    authority: RunAuthority,
    approval?: Approval,
  ): RunContext {
    const {
      fleet,
      redactor,
      extraVars = {},
      decrypt,
      digests,
      confirmTask,
      confirmPause,
      promptInput,
    } = this.options;
    return {
      runId: this.id,
      mode,
      checkMode: mode === 'plan',
      checked: { hasLeft: false, isPresumed: false, hasDoubts: false },
      fleet,
      // A run whose authority was revoked reports that once, and not for each host that it stops.
      emit: (event) => {
        if (event.kind !== 'host-failed' || authority.revoked === undefined) this.#emit(event);
      },
      checkArgs: (step, args, where) => {
        // Secrets from the playbook or a prompt are not in the inventory.
        for (const secret of secretsIn(args)) redactor.add(secret);
        return this.options.checkArgs(step, args, where);
      },
      sessionOf: (host, become) => this.#sessions.of(host, become),
      stateOf: (host) => kept(states, host, newHostState),
      knownStateOf: (host) => states.get(host),
      knownHosts: () => states.keys(),
      hostvars: new HostvarsWatch(),
      control: this.#control,
      signal: authority.signal,
      locks: authority.locks,
      beforeChange: (session) => authority.beforeChange(session),
      clock: this.#sessions.clock,
      predictions: this.#predictions,
      isControlNode: (host) => this.#initialFacts.isControlNode(host),
      oneByOne: this.options.oneByOne,
      summarize: this.options.summarize,
      running: this.#running,
      extraVars,
      decrypt,
      digests: mode === 'plan' ? digests : undefined,
      confirmTask: mode === 'plan' ? undefined : confirmTask,
      confirmPause,
      promptInput,
      // The events of the plan had their secrets masked.
      unapproved:
        approval &&
        ((dangers, source) =>
          approval.unnamed(redactor.maskDeep(dangers, originOf) as typeof dangers, source)),
    };
  }

  /**
   * @param postponed receives the play if its remaining waves must follow a later play
   * @param begun the rolling play that is resumed
   * @returns whether the run continues after this play
   */
  async #play(context: RunContext, play: Play, postponed: Postponed[], begun?: Rolling): Promise<boolean> {
    const alive = play.hosts.filter((host) => context.stateOf(host.name).failed === undefined);
    if (play.hosts.length === 0) return true;
    // Without an event: a play that never started must not look like one with nothing to change.
    if (context.signal.aborted) return false;
    this.#emit({
      kind: 'play-started',
      play: play.name,
      hosts: alive.map((host) => host.name),
      mode: context.mode,
    });
    if (alive.length < play.hosts.length && play.anyErrorsFatal) return false;
    if (this.#haveAllFailed(context, play)) return false;
    if (play.strategy === 'rolling') {
      const rolling = begun ?? this.#rolling(context, play);
      const result = await rolling.run();
      if (typeof result === 'boolean') return result;
      postponed.push({ after: result, resume: () => this.#play(context, play, postponed, rolling) });
      return true;
    }
    if (context.mode === 'apply') await this.options.waves?.beforePlay?.(play, this.#betweenWaves(context));
    // As in Ansible, hosts that have failed keep their places in the batches.
    const isAlive = ({ name }: Host): boolean => context.stateOf(name).failed === undefined;
    const batches = batchesOf(play.hosts, play.serial);
    const shown = batches.filter((hosts) => hosts.some(isAlive));
    for (const hosts of batches) {
      if (context.signal.aborted) return false;
      if (shown.length > 1 && shown.includes(hosts)) {
        this.#emit({
          kind: 'batch-started',
          play: play.name,
          hosts: hosts.filter(isAlive).map((host) => host.name),
          number: shown.indexOf(hosts) + 1,
          of: shown.length,
        });
      }
      const batch = await runBatch(context, play, hosts, this.#forks);
      if (batch.isStopped) return false;
      if (batch.ended === 'play') break;
      if (this.#hasFailedWhole(play, batch, this.#missed(context))) return false;
    }
    return true;
  }

  /**
   * Whether all hosts of a batch have failed in it, which ends the run. With `linear`, as in Ansible, a host that failed earlier keeps the
   * run going, and an unreachable one fails in the first batch that needs it.
   */
  #hasFailedWhole(
    play: Play,
    { hosts, running, failures, haveAllFailed }: Batch,
    missed: Set<string>,
  ): boolean {
    if (play.strategy !== 'linear') return haveAllFailed;
    const counted = hosts.filter(({ name }) => !this.#initialFacts.isLeftOut(name));
    const unreachable = counted.filter(
      (host) =>
        this.#initialFacts.isUnreached(host.name) &&
        !running.includes(host) &&
        !missed.has(host.name) &&
        worksOnItsHosts(play),
    );
    for (const { name } of unreachable) missed.add(name);
    return counted.length > 0 && failures + unreachable.length >= counted.length;
  }

  async close(): Promise<void> {
    await this.#locks?.release();
    await this.#sessions.close();
  }
}

function refuseRolling(play: Play): never {
  throw usageError({ ...noWaves({ play: play.name }), where: play.where });
}
