import {
  changeClusters,
  completedByWorkers,
  type RolloutStatus,
  resume,
} from '../../clusters/change-clusters.ts';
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
import { newSalt } from '../../core/secrets/keyed-digest.ts';
import { Redactor } from '../../core/secrets/secret.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { UpOptions } from '../../k3s/up/up.ts';
import { whatIsCompared } from './compare.ts';
import { planNotSaved, planStaleForSomeClusters } from './error-codes.ts';
import type { PlannedCluster, Rollout, SavedPlan } from './format.ts';
import { planCommand, writePlan } from './format.ts';
import {
  type ApplyPlanOptions,
  applySavedPlan,
  type PlanFile,
  planWithDigests,
  type SavePlanOptions,
  stale,
} from './one-cluster.ts';

/** Plans one of several clusters. Its report is absent if the plan is incomplete. */
export function planToSave(options: UpOptions & { readonly salt: string }): MemberOperation<PlannedCluster> {
  return async ({ inventory }, context) => {
    const { outcome, planned } = await planWithDigests(
      await loadCluster(inventory, context),
      options,
      context,
    );
    return { status: outcome.status, report: planned };
  };
}

/** Applies the saved plan of one of several clusters. */
export function applyPlanned(options: ApplyPlanOptions): MemberOperation {
  return async ({ inventory, approval }, context) =>
    applySavedPlan(await loadCluster(inventory, context), { ...options, ...approval }, context);
}

/** Plans all clusters, and saves the plans with their order. @throws FleetError PLAN_NOT_SAVED if a cluster failed */
export async function savePlans(
  order: ClusterOrder,
  options: SavePlanOptions,
  context: ClustersContext,
): Promise<RolloutStatus> {
  const salt = newSalt();
  const pass = { ...order, kind: 'plan', request: () => ({ salt }) } as const;
  const results = await inspectClusters(pass, planToSave({ ...options, salt }), context);
  const plans = new Map(results.flatMap(({ row, report }) => (report ? [[row.name, report] as const] : [])));
  const failed = membersOf(order).flatMap(({ name }) => (plans.has(name) ? [] : oneLine(name)));
  if (failed.length > 0) throw new FleetError(planNotSaved({ path: options.path, failedClusters: failed }));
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
  if (gone.length > 0) throw stale([`inventory no longer exists: ${nameList(gone)}`], { plan, path });
  return all.filter((member) => found.includes(member));
}

/** Verifies the saved plans of all clusters before it changes the first, and each again when its turn comes. @throws FleetError PLAN_STALE */
export async function applySavedPlans(
  set: ClusterSet,
  options: UpOptions & PlanFile,
  context: ClustersContext,
): Promise<RolloutStatus> {
  const { plan, path } = options;
  const ordered = orderClusters({ ...set, chosen: plannedMembers(set.all, options) });
  const differences = orderDifferences(plan.rollout, rolloutOf(ordered));
  if (differences.length > 0) throw stale(differences, options);
  const clusters = new Map(plan.clusters.map((cluster) => [cluster.name, cluster]));
  const savedOf = ({ name }: Member): PlannedCluster => {
    const saved = clusters.get(name);
    if (saved === undefined) throw new Error(`${name} is not in the plan`);
    return saved;
  };
  const { salt } = plan;
  const operation: MemberOperation = (target, memberContext) =>
    applyPlanned({ ...options, salt, file: options, saved: savedOf(target.member) })(target, memberContext);
  const order: ClusterOrder = {
    ...ordered,
    request: (member) => ({ operation: 'up', salt, saved: whatIsCompared(savedOf(member)) }),
  };
  // Clusters that an earlier run of this plan has completed would count as stale.
  const record = new DoneRecord('up', salt);
  if (options.dryRun) await record.read();
  else if (await resume(order, record, context)) return completedByWorkers(order, record, context);
  const pending = filterOrder(order, (member) => record.doneAt(member) === undefined);
  const results = await inspectClusters({ ...pending, command: 'plan', kind: 'plan' }, operation, context);
  if (results.some(({ thrown }) => thrown.some(({ code }) => code === 'PLAN_STALE')))
    throw new FleetError(planStaleForSomeClusters({ planCommand: planCommand(plan, path) }));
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
