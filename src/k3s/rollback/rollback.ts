import { FleetError, FleetErrors, usageError } from '../../core/errors.ts';
import { listed } from '../../core/words.ts';
import { settingsOf } from '../inventory/settings.ts';
import { note, type OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { confirmByNameAndApply, succeeded } from '../operation/run.ts';
import { withoutHosts } from '../restore/participants.ts';
import type { RestoreOptions, RestoreOutcome } from '../restore/restore.ts';
import { keptState, prepareRestore } from '../restore/restore-run.ts';
import { nextStamp, type RestoreTarget, restoreTargetOf } from '../restore/restore-target.ts';
import { parseVersion } from '../rules/version.ts';
import { externalDatastoreHasNoSnapshots } from '../snapshots/error-codes.ts';
import { unlockSnapshot } from '../snapshots/local-snapshot.ts';
import { applyUntilUsable, type UpOutcome } from '../up/usable-cluster.ts';
import { previousVersion } from './choose-snapshot.ts';
import { decideRollback, type RemainingWork } from './decide.ts';
import { datastoreAwaitsRestore, versionNotExact, versionNotReverted } from './error-codes.ts';
import { type ObservedCluster, observeCluster } from './observe.ts';
import { rollbackRequest, undoLabel } from './restore-request.ts';

export interface RollbackOptions extends RestoreOptions {
  /** The user has restored the external database that a rollback is waiting for. */
  readonly datastoreRestored?: boolean;
}

export interface RollbackOutcome extends RestoreOutcome, UpOutcome {
  /** The version before a successful rollback. Absent if the cluster still has it. */
  readonly undoVersion?: string;
}

/** Takes the cluster to the inventory's version, and to the snapshot from before it left that version. Requires the name of the cluster. */
export async function rollBackCluster(
  loaded: LoadedCluster,
  options: RollbackOptions,
  context: OperationContext,
): Promise<RollbackOutcome> {
  FleetErrors.throwIfAny(loaded.toleratedErrors);
  const { gone = [] } = options;
  const cluster = await observeCluster(loaded, gone, context);
  const remaining = withoutHosts(loaded, [...gone, ...cluster.skippedHosts]);
  if (cluster.isExternal && options.snapshot !== undefined)
    throw usageError(externalDatastoreHasNoSnapshots());
  const unlocked = await unlockSnapshot(options);
  const named =
    options.snapshot === undefined
      ? undefined
      : restoreTargetOf(options.snapshot, options.s3 === true, cluster, new Date(), unlocked);
  const work = await remainingWork(remaining, cluster, { ...options, named }, context);
  const { request, question } = await rollbackRequest(loaded, cluster, work, { ...options, named }, context);
  const { from, to, stamp } = work.record;
  if (work.next === 'nothing') note(context, `The rollback to ${to} is complete, so nothing is restored.`);
  const run = await prepareRestore(
    remaining,
    { activity: 'rollback', request, mayBeDown: gone },
    options,
    context,
  );
  const texts = { summary: 'fleet rollback resets a whole cluster', question };
  const outcome = await applyUntilUsable(run, options, context, (one) =>
    confirmByNameAndApply(one, texts, options, context),
  );
  if (options.dryRun || !succeeded(outcome) || work.next === 'abandon') return outcome;
  if (cluster.isExternal && work.next === 'restore')
    throw new FleetError(datastoreAwaitsRestore({ running: from, version: to }));
  const kept = await keptState(remaining, undoLabel(stamp), context);
  return {
    ...outcome,
    undoVersion: from === to ? undefined : from,
    restored: { ...kept, skippedHosts: cluster.skippedHosts, tokenFile: request.tokenFile || undefined },
  };
}

/** @throws FleetError if no rollback is needed or possible */
async function remainingWork(
  loaded: LoadedCluster,
  cluster: ObservedCluster,
  { named, datastoreRestored }: RollbackOptions & { readonly named: RestoreTarget | undefined },
  context: OperationContext,
): Promise<RemainingWork> {
  const { nodes } = loaded.cluster();
  const written = [...new Set(nodes.map((host) => settingsOf(host).k3sVersion))];
  const version = written.length === 1 ? parseVersion(written[0] ?? '') : undefined;
  const wrongVersion = async (problem: typeof versionNotExact): Promise<FleetError> =>
    new FleetError({
      ...problem({
        version: listed(written),
        previous: await previousVersion(loaded, cluster, version, context),
      }),
      where: nodes[0]?.vars.where('k3s_version'),
    });
  if (version === undefined) throw await wrongVersion(versionNotExact);
  const decision = decideRollback(cluster, { version, snapshot: named?.snapshot, datastoreRestored });
  if (decision.next === 'refuse') throw new FleetError(decision.problem);
  if (decision.next === 'revert the inventory') throw await wrongVersion(versionNotReverted);
  if (decision.next !== 'begin') return decision;
  const { from } = decision;
  const stamp = nextStamp(cluster.identity.shared.operation.restore, new Date());
  const serial = cluster.record?.serial ?? 0;
  return {
    next: 'restore',
    record: { format: 1, serial, phase: 'begun', stamp, from, to: version.text, departed: [] },
  };
}
