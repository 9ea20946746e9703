import { atAnyRevision, type Baseline, mergedBaseline, type Shortfall, shortfalls } from './baseline.ts';
import { hasLostPods, type PressuredNode, pressuredNodes } from './changed-nodes.ts';
import type { Disruption } from './disruption.ts';
import { nodesServing } from './forecast.ts';
import {
  changedNodes,
  currentBaseline,
  excusedNodes,
  type GateState,
  goesBack,
  holdOn,
  takesPods,
  withNodes,
} from './gate-state.ts';
import { harmText } from './unavailable.ts';
import { provenAfterS, titleOf, type WorkloadState } from './workload-state.ts';

/** What the workload gate waits for, and what it concludes from a wait. All functions are pure. */

/** A budget with `minAvailable` expects the pods that exist, so an evicted pod looks like a scale-down until its operator acts. */
const operatorActsWithinS = 10;

export interface GateWait {
  readonly baseline: Baseline;
  /** The changed hosts that must have no new pressure. */
  readonly hosts: readonly string[];
  /** Further nodes whose pods are not awaited. */
  readonly excused?: readonly string[];
  /** The wave that follows the wait. */
  readonly next?: readonly Disruption[];
  readonly awaitsOperators?: true;
  /** At the deadline the run continues. */
  readonly isOptional?: boolean;
  /** What the gate knows once the wait has ended well. */
  readonly proves?: Partial<Pick<GateState, 'losses' | 'pressured' | 'isPassed'>>;
}

/** Without those whose pressure is the harm of an earlier run. */
function watchedHosts(gate: GateState, known: readonly string[] = gate.pressured): readonly string[] {
  return changedNodes(gate).flatMap(({ host, isReverted }) =>
    isReverted || known.includes(host) ? [] : host,
  );
}

/** `undefined` if the wave may begin now. */
export function waitBefore(
  gate: GateState,
  wave: readonly Disruption[],
  state: WorkloadState | undefined,
  nowMs: number,
): GateWait | undefined {
  const holds = wave.flatMap((one) => holdOn(gate, one, state) ?? []);
  const wait = {
    baseline: gate.cutsPodTraffic ? [] : currentBaseline(gate),
    hosts: watchedHosts(gate),
    next: wave,
    proves: { isPassed: true },
  };
  if (holds.length > 0) {
    const isSame = holds.includes('same change');
    return {
      ...wait,
      baseline: mergedBaseline(wait.baseline, gate.losses),
      hosts: [...wait.hosts, ...(isSame ? gate.pressured : [])],
      proves: { isPassed: true, losses: [], pressured: isSame ? [] : gate.pressured },
    };
  }
  if (gate.baseline === undefined || gate.isPassed || wave.some((one) => goesBack(gate, one)))
    return undefined;
  return state !== undefined && whyWait(gate, wait, state, nowMs) === undefined ? undefined : wait;
}

/** After a wave whose nodes are Ready and uncordoned. Nothing stops the way back. */
export function waitAfter(gate: GateState, wave: readonly Disruption[]): GateWait {
  const baseline = gate.cutsPodTraffic ? [] : (gate.baseline ?? []);
  if (gate.rollout?.goesBack !== true) return { baseline, hosts: watchedHosts(gate), awaitsOperators: true };
  // The wave has moved no pod there, and only their own revert cures them.
  const excused = wave.some(takesPods)
    ? []
    : changedNodes(gate).flatMap(({ node, isReverted }) => (isReverted ? [] : node));
  return { baseline, hosts: [], excused, awaitsOperators: true, isOptional: true };
}

/** @param reportsReady the run ends by saying that the cluster is ready, so it answers for the harm of any earlier run */
export function waitAtEnd(gate: GateState, reportsReady: boolean): GateWait {
  const baseline = mergedBaseline(gate.baseline ?? [], gate.addons ?? []);
  if (!reportsReady && gate.inherited?.command !== gate.command)
    return { baseline, hosts: watchedHosts(gate) };
  return {
    baseline: mergedBaseline(currentBaseline(gate), [...baseline, ...gate.losses]),
    hosts: watchedHosts(gate, []),
    proves: { losses: [], pressured: [] },
  };
}

function harmOf(
  gate: GateState,
  { baseline, hosts, excused = [] }: GateWait,
  state: WorkloadState | undefined,
): readonly [readonly Shortfall[], readonly PressuredNode[]] {
  if (state === undefined) return [[], []];
  return [
    shortfalls(baseline, state, new Set([...excusedNodes(gate), ...excused])),
    pressuredNodes(changedNodes(gate), state).filter(({ host }) => hosts.includes(host)),
  ];
}

/** `undefined` if the wait is over. */
export function whyWait(
  gate: GateState,
  wait: GateWait,
  state: WorkloadState,
  nowMs: number,
): string | undefined {
  const { lastWave, timeoutS } = gate;
  // A mere precaution must end before the deadline.
  const isWithin = (seconds: number): boolean =>
    lastWave !== undefined && nowMs - lastWave.endedAtMs < Math.min(seconds, timeoutS / 2) * 1000;
  return (
    harmText(...harmOf(gate, wait, state)) ??
    (isWithin(provenAfterS) ? whyUnproven(wait.next ?? [], lastWave?.nodes ?? [], state) : undefined) ??
    (wait.awaitsOperators && isWithin(operatorActsWithinS)
      ? whyOperatorMayAct(wait.baseline, state)
      : undefined)
  );
}

/** What an optional wait has missed is awaited again only at the end of the run. @param state at its last poll */
export function afterWait(gate: GateState, wait: GateWait, state: WorkloadState | undefined): GateState {
  const [short] = harmOf(gate, wait, state);
  return {
    ...gate,
    losses: mergedBaseline(
      short.map(({ expectation }) => expectation),
      gate.losses,
    ),
    ...wait.proves,
  };
}

/** Notes the harm for the next run. */
export function afterFailedWait(
  gate: GateState,
  wait: GateWait,
  state: WorkloadState | undefined,
): GateState {
  const [short, pressured] = harmOf(gate, wait, state);
  const losses = mergedBaseline(
    short.map(({ expectation }) => atAnyRevision(expectation)),
    gate.losses,
  );
  const rollout =
    gate.rollout && short.length > 0
      ? { ...gate.rollout, baseline: mergedBaseline(gate.rollout.baseline, losses), disrupted: [] }
      : gate.rollout;
  return withNodes({ ...gate, losses, rollout }, (one) => ({
    ...one,
    isHarmed: one.isHarmed || hasLostPods(one, short) || pressured.some(({ host }) => host === one.host),
  }));
}

/** A kubelet that has just restarted may not have reported its pods yet, so no workload may depend on them alone. */
function whyUnproven(
  wave: readonly Disruption[],
  restarted: readonly string[],
  { workloads }: WorkloadState,
): string | undefined {
  const unproven = workloads.find((workload) => {
    const serving = nodesServing(workload);
    const left = serving.filter((node) => !wave.some((one) => one.node === node));
    return left.length > 0 && left.length < serving.length && left.every((node) => restarted.includes(node));
  });
  return unproven && `${titleOf(unproven)} will depend on nodes that have just restarted`;
}

function whyOperatorMayAct(baseline: Baseline, { workloads }: WorkloadState): string | undefined {
  const shrunk = workloads.find(
    ({ kind, uid, desired }) =>
      kind === 'PodDisruptionBudget' && baseline.some((one) => one.uid === uid && desired < one.available),
  );
  return shrunk && `${titleOf(shrunk)} covers fewer pods than before`;
}
