import { FleetError, FleetErrors } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { commandExited } from '../../engine/error-codes.ts';
import { HeldLocks } from '../../engine/run/held-locks.ts';
import { OpenFiles } from '../backups/open-files.ts';
import { quietly } from '../backups/quietly.ts';
import { clusterName } from '../inventory/cluster.ts';
import type { ClusterRun } from '../operation/cluster-run.ts';
import { connectionsTo } from '../operation/connect.ts';
import { note, type OperationContext, warn, warnAll } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { applyRun, confirmByName, type RunOutcome, succeeded } from '../operation/run.ts';
import { agentsLeftOut } from '../recovery/error-codes.ts';
import { stagesOf } from '../recovery/stages.ts';
import { volumesToHoldBack } from '../recovery/volume-stages.ts';
import { machinesOf } from '../restore/observation.ts';
import { withoutHosts } from '../restore/participants.ts';
import { type KeptState, keptState } from '../restore/restore-run.ts';
import { requireOff } from '../restore/signs-of-life.ts';
import { type PreparedReset, undoLabel } from '../restore/snapshot-reset.ts';
import { stampOf } from '../rules/stamp.ts';
import { setAside } from '../volumes/refill-step.ts';
import { awaitWorkloads } from './await-workloads.ts';
import { reportDoubts } from './doubts.ts';
import { openCopies } from './good-copy.ts';
import { BackupObserver } from './observe.ts';
import { planStages, requirePlanned, type StagePlan } from './plan.ts';
import { type Placement, placed, placementOf } from './refills.ts';
import { type RestoredVolume, restoreVolumes } from './restore-volumes.ts';
import {
  type BackupRestoreOptions,
  joinRun,
  nodesRun,
  type Restoring,
  resetRun,
  withTokenOfData,
} from './runs.ts';

export interface BackupRestoreOutcome extends RunOutcome {
  /** Set after a successful restore. */
  readonly restored?: {
    /** Set if the cluster was lost. */
    readonly snapshot: (KeptState & { readonly tokenFile: string | undefined }) | undefined;
    readonly joined: readonly string[];
    readonly volumes: readonly RestoredVolume[];
  };
}

/**
 * Restores the snapshot if the cluster is lost, joins empty machines, and puts back the volumes whose data is gone. Requires the name of the
 * cluster. The same call continues after an interruption.
 * @throws FleetErrors for the volumes that it cannot bring back, after it has restored the others
 */
export async function restoreBackup(
  loaded: LoadedCluster,
  options: BackupRestoreOptions,
  context: OperationContext,
): Promise<BackupRestoreOutcome> {
  const observer = new BackupObserver(options, context);
  const found: Restoring = {
    ...(await observer.observe(loaded)),
    loaded,
    files: new OpenFiles(options),
    options,
    context,
  };
  await requireOff(loaded, found.observation, found.way, context);
  await openCopies(found);
  const placement = await placementOf(found);
  const first = { ...found, way: placed(found.way, placement) };
  const { stages, left: { errors = [] } = {} } = first.way;
  await reportDoubts(first, stages.length + errors.length === 0);
  if (stages.length === 0) {
    FleetErrors.throwIfAny(errors);
    if (!options.dryRun)
      FleetErrors.throwIfAny(await awaitWorkloads(first, { restored: [], isWhole: false }));
    return {
      status: 'unchanged',
      errors: [],
      plan: [],
      restored: { snapshot: undefined, joined: [], volumes: [] },
    };
  }
  const [stage] = stagesOf(first.way, 'reset');
  const reset = stage && (await resetRun(first, stage));
  const plan = await planStages(stage ? first : { ...first, loaded: await withTokenOfData(first) }, reset);
  if (!options.dryRun) warnAll(context, errors);
  context.emit(plan.event);
  const texts = {
    summary: 'fleet backup restore changes a cluster and its volumes',
    question: 'This restores the backup as planned above.',
  };
  const cluster = { shownName: loaded.shownName, command: 'backup restore' };
  if (!(await confirmByName(cluster, [plan.event], texts, options, context))) {
    if (options.dryRun) FleetErrors.throwIfAny(errors);
    return { status: options.dryRun ? 'would-change' : 'declined', errors: [], plan: [plan.event] };
  }
  if (options.approved) for (const { text } of plan.event.stages) note(context, `To do: ${oneLine(text)}`);
  const restore = await StagedRestore.open(first, observer, { ...plan, placement });
  const outcome = await restore.apply(reset).finally(() => restore.release());
  if (outcome.restored === undefined) return outcome;
  const restored = outcome.restored.volumes.map(({ claim }) => claim);
  const late = await awaitWorkloads(restore.now, {
    restored,
    isWhole:
      stage !== undefined || stagesOf(first.way, 'join').some(({ isEmpty, isFirst }) => isFirst || !isEmpty),
  });
  FleetErrors.throwIfAny([...outcome.errors, ...late]);
  return { ...outcome, plan: [plan.event] };
}

type Approved = StagePlan & { readonly placement: Placement };

/** Holds the lock from the first stage to the last. After each run it observes and decides anew, and goes on only as far as the plan has said. */
class StagedRestore {
  readonly #stamp = stampOf(new Date());

