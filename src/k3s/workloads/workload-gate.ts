import type { FleetError } from '../../core/errors.ts';
import type { ShellScript } from '../../core/shell.ts';
import type { Notice } from '../../engine/step.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { cordonScript, uncordonScript } from '../node/drain-script.ts';
import {
  addonBaseline,
  atAnyRevision,
  type Baseline,
  baselineOf,
  mergedBaseline,
  type Shortfall,
  shortfalls,
} from './baseline.ts';
import type { Disruption } from './disruption.ts';
import { lossAccepted, rolloutHeld, workloadsUnreadable, workloadUnavailable } from './error-codes.ts';
import type { OpenRollout } from './facts/rollout-record.ts';
import type { WorkloadReading } from './facts/workloads.ts';
import { nodesServing } from './forecast.ts';
import { RecordStore } from './record-store.ts';
import { shortfallText } from './unavailable.ts';
import { provenAfterS, titleOf, type WorkloadState } from './workload-state.ts';
import { WorkloadWatch } from './workload-watch.ts';

/** A budget with `minAvailable` expects the pods that exist, so an evicted pod looks like a scale-down until its operator acts. */
const operatorActsWithinS = 10;

export interface GateOptions {
  /** The fleet command: `up`. */
  readonly command: string;
  /** Inventory names. */
  readonly servers: readonly string[];
  readonly settings: Pick<NodeSettings, 'workloadExempt' | 'workloadTimeoutS'>;
  /** `--accept-unavailable` */
  readonly acceptsLosses: boolean;
}

/** A node on which k3s does not run, or is not Ready. */
export interface DownNode extends Pick<Disruption, 'host' | 'node'> {
  readonly isReachable: boolean;
  /** The host itself reports that k3s does not run. */
  readonly isStopped: boolean;
}

/**
 * Holds the waves of one run until the workloads are back. It keeps two baselines: the current one holds every disruptive wave, and
 * the losses of an earlier run hold only drains, reboots and upgrades, because anything else may be their cure.
 */
export class WorkloadGate {
  readonly #watch: WorkloadWatch;
  /** `undefined` before the first disruptive wave. */
  #baseline: Baseline | undefined;
  #addons: Baseline | undefined;
  /** The part of an earlier run's baseline that has not been seen to be met. */
  #losses: Baseline;
  /** UIDs of the workloads whose loss the user has accepted. */
  readonly #accepted = new Set<string>();
  #rollout: OpenRollout | undefined;
  /** The k3s version from before an upgrade that an earlier run has not finished. */
  #previousVersion: string | undefined;
  /** Nodes that were down before this run, and still are. */
  #downBefore: readonly string[] | undefined;
  readonly #converted = new Set<string>();
  #lastWave: { readonly nodes: readonly string[]; readonly endedAtMs: number } = { nodes: [], endedAtMs: 0 };
  /** The gate has opened since the last wave. Without this, a workload that flaps could be awaited again and again. */
  #isPassed = false;

