import { changeClusters, type RolloutStatus } from '../../clusters/change-clusters.ts';
import type { ClustersContext } from '../../clusters/context.ts';
import { overallStatus } from '../../clusters/context.ts';
import { inspectClusters } from '../../clusters/inspect-clusters.ts';
import {
  type ClusterOrder,
  type ClusterSet,
  filterOrder,
  membersOf,
  orderClusters,
} from '../../clusters/load-clusters.ts';
import type { Member } from '../../clusters/member.ts';
import { DoneRecord } from '../../clusters/record.ts';
import type { MemberOperation } from '../../clusters/run-on-member.ts';
import { FleetError } from '../../core/errors.ts';
import { newSalt } from '../../core/keyed-digest.ts';
import { Redactor } from '../../core/secret.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { UpOptions } from '../../k3s/up/up.ts';
import type { PlannedCluster, Rollout, SavedPlan } from './format.ts';
import { planCommand, writePlan } from './format.ts';
import {
  applySavedPlan,
  notSaved,
  type PlanFile,
  planWithDigests,
  type SavePlanOptions,
  stale,
} from './one-cluster.ts';

/** Plans all clusters, and saves the plans with their order. @throws FleetError PLAN_NOT_SAVED if a cluster failed */
export async function savePlans(
  order: ClusterOrder,
  options: SavePlanOptions,
  context: ClustersContext,
): Promise<RolloutStatus> {
  const salt = newSalt();
  const plans = new Map<string, PlannedCluster>();
  const results = await inspectClusters(
    { ...order, kind: 'plan' },
    async ({ member, inventory }, memberContext) => {
      const { outcome, planned } = await planWithDigests(
        await loadCluster(inventory, memberContext),
        { ...options, salt },
        memberContext,
      );
      if (planned !== undefined) plans.set(member.name, planned);
      return outcome;
    },
    context,
  );
  const failed = membersOf(order).flatMap(({ name }) => (plans.has(name) ? [] : oneLine(name)));
  if (failed.length > 0) throw notSaved(options.path, `there are errors in ${nameList(failed)}`);
  await writePlan(options.path, {
    options: options.stored,
    salt,
    rollout: rolloutOf(order),
    clusters: [...plans].map(([name, one]) => ({ name, ...one })),
  });
  return overallStatus(results);
}

function rolloutOf({ batches, waves: { atOnce, stopAfter, waves } }: ClusterOrder): Rollout {
  return {
    atOnce,
    ...(stopAfter === undefined ? {} : { stopAfter }),
    waves: waves.length,
    batches: batches.map(({ clusters, ...batch }) => ({
      ...batch,
      clusters: clusters.map(({ name, labels, inventory, cluster }) => ({
        name,
        labels,
        inventory,
        ...(cluster === undefined ? {} : { cluster }),
      })),
    })),
  };
}

/** Selects only the clusters of the plan. @throws FleetError PLAN_STALE if one no longer exists */
function plannedMembers(all: readonly Member[], { plan, path }: PlanFile): readonly Member[] {
  const planned = plan.rollout?.batches.flatMap(({ clusters }) => clusters) ?? [];
  const found = planned.map(
    // An unreadable inventory has errors to report, and is not gone.
    ({ name, inventory }) =>
      all.find((member) => member.name === name) ??
      all.find((member) => member.isUnread === true && member.inventory === inventory),
  );
  const gone = planned.filter((_, index) => found[index] === undefined).map(({ name }) => oneLine(name));
  if (gone.length > 0) throw stale([`inventory no longer exists: ${nameList(gone)}`], plan, path);
  return all.filter((member) => found.includes(member));
}

/** Verifies the saved plans of all clusters before it changes the first, and each again when its turn comes. @throws FleetError PLAN_STALE */
export async function applySavedPlans(
  set: ClusterSet,
  options: UpOptions & PlanFile,
  context: ClustersContext,
): Promise<RolloutStatus> {
  const { plan, path } = options;
  const order = orderClusters({ ...set, chosen: plannedMembers(set.all, options) });
  const differences = orderDifferences(plan.rollout, rolloutOf(order));
  if (differences.length > 0) throw stale(differences, plan, path);
  const clusters = new Map(plan.clusters.map((cluster) => [cluster.name, cluster]));
  const operation: MemberOperation = async ({ member: { name }, inventory, approval }, memberContext) => {
    const saved = clusters.get(name);
    if (saved === undefined) throw new Error(`${name} is not in the plan`);
    return applySavedPlan(
      await loadCluster(inventory, memberContext),
      { ...options, ...approval, saved },
      memberContext,
    );
  };
  // Clusters that an earlier run of this plan has completed would count as stale.
  const record = new DoneRecord('up', plan.salt);
  await record.read();
  const pending = filterOrder(order, (member) => record.doneAt(member) === undefined);
  const results = await inspectClusters({ ...pending, command: 'plan', kind: 'plan' }, operation, context);
  if (results.some(({ thrown }) => thrown.some(({ code }) => code === 'PLAN_STALE')))
    throw new FleetError({
      code: 'PLAN_STALE',
      message: 'the saved plan is stale for some clusters, and no cluster was changed',
      fix: `Revert the differences and run it again, or save a new plan and have it approved: ${planCommand(plan, path)}`,
    });
  const status = overallStatus(results);
  if (status !== 'would-change' || options.dryRun) return status;
  return changeClusters(order, operation, { record, approved: true }, context);
}

function orderDifferences(saved: Rollout | undefined, now: Rollout): readonly string[] {
  const orderIn = (rollout: Rollout | undefined): string =>
    (rollout?.batches ?? [])
      .map(({ clusters }) => clusters.map(({ name }) => name).join(', '))
      .join('; then ');
  const rulesIn = (rollout: Rollout | undefined): string =>
    JSON.stringify([
      rollout?.atOnce,
      rollout?.stopAfter,
      rollout?.batches.map(({ pause, stopAfter }) => [pause?.asks, pause?.durationMs, stopAfter]),
    ]);
  if (orderIn(saved) !== orderIn(now))
    return [oneLine(`different cluster order: ${orderIn(now)}, not ${orderIn(saved)}`)];
  return rulesIn(saved) === rulesIn(now) ? [] : ['pauses or limits in the waves file have changed'];
}

/** Reports the saved plans as if they were being made. */
export async function replayPlans(
  plan: SavedPlan,
  rollout: Rollout,
  context: ClustersContext,
): Promise<void> {
  const { atOnce, stopAfter, waves, batches } = rollout;
  const events = new Map(plan.clusters.map((cluster) => [cluster.name, cluster.events]));
  const pass = {
    kind: 'plan' as const,
    command: 'plan',
    inventory: { sources: [], redactor: new Redactor() },
    // Only the number of waves is shown.
    waves: { atOnce, stopAfter, waves: Array.from({ length: waves }, () => ({ clusters: 'all' })) },
    batches: batches.map(({ clusters, pause, ...batch }) => ({
      ...batch,
      ...(pause === undefined ? {} : { pause: { durationMs: undefined, ...pause } }),
      clusters: clusters.map((one) => ({
        ...one,
        otherNames: [],
        where: { file: one.inventory },
        errors: [],
      })),
    })),
  };
  const replay: MemberOperation = async ({ member }, { emit }) => {
    const saved = events.get(member.name) ?? [];
    for (const event of saved) emit(event);
    const end = saved.findLast((event) => event.kind === 'run-finished');
    return { status: end?.status === 'unchanged' ? 'unchanged' : 'would-change' };
  };
  await inspectClusters(pass, replay, context);
}
