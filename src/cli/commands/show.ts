import { oneLine } from '../../core/wording.ts';
import { readPlan } from '../../gitops/saved-plan/format.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { replay } from '../saved-plan/replay.ts';

/** Prints a saved plan as `plan` printed it. */
export const show: RunCommand = async (invocation) => {
  const [path = ''] = invocation.arguments;
  const plan = await readPlan(path);
  invocation.console.note(oneLine(`Saved at ${plan.at} by fleet ${plan.fleet}.`));
  if (plan.rollout === undefined) for (const { events } of plan.clusters) await replay(invocation, events);
  else {
    const { showPlans } = await import('../../gitops/saved-plan/several-clusters.ts');
    await showPlans(invocation, plan, plan.rollout);
  }
  return exit.ok;
};