  private constructor(
    private readonly run: RolloutRun,
    private readonly options: GateOptions,
    private readonly store: RecordStore,
    /** What an earlier run has left open. */
    readonly inherited: OpenRollout | undefined,
  ) {
    this.#watch = new WorkloadWatch(run, options.servers, options.settings);
    this.#rollout = inherited;
    this.#previousVersion = inherited?.upgrade?.from;
    // A new revision of a harmed workload is an attempt to cure it, and proves nothing.
    this.#losses = (inherited?.baseline ?? []).map((one) =>
      inherited?.disrupted.includes(one.uid) ? atAnyRevision(one) : one,
    );
  }

  static async open(run: RolloutRun, options: GateOptions): Promise<WorkloadGate> {
    const store = new RecordStore(run, options.servers);
    const inherited = await store.load();
    if (store.damage !== undefined) run.warn(store.damage.toFault());
    return new WorkloadGate(run, options, store, inherited);
  }

  /** Whether there is a baseline, of this run or an earlier one. */
  get isOpen(): boolean {
    return this.#rollout !== undefined;
  }

  /** A node that an earlier run has changed and that can still be repaired is no excuse. */
  noteDown(nodes: readonly DownNode[]): void {
    const down = new Set(nodes.map(({ node }) => node));
    this.#downBefore ??= nodes
      .filter(({ host, isReachable }) => !isReachable || this.inherited?.changed.includes(host) !== true)
      .map(({ node }) => node);
    this.#downBefore = this.#downBefore.filter((node) => down.has(node));
    const stopped = nodes.filter(({ isStopped }) => isStopped).map(({ node }) => node);
    this.#watch.noteDown(new Set([...this.#downBefore, ...stopped]));
  }

  /** The workloads now; `undefined` if they cannot be listed. */
  async observe(): Promise<WorkloadState | undefined> {
    return this.#review(await this.#watch.recent());
  }

  /** Warns that the next wave is not protected, unless it is: by the baseline of this run. */
  proceedUnchecked(warning: Notice): void {
    if (this.#baseline === undefined) this.run.warn(warning);
  }

  /**
   * Whether a node must wait for the losses of an earlier run. One that was drained then has no more pods to lose.
   * @throws FleetError BASELINE_UNREADABLE
   */
  holdsBack(one: Disruption): boolean {
    const takesPods = one.drains !== 'no' || one.reboots || one.upgrade !== undefined;
    if (!takesPods || this.options.acceptsLosses || this.#goesBack([one])) return false;
    if (this.store.damage !== undefined) throw this.store.damage;
    return this.#losses.length > 0 && this.#watch.last?.nodes.get(one.node)?.isDrained !== true;
  }

  /** Whether a wave may begin without `awaitTurn`. */
  admits(wave: readonly Disruption[], state: WorkloadState | undefined): boolean {
    if (wave.some((one) => this.holdsBack(one))) return false;
    if (this.#baseline === undefined || this.#isPassed || this.#goesBack(wave)) return true;
    return (
      state !== undefined &&
      this.#shortfalls(this.#baseline, state).length === 0 &&
      this.#whyUnproven(wave, state) === undefined
    );
  }

  /** @throws FleetError WORKLOAD_UNAVAILABLE */
  async awaitTurn(wave: readonly Disruption[]): Promise<void> {
    const isHeld = wave.some((one) => this.holdsBack(one));
    if (isHeld) await this.#uncordonLeftovers();
    const baseline = mergedBaseline(this.#baseline ?? [], isHeld ? this.#losses : []);
    await this.#await(baseline, wave[0]?.host, (state) => this.#whyUnproven(wave, state));
    if (isHeld) this.#losses = [];
    this.#isPassed = true;
  }

  /** Saves the baseline before a wave changes anything, and cordons a batch, so that no pod moves to a node that is drained next. */
  async begin(wave: readonly Disruption[]): Promise<void> {
    const state = this.#watch.last;
    if (state === undefined) return;
    // An upgrade that has paused, or had a --limit, leaves no record.
    if (!this.isOpen) this.#previousVersion = wave.find((one) => one.rejoinsOlderNodes)?.upgrade?.to;
    const goesBack = this.#goesBack(wave);
    const lost = this.#losses.map(({ uid }) => uid);
    const ignored = [...this.#accepted, ...(goesBack ? lost : [])];
    this.#baseline = baselineOf(state, this.#baseline, this.#excused).filter(
      ({ uid }) => !ignored.includes(uid),
    );
    this.#addons ??= addonBaseline(this.#baseline, state);
    const onWave = this.#baseline.filter(({ nodes }) => wave.some(({ node }) => nodes.includes(node)));
    const before = this.#rollout;
    const versions = wave.find((one) => one.upgrade !== undefined)?.upgrade;
    const upgrade = versions !== undefined && goesBack ? { from: versions.to, to: versions.from } : versions;
    await this.#save({
      command: this.#losses.length > 0 && before !== undefined ? before.command : this.options.command,
      changed: [...new Set([...(before?.changed ?? []), ...wave.map(({ host }) => host)])],
      upgrade: upgrade ?? before?.upgrade,
      baseline: mergedBaseline(this.#baseline, this.#losses),
      disrupted: onWave.map(({ uid }) => uid),
      ignored,
      goesBack,
    });
    this.#isPassed = false;
    this.#watch.outdate();
    for (const { node, changesRole } of wave) if (changesRole) this.#converted.add(node);
    const drained = wave.filter(
      ({ node, drains }) => drains === 'yes' && state.nodes.get(node)?.cordonedBy === undefined,
    );
    // A node is drained only while another one accepts pods.
    const hasRoom = [...state.nodes.values()].some(
      ({ name, isReady, cordonedBy }) =>
        isReady && cordonedBy === undefined && !wave.some(({ node }) => node === name),
    );
    if (drained.length > 1 && hasRoom) await this.#patchNodes(drained.map(({ node }) => cordonScript(node)));
  }

  /** Waits after a wave whose nodes are Ready and uncordoned. @throws FleetError WORKLOAD_UNAVAILABLE */
  async settle(wave: readonly Disruption[]): Promise<void> {
    const baseline = this.#baseline;
    if (baseline === undefined) return;
    this.#lastWave = { nodes: wave.map(({ node }) => node), endedAtMs: performance.now() };
    await this.#await(
      baseline,
      wave[0]?.host,
      (state) => this.#whyOperatorMayAct(baseline, state),
      this.#goesBack(wave),
    );
  }

  /**
   * Ends a run without failures: waits for the workloads, and closes the rollout.
   * @param reportsReady the run ends by saying that the cluster is ready, so it answers for the losses of any earlier run
   * @throws FleetError WORKLOAD_UNAVAILABLE
   */
  async finish(reportsReady: boolean): Promise<void> {
    if (this.#rollout === undefined) return;
    if (this.#losses.length > 0) this.#review(await this.#watch.read());
    const awaitsLosses = reportsReady || this.inherited?.command === this.options.command;
    const baseline = mergedBaseline(this.#baseline ?? [], [
      ...(this.#addons ?? []),
      ...(awaitsLosses ? this.#losses : []),
    ]);
    if (baseline.length > 0) await this.#await(baseline);
    if (awaitsLosses || this.#losses.length === 0) await this.store.close();
    else await this.#save({ ...this.#rollout, baseline: [...this.#losses] });
  }

  /** Ends a run that stops between waves, for a pause or a closed window: whatever breaks until the next run is not its doing. */
  async suspend(): Promise<void> {
    if (this.#baseline === undefined || this.#losses.length > 0) return;
    const state = await this.observe();
    if (state !== undefined && this.#shortfalls(this.#baseline, state).length === 0) await this.store.close();
  }

  /** Drops the losses that are made good or accepted, and warns of the others. */
  #review(reading: WorkloadReading): WorkloadState | undefined {
    if ('unavailable' in reading) {
      if (!this.isOpen) this.proceedUnchecked(workloadsUnreadable(reading));
      return undefined;
    }
    const short = this.#shortfalls(this.#losses, reading);
    this.#losses = this.options.acceptsLosses
      ? []
      : short.map(({ expectation }) => atAnyRevision(expectation));
    if (short.length === 0 || this.inherited === undefined) return reading;
    if (this.options.acceptsLosses) this.#accept(short);
    else this.run.warn(rolloutHeld({ shortfalls: shortfallText(short), upgrade: this.inherited.upgrade }));
    return reading;
  }

  #accept(short: readonly Shortfall[]): void {
    for (const { workload } of short) this.#accepted.add(workload.uid);
    this.run.warn(lossAccepted({ shortfalls: shortfallText(short) }));
  }

  async #await(
    baseline: Baseline,
    host: string = this.#watch.server,
    whyLonger?: (state: WorkloadState) => string | undefined,
    isOptional = false,
  ): Promise<void> {
    const rollout = this.#rollout;
    if (rollout === undefined) return;
    let short: readonly Shortfall[] = [];
    const whyNot = (state: WorkloadState): string | undefined => {
      short = this.#shortfalls(baseline, state);
      return short.length > 0 ? shortfallText(short) : whyLonger?.(state);
    };
    try {
      await this.#watch.until(whyNot, host, {
        isOptional,
        fault: (_reason, { message }) => ({
          ...workloadUnavailable({ waited: message, changed: rollout.changed, upgrade: rollout.upgrade }),
          // The server that was polled is not the cause.
          host: undefined,
        }),
      });
    } catch (error) {
      const missed = short.map(({ expectation }) => atAnyRevision(expectation));
      this.#losses = mergedBaseline(missed, this.#losses);
      if (missed.length > 0)
        await this.#save({
          ...rollout,
          baseline: mergedBaseline(rollout.baseline, this.#losses),
          disrupted: [],
        });
      throw error;
    }
    // On the way back, they are awaited again only at the end.
    this.#losses = mergedBaseline(
      short.map(({ expectation }) => expectation),
      this.#losses,
    );
  }

  /** A kubelet that has just restarted may not have reported its pods yet, so no workload may depend on them alone. */
  #whyUnproven(wave: readonly Disruption[], { workloads }: WorkloadState): string | undefined {
    if (!this.#isWithin(provenAfterS)) return undefined;
    const unproven = workloads.find((workload) => {
      const serving = nodesServing(workload);
      const left = serving.filter((node) => !wave.some((one) => one.node === node));
      return (
        left.length > 0 &&
        left.length < serving.length &&
        left.every((node) => this.#lastWave.nodes.includes(node))
      );
    });
    return unproven && `${titleOf(unproven)} will depend on nodes that have just restarted`;
  }

  #whyOperatorMayAct(baseline: Baseline, { workloads }: WorkloadState): string | undefined {
    if (!this.#isWithin(operatorActsWithinS)) return undefined;
    const shrunk = workloads.find(
      ({ kind, uid, desired }) =>
        kind === 'PodDisruptionBudget' && baseline.some((one) => one.uid === uid && desired < one.available),
    );
    return shrunk && `${titleOf(shrunk)} covers fewer pods than before`;
  }

  /** Whether the last wave ended less than so many seconds ago. A mere precaution must end before the deadline. */
  #isWithin(seconds: number): boolean {
    const limitS = Math.min(seconds, this.options.settings.workloadTimeoutS / 2);
    return performance.now() - this.#lastWave.endedAtMs < limitS * 1000;
  }

  /**
   * Pods with a local volume cannot come back to a node that a killed run has left cordoned.
   * @throws FleetError LOCKED if that run is still at work
   */
  async #uncordonLeftovers(): Promise<void> {
    const nodes = [...(this.#watch.last?.nodes.values() ?? [])];
    const cordoned = nodes.filter(({ cordonedBy, isReady }) => cordonedBy === 'fleet' && isReady);
    const error = await this.#patchNodes(cordoned.map(({ name }) => uncordonScript(name, true)));
    if (error?.code === 'LOCKED') throw error;
  }

  /** A failed request is left to the drain or the wait that follows. */
  #patchNodes(scripts: readonly ShellScript[]): Promise<FleetError | undefined> {
    return this.run.perform(
      this.#watch.server,
      scripts.map((script) => ({ kind: 'run', what: 'patch a Node', script })),
    );
  }

  #save(rollout: OpenRollout): Promise<void> {
    this.#rollout = rollout;
    return this.store.save(rollout);
  }

  #goesBack(wave: readonly Disruption[]): boolean {
    return wave.some(({ upgrade }) => upgrade !== undefined && upgrade.to === this.#previousVersion);
  }

  get #excused(): ReadonlySet<string> {
    return new Set([...(this.#downBefore ?? []), ...this.#converted]);
  }

  #shortfalls(baseline: Baseline, state: WorkloadState): readonly Shortfall[] {
    return shortfalls(baseline, state, this.#excused);
  }
}
