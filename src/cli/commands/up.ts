import { readPlan } from '../../gitops/saved-plan/format.ts';
import { siteRun, upAsSaved } from '../../gitops/saved-plan/one-cluster.ts';
import { driveAsking } from '../../k3s/operation/run.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { listInstead } from '../list-instead.ts';
import { asPlanned } from '../saved-plan-flags.ts';

/** Brings the cluster to the state that the inventory describes, or does what a saved plan says. */
export const up: RunCommand = async (invocation) => {
  const [file] = invocation.arguments;
  if (file !== undefined) return upSaved(invocation, file);
  const wanted = await siteRun(invocation, 'up');
  if (listInstead(invocation, wanted.plays)) return exit.ok;
  return driveAsking(invocation, wanted);
};

async function upSaved(invocation: Invocation, path: string): Promise<ExitCode> {
  const plan = await readPlan(path);
  const planned = await asPlanned(invocation, plan);
  const [only] = plan.clusters;
  if (plan.rollout === undefined && only !== undefined) return upAsSaved(planned, only, { plan, path });
  const { overClusters } = await import('../all-clusters.ts');
  return overClusters(planned, { name: 'up', groups: ['run', 'waves'] }, up, { plan, path });
}
