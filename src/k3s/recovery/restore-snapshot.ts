import { oneLine } from '../../core/wording.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { confirmByNameAndApply, type RunOutcome, succeeded } from '../operation/run.ts';
import { isOnServer } from '../restore/begin-snapshot.ts';
import { machinesOf } from '../restore/observation.ts';
import { tokenSource, withoutHosts } from '../restore/participants.ts';
import { keptState, prepareRestore, type RestoreOutcome } from '../restore/restore-run.ts';
import { snapshotNamed, targetFor } from '../restore/restore-target.ts';
import type { RestoreRequest } from '../restore/rules/restore-plan.ts';
import { requireOff } from '../restore/signs-of-life.ts';
import { prepareReset, type RestoreOptions, undoLabel } from '../restore/snapshot-reset.ts';
import { unlockSnapshot } from '../snapshots/local-snapshot.ts';
import { startedRestore } from './decide.ts';
import { diagnose } from './observe.ts';
import { stagesOf } from './stages.ts';

/** Resets the whole cluster to a snapshot, or finishes that. Requires the name of the cluster. */
export async function restoreSnapshot(
  loaded: LoadedCluster,
  options: RestoreOptions,
  context: OperationContext,
): Promise<RestoreOutcome> {
  const named = snapshotNamed(options, await unlockSnapshot(options));
  const { observation, way } = await diagnose(
    loaded,
    async (observation, query) => {
      const open = startedRestore(observation);
      const server = observation.stores.find(({ host }) => host.name === open?.on);
      const isSame =
        server !== undefined &&
        open?.snapshot === named.snapshot &&
        (await isOnServer(named, server.node, query));
      return {
        observation,
        wish: { command: 'snapshot restore', gone: options.gone, finishes: isSame } as const,
      };
    },
    context,
  );
  await requireOff(loaded, observation, way, context);
  const gone = way.gone.map(({ host }) => host);
  const finishes = stagesOf(way, 'reset').some(({ data }) => data === 'restored');
  const found = finishes ? undefined : targetFor(named, observation, new Date());
  const { prepare, request, skippedHosts } = await prepareReset(
    loaded,
    observation,
    { found, gone },
    options,
    context,
  );
  const [snapshot, { server }] = [oneLine(named.snapshot), request.source];
  const question = finishes
    ? `This finishes the restore of ${snapshot}, and keeps what was written since.`
    : request.isOnEmpty
      ? `This restores ${snapshot} on ${server}, which has no data, and restarts the agents: all later changes are undone.`
      : `This stops the servers and resets the cluster to ${snapshot} on ${server}: all later changes are undone. k3s' present datastore is kept aside.`;
  const texts = { summary: 'fleet snapshot restore resets a whole cluster', question };
  const outcome = await confirmByNameAndApply(await prepare(), texts, options, context);
  if (options.dryRun || !succeeded(outcome)) return outcome;
  const kept = await keptState(withoutHosts(loaded, gone), undoLabel, context);
  const open = observation.identity.shared.operation.restore;
  // If this restore has saved none, the newest one belongs to an earlier restore.
  const isSaved = request.undo !== undefined || (open !== undefined && !request.isOnEmpty);
  const undoSnapshot = isSaved ? kept.undoSnapshot : undefined;
  return {
    ...outcome,
    restored: { ...kept, undoSnapshot, skippedHosts, tokenFile: request.tokenFile || undefined },
  };
}

/** Undoes a restore that failed before it replaced any data. */
export async function undoRestore(
  loaded: LoadedCluster,
  options: RestoreOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const { observation, way } = await diagnose(loaded, { command: 'back', gone: options.gone }, context);
  await requireOff(loaded, observation, way, context);
  const { restore, rotation } = observation.identity.shared.operation;
  const skipped = machinesOf(observation).filter(
    ({ host, isInstalled, isInOtherRole }) => !isInstalled && !isInOtherRole && host !== restore?.on,
  );
  const request: RestoreRequest = {
    stamp: restore?.stamp ?? '',
    source: { data: 'earlier', server: tokenSource(observation, [rotation?.on, restore?.on]) },
    isOnEmpty: restore?.isOnEmpty === true,
  };
  const remaining = withoutHosts(
    loaded,
    [...way.gone, ...skipped].map(({ host }) => host),
  );
  const run = await prepareRestore(remaining, { activity: 'back', request }, options, context);
  const texts = {
    summary: 'fleet snapshot restore --back starts the previous cluster again',
    question: `This puts back the datastore that was moved aside for ${oneLine(restore?.snapshot ?? '') || 'the recovery'}.`,
  };
  return confirmByNameAndApply(run, texts, options, context);
}
