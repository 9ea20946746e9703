import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { Notice } from '../../engine/step.ts';
import type { Role } from '../rules/paths.ts';
import {
  addonBaseline,
  atAnyRevision,
  type Baseline,
  baselineOf,
  mergedBaseline,
  shortfalls,
} from './baseline.ts';
import {
  begunNode,
  type CheckOutcome,
  isRevert,
  mayCausePressure,
  pressuredNodes,
  withOutcome,
} from './changed-nodes.ts';
import type { Disruption, DownNode } from './disruption.ts';
import { type Edit, idOf } from './edits.ts';
import {
  changeHeld,
  lossAccepted,
  rolloutAwaitsNodes,
  rolloutAwaitsStart,
  rolloutHeld,
} from './error-codes.ts';
import {
  type ChangedNode,
  type Expectation,
  emptyRollout,
  type OpenRollout,
} from './facts/rollout-record.ts';
import { areStarting, harmText } from './unavailable.ts';
import type { WorkloadState } from './workload-state.ts';

/** What the workload gate knows in one run, and how each observation and each wave changes that. All functions are pure. */

export interface GateRequest {
  /** The fleet command: `up`. */
  readonly command: string;
  /** `--accept-unavailable` */
  readonly acceptsLosses: boolean;
  readonly timeoutS: number;
  /** How long the first changed nodes of each role are watched for pressure, if their change can cause any. */
  readonly watchS: number;
}

/**
 * It has two baselines. The current one holds every disruptive wave. The losses of an earlier run hold only the change of that run, and
 * drains, reboots and upgrades, because anything else may be their cure.
 */
export interface GateState extends GateRequest {
  /** What an earlier run has left open. */
  readonly inherited: OpenRollout | undefined;
  /** The record as the servers should have it. */
  readonly rollout: OpenRollout | undefined;
  /** Absent before the first disruptive wave. */
  readonly baseline?: Baseline;
  readonly addons?: Baseline;
  /** The part of an earlier run's baseline that has not been seen to be met. */
  readonly losses: Baseline;
  /** The hosts of an earlier run that have not been seen without new pressure. */
  readonly pressured: readonly string[];
  /** UIDs of the workloads whose loss the user has accepted. */
  readonly accepted: readonly string[];
  /** The k3s version from before an upgrade that an earlier run has not finished. */
  readonly previousVersion: string | undefined;
  /** Nodes that were down before this run, and still are. */
  readonly downBefore?: readonly string[];
  readonly watchedRoles: readonly Role[];
  readonly lastWave?: { readonly nodes: readonly string[]; readonly endedAtMs: number };
  /** The gate has opened since the last wave. Without this, a workload that flaps could be awaited again and again. */
  readonly isPassed: boolean;
  /** Workloads cannot recover before the last wave, so only the end of the run waits for them. */
  readonly cutsPodTraffic: boolean;
}

export function initialGate(request: GateRequest, inherited: OpenRollout | undefined): GateState {
  const forgiven = (one: ChangedNode): ChangedNode =>
    one.check?.status === 'failed' ? { ...one, check: undefined, before: undefined } : one;
  return {
    ...request,
    inherited,
    rollout:
      inherited && request.acceptsLosses
        ? { ...inherited, damage: undefined, nodes: inherited.nodes.map(forgiven) }
        : inherited,
    ...possibleHarm(inherited),
    accepted: [],
    previousVersion: inherited?.upgrade?.from,
    watchedRoles: [],
    isPassed: false,
    cutsPodTraffic: false,
  };
}

function possibleHarm(inherited: OpenRollout | undefined): Pick<GateState, 'losses' | 'pressured'> {
  return {
    // A new revision of a harmed workload is an attempt to cure it, and proves nothing.
    losses: (inherited?.baseline ?? []).map((one) =>
      inherited?.disrupted.includes(one.uid) ? atAnyRevision(one) : one,
    ),
    pressured: inherited?.nodes.map(({ host }) => host) ?? [],
  };
}

