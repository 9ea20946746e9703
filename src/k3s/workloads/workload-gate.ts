import { FleetError } from '../../core/errors.ts';
import type { DelayWatch } from '../../engine/action.ts';
import type { Notice } from '../../engine/step.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import type { ApiWrite } from '../../kubernetes/api-write.ts';
import { cordon, uncordon, uncordonDuringMove } from '../drain/rules/cordon.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import type { Path } from '../network/probe/paths.ts';
import type { CheckOutcome } from './changed-nodes.ts';
import type { Disruption, DownNode } from './disruption.ts';
import {
  baselineUnreadable,
  budgetBlocksDrain,
  workloadsUnchecked,
  workloadsUnreadable,
  workloadUnavailable,
} from './error-codes.ts';
import { dryRunFact, evictionObstacles, podGroups } from './evictions.ts';
import { deleteTestPod } from './facts/test-pod.ts';
import type { WorkloadReading } from './facts/workloads.ts';
import {
  begun,
  finished,
  type GateRequest,
  type GateState,
  holdOn,
  initialGate,
  nodesToCordon,
  reviewed,
  withDownNodes,
  withOutcomes,
} from './gate-state.ts';
import {
  afterFailedWait,
  afterWait,
  type GateWait,
  waitAfter,
  waitAtEnd,
  waitBefore,
  whyWait,
} from './gate-waits.ts';
import { RecordStore } from './record-store.ts';
import { type WorkloadState, withoutSurge } from './workload-state.ts';
import { WorkloadWatch } from './workload-watch.ts';

export interface GateOptions extends Omit<GateRequest, 'timeoutS'> {
  /** Inventory names. */
  readonly servers: readonly string[];
  readonly settings: Pick<NodeSettings, 'workloadExempt' | 'workloadTimeoutS' | 'workloadSurge'>;
  readonly delay?: DelayWatch;
}

/** Holds the waves of one run until the workloads are back. It reads, waits and writes; gate-state.ts and gate-waits.ts decide. */
export class WorkloadGate {
  readonly #watch: WorkloadWatch;
  readonly #store: RecordStore;
  readonly #request: GateRequest;
  readonly #surges: boolean;
  #state: GateState;
  #hasSeenApi = false;
  /** What a run does only once. */
  readonly #done = new Set<'lock' | 'dry runs' | 'clean-up'>();

  private constructor(
    private readonly run: RolloutRun,
    { servers, settings, delay, ...request }: GateOptions,
  ) {
    this.#watch = new WorkloadWatch(run, servers, settings, delay);
    this.#store = new RecordStore(run, servers);
    this.#request = { ...request, timeoutS: settings.workloadTimeoutS };
    this.#surges = settings.workloadSurge;
    this.#state = initialGate(this.#request, undefined);
  }

  static async open(run: RolloutRun, options: GateOptions): Promise<WorkloadGate> {
    const gate = new WorkloadGate(run, options);
    await gate.#load('ask');
    return gate;
  }

  get state(): GateState {
    return this.#state;
  }

  /** Whether there is a baseline, of this run or an earlier one. */
  get isOpen(): boolean {
    return this.#state.rollout !== undefined;
  }

