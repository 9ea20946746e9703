import { oneLine } from '../../core/wording.ts';
import { readPlan } from '../../gitops/saved-plan/format.ts';
import { JsonRenderer } from '../../ui/json.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { showPlan } from '../operate.ts';

/** Prints a saved plan as `plan` printed it. */
export const show: RunCommand = async (invocation) => {
  const { settings, console } = invocation;
  const plan = await readPlan(invocation.arguments[0] ?? '');
  console.note(oneLine(`Saved at ${plan.at} by fleet ${plan.fleet}.`));
  if (plan.rollout !== undefined) {
    const { replayPlans } = await import('../../gitops/saved-plan/several-clusters.ts');
    const { clustersContext } = await import('../clusters-context.ts');
    await replayPlans(plan, plan.rollout, clustersContext(invocation));
    return exit.ok;
  }
  const json = settings.output === 'json' ? new JsonRenderer(console.out) : undefined;
  for (const { events } of plan.clusters) {
    for (const event of events) json?.handle(event);
    await showPlan(invocation, { events, purpose: 'result' });
  }
  return exit.ok;
};
