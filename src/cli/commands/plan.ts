import { savePlan, siteRun } from '../../gitops/saved-plan/one-cluster.ts';
import { drivePlan } from '../../k3s/operation/run.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { listInstead } from '../list-instead.ts';

/** Shows what `up` would change. */
export const plan: RunCommand = async (invocation) => {
  const wanted = await siteRun(invocation, 'plan');
  if (listInstead(invocation, wanted.plays)) return exit.ok;
  const file = invocation.flags.text('out');
  return file === undefined ? drivePlan(invocation, wanted) : savePlan(invocation, wanted, file);
};