/** Until the run has a baseline of its own, the part of the earlier one that was met stands in for it. */
export function currentBaseline({ baseline, inherited, losses, acceptsLosses }: GateState): Baseline {
  const lost = new Set(losses.map(({ uid }) => uid));
  return (
    baseline ?? (acceptsLosses ? [] : possibleHarm(inherited).losses.filter(({ uid }) => !lost.has(uid)))
  );
}

export function changedNodes({ rollout }: GateState): readonly ChangedNode[] {
  return rollout?.nodes ?? [];
}

export function withNodes(
  gate: GateState,
  update: (one: ChangedNode) => ChangedNode | readonly [],
): GateState {
  return { ...gate, rollout: gate.rollout && { ...gate.rollout, nodes: gate.rollout.nodes.flatMap(update) } };
}

export function withOutcomes(
  gate: GateState,
  outcomeOf: (host: string) => CheckOutcome | undefined,
): GateState {
  // If a watched node has failed before its check, as in its drain, the next wave is watched instead.
  const isUnwatched = changedNodes(gate).some(
    ({ host, check }) => check?.status === 'pending' && check.watchS > 0 && outcomeOf(host) === 'aborted',
  );
  return withNodes(isUnwatched ? { ...gate, watchedRoles: [] } : gate, (one) =>
    withOutcome(one, outcomeOf(one.host)),
  );
}

/** A node that an earlier run has changed and that can still be repaired is no excuse. */
export function withDownNodes(gate: GateState, nodes: readonly DownNode[]): GateState {
  const excused = nodes.filter(
    ({ host, node, isReachable }) =>
      gate.downBefore?.includes(node) ?? (!isReachable || gate.inherited?.changed.includes(host) !== true),
  );
  return { ...gate, downBefore: excused.map(({ node }) => node) };
}

export function excusedNodes({ downBefore = [] }: GateState): ReadonlySet<string> {
  return new Set(downBefore);
}

/** Drops the harm of an earlier run that is made good or accepted, and warns of the rest. */
export function reviewed(
  known: GateState,
  state: WorkloadState,
): { readonly gate: GateState; readonly warning?: Notice } {
  // Harm may show late, so what was met is compared again until this run has its own baseline.
  const reopened = known.baseline === undefined && !known.isPassed ? possibleHarm(known.inherited) : known;
  const losses = mergedBaseline(reopened.losses, known.losses);
  const gate = withNodes({ ...known, losses, pressured: reopened.pressured }, (one) =>
    one.before === undefined || state.nodes.has(one.node) ? one : [],
  );
  const short = shortfalls(gate.losses, state, excusedNodes(gate));
  const nodes = pressuredNodes(changedNodes(gate), state).filter(({ host }) => gate.pressured.includes(host));
  const pressured = nodes.map(({ host }) => host);
  const isBack = ({ uid }: Expectation): boolean =>
    losses.some((lost) => lost.uid === uid) && !short.some(({ workload }) => workload.uid === uid);
  const remaining = {
    ...gate,
    // A restart may have hidden the harm only for a moment.
    baseline:
      gate.baseline &&
      mergedBaseline(gate.baseline, baselineOf(state, gate.baseline, excusedNodes(gate)).filter(isBack)),
    pressured,
    losses: short.map(({ expectation }) => atAnyRevision(expectation)),
  };
  const text = harmText(resumesCut(gate) && !gate.acceptsLosses ? [] : short, nodes);
  if (text === undefined || gate.inherited === undefined) return { gate: remaining };
  if (gate.acceptsLosses)
    return {
      gate: {
        ...withNodes(gate, (one) =>
          pressured.includes(one.host) ? { ...one, before: undefined, check: undefined } : one,
        ),
        losses: [],
        pressured: [],
        accepted: [...gate.accepted, ...short.map(({ workload }) => workload.uid)],
      },
      warning: lossAccepted({ shortfalls: text }),
    };
  const held = nodes.length > 0 ? rolloutAwaitsNodes : areStarting(short) ? rolloutAwaitsStart : rolloutHeld;
  const details = { shortfalls: text, upgrade: gate.inherited.upgrade };
  return { gate: remaining, warning: held(details) };
}

/** Whether the losses of the earlier run come from a cut of pod traffic that this run ends. */
function resumesCut({ cutsPodTraffic, inherited }: GateState): boolean {
  return cutsPodTraffic && inherited?.cutsPodTraffic === true;
}

