import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { type PlaybookOptions, preparePlaybook } from '../operation/playbook-run.ts';
import { applyRun, type RunOutcome } from '../operation/run.ts';

/** Runs a playbook of the user. Like ansible-playbook, it needs no approval. */
export async function runPlaybook(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly path: string },
  context: OperationContext,
): Promise<RunOutcome> {
  const run = await preparePlaybook(
    loaded,
    { command: 'play', path: options.path, mayConnect: true },
    options,
    context,
  );
  return applyRun(run, options, context);
}
