import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { type PlaybookOptions, preparePlaybook } from '../operation/playbook-run.ts';
import { appliesInventory, recordedRun } from '../operation/recorded-run.ts';
import { applyRun, type RunOutcome } from '../operation/run.ts';

/** Runs a playbook of the user. Like ansible-playbook, it needs no approval. */
export async function runPlaybook(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly path: string },
  context: OperationContext,
): Promise<RunOutcome> {
  const playbook = { command: 'play', path: options.path, mayConnect: true };
  const run = { ...(await preparePlaybook(loaded, playbook, options, context)), mayDeleteData: true };
  // Only a rolling play, as in a copy of site.yml, ties a playbook to one cluster.
  const isRecorded = run.waves !== undefined && appliesInventory(run);
  return applyRun(
    isRecorded ? recordedRun(run, loaded, { path: options.path }, options, context) : run,
    options,
    context,
  );
}
