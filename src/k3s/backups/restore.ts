import { FleetErrors } from '../../core/errors.ts';
import { oneLine } from '../../core/wording.ts';
import { note, type OperationContext, warn, warnAll } from '../operation/context.ts';
import { type LoadedCluster, refuseLimit } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { type RunOutcome, succeeded } from '../operation/run.ts';
import type { RestoreOutcome } from '../restore/restore.ts';
import { openToken } from '../snapshots/sealed-token.ts';
import { doubtsAbout } from './doubts.ts';
import { OpenFiles } from './open-files.ts';
import { confirmOutline, linesOfOutline } from './outline.ts';
import { recordBackup } from './record.ts';
import { planRefills } from './refills.ts';
import {
  blockHostPaths,
  databaseToken,
  joinMachines,
  joinServers,
  resetCluster,
} from './restore-machines.ts';
import { needsNow, planRestore, type RestorePlan, type RestoreRequest } from './restore-plan.ts';
import { errorsOf, type RestoredVolume, restoreVolumes } from './restore-volumes.ts';
import { type BackupRestoreOptions, querying, type Restoring } from './restoring.ts';

export interface BackupRestoreOutcome extends RunOutcome {
  /** Set after a successful restore. */
  readonly restored?: {
    /** Set if the cluster was lost. */
    readonly snapshot: RestoreOutcome['restored'];
    readonly joined: readonly string[];
    readonly volumes: readonly RestoredVolume[];
  };
}

/**
 * Restores the snapshot if the cluster is lost, joins empty machines, and puts back the volumes whose data is gone. Requires the name of the
 * cluster. Each stage looks anew, so the same call continues after an interruption.
 * @throws FleetErrors for the volumes that it cannot bring back, after it has restored the others
 */
export async function restoreBackup(
  given: LoadedCluster,
  options: BackupRestoreOptions,
  context: OperationContext,
): Promise<BackupRestoreOutcome> {
  refuseLimit(given, { operation: 'restore' });
  const files = new OpenFiles(options);
  const plan = await querying(given, context, async (query) => {
    const draft = await planRestore(given, query, options, context);
    await openFiles(draft, files, options);
    for (const warning of await doubtsAbout(draft, query, options)) warn(context, warning);
    return withTargets(given, query, draft, files, options);
  });
  const planned = { loaded: given, plan, options, context };
  const tokenOfDatabase = await databaseToken(planned, files);
  const approval = await approve(planned);
  if (options.dryRun || !succeeded(approval)) return approval;

  await querying(given, context, (query) => blockHostPaths(query, plan, context));
  const reset = plan.snapshotOf && (await resetCluster(planned));
  if (reset !== undefined && !succeeded(reset)) return { ...reset, restored: undefined };
  const tokenFile = reset?.restored?.tokenFile;
  // Until the user has put it into the inventory.
  const token = tokenFile === undefined ? undefined : await openToken(tokenFile, {});
  const loaded = token === undefined ? given : await given.withVariables({ token }, context);
  const { newServers } = plan;
  const started = newServers?.hosts.length ? await joinServers(planned, tokenOfDatabase) : undefined;
  if (started !== undefined && !succeeded(started)) return started;
  const replan = (query: HostQueries): Promise<RestorePlan> => planRestore(loaded, query, options, context);
  const current = started ? { ...(await querying(loaded, context, replan)), newServers } : plan;
  const restoring = { loaded, plan: current, options, context };
  const joined = await joinMachines(restoring);
  if (joined !== undefined && !succeeded(joined)) return joined;
  if (current.lacksRecord && current.newest.failed.length === 0)
    await querying(loaded, context, (query) => recordBackup(loaded, query, current.newest, context));
  const { volumes, ...refilled } = await restoreVolumes(
    restoring,
    files,
    joined === undefined ? current.survey : undefined,
  );
  if (!succeeded(refilled)) return refilled;
  return {
    ...(volumes.length === 0 ? approval : refilled),
    restored: { snapshot: reset?.restored, joined: plan.joining, volumes },
  };
}

/** A restore reads each volume to its end before it replaces anything, and a dry run does that here. */
async function openFiles(
  { newest, snapshotOf, needs }: RestorePlan,
  files: OpenFiles,
  { dryRun, requiresKey }: BackupRestoreOptions,
): Promise<void> {
  if (snapshotOf !== undefined) await files.checkSnapshot(snapshotOf);
  // A wrong key must show before the day on which it is needed.
  else await files.checkKey(newest, requiresKey);
  for (const need of needs)
    if (need.next === 'restore') await (dryRun ? files.checkVolume(need.copy) : files.openVolume(need.copy));
}

/** Unless machines join first, the plan can name each volume's node, and those that no node can take. */
async function withTargets(
  loaded: LoadedCluster,
  query: HostQueries,
  plan: RestorePlan,
  files: OpenFiles,
  { claims = [] }: RestoreRequest,
): Promise<RestorePlan> {
  const { survey, machines } = plan;
  if (survey === undefined || plan.joining.length > 0 || plan.finishes) return plan;
  const all = needsNow(loaded, survey, plan.all, claims, plan.lostNodes);
  const { refills, errors } = await planRefills(loaded, query, all, { survey, files, stamp: '', claims });
  const needs = all.flatMap((need) => {
    if (need.next !== 'restore' && need.next !== 'bind') return need;
    const { to } = refills.find(({ volumes }) => volumes.some(({ name }) => name === need.volume.name)) ?? {};
    const on = machines.find(({ host }) => host.name === to?.host);
    return on === undefined ? [] : { ...need, on };
  });
  return { ...plan, needs, obstacles: errors };
}

/** @throws FleetErrors for the volumes that the restore cannot bring back, unless it has other work */
async function approve({ loaded, plan, options, context }: Restoring): Promise<RunOutcome> {
  const [outline, errors] = [linesOfOutline(plan), [...errorsOf(plan.needs), ...(plan.obstacles ?? [])]];
  if (outline.length + errors.length === 0)
    note(context, 'Nothing to restore: no volume has lost its data. To test the backup: fleet backup verify');
  if (outline.length > 0 && !options.dryRun) warnAll(context, errors);
  const outcome: RunOutcome =
    outline.length === 0
      ? { status: 'unchanged', errors: [], plan: [] }
      : await confirmOutline(loaded, plan.server, outline, options, context);
  if (options.dryRun || outline.length === 0) FleetErrors.throwIfAny(errors);
  else if (options.approved) for (const { text } of outline) note(context, `To do: ${oneLine(text)}`);
  return outcome;
}
