import type { Activity } from '../history/operation-table.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { type HostQueries, withHostQueries } from '../operation/query-hosts.ts';
import { applyRun, type RunOutcome } from '../operation/run.ts';
import type { TokenKeys } from '../snapshots/sealed-token.ts';
import type { RestorePlan, RestoreRequest } from './restore-plan.ts';

export interface BackupRestoreOptions extends PlaybookOptions, TokenKeys, RestoreRequest {
  /** The user has named a key, so a backup that it cannot open is an error, even if no file is needed. */
  readonly requiresKey: boolean;
}

/** What the stages of a restore share. */
export interface Restoring {
  readonly loaded: LoadedCluster;
  readonly plan: RestorePlan;
  readonly options: BackupRestoreOptions;
  readonly context: OperationContext;
}

/** With new connections, because the stages before have changed the hosts. */
export function querying<Result>(
  loaded: LoadedCluster,
  context: OperationContext,
  use: (query: HostQueries) => Promise<Result>,
): Promise<Result> {
  return withHostQueries(loaded, context, { asRoot: true }, use);
}

export function limitedTo(loaded: LoadedCluster, hosts: readonly string[]): LoadedCluster {
  if (loaded.cluster().nodes.every(({ name }) => hosts.includes(name))) return loaded;
  return {
    ...loaded,
    options: { ...loaded.options, limit: hosts.join(',') },
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter(({ name }) => hosts.includes(name)),
  };
}

/** An outage waits neither for git nor for a maintenance window. */
export async function apply(
  { options: { forks }, context }: Restoring,
  loaded: LoadedCluster,
  playbook: { readonly playbook: string; readonly activity: Activity; readonly inputs: OperationInputs },
  skipTags?: readonly string[],
): Promise<RunOutcome> {
  const options = { forks, skipTags, tolerateDown: true, now: true, allowOlderCommit: true };
  const run = await prepareClusterRun(loaded, { ...playbook, command: 'backup restore' }, options, context);
  return applyRun(run, {}, context);
}
