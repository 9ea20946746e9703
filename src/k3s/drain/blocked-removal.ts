import { globMatcher } from '../../core/glob.ts';
import { count, nameList } from '../../core/wording.ts';
import { type ApiFact, askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import { firstServerOf } from '../node/cluster-nodes.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { type EvictionObstacle, removalBlocked } from '../workloads/error-codes.ts';
import { dryRunFact, evictionObstacles, type Obstacle, podGroups } from '../workloads/evictions.ts';
import { workloadsFact } from '../workloads/facts/workloads.ts';
import { afterMoves, type Removal } from '../workloads/forecast.ts';
import type { Budget, Pod, Workload, WorkloadState } from '../workloads/workload-state.ts';

/** Finds, before any change, the evictions that would keep a node from leaving the cluster however long fleet waited. */

export interface Drains extends Omit<Removal, 'drains'> {
  /** Those of the leaving nodes whose pods are evicted. */
  readonly drained: readonly string[];
  /** Those of the drained nodes where no pod gets its replacement first. */
  readonly withoutSurge?: readonly string[];
}

/** Empty if the workloads cannot be listed, which the drain reports. */
export function removalObstacles(view: K3sNodeView, drains: Drains): ApiFact<readonly EvictionObstacle[]> {
  return {
    key: `kubernetes:removal-obstacles:${drains.drained.join(' ')}`,
    read: async (api, onHost) => {
      // With the exempt workloads, because their budgets and standbys count all the same.
      const reading = await workloadsFact([], false).read(api, onHost);
      if ('unavailable' in reading) return [];
      const state = duringDrains(reading, view, drains);
      const groups = podGroups(state, drains.drained);
      const refusals = await Promise.all(groups.map((group) => dryRunFact(group).read(api, onHost)));
      return evictionObstacles(state, groups, refusals).flatMap((one) => ifLasting(one, state) ?? []);
    },
    unavailable: () => [],
    volatile: true,
  };
}

/** Refuses a task if these drains cannot end. @param next its other checks, which run unless it is refused */
export function unlessBlocked(
  view: K3sNodeView,
  server: string,
  drains: Drains,
  next: readonly ImpactCheck[],
): readonly ImpactCheck[] {
  if (drains.drained.length === 0) return next;
  return [
    impactCheck({ found: askEach([server], removalObstacles(view, drains)) }, ({ found }) => {
      const obstacles = found.get(server) ?? [];
      return obstacles.length === 0 ? { next } : { refusals: [removalBlocked({ obstacles })] };
    }),
  ];
}

function duringDrains(
  reading: WorkloadState,
  view: K3sNodeView,
  { leaving, moves, withoutSurge = [] }: Drains,
): WorkloadState {
  const { workloadGate, workloadSurge, workloadExempt } = firstServerOf(view).settings;
  const exempt = workloadExempt.map(globMatcher);
  const maySurge = ({ name, pods }: Workload): boolean =>
    workloadGate &&
    workloadSurge &&
    !exempt.some((matches) => matches(name)) &&
    !pods.some(({ node }) => withoutSurge.includes(node));
  const { workloads, budgets, nodes } = afterMoves(reading, moves);
  return {
    budgets,
    workloads: workloads.map((one) => (maySurge(one) ? one : { ...one, allowsSurge: false })),
    // A leaving node is no place for a replacement.
    nodes: new Map(
      [...nodes].map(([name, node]) => [
        name,
        leaving.includes(name) ? { ...node, cordonedBy: 'user' } : node,
      ]),
    ),
  };
}

function ifLasting(obstacle: Obstacle, state: WorkloadState): EvictionObstacle | undefined {
  if (obstacle.isPermanent) return obstacle;
  const budget = state.budgets.find(({ name }) => name === obstacle.budgets[0]);
  if (budget === undefined || obstacle.cause === 'tied') return undefined;
  const covered = new Set(budget.pods.map(({ uid }) => uid));
  const owners = state.workloads.filter(({ pods }) => pods.some(({ uid }) => covered.has(uid)));
  // The budget of a primary covers only that pod, and follows a switchover. Some operators run their pods in a StatefulSet.
  const isStandby = ({ uid, isAvailable, node }: Pod): boolean =>
    !covered.has(uid) && isAvailable && budget.pods.some((pod) => pod.node !== node);
  if (owners.some(({ hasStandby, pods }) => hasStandby === true || pods.some(isStandby))) return undefined;
  const most = mostPods(budget, owners);
  if (most > budget.desiredHealthy) return undefined;
  const stuck = budget.pods.filter(({ node }) => obstacle.nodes.includes(node)).map(({ name }) => name);
  return {
    ...obstacle,
    cause: 'tight',
    reason: `it covers ${count(most, 'pod')} and requires ${budget.desiredHealthy} healthy, so it never allows the eviction of ${nameList(stuck)}`,
  };
}

/** When its workloads have all their replicas. `expectedPods` may include pods that have ended. */
function mostPods(budget: Budget, owners: readonly Workload[]): number {
  const staying = ({ pods }: Pick<Workload, 'pods'>): number =>
    pods.filter(({ isTerminating }) => !isTerminating).length;
  return owners.reduce((sum, one) => sum + Math.max(0, one.desired - staying(one)), staying(budget));
}