  /**
   * Takes the locks, and reads the record again. It must precede any decision that leads to a write.
   * @returns whether another run has changed the record since it was read
   * @throws FleetError LOCKED
   */
  async lock(): Promise<boolean> {
    if (this.run.isPlan) return false;
    await this.run.lock();
    if (!this.#isFirst('lock')) return false;
    const before = JSON.stringify(this.#state.inherited);
    await this.#load('askAgain');
    return JSON.stringify(this.#state.inherited) !== before;
  }

  noteDown(nodes: readonly DownNode[]): void {
    this.#state = withDownNodes(this.#state, nodes);
    const stopped = nodes.filter(({ isStopped }) => isStopped).map(({ node }) => node);
    this.#watch.noteDown(new Set([...(this.#state.downBefore ?? []), ...stopped]));
  }

  /** From now on no wave begins without a listing of the workloads. */
  noteApi(): void {
    this.#hasSeenApi = true;
  }

  /** Whether the API has not answered in this run, nor does now. Then a wave may be its repair, and begins unchecked. */
  async isApiDead(): Promise<boolean> {
    this.#hasSeenApi ||= this.#watch.last !== undefined || (await this.#watch.whyNoApi()) === undefined;
    return !this.#hasSeenApi;
  }

  /** @throws FleetError WORKLOADS_UNLISTED */
  async awaitListing(host: string = this.#watch.server): Promise<void> {
    await this.#review(await this.#watch.awaitListing(host));
  }

  notePodTrafficCut(): void {
    this.#state = { ...this.#state, cutsPodTraffic: true };
  }

  noteUnprovenPaths(paths: readonly Path[]): Promise<void> {
    const { rollout } = this.#state;
    const unprovenPaths = paths.length === 0 ? undefined : [...paths];
    return this.#advance({ ...this.#state, rollout: rollout && { ...rollout, unprovenPaths } });
  }

  noteChecks(outcomeOf: (host: string) => CheckOutcome | undefined): Promise<void> {
    return this.#advance(withOutcomes(this.#state, outcomeOf));
  }

  /** The workloads now; `undefined` if they cannot be listed. */
  async observe(): Promise<WorkloadState | undefined> {
    const state = await this.#review(await this.#watch.recent());
    // During a cut no new pod can become ready.
    return state && (!this.#surges || this.#state.cutsPodTraffic) ? withoutSurge(state) : state;
  }

  /** Warns of the evictions from these nodes that the API refuses in a dry run. */
  async warnOfRefusals(state: WorkloadState, nodes: readonly string[]): Promise<void> {
    if (nodes.length === 0 || !this.#isFirst('dry runs')) return;
    const groups = podGroups(state, nodes);
    const answers = await Promise.all(
      groups.map((group) => this.run.ask(this.#watch.server, dryRunFact(group))),
    );
    for (const obstacle of evictionObstacles(state, groups, answers))
      this.run.warn(budgetBlocksDrain(obstacle), `${obstacle.cause} ${obstacle.budgets}`);
  }

  /** Warns that the next wave is not protected, unless it is: by the baseline of this run. */
  proceedUnchecked(warning: Notice): void {
    if (this.#state.baseline === undefined) this.run.warn(warning);
  }

  /** Whether a node must wait for the harm of an earlier run to end. @throws FleetError BASELINE_UNREADABLE */
  holdsBack(one: Disruption): boolean {
    const hold = holdOn(this.#state, one, this.#watch.last);
    if (hold === 'damaged record') throw this.#damage();
    return hold !== undefined;
  }

  /** Whether a wave may begin without `awaitTurn`. */
  admits(wave: readonly Disruption[], state: WorkloadState | undefined): boolean {
    return (
      !wave.some((one) => this.holdsBack(one)) &&
      waitBefore(this.#state, wave, state, performance.now()) === undefined
    );
  }

  /** @throws FleetError WORKLOAD_UNAVAILABLE */
  async awaitTurn(wave: readonly Disruption[]): Promise<void> {
    const isHeld = wave.some((one) => this.holdsBack(one));
    // Pods with a local volume cannot come back to a node that a killed run has left cordoned.
    const cordoned = [...(this.#watch.last?.nodes.values() ?? [])].filter(
      ({ cordonedBy, isReady }) => cordonedBy === 'fleet' && isReady,
    );
    if (isHeld)
      await this.#send(
        cordoned.map(({ name, isDrained }) => (isDrained ? uncordon : uncordonDuringMove)(name, true)),
      );
    const wait = waitBefore(this.#state, wave, undefined, performance.now());
    if (wait !== undefined) await this.#await(wait, wave[0]?.host);
  }

  /**
   * Saves the record before a wave changes anything.
   * @param planned this wave and the later ones
   * @throws FleetError WORKLOADS_UNLISTED
   */
  async begin(wave: readonly Disruption[], planned: readonly Disruption[] = wave): Promise<void> {
    if (this.#watch.last === undefined && !(await this.isApiDead())) await this.awaitListing(wave[0]?.host);
    const state = this.#watch.last;
    if (state === undefined) return this.proceedUnchecked(workloadsUnchecked({ lacks: 'api' }));
    await this.#advance(begun(this.#state, wave, planned, state));
    this.#watch.outdate();
    await this.#send(nodesToCordon(wave, state).map(cordon));
  }

  /** Waits after a wave whose nodes are Ready and uncordoned. @throws FleetError WORKLOAD_UNAVAILABLE */
  async settle(wave: readonly Disruption[]): Promise<void> {
    if (this.#state.baseline === undefined) return;
    this.#state = {
      ...this.#state,
      lastWave: { nodes: wave.map(({ node }) => node), endedAtMs: performance.now() },
    };
    await this.#await(waitAfter(this.#state, wave), wave[0]?.host);
  }

  /**
   * Ends a run without failures: waits for the workloads, and closes the rollout.
   * @param reportsReady see `waitAtEnd`
   * @throws FleetError WORKLOAD_UNAVAILABLE or BASELINE_UNREADABLE
   */
  async finish(reportsReady: boolean): Promise<void> {
    if (!this.isOpen) return;
    await this.lock();
    if (this.#state.losses.length + this.#state.pressured.length > 0)
      await this.#review(await this.#watch.read());
    const wait = waitAtEnd(this.#state, reportsReady);
    if (wait.baseline.length + wait.hosts.length > 0) await this.#await(wait);
    await this.#advance(finished({ ...this.#state, ...wait.proves }));
    if (reportsReady && this.#state.rollout?.damage !== undefined) throw this.#damage();
  }

  async #load(how: 'ask' | 'askAgain'): Promise<void> {
    const { cutsPodTraffic } = this.#state;
    this.#state = { ...initialGate(this.#request, await this.#store.load(how)), cutsPodTraffic };
    if (this.#state.inherited?.damage !== undefined) this.run.warn(this.#damage().toFault());
  }

  #damage(): FleetError {
    return new FleetError({
      ...baselineUnreadable({ reason: this.#state.inherited?.damage ?? '' }),
      host: this.#store.source,
    });
  }

  async #advance(state: GateState): Promise<void> {
    this.#state = state;
    if (this.#done.has('lock')) await this.#store.save(state.rollout);
  }

  async #review(reading: WorkloadReading): Promise<WorkloadState | undefined> {
    if ('unavailable' in reading) {
      if (this.run.isPlan) this.run.warn(workloadsUnreadable(reading));
      return undefined;
    }
    const { gate, warning } = reviewed(this.#state, reading);
    if (warning !== undefined) this.run.warn(warning);
    await this.#advance(gate);
    const deletions = (gate.inherited?.nodes ?? []).flatMap(({ node, check }) =>
      check ? deleteTestPod(node) : [],
    );
    if (deletions.length > 0 && this.#done.has('lock') && this.#isFirst('clean-up'))
      await this.run.perform(this.#watch.server, [
        { kind: 'request', what: 'delete the test pods', writes: [deletions] },
      ]);
    return reading;
  }

  async #await(wait: GateWait, host: string = this.#watch.server): Promise<void> {
    const { changed = [], upgrade } = this.#state.rollout ?? {};
    try {
      await this.#watch.until((state) => whyWait(this.#state, wait, state, performance.now()), host, {
        isOptional: wait.isOptional,
        fault: (_reason, { message }) => workloadUnavailable({ waited: message, changed, upgrade }),
      });
    } catch (error) {
      await this.#advance(afterFailedWait(this.#state, wait, this.#watch.last));
      throw error;
    }
    this.#state = afterWait(this.#state, wait, this.#watch.last);
  }

  /** A failed request is left to the drain or the wait that follows. */
  async #send(writes: readonly ApiWrite[]): Promise<void> {
    if (writes.length > 0)
      await this.run.perform(this.#watch.server, [
        { kind: 'request', what: 'cordon or uncordon nodes', writes: [writes] },
      ]);
  }

  #isFirst(work: 'lock' | 'dry runs' | 'clean-up'): boolean {
    const isFirst = !this.#done.has(work);
    this.#done.add(work);
    return isFirst;
  }
}
