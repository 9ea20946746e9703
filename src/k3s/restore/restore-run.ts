import type { Fleet } from '../../engine/fleet.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import type { Activity } from '../history/operation-table.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { type ClusterRun, prepareClusterRun, warningOfPodNetwork } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import type { RunOutcome } from '../operation/run.ts';
import { snapshotsOn } from '../snapshots/list.ts';
import { queryServers, type ServerState } from '../snapshots/server-states.ts';
import { phaseHosts } from './rules/phase-hosts.ts';
import type { RestorePlan, RestoreRequest } from './rules/restore-plan.ts';

/** The run that a restore, a recovery and a rollback share, and what it leaves on the servers. */

interface RestoreRun {
  readonly activity: Extract<Activity, 'restore' | 'back' | 'recover' | 'rollback'>;
  readonly request: RestoreRequest;
  readonly mayBeDown?: readonly string[];
  /** See `prepareClusterRun`. */
  readonly inputs?: OperationInputs;
  readonly written?: Fleet;
}

/** @param loaded only the hosts that take part */
export async function prepareRestore(
  loaded: LoadedCluster,
  { activity, request, mayBeDown, inputs, written = loaded.fleet }: RestoreRun,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<ClusterRun> {
  const { servers, agents } = loaded.cluster();
  const plan: RestorePlan = {
    ...request,
    servers: servers.map(({ name }) => name),
    agents: agents.map(({ name }) => name),
  };
  if (request.newToken !== undefined) loaded.options.redactor.add(request.newToken);
  const command = activity === 'restore' || activity === 'back' ? 'snapshot' : activity;
  const run = await prepareClusterRun(
    { ...loaded, extraVars: { ...loaded.extraVars, hosts_to: asData(phaseHosts(plan)) } },
    { command, playbook: 'restore', activity, inputs: { ...inputs, restore_plan: plan }, written },
    options,
    context,
  );
  return warningOfPodNetwork({ ...run, mayBeDown, lockedAtOnce: plan.agents }, options, context);
}

export interface KeptState {
  /** The previous databases, which stay until the user deletes them. */
  readonly keptDatabases: readonly { readonly host: string; readonly path: string }[];
  /** The snapshot of the state before the restore. */
  readonly undoSnapshot: string | undefined;
}

export interface RestoreOutcome extends RunOutcome {
  /** Set after a successful restore. */
  readonly restored?: KeptState & {
    /** Hosts without k3s, which took no part. */
    readonly skippedHosts: readonly string[];
    /** The local file with the token of the snapshot, if the inventory has another one. */
    readonly tokenFile: string | undefined;
  };
}

/** Where the state from before a restore is. @param label the prefix of its snapshot */
export async function keptState(
  loaded: LoadedCluster,
  label: string,
  context: OperationContext,
): Promise<KeptState> {
  // Not cancellable: the caller must learn where the token is.
  const { servers } = await queryServers(loaded, { ...context, signal: new AbortController().signal });
  return {
    keptDatabases: servers.flatMap(({ host, data }) =>
      (data?.keptFolders ?? []).map((path) => ({ host: host.name, path })),
    ),
    undoSnapshot: newestSnapshot(servers, label),
  };
}

export function newestSnapshot(servers: readonly ServerState[], label: string): string | undefined {
  return snapshotsOn(servers).findLast(({ name }) => name.startsWith(`${label}-`))?.name;
}
