import type { ErrorCode } from '../core/declare-error.ts';
import { commitOf } from '../queue/commit.ts';
import { withWorkers } from '../queue/hand-out.ts';
import { type AllClusters, loadAll } from './all-clusters.ts';
import type { Invocation } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { handOutOptions } from './queue-flags.ts';

/** Errors of values that only the workers may have: files that templates read, and vault passwords. */
const leftToWorkers: readonly ErrorCode[] = ['TEMPLATE_FAILED', 'VAULT_PASSWORD_MISSING'];

/** Runs a command on the clusters that `--all` selects, through the workers of `--queue`. */
export async function withQueuedClusters(
  invocation: Invocation,
  use: (all: AllClusters) => Promise<ExitCode>,
): Promise<ExitCode> {
  const options = handOutOptions(invocation);
  const all = await loadAll(invocation, leftToWorkers);
  return withWorkers(all.set, { ...options, commit: await commitOf(all.set) }, all.context, (workers) => {
    all.context = { ...all.context, workers };
    return use(all);
  });
}
