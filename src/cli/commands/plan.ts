import { savePlan } from '../../gitops/saved-plan/one-cluster.ts';
import { planChanges } from '../../k3s/up/up.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit, exitCodeOfRun } from '../exit-codes.ts';
import { listSteps, wantsListing } from '../list-instead.ts';
import { refuseSingleClusterFlags, withAllClusters } from '../one-or-all.ts';
import { runChange } from '../operate.ts';
import { runOptions } from '../options.ts';
import { optionsOf } from '../saved-plan-flags.ts';

/** Shows what `up` would change. */
export const plan: RunCommand = (invocation) => {
  const path = invocation.flags.text('out');
  if (wantsListing(invocation)) return listSteps(invocation, 'plan');
  return path === undefined ? runChange(invocation, { operation: planChanges }) : save(invocation, path);
};

async function save(invocation: Invocation, path: string): Promise<ExitCode> {
  const stored = { path, stored: await optionsOf(invocation) };
  const code = invocation.settings.all
    ? await withAllClusters(invocation, async (all) => {
        refuseSingleClusterFlags(invocation);
        const { savePlans } = await import('../../gitops/saved-plan/several-clusters.ts');
        return exitCodeOfRun(
          await savePlans(all.order(), { ...runOptions(invocation), ...stored }, all.context),
        );
      })
    : await runChange(invocation, {
        operation: (loaded, options, context) => savePlan(loaded, { ...options, ...stored }, context),
      });
  if (code !== exit.interrupted)
    invocation.console.note(`Saved ${path}. To apply exactly this plan: fleet up ${path}`);
  return code;
}
