import { readPlan } from '../../gitops/saved-plan/format.ts';
import { applySavedPlan } from '../../gitops/saved-plan/one-cluster.ts';
import { applyCluster } from '../../k3s/up/up.ts';
import { changeWatchOf } from '../change-watch.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exitCodeOfRun } from '../exit-codes.ts';
import { listSteps, wantsListing } from '../list-instead.ts';
import { withAllClusters } from '../one-or-all.ts';
import { runChange } from '../operate.ts';
import { runOptions } from '../options.ts';
import { plannedInvocation } from '../saved-plan-flags.ts';
import { showCluster } from '../show-cluster.ts';

/** Brings the cluster to the state that the inventory describes, or applies a saved plan. */
export const up: RunCommand = (invocation) => {
  const [path] = invocation.arguments;
  if (path !== undefined) return upSaved(invocation, path);
  return wantsListing(invocation)
    ? listSteps(invocation, 'up')
    : runChange(invocation, { operation: applyCluster, onSuccess: showCluster(invocation) });
};

async function upSaved(typed: Invocation, path: string): Promise<ExitCode> {
  const plan = await readPlan(path);
  const invocation = await plannedInvocation(typed, plan);
  const [saved] = plan.clusters;
  if (plan.rollout === undefined && saved !== undefined)
    return runChange(invocation, {
      operation: (loaded, options, context) =>
        applySavedPlan(loaded, { ...options, salt: plan.salt, file: { plan, path }, saved }, context),
      onSuccess: showCluster(invocation),
    });
  const { applySavedPlans } = await import('../../gitops/saved-plan/several-clusters.ts');
  // The plan names its clusters.
  const unfiltered = { ...invocation, settings: { ...invocation.settings, cluster: undefined } };
  return withAllClusters(unfiltered, async (all) => {
    changeWatchOf(invocation.console).begin(invocation);
    return exitCodeOfRun(
      await applySavedPlans(all.set, { ...runOptions(invocation), plan, path }, all.context),
    );
  });
}
