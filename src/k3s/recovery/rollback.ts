import { FleetError, FleetErrors, usageError } from '../../core/errors.ts';
import { listed } from '../../core/words.ts';
import { settingsOf } from '../inventory/settings.ts';
import { note, type OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { confirmByNameAndApply, succeeded } from '../operation/run.ts';
import { machinesOf, type Observation } from '../restore/observation.ts';
import { withoutHosts } from '../restore/participants.ts';
import { keptState, prepareRestore, type RestoreOutcome } from '../restore/restore-run.ts';
import { snapshotNamed, targetFor } from '../restore/restore-target.ts';
import { requireOff } from '../restore/signs-of-life.ts';
import type { RestoreOptions } from '../restore/snapshot-reset.ts';
import { previousVersion } from '../rollback/choose-snapshot.ts';
import { withK3s } from '../rollback/decide.ts';
import { datastoreAwaitsRestore, versionNotExact, versionNotReverted } from '../rollback/error-codes.ts';
import { rollbackRequest, undoLabel } from '../rollback/restore-request.ts';
import { parseVersion } from '../rules/version.ts';
import { externalDatastoreHasNoSnapshots } from '../snapshots/error-codes.ts';
import { unlockSnapshot } from '../snapshots/local-snapshot.ts';
import { applyUntilUsable, type UpOutcome } from '../up/usable-cluster.ts';
import { diagnose } from './observe.ts';
import { stagesOf } from './stages.ts';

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
  const file =
    options.snapshot === undefined ? undefined : snapshotNamed(options, await unlockSnapshot(options));
  const hosts = loaded.cluster().nodes.filter(({ name }) => !options.gone?.includes(name));
  const written = [...new Set(hosts.map((host) => settingsOf(host).k3sVersion))];
  const version = written.length === 1 ? parseVersion(written[0] ?? '') : undefined;
  const wrongVersion = async (
    problem: typeof versionNotExact,
    observation: Observation,
  ): Promise<FleetError> =>
    new FleetError({
      ...problem({
        version: listed(written),
        previous: await previousVersion(loaded, observation, version, context),
      }),
      where: hosts[0]?.vars.where('k3s_version'),
    });
  const { observation: all, way } = await diagnose(
    loaded,
    async (observation) => {
      if (observation.isExternal && file !== undefined) throw usageError(externalDatastoreHasNoSnapshots());
      if (version === undefined) throw await wrongVersion(versionNotExact, observation);
      const { gone, datastoreRestored } = options;
      const request = { version, snapshot: file?.snapshot, datastoreRestored, now: new Date() };
      return { observation, wish: { command: 'rollback', gone, ...request } as const };
    },
    context,
  );
  const observation = withK3s(all);
  const [reset] = stagesOf(way, 'reset');
  if (reset?.data !== 'version') throw await wrongVersion(versionNotReverted, observation);
  await requireOff(loaded, all, way, context);
  const { work } = reset;
  const gone = way.gone.map(({ host }) => host);
  const skippedHosts = machinesOf(all).flatMap(({ host, isInstalled }) => (isInstalled ? [] : host));
  const remaining = withoutHosts(loaded, [...gone, ...skippedHosts]);
  const named = file && targetFor(file, observation, new Date());
  const { request, question } = await rollbackRequest(
    loaded,
    observation,
    work,
    { ...options, gone, named },
    context,
  );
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
  if (observation.isExternal && work.next === 'restore')
    throw new FleetError(datastoreAwaitsRestore({ running: from, version: to }));
  const kept = await keptState(remaining, undoLabel(stamp), context);
  return {
    ...outcome,
    undoVersion: from === to ? undefined : from,
    restored: { ...kept, skippedHosts, tokenFile: request.tokenFile || undefined },
  };
}
