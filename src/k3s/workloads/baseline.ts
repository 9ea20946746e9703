import type { Expectation } from './facts/rollout-record.ts';
import { availablePods, availableReplicas, type Workload, type WorkloadState } from './workload-state.ts';

/** The rule of the workload gate: a workload has at least the lower of its baseline and the replicas that it desires now. */

export type Baseline = readonly Expectation[];

/** A workload that is less available than its baseline. */
export interface Shortfall {
  readonly workload: Workload;
  readonly expectation: Expectation;
  readonly available: number;
  readonly required: number;
  /** The nodes that had its pods and are under pressure: `a has MemoryPressure`. */
  readonly pressure: readonly string[];
}

/** Nodes whose pods are not expected back, besides those that a user has cordoned or deleted. */
type Excused = ReadonlySet<string>;

const packaged = /^kube-system\/(?:coredns|traefik|metrics-server|local-path-provisioner|svclb-.*)$/;

export function shortfalls(
  baseline: Baseline,
  state: WorkloadState,
  excused: Excused = new Set(),
): readonly Shortfall[] {
  const expected = byUid(baseline);
  return state.workloads.flatMap((workload) => {
    const expectation = expected.get(workload.uid);
    if (expectation === undefined) return [];
    const available = availableReplicas(workload);
    const required = requiredReplicas(expectation, workload, state, excused);
    if (available >= required) return [];
    const pressure = [...new Set(expectation.nodes)].flatMap(
      (node) => state.nodes.get(node)?.health.pressure.map((type) => `${node} has ${type}`) ?? [],
    );
    return { workload, expectation, available, required, pressure };
  });
}

/**
 * The baseline for the next wave. It includes the workloads and replicas that are new since `earlier`, and never asks for less than
 * `earlier` does.
 */
export function baselineOf(
  state: WorkloadState,
  earlier: Baseline = [],
  excused: Excused = new Set(),
): Baseline {
  const expected = byUid(earlier);
  return state.workloads.flatMap((workload): Baseline => {
    const { uid, revision, desired } = workload;
    const steady = availablePods(workload).filter(({ isCrashLooping }) => !isCrashLooping);
    const available = Math.min(desired, availableReplicas({ ...workload, pods: steady }));
    const before = expected.get(uid);
    if (before !== undefined && available < requiredReplicas(before, workload, state, excused))
      return [before];
    // A volume with an excused replica still needs the others back after each wave.
    if (before !== undefined && workload.degraded !== undefined) return [before];
    if (available === 0) return [];
    const nodes = steady.map(({ node }) => node);
    return [{ uid, revision, available, nodes }];
  });
}

/**
 * The part of a baseline for k3s' own add-ons. An upgraded server rolls them out, so a new revision is no excuse at the end of the run.
 * Until then it is one: without a registry, an old node may lack their new images.
 */
export function addonBaseline(baseline: Baseline, { workloads }: WorkloadState): Baseline {
  const addons = new Set(workloads.filter(({ name }) => packaged.test(name)).map(({ uid }) => uid));
  return baseline.filter(({ uid }) => addons.has(uid)).map(atAnyRevision);
}

export function atAnyRevision(expectation: Expectation): Expectation {
  return { ...expectation, revision: undefined };
}

/** @param stricter replaces the expectations of the same workloads */
export function mergedBaseline(baseline: Baseline, stricter: Baseline): Expectation[] {
  return [...byUid([...baseline, ...stricter]).values()];
}

function requiredReplicas(
  expectation: Expectation,
  workload: Workload,
  state: WorkloadState,
  excused: Excused,
): number {
  // Somebody else is rolling it out.
  if (expectation.revision !== undefined && expectation.revision !== workload.revision) return 0;
  return Math.min(
    expectation.available,
    workload.desired - strandedReplicas(expectation, workload, state, excused),
  );
}

/** The replicas that are missing because of a node which fleet does not bring back. */
function strandedReplicas(
  { nodes: before }: Expectation,
  { kind, desired, pods, degraded }: Workload,
  { nodes }: WorkloadState,
  excused: Excused,
): number {
  const isOff = (node: string): boolean =>
    excused.has(node) || !nodes.has(node) || nodes.get(node)?.cordonedBy === 'user';
  // Longhorn reuses no replica on such a node, and waits ten minutes before it makes another.
  if (degraded !== undefined)
    return Number(degraded.rebuilt === undefined && degraded.nodes.length > 0 && degraded.nodes.every(isOff));
  // A Deployment replaces a terminating pod at once; other controllers wait until it is gone.
  const scheduled = pods.filter(
    ({ node, isTerminating }) => node !== '' && !(isTerminating && kind === 'Deployment'),
  );
  const there = scheduled.filter(({ node }) => isOff(node));
  const evicted = before.filter(isOff).length - there.length;
  const homeless = pods.some(({ isUnschedulable }) => isUnschedulable) ? desired - scheduled.length : 0;
  return there.filter(({ isAvailable }) => !isAvailable).length + Math.max(0, Math.min(evicted, homeless));
}

function byUid(baseline: Baseline): ReadonlyMap<string, Expectation> {
  return new Map(baseline.map((expectation) => [expectation.uid, expectation]));
}
