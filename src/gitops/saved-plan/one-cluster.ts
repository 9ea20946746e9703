import { FleetError } from '../../core/errors.ts';
import { type Digests, newSalt } from '../../core/secrets/keyed-digest.ts';
import { oneLine } from '../../core/wording.ts';
import { decisionsOf } from '../../engine/approval/decisions.ts';
import type { StampedEvent } from '../../engine/event.ts';
import type { ClusterRun } from '../../k3s/operation/cluster-run.ts';
import { note, type OperationContext } from '../../k3s/operation/context.ts';
import type { LoadedCluster } from '../../k3s/operation/loaded-cluster.ts';
import { planRun, type RunOutcome, verifyAndApply } from '../../k3s/operation/run.ts';
import { prepareUp, type UpOptions } from '../../k3s/up/up.ts';
import { applyUntilUsable, type UpOutcome } from '../../k3s/up/usable-cluster.ts';
import { ClusterDigests } from '../cluster-digests.ts';
import { differencesFrom } from './compare.ts';
import { planNotSaved, planStale } from './error-codes.ts';
import { type PlannedCluster, type PlanOptions, planCommand, type SavedPlan, writePlan } from './format.ts';
import { digestsOfVariables } from './variable-digests.ts';

export interface PlanFile {
  readonly plan: SavedPlan;
  readonly path: string;
}

export interface SavePlanOptions extends UpOptions {
  readonly path: string;
  /** Stored in the file, so that the plan can be made again. */
  readonly stored: PlanOptions;
}

export interface ApplyPlanOptions extends UpOptions {
  readonly saved: PlannedCluster;
  readonly salt: string;
  /** For messages. A worker has no file. */
  readonly file?: PlanFile;
}

/** Plans `up` and saves the plan. @throws FleetError PLAN_NOT_SAVED if a host failed */
export async function savePlan(
  loaded: LoadedCluster,
  options: SavePlanOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const salt = newSalt();
  const { outcome, name, planned } = await planWithDigests(loaded, { ...options, salt }, context);
  if (outcome.status === 'interrupted') return outcome;
  if (planned === undefined) throw new FleetError(planNotSaved({ path: options.path }));
  await writePlan(options.path, { options: options.stored, salt, clusters: [{ name, ...planned }] });
  return outcome;
}

/** @returns `planned` only if the plan is complete */
export async function planWithDigests(
  loaded: LoadedCluster,
  options: UpOptions & { readonly salt: string },
  context: OperationContext,
): Promise<{ readonly outcome: RunOutcome; readonly name: string; readonly planned?: PlannedCluster }> {
  const run = await prepareUp(loaded, 'plan', options, context);
  const digests = new ClusterDigests(options.salt, run);
  const outcome = await planRun({ ...run, digests }, context);
  const isComplete = outcome.status === 'unchanged' || outcome.status === 'would-change';
  return {
    outcome,
    name: run.clusterName,
    planned: isComplete ? plannedCluster(run, digests, outcome.plan) : undefined,
  };
}

/** @param saved the plan that this one is compared with */
export function plannedCluster(
  run: ClusterRun,
  digests: Digests,
  events: readonly StampedEvent[],
  saved?: PlannedCluster,
): PlannedCluster {
  const hasUndecided = decisionsOf(saved?.events ?? events).some(({ digest }) => digest === undefined);
  return {
    tokenDigest: digests.mask === undefined ? digests.of('', []) : '',
    events,
    ...(hasUndecided ? { variableDigests: digestsOfVariables(run, digests) } : {}),
  };
}

/** The digests that a saved plan can be compared with. The servers' token counts only if it did when the plan was saved. */
export function digestsLike({ tokenDigest }: PlannedCluster, salt: string, run: ClusterRun): Digests {
  if (tokenDigest === '') return new ClusterDigests(salt, { ...run, serverToken: () => undefined });
  const digests = new ClusterDigests(salt, run);
  return tokenDigest === digests.ofInventory.of('', []) ? digests.ofInventory : digests;
}

/** Plans again, and applies the plan if it does the same as the saved one. @throws FleetError PLAN_STALE */
export async function applySavedPlan(
  loaded: LoadedCluster,
  options: ApplyPlanOptions,
  context: OperationContext,
): Promise<UpOutcome> {
  const { saved, salt, file } = options;
  const run = await prepareUp(loaded, 'up', options, context);
  const digests = digestsLike(saved, salt, run);
  const verify = (events: readonly StampedEvent[]): void => {
    const differences = differencesFrom(saved, plannedCluster(run, digests, events, saved));
    if (differences.length > 0) throw stale(differences, file);
    const held = events.find((event) => event.kind === 'warning' && event.code === 'OUTSIDE_WINDOW');
    // Otherwise hosts would be prepared now, and the plan would be stale when the window opens.
    if (held?.kind === 'warning' && !options.dryRun) throw new FleetError({ ...held, blame: 'run' });
    note(
      context,
      `The saved plan${file ? ` ${oneLine(file.path)}` : ''} still matches the cluster and the inventory.`,
    );
  };
  return applyUntilUsable(run, options, context, (one) =>
    verifyAndApply({ ...one, digests }, verify, options, context),
  );
}

export function stale(differences: readonly string[], file: PlanFile | undefined): FleetError {
  return new FleetError(planStale({ differences, planCommand: file && planCommand(file.plan, file.path) }));
}