function returnsToVersion({ previousVersion }: GateState, { upgrade }: Disruption): boolean {
  return upgrade !== undefined && upgrade.to === previousVersion;
}

/** Whether a node returns to its version or its settings from before the rollout. */
export function goesBack(gate: GateState, one: Disruption): boolean {
  return returnsToVersion(gate, one) || isRevert(changedNodes(gate), one);
}

export function takesPods({ drains, reboots, upgrade }: Disruption): boolean {
  return drains !== 'no' || reboots || upgrade !== undefined;
}

/** Whether the edits include one of the earlier run, whatever else they include. */
function repeats({ inherited }: GateState, edits: readonly Edit[] = []): boolean {
  return inherited !== undefined && edits.some((edit) => inherited.edits?.includes(idOf(edit)) ?? true);
}

/** Whether a node gets the change that an earlier run has made to other nodes. */
export function spreadsChange(gate: GateState, one: Disruption): boolean {
  const own = changedNodes(gate).find(({ host }) => host === one.host);
  const hasChange = own !== undefined && !own.isReverted;
  return !hasChange && !gate.acceptsLosses && !goesBack(gate, one) && repeats(gate, one.edits);
}

/** Why a node must wait for the harm of an earlier run to end. One that was drained then has no more pods to lose. */
export function holdOn(
  gate: GateState,
  one: Disruption,
  state: WorkloadState | undefined,
): 'damaged record' | 'same change' | 'takes pods' | undefined {
  if (gate.acceptsLosses || goesBack(gate, one)) return undefined;
  if (takesPods(one) && gate.rollout?.damage !== undefined) return 'damaged record';
  if (state?.nodes.get(one.node)?.isDrained === true) return undefined;
  const own = changedNodes(gate).find(({ host }) => host === one.host);
  // A failed check rolls the node back, unless it has made a minor upgrade and still runs that version.
  const hasStayed = own?.check?.irreversibleAt !== undefined && one.upgrade === undefined;
  // Format 1 has only the names of the hosts.
  const hasChange =
    own === undefined
      ? gate.inherited?.edits === undefined && gate.inherited?.changed.includes(one.host) === true
      : (own.check?.status !== 'failed' || hasStayed) && !own.isReverted;
  // Losses from before a cut still hold drains, reboots and upgrades.
  const hasLosses = gate.losses.length > 0 && !resumesCut(gate) && (!gate.cutsPodTraffic || takesPods(one));
  const isHarmed = hasLosses || gate.pressured.length > 0;
  if (isHarmed && !hasChange && repeats(gate, one.edits)) return 'same change';
  return takesPods(one) && hasLosses ? 'takes pods' : undefined;
}

/**
 * Refuses a change that another node has not passed its check with. Waiting does not help: only that node can.
 * @param isUp a node that joins or starts has no pods to lose, so only a failed check holds it
 */
export function whyNotChange(gate: GateState, one: Disruption, isUp: boolean): DeclaredProblem | undefined {
  const unproven = changedNodes(gate).filter(
    ({ check, node }) =>
      check?.status === 'failed' ||
      (check?.status === 'pending' && isUp && gate.downBefore?.includes(node) !== true),
  );
  const [first] = unproven;
  if (first === undefined || gate.acceptsLosses || unproven.some(({ host }) => host === one.host))
    return undefined;
  if (!repeats(gate, one.edits) || goesBack(gate, one)) return undefined;
  return changeHeld({ host: one.host, first: first.host, hasFailed: first.check?.status === 'failed' });
}

/** Whether a node gets only what it has had before, which needs no check. */
export function isOnlyReverted(gate: GateState, one: Disruption): boolean {
  return isRevert(changedNodes(gate), one) || (returnsToVersion(gate, one) && (one.edits?.length ?? 1) === 1);
}

/**
 * Takes the baseline for a wave, and notes its change.
 * @param planned this wave and the later ones
 */
