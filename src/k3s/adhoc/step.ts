import type { AnyStep } from '../../engine/step.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { applyRun, type RunOutcome } from '../operation/run.ts';
import { prepareStep } from '../operation/single-step.ts';

/** Runs one step on the hosts of a pattern. It needs no approval. */
export async function runStep(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly step: AnyStep; readonly args: unknown; readonly pattern?: string },
  context: OperationContext,
): Promise<RunOutcome> {
  const { step, args } = options;
  const defaults = loaded.options.playDefaults;
  const become = options.become ?? (defaults?.become ? { enabled: true } : undefined);
  const task = {
    command: 'run',
    step,
    args,
    hosts: loaded.hostsOf(options.pattern),
    become,
    becomeUser: defaults?.becomeUser,
  };
  return applyRun(
    { ...(await prepareStep(loaded, task, options, context)), mayDeleteData: true },
    options,
    context,
  );
}