  private constructor(
    public now: Restoring,
    private readonly observer: BackupObserver,
    private readonly plan: Approved,
    private readonly locks: HeldLocks,
  ) {}

  static async open(first: Restoring, observer: BackupObserver, plan: Approved): Promise<StagedRestore> {
    const { loaded, context } = first;
    const locks = new HeldLocks({
      open: await connectionsTo(loaded, context),
      cluster: clusterName(loaded.fleet, loaded.cluster()),
      leaders: first.observation.servers.map(({ host }) => host),
      emit: (event) => event.kind === 'warning' && warn(context, event),
      signal: context.signal,
    });
    return new StagedRestore(first, observer, plan, locks);
  }

  release(): Promise<void> {
    return this.locks.release();
  }

  /** With `restored`, its errors are those of volumes that it could not bring back. */
  async apply(planned: PreparedReset | undefined): Promise<BackupRestoreOutcome> {
    const { context } = this.now;
    await this.locks.take(machinesOf(this.now.observation).map(({ host }) => host));
    await this.#decideAgain();
    const joined = stagesOf(this.now.way, 'join').flatMap(({ host, isEmpty }) => (isEmpty ? host : []));
    await this.#holdBackPods();
    const [stage] = stagesOf(this.now.way, 'reset');
    const reset =
      stage && (stage.data === planned?.request.source.data ? planned : await resetRun(this.now, stage));
    const failed = (reset && (await this.#reset(reset))) ?? (await this.#join());
    if (failed !== undefined) return failed;
    const { volumes, ...outcome } = await restoreVolumes(this.now, {
      stamp: this.#stamp,
      apply: (run) => this.#apply(run),
      run: (host, script) => this.locks.act(host, script),
    });
    if (!succeeded(outcome)) return outcome;
    const reachable = withoutHosts(
      this.now.loaded,
      this.now.observation.silent.map(({ host }) => host),
    );
    const snapshot = reset && {
      ...(await keptState(reachable, undoLabel, context)),
      tokenFile: reset.request.tokenFile || undefined,
    };
    return { ...outcome, status: 'changed', restored: { snapshot, joined, volumes } };
  }

  async #decideAgain(): Promise<void> {
    const situation = await this.observer.observe(this.now.loaded);
    this.now = { ...this.now, ...situation, way: placed(situation.way, this.plan.placement) };
    requirePlanned(this.now, this.plan);
    await this.locks.take(machinesOf(situation.observation).map(({ host }) => host));
    if (stagesOf(situation.way, 'reset').length === 0)
      this.now = { ...this.now, loaded: await withTokenOfData(this.now) };
  }

  #apply(run: ClusterRun, context = this.now.context): Promise<RunOutcome> {
    return applyRun({ ...run, lender: this.locks }, { approved: this.plan.approval }, context);
  }

  async #holdBackPods(): Promise<void> {
    const { way, context } = this.now;
    for (const onHost of groupBy(volumesToHoldBack(way), ({ host }) => host)) {
      const [{ host }] = onHost;
      context.onChange?.();
      const { code: status, stderr } = await this.locks.act(host, setAside(onHost, this.#stamp));
      if (status !== 0)
        throw new FleetError({
          ...commandExited({ what: 'reserve the paths of volumes', status, output: stderr.trim() }),
          host,
        });
    }
  }

  /** @returns the outcome if it has failed */
  async #reset({ prepare }: PreparedReset): Promise<RunOutcome | undefined> {
    const { observation, way, context } = this.now;
    const agents = observation.silent.flatMap(({ host }) =>
      way.gone.some((one) => one.host === host) ? [] : host,
    );
    if (agents.length > 0) warn(context, agentsLeftOut({ agents }));
    const outcome = await this.#apply({ ...(await prepare()), mayDeleteData: true });
    if (!succeeded(outcome)) return outcome;
    this.observer.followsReset = true;
    await this.#decideAgain();
    return undefined;
  }

  /** @returns the outcome if it has failed */
  async #join(): Promise<RunOutcome | undefined> {
    const first = stagesOf(this.now.way, 'join').filter(({ isFirst }) => isFirst);
    if (first.length > 0) {
      const outcome = await this.#apply(await joinRun(this.now, first));
      if (!succeeded(outcome)) return outcome;
      this.observer.followsReset = true;
      await this.#decideAgain();
    }
    const { way, context } = this.now;
    if (stagesOf(way, 'finish binding', 'delete node', 'join').length === 0) return undefined;
    await quietly(context, async (quiet) => this.#apply(await nodesRun(this.now), quiet));
    const deleted = stagesOf(way, 'delete node').map(({ node }) => node);
    if (deleted.length > 0) note(context, `Deleted the Nodes of lost machines: ${nameList(deleted, 12)}.`);
    const joins = stagesOf(way, 'join');
    const outcome = joins.length === 0 ? undefined : await this.#apply(await joinRun(this.now, joins));
    if (outcome !== undefined && !succeeded(outcome)) return outcome;
    await this.#decideAgain();
    return undefined;
  }
}
