import { FleetError } from '../../core/errors.ts';
import { notPlanned } from '../approval/approval.ts';
import type { Event } from '../event.ts';
import type { Host } from '../fleet.ts';
import { valueIn } from '../hosts/fact-store.ts';
import { isUnreachable } from '../hosts/host-error.ts';
import { asRoot } from '../hosts/sessions.ts';
import type { Play } from '../play.ts';
import { runBatch } from '../tasks/batch-run.ts';
import { lookAhead, type QueryGroup } from '../tasks/look-ahead.ts';
import type { RunContext } from '../tasks/run-context.ts';
import type { Rollout, RolloutInput, RolloutWave, WaveSource } from '../waves.ts';
import { afterWave } from './after-wave.ts';
import type { BetweenWaves } from './between-waves.ts';
import { hostLeftOut, hostsInNoWave, notSettled } from './error-codes.ts';
import { type Preview, preview, replay } from './preview.ts';

/** Between waves, older facts are queried again: somebody else may have changed the hosts. */
const freshForMs = 30_000;

/** The run ends after this many consecutive waves without work: the state of a host keeps changing. */
const maxIdleWaves = 5;

/** Previews of a play whose turn has not come, with the variables that each host had then. */
export type EarlyPreviews = ReadonlyMap<
  string,
  { readonly preview: Preview; readonly variables: Readonly<Record<string, unknown>> }
>;

/**
 * A play with `strategy: rolling`. It previews each host's pending changes, lets the source choose the next hosts, runs the play on them,
 * waits for their gates, and repeats until no changes remain.
 */