export function begun(
  known: GateState,
  wave: readonly Disruption[],
  planned: readonly Disruption[],
  state: WorkloadState,
): GateState {
  // An upgrade with a --limit leaves no record.
  const gate =
    known.rollout === undefined
      ? { ...known, previousVersion: wave.find((one) => one.rejoinsOlderNodes)?.upgrade?.to }
      : known;
  const before = gate.rollout ?? emptyRollout;
  const isBack = wave.some((one) => goesBack(gate, one));
  const ignored = [...gate.accepted, ...(isBack ? gate.losses.map(({ uid }) => uid) : [])];
  const baseline = baselineOf(state, gate.baseline, excusedNodes(gate)).filter(
    ({ uid }) => !ignored.includes(uid),
  );
  const onWave = baseline.filter(({ nodes }) => wave.some(({ node }) => nodes.includes(node)));
  const versions = wave.find((one) => one.upgrade !== undefined)?.upgrade;
  const upgrade = versions !== undefined && isBack ? { from: versions.to, to: versions.from } : versions;
  const edits = planned
    .filter((one) => !isOnlyReverted(gate, one))
    .flatMap((one) => one.edits?.map(idOf) ?? []);
  const nodes = new Map(before.nodes.map((one) => [one.host, one]));
  const watchedRoles = [...gate.watchedRoles];
  for (const one of wave.filter(({ edits = [] }) => edits.length > 0)) {
    const earlier = nodes.get(one.host);
    // The check also answers for what an earlier run has done to the node.
    const isAtRisk = earlier !== undefined || mayCausePressure(one);
    const watchS = isAtRisk && !gate.watchedRoles.some((role) => role === one.check?.role) ? gate.watchS : 0;
    const node = begunNode(earlier, one, state, { watchS, isReverted: isOnlyReverted(gate, one) });
    nodes.set(one.host, node);
    // A node that an earlier run has changed gets other edits than the rest, so it cannot stand for them.
    if (earlier === undefined && isAtRisk && node.check !== undefined && one.check !== undefined)
      watchedRoles.push(one.check.role);
  }
  return {
    ...gate,
    baseline,
    addons: gate.addons ?? addonBaseline(baseline, state),
    watchedRoles,
    isPassed: false,
    rollout: {
      ...before,
      command: gate.losses.length > 0 || gate.pressured.length > 0 ? before.command : gate.command,
      changed: [...new Set([...before.changed, ...wave.map(({ host }) => host)])],
      upgrade: upgrade ?? before.upgrade,
      baseline: mergedBaseline(baseline, gate.losses),
      disrupted: onWave.map(({ uid }) => uid),
      // A replica that a drain moves cannot become available during a cut.
      ignored: gate.cutsPodTraffic ? state.workloads.map(({ uid }) => uid) : ignored,
      cutsPodTraffic:
        (gate.cutsPodTraffic && (before.cutsPodTraffic ?? gate.losses.length === 0)) || undefined,
      goesBack: isBack,
      nodes: [...nodes.values()],
      edits: before.edits && [...new Set([...before.edits, ...edits])],
    },
  };
}

/** The nodes of a batch are cordoned together, so that no pod moves to one that is drained next. */
export function nodesToCordon(wave: readonly Disruption[], { nodes }: WorkloadState): readonly string[] {
  const drained = wave.filter(
    ({ node, drains }) => drains === 'yes' && nodes.get(node)?.cordonedBy === undefined,
  );
  // A node is drained only while another one accepts pods.
  const hasRoom = [...nodes.values()].some(
    ({ name, isReady, cordonedBy }) =>
      isReady && cordonedBy === undefined && !wave.some(({ node }) => node === name),
  );
  return drained.length > 1 && hasRoom ? drained.map(({ node }) => node) : [];
}

/** After the last wait of a run, the record stays only for what the next run must know. */
export function finished(gate: GateState): GateState {
  const { rollout, losses, pressured } = gate;
  const isUnproven = changedNodes(gate).some(
    ({ check }) => check !== undefined && check.status !== 'aborted',
  );
  const isOpen =
    losses.length > 0 ||
    pressured.length > 0 ||
    rollout?.damage !== undefined ||
    (isUnproven && !gate.acceptsLosses);
  return { ...gate, rollout: rollout && isOpen ? { ...rollout, baseline: [...losses] } : undefined };
}