export class Rolling {
  readonly #remaining: Map<string, Host>;
  readonly #initialHosts: readonly string[];
  #announced = '';
  #number = 0;
  /** Waves in a row without anything to do. */
  #idle = 0;
  #wasPostponed = false;

  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    private readonly source: WaveSource,
    private readonly between: BetweenWaves,
    private readonly forks: number,
    /** When the facts were last gathered, in ms since the epoch. */
    private lookedAt: number,
    /** The previews from `foresee`, if nothing was done on any host since. */
    private foreseen: EarlyPreviews = new Map(),
  ) {
    const alive = play.hosts.filter(({ name }) => context.stateOf(name).failed === undefined);
    this.#initialHosts = alive.map(({ name }) => name);
    this.#remaining = new Map(alive.map((host) => [host.name, host]));
  }

  /**
   * Asks the source before an earlier play changes anything, so that a refusal comes before any change. Causes that an earlier play may
   * remove, and errors of single hosts, are deferred until this play starts.
   * @throws FleetError why the rollout is refused
   */
  async foresee(): Promise<EarlyPreviews> {
    const previews = await this.#previews();
    if (this.context.signal.aborted) return new Map();
    const decided = await this.source.next(this.#outlook(previews));
    if (decided.verdict === 'stop' && decided.error !== undefined && decided.mayPass !== true)
      throw decided.error;
    return new Map(
      previews.map((preview) => {
        const { name } = preview.host;
        return [name, { preview, variables: { ...this.context.stateOf(name).variables } }];
      }),
    );
  }

  /**
   * @returns whether the run continues after this play; or a later play, after which this must be called again
   * @throws FleetError why the rollout is refused or ends
   */
  async run(): Promise<boolean | Play> {
    for (;;) {
      if (this.context.signal.aborted) return false;
      await this.#refreshFacts();
      const previews = await this.#previews();
      if (this.context.signal.aborted) return false;
      const decided = await this.source.next(this.#outlook(previews), this.between);
      for (const name of decided.failed) this.#end(previews, name);
      if (decided.verdict === 'stop') {
        if (decided.error !== undefined) throw decided.error;
        return false;
      }
      this.#leaveOut(decided);
      this.#announce(decided);
      if (this.context.mode === 'plan') return this.#plan(decided, previews);
      const [wave] = decided.waves;
      if (wave === undefined) return this.#finishRemaining(previews);
      const { blocked } = decided;
      if (blocked?.after !== undefined && !this.#wasPostponed) {
        this.#wasPostponed = true;
        return blocked.after;
      }
      if (wave.held !== undefined) throw wave.held;
      if (blocked !== undefined) {
        await blocked.wait();
        this.context.clock.acted(wave.hosts);
        continue;
      }
      const unapproved = this.context.unapproved?.(wave.dangers ?? []) ?? [];
      if (unapproved.length > 0) throw notPlanned(unapproved);
      if (!(await this.#wave(wave, decided.waves.length))) return false;
    }
  }

  /** Queries the facts of the remaining hosts again: after any action, and after some time. */
  async #refreshFacts(): Promise<void> {
    this.context.clock.barrier();
    if (this.context.oneByOne) return;
    const left = { ...this.play, hosts: this.#remainingHosts() };
    const queryGroups: QueryGroup[] = [];
    for await (const group of lookAhead([left], this.context, this.source)) queryGroups.push(group);
    if (this.context.mode === 'apply' && Date.now() - this.lookedAt > freshForMs) {
      for (const group of queryGroups) if (group.of === 'host') group.session.facts.forget('everything');
      this.lookedAt = Date.now();
      this.foreseen = new Map();
    }
    await Promise.all(
      queryGroups.map(async (group) => {
        if (group.of === 'control') await this.context.control.ask(group.facts);
        else if (this.context.stateOf(group.session.host).failed === undefined)
          await group.session.ask(group.facts);
      }),
    );
  }

  /** One after the other, so that no preview sees the predictions of another. Their facts are known by now. */
  async #previews(): Promise<readonly Preview[]> {
    const previews: Preview[] = [];
    for (const host of this.#remainingHosts())
      previews.push(this.#earlyPreviewOf(host) ?? (await preview(this.context, this.play, host)));
    this.foreseen = new Map();
    return previews;
  }

  /** The earlier preview of a host, if its variables are still the same. */
  #earlyPreviewOf({ name }: Host): Preview | undefined {
    const known = this.foreseen.get(name);
    if (known === undefined) return undefined;
    const now = this.context.stateOf(name).variables;
    const names = Object.keys(now);
    const isSame =
      names.length === Object.keys(known.variables).length &&
      names.every((each) => each in known.variables && now[each] === known.variables[each]);
    return isSame ? known.preview : undefined;
  }

  #outlook(previews: readonly Preview[]): RolloutInput {
    const { context } = this;
    return {
      play: this.play,
      previews,
      failed: this.#initialHosts.filter((name) => context.stateOf(name).failed !== undefined),
      ask: async (host, fact) => {
        const { failed } = context.stateOf(host);
        // A host that could not be reached is not tried a second time.
        if (failed !== undefined && (!this.#initialHosts.includes(host) || isUnreachable(failed, host)))
          return undefined;
        return valueIn(
          context.predictions.on(host)?.get(fact.key) ??
            (await context.sessionOf(host, asRoot).ask([fact])).get(fact.key),
        );
      },
      control: async (fact) => valueIn((await context.control.ask([fact])).get(fact.key)),
    };
  }

  #remainingHosts(): readonly Host[] {
    return [...this.#remaining.values()];
  }

  #end(previews: readonly Preview[], name: string): void {
    const its = previews.find(({ host }) => host.name === name);
    if (its !== undefined) replay(this.context, its);
    this.#remaining.delete(name);
  }

  #leaveOut({ leftOut }: Rollout): void {
    for (const { host, because } of leftOut) {
      if (!this.#remaining.delete(host)) continue;
      this.context.emit({ kind: 'warning', ...hostLeftOut({ because }), host });
    }
  }

  /** Reports the waves to come: once, and again if they change. */
  #announce({ waves, leftOut, strangers, forecast = {}, blocked }: Rollout): void {
    const { moved = [], interrupted = [], mayBeInterrupted = [] } = forecast;
    const hosts = waves.map((wave) => [wave.kind, wave.hosts]);
    if (JSON.stringify(hosts) !== this.#announced && waves.length > 0) {
      this.context.emit({
        kind: 'waves-planned',
        play: this.play.name,
        waves: waves.map(({ kind: wave, hosts: names, because, awaits, disruption, ...more }, index) => ({
          number: this.#number + index + 1,
          wave,
          hosts: [...names],
          because,
          awaits: [...awaits],
          disruption,
          what: more.what,
          installs: more.installs,
          versions: more.versions && [...more.versions],
          harmless: more.harmless,
          startsTestPod: more.startsTestPod,
          role: more.role,
          interrupts: more.interrupts,
          dangers: more.dangers && [...more.dangers],
          parts: more.parts?.[1] && more.parts.map((part) => [...part]),
        })),
        leftOut: leftOut.map(({ host, because }) => ({ host, because })),
        strangers: [...strangers],
        moved: moved.length === 0 ? undefined : [...moved],
        interrupted: interrupted.length === 0 ? undefined : [...interrupted],
        mayBeInterrupted: mayBeInterrupted.length === 0 ? undefined : [...mayBeInterrupted],
      });
    }
    this.#announced = JSON.stringify(blocked === undefined ? hosts.slice(1) : hosts);
  }

  /** In check mode: all waves in order, each on the predicted facts after the earlier ones. */
  async #plan({ waves }: Rollout, previews: readonly Preview[]): Promise<boolean> {
    for (const { held } of waves)
      if (held !== undefined) this.context.emit({ kind: 'warning', ...held.toFault() });
    for (const wave of waves) {
      if (wave.kind === 'start') for (const host of wave.hosts) this.context.stateOf(host).needsStart = true;
      await this.#runHosts(this.#takeHosts(wave));
    }
    return this.#finishRemaining(previews);
  }

  async #wave(wave: RolloutWave, left: number): Promise<boolean> {
    const { context, play } = this;
    const hosts = this.#takeHosts(wave);
    this.#number += 1;
    const number = this.#number;
    this.between.wave = { play: play.name, number };
    await wave.begin?.();
    context.emit({
      kind: 'wave-started',
      play: play.name,
      wave: wave.kind,
      hosts: [...wave.hosts],
      because: wave.because,
      dangers: wave.dangers && [...wave.dangers],
      number,
      of: number + left - 1,
    });
    const forks = wave.needsAllAtOnce === true ? Math.max(hosts.length, this.forks) : this.forks;
    if (!(await this.#runHosts(hosts, forks)) || context.signal.aborted) return false;
    await afterWave(context, wave, this.between);
    return true;
  }

  /** The hosts of a wave that have not gone through the play yet. For the others only the gates are waited for again. */
  #takeHosts(wave: RolloutWave): readonly Host[] {
    const hosts = wave.hosts.flatMap((name) => this.#remaining.get(name) ?? []);
    for (const { name } of hosts) this.#remaining.delete(name);
    this.#idle = hosts.length === 0 ? this.#idle + 1 : 0;
    if (this.#idle <= maxIdleWaves) return hosts;
    throw new FleetError(notSettled({ hosts: wave.hosts, because: wave.because }));
  }

  /** @returns whether the play's failure limits let the run continue. The source decides how a failure affects other hosts */
  async #runHosts(hosts: readonly Host[], forks: number = this.forks): Promise<boolean> {
    const { play, context } = this;
    const { isStopped, haveAllFailed, ended } = await runBatch(context, play, hosts, forks);
    if (ended === 'play') this.#remaining.clear();
    return !(isStopped || haveAllFailed) || !(play.anyErrorsFatal || play.maxFailPercentage !== undefined);
  }

  /** No wave is left. The preview of a host with nothing to do is its run; hosts that only wait go through the play now. */
  async #finishRemaining(previews: readonly Preview[]): Promise<boolean> {
    const left = previews.filter(({ host }) => this.#remaining.has(host.name));
    const forgotten = left.filter(({ intents }) => intents.some(({ changes }) => changes));
    if (forgotten.length > 0) {
      throw new FleetError({
        ...hostsInNoWave({ hosts: forgotten.map(({ host }) => host.name) }),
        blame: 'fleet',
      });
    }
    const waiting = left.filter(({ intents, error }) => intents.length > 0 && error === undefined);
    for (const one of left) {
      if (waiting.includes(one)) continue;
      // After a failure the preview is no shortcut: a run would go into a `rescue`, although nothing was changed.
      if (!this.context.oneByOne || one.error !== undefined || one.events.some(isFailure))
        replay(this.context, one);
      else if (!(await this.#runHosts([one.host]))) return false;
    }
    return waiting.length === 0 || this.#runHosts(waiting.map(({ host }) => host));
  }
}

function isFailure(event: Event): boolean {
  return event.kind === 'task-finished' && event.status === 'failed';
}
